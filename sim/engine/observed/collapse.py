"""The definition of a collapse, which all commands share: a run still fails much at its end, although nothing disturbs
it any more and no backlog is draining.

After an incident, that is a run which has not recovered (`impacts`). Without one, there is nothing to recover from, and
the run is compared with its own start. docs/guide/recovery.md gives the thresholds.
"""

import math
from collections.abc import Sequence
from statistics import median
from typing import NamedTuple

import numpy as np

from sim.core.recent import RecentValues
from sim.engine.observed.impacts import Impact, flow_impacts
from sim.engine.observed.incidents import OUT_OF_MEMORY, Incident, incidents_of
from sim.engine.observed.outcomes import traffic_outcomes
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run
from sim.engine.observed.windows import scope_outcome_windows

LAST_PART, LOST = 0.15, 0.5
"""Traffic fails at the end if, in this final fraction of the measured time, at most this share of it succeeds."""
STUCK_GAP, LASTING_GAP = 0.2, 0.05
"""It also does if its availability is this far below normal: throughout the last quarter, or after an incident."""
SAME_LOAD = 1.2
"""If the final load exceeds this multiple of the initial load, failures are due to load, not to a lack of recovery."""
TREND_PARTS = 4
"""Number of equal parts into which a period is divided to detect a trend."""
MIN_DRAINED_REQUESTS, MIN_LOST_REQUESTS = 20.0, 5.0


class FinalFailure(NamedTuple):
    """Traffic that fails from `since_s` until the end of a run, where `good_share` of it succeeds."""

    since_s: float
    good_share: float
    source: str = ""
    """The traffic class that fails, or "" for all traffic together."""
    is_overload: bool = False
    """Whether the run never handled its final load, so that it had no normal state to return to."""
    may_recover: bool = False
    """Whether a fault or spike was still active, a backlog or the failures were shrinking, or such outages come and
    go. Otherwise the run has collapsed."""
    follows_incident: bool = False
    """Whether this is harm of an incident from which the run has not recovered."""


_RECENT_FAILURES = RecentValues[FinalFailure | None](1024)
"""The verdict and several remarks of an answer all ask whether a run has collapsed."""


def has_collapsed(run: Run, outline: Outline) -> bool:
    failure = find_final_failure(run, outline)
    return failure is not None and not failure.may_recover


def has_recovered(run: Run, outline: Outline, source: str = "") -> bool:
    """Return whether the harm of the last incident has ended for a traffic class, or for all of them."""
    impacts = (
        _last_impact(run, name, incidents_of(run, outline)) for name in ([source] if source else source_names(run))
    )
    return all(impact.has_recovered for impact in impacts if impact)


def _last_impact(run: Run, source: str, incidents: Sequence[Incident]) -> Impact | None:
    impacts = flow_impacts(traffic_outcomes(run, [source]), incidents) if incidents else []
    return impacts[-1] if impacts else None


def find_final_failure(run: Run, outline: Outline) -> FinalFailure | None:
    """Return how all traffic fails at the end of a run, or a class that is hit much harder; None if all ends well."""
    incidents = incidents_of(run, outline)
    calm_s = max((one.to_s for one in incidents), default=-math.inf)
    is_faulty = any(end_s >= run.end_s for name, _, end_s in run.faults if not name.endswith(OUT_OF_MEMORY))
    if run.stopped is not None:
        return FinalFailure(run.end_s, 0.0, is_overload=True, may_recover=is_faulty or calm_s >= run.end_s)
    names = source_names(run)
    is_varying = any(source.varies for source in outline.sources)
    scopes = ["", *names] if len(names) > 1 else [""]
    found = [one for source in scopes if (one := _traffic_failure(run, source, incidents, is_varying=is_varying))]
    if not found:
        return None
    failure = min(found, key=lambda one: (one.is_overload, one.good_share > LOST))
    since_s = max(calm_s, failure.since_s)
    return failure._replace(
        may_recover=calm_s > run.end_s - LAST_PART * run.measured_s
        or (is_faulty and (failure.is_overload or not incidents))  # a fault that lasts the whole run
        or (not incidents and _has_recovered_before(run, [failure.source] if failure.source else names))
        or is_backlog_draining(run, (since_s + run.end_s) / 2.0)
        or is_backlog_draining(run, since_s, MIN_DRAINED_REQUESTS)
        or _is_improving(run, failure.source, since_s)
    )


class Collapses(NamedTuple):
    """The runs of a variant that end badly."""

    runs: Sequence[Run]
    first: FinalFailure
    """The failure that began first."""
    since_s: float
    """The time from which all of those that collapsed were failing."""


def find_collapses(runs: Sequence[Run], outline: Outline) -> Collapses | None:
    """Return None if no run has collapsed, or if none ever handled the load.

    Otherwise, after an incident, all runs count that have not recovered, so that the table of incidents has the same
    number. Without one, all count that end about as badly, also if they have been failing from the start.
    """
    failures = [find_final_failure(run, outline) for run in runs]
    collapsed = [(run, one) for run, one in zip(runs, failures, strict=True) if one and not one.may_recover]
    if not collapsed:
        return None
    healthy = (run for run, failure in zip(runs, failures, strict=True) if not failure)
    best = max((_aftermath([run], "", run.warmup_s).good_share for run in healthy), default=0.0)
    if all(one.is_overload and not best > one.good_share + STUCK_GAP for _, one in collapsed):
        return None
    first = min((one for _, one in collapsed), key=lambda one: (one.is_overload, one.since_s))
    since_s = max(one.since_s for _, one in collapsed if one.is_overload == first.is_overload)

    def final_share(some: Sequence[Run]) -> float:
        return _aftermath(some, first.source, some[0].end_s - some[0].measured_s / TREND_PARTS).good_share

    share = max(final_share([run]) for run, _ in collapsed)

    def ends_badly(run: Run) -> bool:
        if any(run is other for other, _ in collapsed):
            return True
        if first.follows_incident:
            return not has_recovered(run, outline, first.source)
        return final_share([run]) <= min(share + STUCK_GAP, 1.0 - STUCK_GAP)

    return Collapses(list(filter(ends_badly, runs)), first, since_s)


class Aftermath(NamedTuple):
    """The outcome of the requests that ended in the interval in which all of some runs had collapsed."""

    good_share: float
    is_mostly_late: bool
    window_s: tuple[float, float]


def _aftermath(runs: Sequence[Run], source: str, since_s: float) -> Aftermath:
    """Measure a traffic class, or all for "", from `since_s` on, or from its last success if that follows soon."""
    names, end_s = [source] if source else source_names(runs[0]), max(run.end_s for run in runs)
    series = [scope_outcome_windows(run, "source", name) for run in runs for name in names]
    last_success_s = max((float(one.end_s[one.good > 0.0].max(initial=since_s)) for one in series), default=since_s)
    from_s = last_success_s if last_success_s - since_s < LAST_PART * (end_s - since_s) else since_s
    good, ok, ended = (
        sum(float(getattr(one, column)[one.start_s >= from_s - one.slack_s].sum()) for one in series)
        for column in ("good", "ok", "ended")
    )
    return Aftermath(good / max(ended, 1.0), ok - good > ended - ok, (from_s, end_s))


def source_names(run: Run) -> list[str]:
    """Return the names of a run's traffic classes."""
    return [scope.name for scope in run.scopes if scope.kind == "source"]


def split_windows(run: Run, from_s: float, to_s: float = math.inf) -> list[np.ndarray]:
    """Return the window indices of each quarter of a period, or [] if it has too few windows."""
    start_s = run.windows.start_s + 1e-9 * run.duration_s
    windows = np.flatnonzero((start_s >= from_s) & (start_s < min(to_s, run.end_s)))
    return np.array_split(windows, TREND_PARTS) if len(windows) >= TREND_PARTS else []


def is_backlog_draining(run: Run, since_s: float, step: float = 0.0) -> bool:
    """Return whether the requests and messages fall by more than `step` in each quarter from `since_s` on."""
    backlogs = [c["in_system"] for kind in ("instance", "queue") for _, c in run.windows.columns_of_kind(kind)]
    if not backlogs or not (parts := split_windows(run, since_s)):
        return False
    total = np.sum(backlogs, axis=0)
    means = np.array([total[part].mean() for part in parts])
    return bool((np.diff(means) < -step).all() and means[0] - means[-1] >= MIN_DRAINED_REQUESTS)


def _is_improving(run: Run, source: str, since_s: float) -> bool:
    """Return whether the availability rises, beyond binomial noise, in each quarter from `since_s` on."""
    traffic = _Traffic(run, [source] if source else source_names(run), counts_late=True)
    if not (parts := split_windows(run, since_s)):
        return False
    shares, requests = (np.array([amount(part) for part in parts]) for amount in (traffic.good_share, traffic.requests))
    noise = np.sqrt(2.0 * shares * (1.0 - shares) / np.maximum(requests, 1.0))[1:]
    return bool((np.diff(shares) > np.maximum(noise, 0.01)).all() and shares[-1] - shares[0] > LASTING_GAP)


def is_recovering(run: Run, outline: Outline) -> bool:
    """Return whether failures or a backlog were still shrinking at the end of a run, after its last incident."""
    calm_s = max((one.to_s for one in incidents_of(run, outline)), default=math.inf)
    if has_collapsed(run, outline):
        return False
    since_s = max(calm_s, failure.since_s) if (failure := find_final_failure(run, outline)) else calm_s
    is_improving = any(_is_improving(run, source, since_s) for source in ("", *source_names(run)))
    return is_improving or is_backlog_draining(run, (since_s + run.end_s) / 2.0)


class _Traffic:
    """The requests of some traffic classes together, per time window."""

    def __init__(self, run: Run, names: Sequence[str], *, counts_late: bool) -> None:
        windows = [scope_outcome_windows(run, "source", name) for name in names]
        self.good, self.finished, self.offered = (
            np.sum([getattr(series, column) for series in windows], axis=0)
            for column in ("good" if counts_late else "ok", "finished_requests", "offered")
        )
        self.has_hanging_users = any(run.scope("source", name).unasked >= MIN_LOST_REQUESTS for name in names)

    def requests(self, part: np.ndarray) -> float:
        return float(max(self.finished[part].sum(), self.offered[part].sum()))

    def good_share(self, part: np.ndarray) -> float:
        """Return the availability in these windows. Without requests it is 0 if the users hang, and otherwise nan."""
        if requests := self.requests(part):
            return float(self.good[part].sum()) / requests
        return 0.0 if self.has_hanging_users and len(part) else math.nan

    def stays_below(self, level: float, parts: Sequence[np.ndarray]) -> bool:
        """Return whether the availability is at most `level` in each part, with more than a few requests lost."""
        lost = sum(self.requests(part) - self.good[part].sum() for part in parts)
        shares = [share for share in map(self.good_share, parts) if not math.isnan(share)]
        return max(shares, default=math.inf) <= level and bool(lost >= MIN_LOST_REQUESTS or self.has_hanging_users)


def _traffic_failure(run: Run, source: str, incidents: Sequence[Incident], *, is_varying: bool) -> FinalFailure | None:
    """Return the cached result of `_judge_traffic`."""
    key = source, tuple(incidents), is_varying
    return _RECENT_FAILURES.get(run, key, lambda: _judge_traffic(run, source, incidents, is_varying=is_varying))


def _judge_traffic(run: Run, source: str, incidents: Sequence[Incident], *, is_varying: bool) -> FinalFailure | None:
    """Judge one traffic class, or all for "". Late responses count only after an incident, since a busy queue is slow
    for long stretches by chance."""
    names, start_s = [source] if source else source_names(run), run.windows.start_s
    scopes = [run.scope("source", name) for name in names]
    if all(scope.cohort.good == scope.intended_request_count for scope in scopes):
        return None
    if not (quarters := split_windows(run, run.warmup_s)):
        return None
    traffic = _Traffic(run, names, counts_late=bool(incidents))
    final = quarters[-1][-math.ceil(LAST_PART * sum(map(len, quarters))) :]
    share, normal = traffic.good_share(final), traffic.good_share(quarters[0])
    usual_count = traffic.finished[quarters[0]].mean()
    is_lost = traffic.stays_below(LOST, np.array_split(final, 2))
    if incidents:
        if len(before := np.flatnonzero(start_s[1:] <= incidents[0].from_s)):
            normal = float(np.fmax(normal, traffic.good_share(before)))
            usual_count = min(usual_count, median(traffic.finished[before]))  # the first quarter may hold a storm
        is_large = traffic.stays_below(max(2.0 * normal - 1.0 - LASTING_GAP, normal - STUCK_GAP), [final])
        impacts = (_last_impact(run, name, incidents) for name in names)
        has_dropped = is_large and any(impact and not impact.has_recovered for impact in impacts)
    else:
        last_parts = np.array_split(quarters[-1], TREND_PARTS)
        has_dropped = (is_lost and share < normal - STUCK_GAP) or traffic.stays_below(normal - STUCK_GAP, last_parts)
    if has_dropped:
        # The change point is where the cumulative surplus over the level halfway between both states peaks (CUSUM).
        expected = np.maximum(traffic.finished, 0.0 if is_varying else usual_count / 2.0)
        surplus = np.cumsum(traffic.good - (normal + share) / 2.0 * expected)
        since_s = float(start_s[min(int(np.argmax(surplus)) + 1, final[-1])])
        has_grown = is_varying and traffic.offered[final].mean() > SAME_LOAD * traffic.offered[quarters[0]].mean()
        if not has_grown or any(one.from_s <= since_s <= one.to_s for one in incidents):
            return FinalFailure(since_s, share, source, follows_incident=bool(incidents))
    return FinalFailure(run.warmup_s, share, is_overload=True) if is_lost and not source else None


def _has_recovered_before(run: Run, names: Sequence[str]) -> bool:
    """Return whether an earlier outage, at least half as long as the final one, ended in a recovery."""
    traffic, windows = _Traffic(run, names, counts_late=False), np.flatnonzero(run.windows.start_s < run.end_s)
    parts = np.array_split(windows, max(min(len(windows), int(traffic.requests(windows) / MIN_LOST_REQUESTS)), 1))
    shares = np.array([traffic.good_share(part) for part in parts])
    *earlier, final = np.split(shares, np.flatnonzero(shares >= 1.0 - STUCK_GAP) + 1)
    return any(2 * np.count_nonzero(outage <= LOST) >= max(len(final), 1) for outage in earlier)
