"""Simulate a model under the load of one load-test stage, open-loop or closed-loop like the load generator."""

import math
from collections import Counter
from dataclasses import replace

from sim.core.distributions.plain import Constant, Uniform
from sim.core.errors import DsimError
from sim.core.traffic import Arrivals, Closed, ConstantRate, Cron, Every, Poisson
from sim.core.traffic.once import OneJob
from sim.engine import simulate
from sim.engine.observed.run import Run, Scope, combine_scopes
from sim.importers.calibration.evidence import StageObservation, StageStatistics
from sim.importers.loadtests.stage import QUANTILES, Stage, think_time_s
from sim.model import Model, Source, Target
from sim.model.forms import unknown
from sim.scenario.analysis.operational import analyse_model
from sim.scenario.analysis.rates import endpoint_mix

DEFAULT_DURATION_S = 60.0
"""The assumed duration in seconds of a load-test stage that does not report one."""
CONGESTED_SLOWDOWN = 3.0
"""An open-loop load-test stage whose latency is this multiple of the lowest may have a backlog that grows with the
stage's duration."""
MAX_REPLICATIONS = 4
MIN_THINK_SHARE = 0.01
"""Minimum think time of closed-loop users, as a share of their cycle. Otherwise a user that is rejected at once would
spin."""


class ReplayWorkload:
    """The mix of a scenario's user traffic. Scheduled jobs keep running as declared during a load test."""

    def __init__(self, model: Model) -> None:
        rates = dict(zip((source.name for source in model.sources), analyse_model(model).wanted.tolist(), strict=True))
        users = [one for one in model.sources if not isinstance(one.arrivals, Cron | Every | OneJob)] or model.sources
        weights = {source.name: rates[source.name] for source in users}
        if not 0.0 < sum(weights.values()) < math.inf:
            weights = dict.fromkeys(weights, 1.0)
        self.shares = {name: weight / sum(weights.values()) for name, weight in weights.items()}
        self.mixes = {source.name: endpoint_mix(source, model.run.duration_s) for source in users}

    def with_arrivals(self, model: Model, arrivals: Arrivals) -> Model:
        """Return the model with the load of a load-test stage: `arrivals` gives the total over all user traffic
        classes, which keep their shares of it. Scheduled jobs are unchanged."""
        jobs = [source for source in model.sources if source.name not in self.shares]
        users = [source for source in model.sources if self.shares.get(source.name)]
        if isinstance(arrivals, Poisson):
            users = [self._merge_sources([source], arrivals.scaled(self.shares[source.name])) for source in users]
        else:  # one tester's users, or its evenly spaced requests, cannot be split
            users = [self._merge_sources(users, arrivals)]
        return replace(model, sources=(*users, *jobs))

    def _merge_sources(self, sources: list[Source], arrivals: Arrivals) -> Source:
        weights: dict[tuple[str, str], float] = Counter()  # type: ignore[assignment]
        for source in sources:
            for endpoint, weight in self.mixes[source.name].items():
                weights[endpoint] += weight * self.shares[source.name]
        total = sum(weights.values())
        targets = tuple(Target(*endpoint, weight / total) for endpoint, weight in weights.items() if weight)
        largest = max(sources, key=lambda source: self.shares[source.name])
        return replace(largest, arrivals=arrivals, targets=targets)

    def replay_stage(
        self, model: Model, entry: StageObservation, requests: int, capacity_per_s: float, latency_s: float
    ) -> StageStatistics:
        """Simulate about `requests` requests of a load-test stage. The capacity and the unloaded latency that analysis
        predicts set the run's length."""
        stage, arrivals = entry.stage, _stage_arrivals(entry.stage)
        real_s, replications = stage.duration_s or DEFAULT_DURATION_S, 1
        is_congested = not isinstance(arrivals, Closed) and (entry.is_overloaded or entry.slowdown > CONGESTED_SLOWDOWN)
        if isinstance(arrivals, Closed):
            per_s = min(arrivals.users / (arrivals.think.mean() + max(latency_s, 1e-5)), capacity_per_s)
            cycle_s = arrivals.users / per_s
            if not arrivals.think.mean():
                arrivals = replace(arrivals, think=Constant(MIN_THINK_SHARE * cycle_s))
            measured_s = max(requests / per_s, 4.0 * cycle_s)
            warmup_s = max(0.1 * measured_s, 2.0 * cycle_s, min(model.run.warmup_s, 0.3 * measured_s))
        else:
            measured_s = max(requests / (stage.rate_per_s or 1.0), min(20.0 * latency_s, real_s))
            warmup_s = max(0.05 * measured_s, min(model.run.warmup_s, 0.3 * measured_s))
        if is_congested:
            replications = max(min(round(measured_s / real_s), MAX_REPLICATIONS), 1)
            measured_s, warmup_s = min(max(measured_s, 5.0 * (stage.timeout_s or 0.0)), real_s), 0.0
        model = _with_load_generator(self.with_arrivals(model, arrivals), stage, self.shares, warmup_s, measured_s)
        runs = [simulate(model, replication) for replication in range(replications)]
        figures = self._stage_statistics(runs, stage)
        if isinstance(arrivals, Closed):
            return _count_dropped_as_errors(figures, stage)
        return _add_backlog_waits(figures, real_s - measured_s) if is_congested else figures

    def _stage_statistics(self, runs: list[Run], stage: Stage) -> StageStatistics:
        sources = [
            scope for run in runs for scope in run.scopes if scope.kind == "source" and scope.name in self.shares
        ]
        clients = combine_scopes(sources)
        latency = (combine_scopes(_endpoint_scopes(runs, stage)) if stage.endpoints else clients).latency
        quantiles = sorted({*QUANTILES, *stage.quantiles_s}) if latency.count else []
        return StageStatistics(
            throughput_per_s=clients.throughput_per_s / len(runs),
            mean_s=latency.mean_s if latency.count else None,
            quantiles_s={q: latency.quantile_s(q) for q in quantiles},
            error_share=clients.unsuccessful_count / clients.intended_request_count
            if clients.intended_request_count
            else 1.0,
            offered_per_s=clients.intended_request_count / max(sum(run.measured_s for run in runs), 1e-9),
        )


def _endpoint_scopes(runs: list[Run], stage: Stage) -> list[Scope]:
    names = [scope.name for scope in runs[0].scopes if scope.kind == "endpoint"]
    if wrong := next((name for name in stage.endpoints if name not in names), None):
        raise DsimError(f"{stage.source}: {unknown('endpoint', wrong, names)}")
    return [run.scope("endpoint", name) for run in runs for name in stage.endpoints]


def _stage_arrivals(stage: Stage) -> Arrivals:
    """Return the arrival process of a load-test stage. A load generator that ran out of workers behaves like that many
    closed-loop users."""
    users, think_s = stage.users, stage.think_s
    if stage.max_in_flight and (stage.error_share or 0.0) > 0.05 and stage.mean_s and stage.throughput_per_s:
        users = stage.max_in_flight
        think_s = 0.0 if stage.timeout_s else think_time_s(users, stage.throughput_per_s, stage.mean_s)
    if users:
        # Testers pause for a fixed or a uniform time, and their output does not say which. Users start together.
        return Closed(users, Uniform(0.5 * think_s, 1.5 * think_s) if think_s else Constant(0.0), convoy=True)
    assert stage.rate_per_s is not None
    return ConstantRate(stage.rate_per_s) if stage.paced else Poisson(stage.rate_per_s)


def _with_load_generator(
    model: Model, stage: Stage, users: dict[str, float], warmup_s: float, measured_s: float
) -> Model:
    """Return the model with the load generator as its client, which does not retry and has its own timeout."""

    def as_tester(source: Source) -> Source:
        if stage.endpoints or source.name not in users:  # these were the real clients
            return source
        timeout_s = stage.timeout_s or (source.policy.attempt_limit_s if (stage.error_share or 0.0) > 0.02 else None)
        unlimited = replace(source.policy, read_timeout_s=None, total_timeout_s=None, deadline_s=None)
        return replace(source, policy=replace(unlimited, timeout_s=timeout_s, retry=None))

    duration_s = warmup_s + measured_s
    plan = replace(
        model.run,
        duration_s=duration_s,
        warmup_s=warmup_s,
        warmup_auto=False,
        drain_s=max(duration_s, 10.0),
        window_s=duration_s / 4.0,
        record="none",
        spans=(),
    )
    return replace(model, run=plan, sources=tuple(map(as_tester, model.sources)), checks=())


def _count_dropped_as_errors(figures: StageStatistics, stage: Stage) -> StageStatistics:
    """Count as errors the requests of an open-loop load-test stage that could not be sent, because the stage was
    simulated with a limited number of closed-loop users."""
    if stage.rate_per_s is None:
        return replace(figures, offered_per_s=None)
    error_share = max(1.0 - (figures.throughput_per_s or 0.0) / stage.rate_per_s, 0.0)
    return replace(figures, offered_per_s=stage.rate_per_s, error_share=error_share)


def _add_backlog_waits(figures: StageStatistics, missing_s: float) -> StageStatistics:
    """Add to the latencies the queueing delay that would build up during the `missing_s` seconds of a load-test stage
    that were not simulated, using a fluid queue model."""
    accepted_per_s = (figures.offered_per_s or 0.0) * (1.0 - (figures.error_share or 0.0))
    if missing_s <= 0.0 or figures.mean_s is None or not figures.throughput_per_s or (figures.error_share or 0.0) > 0.1:
        return figures
    growth_s = missing_s * max(accepted_per_s / figures.throughput_per_s - 1.02, 0.0)
    quantiles_s = {q: value + q * growth_s for q, value in figures.quantiles_s.items()}
    return replace(figures, mean_s=figures.mean_s + growth_s / 2.0, quantiles_s=quantiles_s)
