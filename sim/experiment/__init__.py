"""Experiments: a `Scenario` goes in, and `Results` come out.

`runner` simulates every variant, `results` offers the tables, and `store` saves them.
"""

__lazy_modules__ = ["sim.experiment.store"]

from sim.experiment.results import Results
from sim.experiment.runner import run_scenario
from sim.experiment.running.execution import Progress
from sim.experiment.store import load_results

__all__ = ["Progress", "Results", "load_results", "run_scenario"]
