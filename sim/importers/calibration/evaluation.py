"""Analyse and simulate a scenario with candidate parameter values during calibration, within a budget of work."""

import math
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace

import numpy as np

from sim.core.errors import DsimError, ScenarioErrors
from sim.core.traffic import Poisson
from sim.importers.calibration.evidence import LoadTestEvidence, StageObservation, StageStatistics
from sim.importers.calibration.parameters import CalibrationParameter
from sim.importers.calibration.replay import ReplayWorkload
from sim.importers.loadtests.stage import Stage
from sim.model import Model
from sim.scenario import Scenario
from sim.scenario.analysis.operational import analyse_model
from sim.scenario.analysis.ranges import saturation_point

BUDGET = 12_000_000
"""Number of requests that one calibration may simulate, counted at every service that they visit."""
EVALUATIONS = 120
"""Approximate number of times that calibration should be able to simulate all load-test stages within its budget."""
MIN_REQUESTS, MAX_REQUESTS = 800, 12_000
"""Minimum and maximum number of user requests in one simulation of a load-test stage."""
SETUP_REQUESTS = 600
"""The cost of setting up a run, per service, expressed in simulated requests."""
NOT_REPLAYED = ("failures", "chaos", "rollouts", "unknowns")

Point = Mapping[CalibrationParameter, int]
"""The index of the chosen candidate value of each parameter. An omitted parameter keeps the file's value."""


@dataclass(frozen=True)
class AnalyticEstimate:
    """Capacity and latency of a model at the test's highest load, from operational analysis."""

    capacity_per_s: float
    idle_latency_s: float
    loaded_latency_s: float
    """A rough estimate of the latency under load, in seconds. It only serves to rank parameters by their influence."""
    bottleneck: tuple[str, ...]
    """The services that decide the capacity."""


class CalibrationEvaluator:
    """Evaluates candidate parameter values against load tests, with common random numbers and cached results."""

    def __init__(self, scenario: Scenario, evidence: LoadTestEvidence, progress: Callable[[str, float], None]) -> None:
        assert scenario.file is not None
        self.evidence, self.progress, self.variant = evidence, progress, scenario.baseline
        given = {*scenario.file.document.tree, *(scenario.forms[self.variant].given or ())}
        self.scenario = scenario.changed([f"{key}=null" for key in NOT_REPLAYED if key in given], [self.variant])
        self.model = self.scenario.resolve(self.variant)
        self.workload = ReplayWorkload(self.model)
        rates = [entry.stage.rate_per_s or 0.0 for entry in evidence.observations]
        self.load_per_s = evidence.carried_per_s or max(rates) or 1.0
        self.spent = 0.0
        self._models: dict[frozenset[tuple[str, str]], Model | None] = {frozenset(): self.model}
        self._bounds: dict[frozenset[tuple[str, str]], AnalyticEstimate | None] = {}
        self._figures: dict[frozenset[tuple[str, str]], list[StageStatistics]] = {}
        endpoints = analyse_model(self._model_at_highest_load(self.model)).loads().endpoints
        self.visits = {endpoint.name: endpoint.rate_per_s / self.load_per_s for endpoint in endpoints}
        """The mean number of visits to each endpoint for one user request."""
        start = self.analytic_estimate({})
        if start is None:
            raise DsimError(f"{scenario.name}: cannot be calibrated, because its requests never end; see dsim explain")
        self._visits_each = max(sum(self.visits.values()), 1.0)
        requests = BUDGET / EVALUATIONS / len(rates) / self._visits_each
        self.requests = int(np.clip(requests, MIN_REQUESTS, MAX_REQUESTS))
        self.background_errors = self._background_errors(start)
        """The share of simulated requests that fails at a low load."""

    @property
    def budget_left(self) -> float:
        """The fraction of the calibration's simulation budget that has not been spent."""
        return 1.0 - self.spent / BUDGET

    @property
    def budget_share_per_evaluation(self) -> float:
        """The fraction of the calibration's budget that one simulation of all load-test stages takes."""
        work = self.requests * self._visits_each + SETUP_REQUESTS * len(self.model.services)
        return len(self.evidence.observations) * work / BUDGET

    def _model_at_highest_load(self, model: Model) -> Model:
        return self.workload.with_arrivals(model, Poisson(self.load_per_s))

    def _background_errors(self, bounds: AnalyticEstimate) -> float:
        stage = Stage(source="a low load", rate_per_s=0.1 * min(bounds.capacity_per_s, self.load_per_s))
        entry = StageObservation(stage, None, 1.0, is_overloaded=False, is_collapsed=False)
        figures = self.workload.replay_stage(
            self.model, entry, self.requests, bounds.capacity_per_s, bounds.idle_latency_s
        )
        return min(figures.error_share or 0.0, 0.9)

    def resolve_model(self, point: Point) -> Model | None:
        """Return the model with these values, or None if the scenario cannot have them."""
        changes = _changed_values(point)
        if changes not in self._models:
            try:
                self._models[changes] = self.scenario.resolve(self.variant, dict(sorted(changes)))
            except ScenarioErrors:
                self._models[changes] = None
        return self._models[changes]

    def analytic_estimate(self, point: Point) -> AnalyticEstimate | None:
        """Return the capacity and latency that operational analysis gives for these parameter values, or None if they
        are invalid."""
        changes = _changed_values(point)
        if changes not in self._bounds:
            self.progress("calibrating", min(1.0 - self.budget_left, 1.0))
            model = self.resolve_model(point)
            self._bounds[changes] = self._analyse_model(self._model_at_highest_load(model)) if model else None
        return self._bounds[changes]

    def capacity_per_s(self, point: Point) -> float:
        """Return the capacity in requests per second that analysis predicts for these parameter values, or NaN if they
        are invalid."""
        bounds = self.analytic_estimate(point)
        return bounds.capacity_per_s if bounds else math.nan

    def _analyse_model(self, model: Model) -> AnalyticEstimate | None:
        saturation = saturation_point(model)
        if not saturation.rate_per_s > 0.0:
            return None
        with np.errstate(invalid="ignore", over="ignore"):
            analysis = analyse_model(model)
            stations = analysis.loads().stations
        shares = [self.workload.shares.get(source.name, 0.0) for source in model.sources]
        idle_s = sum(share * latency_s for share, latency_s in zip(shares, analysis.latencies, strict=True) if share)
        idle_s = float(np.clip(np.nan_to_num(idle_s), 1e-6, 1e4))
        waiting_s = 0.0
        for station in stations:
            utilization = min(station.utilization, 0.95)
            if utilization > 0.0:  # Sakasegawa's approximation of the queue length of M/M/c, and Little's law
                waiting_s += (
                    utilization ** math.sqrt(2.0 * station.capacity + 2.0) / (1.0 - utilization) / self.load_per_s
                )
        capacity_per_s = saturation.rate_per_s * self.load_per_s / float(analysis.wanted.sum())
        return AnalyticEstimate(float(capacity_per_s), idle_s, idle_s + waiting_s, saturation.services)

    def simulate_stages(self, point: Point) -> list[StageStatistics] | None:
        """Simulate all load-test stages with these parameter values, or return None if the values are invalid."""
        changes, model, bounds = _changed_values(point), self.resolve_model(point), self.analytic_estimate(point)
        if model is None or bounds is None:
            return None
        if changes not in self._figures:
            self.progress("calibrating", min(1.0 - self.budget_left, 1.0))
            self.spent += self.budget_share_per_evaluation * BUDGET
            model = replace(model, faults=(), chaos=None)
            self._figures[changes] = [
                self.workload.replay_stage(model, entry, self.requests, bounds.capacity_per_s, bounds.idle_latency_s)
                for entry in self.evidence.observations
            ]
        return self._figures[changes]

    def residuals(self, point: Point) -> np.ndarray | None:
        """Return how far the load-test stages simulated with these parameter values are from the measured ones, or None
        if the values are invalid."""
        figures = self.simulate_stages(point)
        return None if figures is None else self.evidence.residuals(figures, self.background_errors)


def _changed_values(point: Point) -> frozenset[tuple[str, str]]:
    values = ((parameter.key, parameter.values[position]) for parameter, position in point.items())
    return frozenset((key, value) for key, value in values if value is not None)
