"""Experiments: a `Scenario` goes in, and `Results` come out.

`runner` simulates every variant, `results` offers the tables, `store` saves them, and `bottleneck` finds the busiest
resource. `sweep`, `checking`, `states` and `live` are other kinds of experiment.

- `_storage`: The files and tables of result folders.
- `_running`: Execute replications in parallel, and reuse stored ones.
- `_metrics`: Estimate metrics from runs.
- `_verdicts`: Compare variants and judge claims.
"""

from sim.experiment._running.execution import Progress
from sim.experiment.results import Results
from sim.experiment.runner import run_scenario
from sim.experiment.store import load_results

__all__ = ["Progress", "Results", "load_results", "run_scenario"]
