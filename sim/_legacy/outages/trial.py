"""Simulate one outage from its onset until after its repair, and derive the request rates of outages of any length.

A failover and a restart cost the same number of requests however long the outage lasts. Only the steady rate between
them is multiplied by its length.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from sim._legacy.outages.cases import OutageCase, choose_cases
from sim.core.statistics import Estimate, ratio_estimate
from sim.core.statistics.availability import FEW, exact_binomial_interval
from sim.core.traffic import Diurnal, Trace
from sim.core.traffic.varying import PiecewiseLinearRate
from sim.engine.fault_free import without_disturbances
from sim.engine.observed.run import Run
from sim.engine.observed.windows import scope_outcome_windows
from sim.model import Fault, Model, Once

SETTLE_S = 120
"""The time that a failover or a restart gets at first. Kubernetes needs about 55 s to drop a dead node."""
LONGEST_S = 1800
"""The time that they get if requests still fail then."""
SHORTEST_S = 2.0
"""Outages that are shorter on average cannot be resolved in windows of one second, and count with their steady rate."""
DEVIATIONS = 5.0
"""Counts differ if they are this many standard deviations apart."""
MOST_CASES, MOST_RARE_CASES = 12, 2
BAD = 1

NO_RECOVERY = "requests still fail minutes after the repair, so the total is only an upper bound; simulate directly"
SAMPLED = "only some combinations of faults were simulated; the intervals do not cover the others"
VARYING_LOAD = "failovers are simulated at the load of the start of the run"

Simulate = Callable[[Model], Sequence[Run]]


class OutageCost(NamedTuple):
    """Requests per second spent in an outage. Arrays have the shape (replications, sources, [good, bad])."""

    during: np.ndarray
    after: np.ndarray
    """The additional requests after the repair."""
    simulated: np.ndarray
    """The number of requests that were simulated during the outage."""
    doubts: tuple[str, ...] = ()

    @property
    def requests_per_s(self) -> np.ndarray:
        """The request rate of each source. Closed-loop users send less while they wait."""
        return np.asarray((self.during + self.after).sum(axis=-1).mean(axis=0))

    def availability(self, source: int, overall_per_s: float | None = None) -> Estimate:
        """Return a source's availability during the outage. Given its request rate over all states, return instead the
        value to weight by time: one minus the bad requests during and after the outage, relative to that rate."""
        good, bad = self.during[:, source].T
        if overall_per_s is not None:
            bad = bad + self.after[:, source, BAD]
        sent = good + bad if overall_per_s is None else np.full(len(bad), overall_per_s)
        lost = ratio_estimate(list(np.maximum(bad, 0.0)), list(sent), "no request arrived")
        low, high = lost.low, lost.high
        counts = self.simulated[:, source].sum(axis=0).round().astype(int).tolist()
        if min(counts) < FEW and sum(counts):  # replications with so few events may agree by chance
            bounds = exact_binomial_interval(counts[BAD], sum(counts))
            low, high = np.nanmin([low, bounds[0], lost.value]), np.nanmax([high, bounds[1], lost.value])
        return Estimate(1.0 - lost.value, float(1.0 - high), float(1.0 - low), lost.reason).clipped(0.0, 1.0)


class _Phases(NamedTuple):
    """The requests of each second, with shape (replications, sources, [good, bad], seconds)."""

    before: np.ndarray
    during: np.ndarray
    after: np.ndarray


def state_cost(model: Model, cases: Sequence[OutageCase], simulate: Simulate, *, is_rare: bool) -> OutageCost:
    """Return the request rates of a failure state, averaged over its cases. They share the run's measured time."""
    if not cases:
        return _steady_cost(model, (), simulate)
    shares = choose_cases(cases, MOST_RARE_CASES if is_rare else MOST_CASES)
    least_s = (model.run.duration_s - model.run.warmup_s) / len(shares)
    costs = [_outage_cost(model, case, simulate, least_s, is_rare=is_rare) for case in shares]
    during, after = np.average([(cost.during, cost.after) for cost in costs], axis=0, weights=list(shares.values()))
    doubts = [doubt for cost in costs for doubt in cost.doubts]
    if len(shares) < len(cases):
        doubts.append(SAMPLED)
    if _load_varies(model):
        doubts.append(VARYING_LOAD)
    return OutageCost(during, after, np.sum([cost.simulated for cost in costs], axis=0), tuple(doubts))


def _load_varies(model: Model) -> bool:
    return any(isinstance(source.arrivals, PiecewiseLinearRate | Diurnal | Trace) for source in model.sources)


def _steady_cost(model: Model, faults: Sequence[Fault], simulate: Simulate) -> OutageCost:
    """Return the request rates over the whole run, with these faults active throughout, but without their failover."""
    if faults:
        warmup_s = max(model.run.warmup_s, SETTLE_S)
        model = replace(
            model, run=replace(model.run, warmup_s=warmup_s, duration_s=max(model.run.duration_s, warmup_s + SETTLE_S))
        )
    lasting = tuple(replace(fault, when=Once(0.0)) for fault in faults)
    runs = simulate(replace(without_disturbances(model), faults=lasting))
    scopes = [[run.scope("source", source.name) for source in model.sources] for run in runs]
    counts = np.array([[(s.cohort.good, s.intended_request_count - s.cohort.good) for s in row] for row in scopes])
    measured_s = model.run.duration_s - model.run.warmup_s
    return OutageCost(counts / measured_s, np.zeros(counts.shape), counts // max(run.highest_weight for run in runs))


def _outage_cost(model: Model, case: OutageCase, simulate: Simulate, least_s: float, *, is_rare: bool) -> OutageCost:
    """Return the request rates of one case. Its outage is simulated for `least_s` seconds, within the limits above.

    Unless the case `is_rare`, it is simulated for longer if requests still fail at the end of the outage or of the run.
    If the load varies, the steady rate is the mean over the whole run.
    """
    steady = _steady_cost(model, case.faults, simulate).during if _load_varies(model) else None
    may_extend = steady is None and not is_rare
    hold_s = SETTLE_S if steady is not None else math.ceil(min(max(least_s, SETTLE_S), LONGEST_S))
    phases = _simulate_phases(model, case, simulate, hold_s, SETTLE_S)
    if may_extend and hold_s < LONGEST_S and case.share_before(hold_s) < 0.9 and _ends_worse(phases.during, phases):
        hold_s = math.ceil(min(case.ages_s.max(), LONGEST_S))
        phases = _simulate_phases(model, case, simulate, hold_s, SETTLE_S)
    during, simulated = _weighted_rates(phases.during, case, steady), phases.during.sum(axis=-1)
    if case.mean_s < SHORTEST_S:
        return OutageCost(during, np.zeros(during.shape), simulated)
    if case.mean_s < hold_s / 2:  # a short outage leaves less behind
        hold_s = round(case.mean_s)
        phases = _simulate_phases(model, case, simulate, hold_s, SETTLE_S)
    if may_extend and _ends_worse(phases.after, phases):
        phases = _simulate_phases(model, case, simulate, hold_s, LONGEST_S)
    settled = _settling_time_s(phases.after)
    excess = phases.after[..., :settled].sum(axis=-1) - settled * phases.after[..., settled:].mean(axis=-1)
    doubts = (NO_RECOVERY,) if _ends_worse(phases.after, phases) else ()
    return OutageCost(during, excess * case.onsets_per_s, simulated, doubts)


def _simulate_phases(model: Model, case: OutageCase, simulate: Simulate, hold_s: int, after_s: int) -> _Phases:
    """Let the earlier faults settle, then apply the latest one for `hold_s` seconds, and run on for `after_s`."""
    *earlier, latest = case.faults
    warm_s, before_s = math.ceil(min(model.run.warmup_s, LONGEST_S)), SETTLE_S // 4
    onset_s = warm_s + (SETTLE_S if earlier else before_s)
    faults = [replace(fault, when=Once(float(warm_s))) for fault in earlier]
    faults.append(replace(latest, when=Once(float(onset_s), float(hold_s))))
    model, end_s = without_disturbances(model), onset_s + hold_s + after_s
    plan = replace(model.run, duration_s=float(end_s), warmup_s=float(warm_s), window_s=1.0, spans=(), sampling="none")
    runs = simulate(replace(model, run=plan, faults=tuple(faults)))
    counts = np.array([[_counts_per_second(run, source.name) for source in model.sources] for run in runs])
    return _Phases(*np.split(counts, [onset_s - before_s, onset_s, onset_s + hold_s], axis=-1)[1:])


def _counts_per_second(run: Run, source: str) -> np.ndarray:
    """Return the good and the bad requests of each second. Those that hanging users could not send are bad, and so are
    all after the run has stopped at a limit."""
    windows = scope_outcome_windows(run, "source", source)
    unsent = run.scope("source", source).unasked * windows.waiting / max(windows.waiting.sum(), 1.0)
    counts = np.zeros((2, round(run.duration_s)))
    counts[BAD] = windows.offered.sum() / max(run.end_s, 1.0)
    counts[:, : len(windows.good)] = windows.good, windows.unsuccessful_requests + unsent
    return counts


def _weighted_rates(counts: np.ndarray, case: OutageCase, steady: np.ndarray | None) -> np.ndarray:
    """Return the mean rates of a case: each second of the transient counts as often as an outage reaches that age."""
    settled = max(_settling_time_s(counts), int(min(case.mean_s, counts.shape[-1]) / 2))
    if steady is None:
        steady = np.asarray(counts[..., settled:].mean(axis=-1))
    if case.mean_s < SHORTEST_S:
        return steady
    reached = np.array([case.share_before(age_s) for age_s in range(settled + 1)])
    return np.asarray(counts[..., :settled] @ np.diff(reached) + (1.0 - reached[-1]) * steady)


def _settling_time_s(counts: np.ndarray) -> int:
    """Return the seconds after which the bad requests of every source stay at the level of the last quarter."""
    head, tail = np.split(counts[:, :, BAD].sum(axis=0), [3 * counts.shape[-1] // 4], axis=-1)
    level = tail.mean(axis=-1, keepdims=True)
    noise = np.maximum(tail.std(axis=-1, keepdims=True), np.sqrt(level))
    return int(np.flatnonzero((abs(head - level) > DEVIATIONS * noise).any(axis=0)).max(initial=-1)) + 1


def _ends_worse(counts: np.ndarray, phases: _Phases) -> bool:
    """Return whether a source has clearly more bad requests at the end of a phase than before the outage: by more than
    chance, and by half, since failures come in bursts."""
    seconds = phases.before.shape[-1]
    before, last = (part[:, :, BAD, -seconds:].sum(axis=(0, 2)) for part in (phases.before, counts))
    return bool((last > 1.5 * before + DEVIATIONS * np.sqrt(before + 1.0)).any())
