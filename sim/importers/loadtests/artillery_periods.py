"""Combine the periods of ten seconds that Artillery reports into stages of steady load.

Its `errors` also count failed checks of responses, so a request counts as failed if it got no response below 400.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from itertools import accumulate, pairwise
from typing import Any, NamedTuple

import numpy as np

from sim.core.errors import DsimError
from sim.importers.loadtests.rate_limits import mark_rate_limited
from sim.importers.loadtests.requests import MIN_REQUESTS, bias_notes, drop_recovery_stages, mean_or_median_s
from sim.importers.loadtests.rows import with_notes
from sim.importers.loadtests.segments import SAME_LOAD
from sim.importers.loadtests.stage import Stage, drop_latencies_if_many_failed, think_time_s

MIN_CLOSED_SHARE = 0.8
"""The share of requests that a fixed number of users must send for a test to count as closed-loop."""
_MAX_BUSY_RATIO = 1.25
"""The largest ratio of time in requests to the users' total time. It exceeds 1 because both are estimates."""
_QUANTILE_NAMES = {0.5: "median", 0.9: "p90", 0.95: "p95", 0.99: "p99"}


class Period(NamedTuple):
    duration_s: float
    sent: float
    responses: float
    good: float
    errors: float
    latency_ms: Mapping[str, Any]
    mixes_failures: bool
    """Whether the latencies include responses with an error status."""
    sent_per_s: float = 0.0
    """The rate of sent requests. Only set for the terminal output of Artillery 1, which lacks their number."""
    started_users: float = 0.0
    ended_users: float = 0.0
    skipped_users: float = 0.0
    closed_users: float = 0.0
    """The number of active users if the load is closed-loop, and else 0."""
    rate_limited: float = 0.0

    @property
    def per_s(self) -> float:
        return self.sent / max(self.duration_s, 10.0)

    @property
    def latency_s(self) -> float:
        """The mean latency, or else the median, or 0."""
        return float(self.latency_ms.get("mean") or self.latency_ms.get("median") or 0.0) / 1e3

    @property
    def is_draining(self) -> bool:
        """Whether many users of a closed loop ended, and none replaced them."""
        return not self.started_users and self.ended_users > SAME_LOAD * self.closed_users


def build_period(duration_s: float, counters: Mapping[str, float], summaries: Mapping[str, Any]) -> Period:
    def total(*prefixes: str) -> float:
        return sum(count for name, count in counters.items() if name.startswith(prefixes))

    responses, good = total("http.codes."), total("http.codes.2", "http.codes.3")
    successful = summaries.get("http.response_time.2xx") if good < responses else None
    latency_ms = successful or summaries.get("http.response_time", {})
    return Period(
        duration_s,
        counters.get("http.requests", 0),
        responses,
        good,
        total("errors."),
        latency_ms,
        good < responses and not successful,
        started_users=counters.get("vusers.created", 0),
        ended_users=counters.get("vusers.completed", 0) + counters.get("vusers.failed", total("errors.")),
        skipped_users=counters.get("vusers.skipped", 0),
        rate_limited=total("http.codes.429"),
    )


def combine_periods(periods: Sequence[Period]) -> Period:
    """Add up periods. Their percentiles are averaged, which approximates those of a steady load."""
    latency_ms = {}
    for name in ("mean", *_QUANTILE_NAMES.values()):
        if timed := [period for period in periods if period.good and period.latency_ms.get(name) is not None]:
            latency_ms[name] = float(
                np.average([period.latency_ms[name] for period in timed], weights=[period.good for period in timed])
            )
    duration_s, sent, responses, good, errors = map(sum, zip(*(period[:5] for period in periods), strict=True))
    return Period(
        duration_s,
        sent,
        responses,
        good,
        errors,
        latency_ms,
        any(period.mixes_failures for period in periods),
        skipped_users=sum(period.skipped_users for period in periods),
        closed_users=float(np.mean([period.closed_users for period in periods])),
    )


def _inner_periods(periods: Sequence[Period]) -> list[Period]:
    """Return the periods with requests, except the first and the last, which are incomplete."""
    return [period for period in periods if period.sent][1:-1]


def _with_closed_loads(periods: Sequence[Period]) -> Sequence[Period]:
    """Add the number of users if it sets the load: they loop, or `maxVusers` skips most arrivals.

    The count is cumulative, so it is not used if it contradicts Little's law, as when the first periods are missing.
    """
    active = [0.0, *accumulate(period.started_users - period.ended_users for period in periods)]
    closed = [
        period._replace(closed_users=max(pair) if period.started_users else sum(pair) / 2.0)
        for period, pair in zip(periods, pairwise(active), strict=True)
    ]
    inner = _inner_periods(closed)
    is_one_burst = not any(period.started_users for period in inner)
    fixed = sum(
        period.sent
        for period in inner
        if period.skipped_users > period.started_users
        or (not period.started_users and (is_one_burst or not period.is_draining))
    )
    busy_s = sum(period.good * (period.latency_ms.get("median") or 0.0) / 1e3 for period in inner)
    available_s = sum(period.closed_users * max(period.duration_s, 10.0) for period in inner)
    is_consistent = all(period.closed_users > 0 for period in inner) and busy_s <= _MAX_BUSY_RATIO * available_s
    if not is_consistent or fixed < MIN_CLOSED_SHARE * sum(period.sent for period in inner):
        return periods
    steady = [period for period in inner if not period.is_draining and period.latency_s]
    if not steady:
        return closed
    think_s = float(np.median([think_time_s(one.closed_users, one.per_s, one.latency_s) for one in steady]))
    return [_with_mean_users(period, think_s) for period in closed]


def _with_mean_users(period: Period, think_s: float) -> Period:
    """Estimate a draining period's mean number of users by Little's law, since it does not say when they ended."""
    if not period.is_draining or not period.latency_s:
        return period
    fewest = period.closed_users - period.ended_users / 2.0
    users = period.per_s * (period.latency_s + think_s)
    return period._replace(closed_users=min(max(users, fewest), fewest + period.ended_users))


def _has_same_load(one: Period, other: Period) -> bool:
    if one.closed_users:
        fewer, more = sorted((one.closed_users, other.closed_users))
        return more - fewer <= max(SAME_LOAD * more, 1 if one.skipped_users else 0)
    return abs(one.sent - other.sent) <= max(SAME_LOAD * one.sent, 2)


def _steady_groups(periods: Sequence[Period]) -> list[Period]:
    """Combine neighbours with nearly the same load."""
    groups: list[list[Period]] = []
    for period in _inner_periods(_with_closed_loads(periods)):
        if not groups or not _has_same_load(period, groups[-1][0]):
            groups.append([])
        # A period's width only spans its first and last event.
        groups[-1].append(period._replace(duration_s=10.0 if period.duration_s < 11.0 else period.duration_s))
    triples = zip([[], *groups], groups, [*groups[1:], []], strict=False)
    steady = (group for before, group, after in triples if not _spans_two_phases(before, group, after))
    return [group for group in map(combine_periods, steady) if group.sent >= MIN_REQUESTS]


def _spans_two_phases(before: list[Period], group: list[Period], after: list[Period]) -> bool:
    """Return whether a single period lies between two steady loads. Artillery 2 aligns periods with the clock."""
    if len(group) > 1 or min(len(before), len(after)) < 2:
        return False
    low, high = sorted((before[-1].sent, after[0].sent))
    return low < group[0].sent < high


def stages_of_periods(periods: Sequence[Period], total: Period, source: str) -> list[Stage]:
    if not total.sent or total.duration_s <= 0.0:
        raise DsimError("has no http.requests; must be the report of a test that sends HTTP requests")
    rejected = total.rate_limited or sum(period.rate_limited for period in periods)
    stages, notes = mark_rate_limited(_steady_stages(periods, total, source), rejected), list[str]()
    if total.skipped_users:
        notes.append(f"maxVusers skipped {total.skipped_users:,.0f} arrivals in {source}; they do not count as errors.")
    if (checks := total.errors - max(total.sent - total.responses, 0.0)) >= 1:
        notes.append(f"{checks:,.0f} errors in {source} seem to be failed checks; they were not counted.")
    if not all(stage.is_open for stage in stages):
        notes.append(f"{source} is taken as closed-loop, because its users seem to loop or be limited by maxVusers.")
        if any(period.is_draining for period in _inner_periods(_with_closed_loads(periods))):
            notes.append(f"Users ended during {source}, so their number and think time are estimates.")
    notes.append("Artillery measures the time to the first byte, without connecting and downloading.")
    return with_notes(stages, *notes)


def _steady_stages(periods: Sequence[Period], total: Period, source: str) -> list[Stage]:
    unanswered = min(max(total.sent - total.responses, 0.0) / total.errors, 1.0) if total.errors else 0.0
    groups = _steady_groups(periods)
    if not groups:
        return with_notes([_build_stage(total, unanswered, source)], f"{source} is taken as one steady rate.")
    if len(groups) == 1 and groups[0].sent > 0.5 * total.sent:  # The totals have the exact percentiles.
        duration_s = groups[0].duration_s * total.sent / groups[0].sent
        total = total._replace(duration_s=duration_s, closed_users=groups[0].closed_users)
        return [_build_stage(total, unanswered, source)]
    stages = drop_recovery_stages(
        [_build_stage(group, unanswered, f"{source}, stage {number}") for number, group in enumerate(groups, 1)]
    )
    whole = _build_stage(total, unanswered, source)
    unused = total.sent - sum(stage.count or 0 for stage in stages)
    return with_notes(
        stages,
        f"Left out: {unused:,.0f} of {total.sent:,.0f} requests of {source} (outside steady load).",
        f"The percentiles of {source} are averages over periods of 10 s.",
        *bias_notes(stages, whole.mean_s or 0.0, whole.error_share or 0.0, source),
    )


def _build_stage(period: Period, unanswered: float, source: str) -> Stage:
    """Return the stage of a period. `unanswered` is the share of errors that stand for a request without a response."""
    ended, latency_ms = period.responses + unanswered * period.errors, period.latency_ms
    stage = Stage(
        source=source,
        duration_s=period.duration_s,
        rate_per_s=period.sent / period.duration_s,
        throughput_per_s=period.good / period.duration_s,
        count=round(period.sent),
        mean_s=(latency_ms.get("mean") or 0.0) / 1e3 or None,
        quantiles_s={q: latency_ms[name] / 1e3 for q, name in _QUANTILE_NAMES.items() if latency_ms.get(name)},
        error_share=1.0 - period.good / ended if ended else 1.0,
    )
    if period.closed_users:
        users, latency_s = max(round(period.closed_users), 1), mean_or_median_s(stage)
        think_s = think_time_s(users, period.sent / period.duration_s, latency_s)
        stage = replace(stage, rate_per_s=None, users=users, think_s=think_s)
    return drop_latencies_if_many_failed(stage) if period.mixes_failures else stage
