"""Simulate a system once, and compare what its traffic classes saw with another system."""

import math
from functools import lru_cache
from pathlib import Path
from typing import NamedTuple

import sim
from sim.engine import Simulation
from sim.engine.observed.run import Scope
from sim.model import Model
from tests.validation.ordinary.systems import Tree, text_of

TOLERANCE = 0.05
STANDARD_ERRORS = 3.0
RESOLUTION_S = 1e-4


class Outcome(NamedTuple):
    """The share of a class's requests that succeeded, and their mean latency with its standard error."""

    succeeded: float
    mean_s: float
    error_s: float

    def __str__(self) -> str:
        return f"{self.mean_s * 1e3:.1f} ms ({self.succeeded:.0%} succeed)"

    def is_faster_than(self, other: Outcome) -> bool:
        """Return whether the mean is significantly lower, and not because the slowest requests have failed."""
        noise_s = STANDARD_ERRORS * math.hypot(self.error_s, other.error_s) + RESOLUTION_S
        return self.succeeded >= other.succeeded and self.mean_s < (1.0 - TOLERANCE) * other.mean_s - noise_s

    def differs_from(self, other: Outcome) -> bool:
        fails_differently = abs(self.succeeded - other.succeeded) > TOLERANCE
        return fails_differently or self.is_faster_than(other) or other.is_faster_than(self)


def model_of(tree: Tree, folder: Path | None = None) -> Model:
    """Return the model of the baseline. Raises: DsimError."""
    scenario = sim.load_text(text_of(tree), "sparse.yaml", folder=folder)
    return scenario.resolve(scenario.baseline)


def outcomes(tree: Tree, folder: Path | None = None) -> dict[str, Outcome]:
    """Return the outcome of each traffic class. Raises: DsimError."""
    return _outcomes(text_of(tree), folder)


@lru_cache(maxsize=64)
def _outcomes(text: str, folder: Path | None) -> dict[str, Outcome]:
    scenario = sim.load_text(text, "sparse.yaml", folder=folder)
    model = scenario.resolve(scenario.baseline)
    run = Simulation(model).run()
    return {source.name: _outcome(run.scope("source", source.name)) for source in model.sources}


def _outcome(scope: Scope) -> Outcome:
    latency = scope.latency
    if not latency.count:
        return Outcome(0.0, math.inf, 0.0)
    error_s = math.sqrt(latency.variance_s2 / latency.count) if latency.count > 1 else 0.0
    return Outcome(latency.count / scope.cohort.offered, latency.mean_s, error_s)
