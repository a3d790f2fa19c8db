"""Forecast the figures of a load, each with its range across the scenario's unknowns."""

import math
from collections import defaultdict
from dataclasses import replace

import numpy as np

from sim.core.traffic import Poisson
from sim.importers.calibration.evidence import MEAN, StageObservation, StageStatistics
from sim.importers.calibration.replay import DEFAULT_DURATION_S, ReplayWorkload
from sim.importers.loadtests.stage import QUANTILES, Stage
from sim.model import Model
from sim.scenario import Scenario
from sim.scenario.analysis.operational import analyse_model
from sim.scenario.analysis.ranges import saturation_point
from sim.scenario.variants.unknowns import CORNERS
from sim.search.latency_ranges import ForecastRange, latency_range

VISITS, REQUESTS = 200_000, (2_000, 20_000)
"""The requests of one simulation, counted at every service, and the bounds on its user requests."""
MIN_TEST_REQUESTS, MOST_TESTS = 200, 15
"""A short test with at least this many requests is simulated up to this often, and its median percentiles are taken."""
CONGESTED = 0.9
"""Utilization above which latency depends on how long the load lasts."""
THROUGHPUT_ERROR, ERROR_SHARE_ERROR = 0.03, 0.005
LATENCIES = {"mean": MEAN, **{f"p{100 * quantile:g}": quantile for quantile in QUANTILES}}


class Forecaster:
    """Simulates a variant without its faults: with the file's values, and with the pessimistic and optimistic ones."""

    def __init__(self, scenario: Scenario, variant: str) -> None:
        assert scenario.file is not None
        given = {*scenario.file.document.tree, *(scenario.forms[variant].given or ())}
        steady = scenario.changed(
            [f"{key}=null" for key in ("failures", "chaos", "rollouts") if key in given], [variant]
        )
        self.scenario = steady
        corners = CORNERS if steady.unknowns_in(variant) else ()
        self.models = [steady.resolve(variant), *(steady.at_corner(variant, corner).model for corner in corners)]
        self._workload = ReplayWorkload(self.models[0])

    def stage(self, stage: Stage) -> dict[str, ForecastRange]:
        """Return the throughput, the share of errors and the latencies in seconds. Only the stage's load is used."""
        load = replace(stage, throughput_per_s=None, mean_s=None, quantiles_s={}, error_share=None, max_in_flight=None)
        outcomes = [self._simulate(model, load) for model in self.models]
        rates = [outcome.throughput_per_s or 0.0 for outcome in outcomes]
        count = max(stage.count or (stage.rate_per_s or rates[0]) * (stage.duration_s or DEFAULT_DURATION_S), 1.0)
        factor = 1.0 + math.hypot(THROUGHPUT_ERROR, (2.0 if stage.is_open else 1.0) / math.sqrt(count))
        shares = [outcome.error_share or 0.0 for outcome in outcomes]
        margin = ERROR_SHARE_ERROR + 2.0 * math.sqrt(max(shares) / count)
        figures = {
            "throughput": ForecastRange(rates[0], min(rates) / factor, max(rates) * factor),
            "errors": ForecastRange(shares[0], max(min(shares) - margin, 0.0), min(max(shares) + margin, 1.0)),
        }
        for name, statistic in LATENCIES.items():
            likely_s, *corners_s = (outcome.latency_s(statistic) or math.inf for outcome in outcomes)
            figures[name] = latency_range(statistic or 0.5, likely_s, corners_s, count)
        return figures

    def cpu_s(self, per_s: float) -> dict[str, ForecastRange]:
        """Return each service's CPU time per user request at this load, in core-seconds."""
        times_s: dict[str, np.ndarray] = defaultdict(lambda: np.zeros(len(self.models)))
        for number, model in enumerate(self.models):
            analysis = analyse_model(self._workload.with_arrivals(model, Poisson(per_s)))
            for channel in analysis.stations.channels:
                times_s[channel.service][number] += float(channel.core_s @ analysis.wanted) / per_s
        return {
            name: ForecastRange(float(each[0]), float(each.min()) / 1.1, float(each.max()) * 1.1)
            for name, each in times_s.items()
        }

    def _simulate(self, model: Model, stage: Stage) -> StageStatistics:
        per_s = stage.rate_per_s or 1.0
        opened = self._workload.with_arrivals(model, Poisson(per_s))
        capacity_per_s = saturation_point(opened).rate_per_s
        visits = sum(endpoint.rate_per_s for endpoint in analyse_model(opened).loads().endpoints) / per_s
        idle = StageObservation(
            Stage(source="", rate_per_s=0.1 * min(capacity_per_s, per_s * 100)), None, 1.0, False, False
        )
        latency_s = self._workload.replay_stage(model, idle, 200, capacity_per_s, 0.0).mean_s or 1.0
        entry = StageObservation(stage, None, 1.0, stage.is_open and per_s > CONGESTED * capacity_per_s, False)
        requests = int(np.clip(VISITS / max(visits, 1.0), *REQUESTS))
        pooled = self._workload.replay_stage(model, entry, requests, capacity_per_s, latency_s)
        count = round(per_s * (stage.duration_s or 0.0))
        if not stage.is_open or entry.is_overloaded or not MIN_TEST_REQUESTS <= count <= requests / 3:
            return pooled
        # Rare slow periods set the percentiles of a long run, but a short test seldom meets one.
        plans = (replace(model.run, seed=seed) for seed in range(min(requests // count, MOST_TESTS)))
        tests = [
            self._workload.replay_stage(replace(model, run=plan), entry, count, capacity_per_s, latency_s)
            for plan in plans
        ]
        typical_s = {q: float(np.median([test.latency_s(q) or math.inf for test in tests])) for q in pooled.quantiles_s}
        return replace(pooled, quantiles_s=typical_s)
