"""Experiments: a `Scenario` goes in, and `Results` come out.

`runner` simulates every variant, `results` offers the tables, and `store` saves them. `sweep`,
`checking`, `states` and `live` are other kinds of experiment.

- `storage`: The files and tables of result folders.
- `saving`: The parts of a results folder that selections and replays need.
- `running`: Execute replications in parallel, and reuse stored ones.
- `metrics`: Estimate metrics from runs.
- `selection`: Select measurements by variant, run, subject and period.
- `long_run`: Estimate availability over months, for faults that are too rare for the runs.
- `verdicts`: Compare variants and judge claims.
- `budget`: The budget that every command takes: a number of runs, a wall time, or a multiple of the command's
  default.
  search reports.
- `changes`: Compare the results before and after a change, as if they were two variants.
- `display`: The base classes of result objects, which print as their answer, and which a notebook displays as HTML.
- `events`: The event log of a window of a run.
- `graph`: The simulated call graph of a variant, for networkx.
- `state_runs`: The long-run availability of each traffic class, and its availability in each failure state.
- `stepping`: `sim.start`: one replication that a program advances, inspects and changes.
- `replay`: Simulate a finished run again, and refuse if that would give another run.
- `sweep_folder`, `sweep_runs`: The runs of a sweep, on disk and in memory.
- `sweep_plan`: The points of a sweep: a grid, or a list.
- `sweep_long_runs`: Whether a sweep judges availability, and its column for the long run.
- `swept_values`: The values of a swept key, which are text such as `500ms`, as numbers for tables and plots.
"""

from sim.experiment.results import Results
from sim.experiment.runner import run_scenario
from sim.experiment.running.execution import Progress
from sim.experiment.store import load_results

__all__ = ["Progress", "Results", "load_results", "run_scenario"]
