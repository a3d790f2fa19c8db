"""What each incident cost a flow or a queue, and when that was normal again.

This is the only definition of recovery. The table of incidents, the measures, the alerts and the searches all read it.
docs/guide/recovery.md describes it for users.
"""

import math
from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise
from statistics import median
from typing import NamedTuple

import numpy as np

from sim.core.names import BacklogName
from sim.engine.observed.abnormal import (
    UsualShare,
    abnormal_stretches,
    excess_over_limit,
    fault_free_limits,
    nearby_values,
    quiet_limit,
)
from sim.engine.observed.incidents import Incident
from sim.engine.observed.outcomes import UNFINISHED, Outcomes
from sim.engine.observed.run import Run

SLACK_S = 1e-6
IN_FLIGHT_LATENCIES = 10.0
"""An incident can harm the requests that began up to this many mean latencies before it."""
ENOUGH_QUIET_ITEMS = 500
"""Until so many items are known to be usual, the second half of each pause between random episodes counts too."""
MINOR_STRETCH = 0.1
"""Where some items are always bad, a stretch below this share of the largest one is taken for chance."""
FEW_STRAYS = 0.05
"""Elsewhere, single bad items extend the harm only if together they are more than this share of all."""
MISSING_BAD_ITEMS = 5.0
"""Harm has ended once this many more items would have been bad at its rate. By chance, that occurs in under 1 %."""
HOLD_PERIODS, HOLD_ITEMS = 5, 10
"""A level has recovered once it stays normal for this many periods, and for as long as this many items take."""
MOST = 0.9
"""The share of the harm whose end is given if the rest takes much longer."""
SHORTEST_LULL_S = 10.0
"""A pause in the harm is a lull if it is this long, and if `MISSING_BAD_ITEMS` would have been bad in it."""
QUEUE_SLACK = 5.0
"""The number of additional messages that is always normal, also in a queue that was empty."""


class Span(NamedTuple):
    from_s: float
    to_s: float
    """inf if it had not ended when the next incident began or the run ended."""


class Impact(NamedTuple):
    """What one incident did to one flow or queue, in one run."""

    incident: Incident
    until_s: float
    """The start of the next incident, or the end of the run."""
    harm: Span | None = None
    """When more items than usual were bad, or when a queue was longer than usual."""
    slow: Span | None = None
    """When the mean latency was above normal."""
    excess: Mapping[str, float] = {}
    """The bad items beyond the usual number, by the kind of harm."""
    items: float = 0.0
    """All items from the start of the incident until it and its harm had ended."""
    mostly_by_s: float = math.nan
    """The time by which the share `MOST` of these bad items had begun."""
    usual: float = 0.0
    """The bad items that were subtracted as usual."""
    lulls: Sequence[Span] = ()
    """The long pauses within the harm."""
    is_carried_over: bool = False
    """Whether the harm of the previous incident had not ended when this one began."""
    peak: float = math.nan
    """The most messages in a queue."""

    @property
    def has_recovered(self) -> bool:
        return self.harm is None or math.isfinite(self.harm.to_s)

    @property
    def normal_from_s(self) -> float:
        """When the harm and the slowness had both ended; -inf without either."""
        return max((span.to_s for span in (self.harm, self.slow) if span), default=-math.inf)


class Timeline:
    """Divides the periods of a run among its incidents. `lead_s` is how long before an incident its periods begin."""

    def __init__(self, edges_s: np.ndarray, incidents: Sequence[Incident], lead_s: float) -> None:
        self.edges_s, self.incidents = edges_s, incidents
        free_from_s = [edges_s[0], *(one.to_s for one in incidents[:-1])]
        starts_s = [
            max(one.from_s - lead_s, min((free_s + one.from_s) / 2.0, one.from_s))
            for one, free_s in zip(incidents, free_from_s, strict=True)
        ]
        cuts = [*map(self.period_at, starts_s), len(edges_s) - 1]
        self.parts = [slice(*ends) for ends in pairwise(cuts)]
        self.ends_s = [*(one.from_s for one in incidents[1:]), float(edges_s[-1])]

    def period_at(self, time_s: float) -> int:
        """Return the period that contains a time: the first for an earlier one, or their number for a later one."""
        return max(int(self.edges_s.searchsorted(time_s + SLACK_S)) - 1, 0)

    def periods_before(self, time_s: float) -> int:
        """Return the number of periods that begin before a time."""
        return int(self.edges_s[:-1].searchsorted(time_s - SLACK_S))

    def quiet_mask(self, bad: np.ndarray, items: np.ndarray) -> np.ndarray:
        """Return the periods that show what is usual. A pause in which harm goes on is not among them."""
        is_quiet = np.arange(len(items)) < self.parts[0].start
        for incident, part in zip(self.incidents, self.parts, strict=True) if self.incidents[0].is_random else ():
            if items[is_quiet].sum() >= ENOUGH_QUIET_ITEMS:
                break
            pause = slice((self.periods_before(incident.to_s) + part.stop + 1) // 2, part.stop)
            usual = UsualShare.of_quiet_periods(bad, items, is_quiet, 1)
            is_quiet[pause] = not items[is_quiet].any() or not any(abnormal_stretches(bad, items, usual, pause))
        return is_quiet

    def span(self, incident: Incident, periods: slice, *, has_ended: bool) -> Span:
        """Return the times of some periods. What was in flight at the start of an incident was harmed then."""
        from_s, to_s = (max(float(self.edges_s[edge]), incident.from_s) for edge in (periods.start, periods.stop))
        second_s = self.edges_s[periods.start + 1]
        from_s = next(
            (
                one.from_s
                for one in incident.parts[1:]
                if abs(one.from_s - second_s) < SLACK_S and from_s > incident.from_s
            ),
            from_s,
        )
        return Span(from_s, to_s if has_ended else math.inf)

    def level_span(self, number: int, excess: np.ndarray, is_known: np.ndarray, hold_s: float) -> Span | None:
        """Return when a level was abnormal during an incident, and after it until it was normal for `hold_s`.

        `excess` is by how much it was abnormal in each period. A minor stretch that stands apart is taken for chance.
        """
        incident, part = self.incidents[number], self.parts[number]
        stretches: list[list[int]] = []
        for period in (part.start + np.flatnonzero(excess[part])).tolist():
            if stretches and self.edges_s[period] < self.edges_s[stretches[-1][-1] + 1] + hold_s:
                stretches[-1].append(period)
            elif self.edges_s[period] < incident.to_s + hold_s:
                stretches.append([period])
        if not stretches:
            return None
        sizes = [excess[periods].sum() for periods in stretches]
        major = [periods for periods, size in zip(stretches, sizes, strict=True) if size >= MINOR_STRETCH * max(sizes)]
        abnormal = slice(major[0][0], major[-1][-1] + 1)
        return self.span(incident, abnormal, has_ended=bool(is_known[abnormal.stop : part.stop].sum() > 1))


# Flows


def flow_impacts(outcomes: Outcomes, incidents: Sequence[Incident], fault_free: Outcomes | None = None) -> list[Impact]:
    """Return the impact of each incident on a flow. `fault_free` is the same run without its faults and rollouts."""
    edges_s, items = outcomes.edges_s, outcomes.items
    if not incidents or not len(items):
        return []
    period_s = float(np.diff(edges_s).max())
    earlier_s = outcomes.latency_s[(edges_s[1:] <= incidents[0].from_s) & np.isfinite(outcomes.latency_s)]
    lead_s = IN_FLIGHT_LATENCIES * (median(earlier_s.tolist()) if len(earlier_s) else period_s)
    timeline = Timeline(edges_s, incidents, lead_s)
    is_quiet = timeline.quiet_mask(sum(outcomes.bad.values(), np.zeros(len(items))), items)
    counts = {kind: _BadItems(outcomes, kind, timeline, is_quiet, fault_free) for kind in outcomes.bad}
    if outcomes.are_jobs:  # a job that still waits at the end is backlog
        del counts[UNFINISHED]
    latency_s, limit_s = _lasting_latencies_s(outcomes), quiet_limit(outcomes.latency_s, is_quiet)
    limits_s = np.full(len(items), limit_s)
    if fault_free:
        local_s = fault_free_limits(fault_free.latency_s)[_nearest_periods(fault_free.edges_s, edges_s)]
        limits_s = np.where(np.isnan(local_s), limit_s, local_s)
    slowness_s, is_known = excess_over_limit(latency_s, limits_s), ~np.isnan(latency_s)
    hold_s = max(HOLD_PERIODS * period_s, HOLD_ITEMS * (edges_s[-1] - edges_s[0]) / max(items.sum(), 1.0))
    impacts = (_counted_impact(timeline, number, counts, items) for number in range(len(incidents)))
    slow = (timeline.level_span(number, slowness_s, is_known, hold_s) for number in range(len(incidents)))
    return _with_carry_overs([impact._replace(slow=span) for impact, span in zip(impacts, slow, strict=True)])


def _with_carry_overs(impacts: Sequence[Impact]) -> list[Impact]:
    later = (
        one._replace(is_carried_over=bool(one.harm and not before.has_recovered)) for before, one in pairwise(impacts)
    )
    return [impacts[0], *later]


def _counted_impact(timeline: Timeline, number: int, counts: Mapping[str, _BadItems], items: np.ndarray) -> Impact:
    incident, part = timeline.incidents[number], timeline.parts[number]
    spans = {kind: span for kind, count in counts.items() if (span := count.harm(number))}
    harm = Span(min(one.from_s for one in spans.values()), max(one.to_s for one in spans.values())) if spans else None
    over_s = max(incident.to_s, harm.to_s) if harm else incident.to_s
    struck = slice(part.start, min(timeline.periods_before(over_s), part.stop))
    excess = {kind: count.excess(struck, is_abnormal=kind in spans) for kind, count in counts.items()}
    met = float(items[max(timeline.period_at(incident.from_s), part.start) : struck.stop].sum())
    impact = Impact(incident, timeline.ends_s[number], harm, excess=excess, items=met)
    if harm is None:
        return impact
    above_usual = np.sum([counts[kind].above_usual(struck) for kind in spans], axis=0)
    so_far = above_usual.cumsum()
    mostly_by_s = float(timeline.edges_s[part.start + 1 + np.argmax(so_far >= MOST * so_far[-1])])
    is_raised = np.any([counts[kind].is_raised(struck) for kind in spans], axis=0)
    lulls = _lulls(timeline.edges_s[part.start :], items[struck], above_usual, is_raised)
    return impact._replace(
        mostly_by_s=mostly_by_s,
        usual=sum(counts[kind].usual_count(struck) for kind in spans),
        lulls=[lull for lull in lulls if harm.from_s < lull.from_s and lull.to_s < harm.to_s],
    )


def _lulls(edges_s: np.ndarray, items: np.ndarray, above_usual: np.ndarray, is_raised: np.ndarray) -> Iterator[Span]:
    """Yield the long pauses between the periods whose share of bad items is raised."""
    share = above_usual[is_raised].sum() / max(items[is_raised].sum(), 1.0)
    for before, after in pairwise(np.flatnonzero(is_raised).tolist()):
        pause = Span(float(edges_s[before + 1]), float(edges_s[after]))
        if (
            pause.to_s - pause.from_s >= SHORTEST_LULL_S
            and share * items[before + 1 : after].sum() >= MISSING_BAD_ITEMS
        ):
            yield pause


class _BadItems:
    """One kind of harm to the items of a flow."""

    def __init__(
        self, outcomes: Outcomes, kind: str, timeline: Timeline, is_quiet: np.ndarray, fault_free: Outcomes | None
    ) -> None:
        self._bad, self._items, self._timeline = outcomes.bad[kind], outcomes.items, timeline
        self._occurs = bool(self._bad.any())
        if not self._occurs:
            return
        self._are_all_waiting = (self._items == 0.0) & ~np.isnan(_lasting_latencies_s(outcomes))
        """The periods in which nothing was sent, and the last requests still waited."""
        self._usual = UsualShare.of_quiet_periods(self._bad, self._items, is_quiet, outcomes.weight)
        if fault_free and kind in fault_free.bad:
            shares = fault_free.bad[kind] / np.maximum(fault_free.items, 1.0)
            periods = _nearest_periods(fault_free.edges_s, outcomes.edges_s)
            highest = nearby_values(shares, 2).max(axis=1).filled(0.0)
            self._usual = self._usual.with_fault_free(shares[periods], highest[periods])
        self._is_ever_usual = bool(self._usual.expected.any())

    def excess(self, struck: slice, *, is_abnormal: bool) -> float:
        """Return the bad items beyond the usual number. Where some are usual, a rise within chance counts as 0."""
        if not self._occurs or (self._is_ever_usual and not is_abnormal):
            return 0.0
        return max(self.excess_in(struck), 0.0)

    def above_usual(self, periods: slice) -> np.ndarray:
        return np.asarray(self._bad[periods] - self._usual.expected[periods] * self._items[periods])

    def usual_count(self, periods: slice) -> float:
        return float(self._usual.expected[periods] @ self._items[periods])

    def is_raised(self, periods: slice) -> np.ndarray:
        return np.asarray(self._bad[periods] > self._usual.threshold[periods] * self._items[periods])

    def excess_in(self, periods: slice) -> float:
        return float(self.above_usual(periods).sum())

    def harm(self, number: int) -> Span | None:
        """Return the time from the first to the last abnormal period of an incident."""
        timeline = self._timeline
        incident, part = timeline.incidents[number], timeline.parts[number]
        if not (self._occurs and self._bad[part].any()):
            return None
        repair = timeline.periods_before(incident.last_change_s)
        stretches = [
            self._trimmed(one, repair) for one in abnormal_stretches(self._bad, self._items, self._usual, part)
        ]
        sizes = list(map(self.excess_in, stretches))
        if self._is_ever_usual:
            stretches = [one for one, size in zip(stretches, sizes, strict=True) if size >= MINOR_STRETCH * max(sizes)]
        strays = [] if self._is_ever_usual else list(self._strays(incident, part, sum(sizes)))
        if not (harmed := [*stretches, *strays]):
            return None
        periods = slice(min(one.start for one in harmed), max(one.stop for one in harmed))
        lasts = bool(stretches) and self._may_last(incident, periods, part)
        stop = periods.stop
        while stop < part.stop and self._are_all_waiting[stop]:
            stop += 1
        return timeline.span(incident, slice(periods.start, stop), has_ended=not lasts)

    def _trimmed(self, stretch: slice, repair: int) -> slice:
        """End a stretch at its first normal period after the repair, unless the rest is abnormal by itself."""
        after = slice(max(repair, stretch.start), stretch.stop)
        normal = np.flatnonzero(~self.is_raised(after) & (self._items[after] > 0.0))
        if not len(normal):
            return stretch
        rest = slice(after.start + int(normal[0]), stretch.stop)
        if not self._bad[stretch.start : rest.start].any() or any(
            abnormal_stretches(self._bad, self._items, self._usual, rest)
        ):
            return stretch
        return slice(stretch.start, stretch.start + int(np.flatnonzero(self._bad[stretch.start : rest.start])[-1]) + 1)

    def _strays(self, incident: Incident, part: slice, in_stretches: float) -> Iterator[slice]:
        """Yield each period with a bad item while an incident is active, unless the stretches have nearly all."""
        if in_stretches < (1.0 - FEW_STRAYS) * self._bad[part].sum():
            active = slice(part.start, min(self._timeline.period_at(incident.to_s) + 1, part.stop))
            yield from (slice(period, period + 1) for period in active.start + np.flatnonzero(self._bad[active]))

    def _may_last(self, incident: Incident, harmed: slice, part: slice) -> bool:
        """Return whether the time after the harm is too short to show that it has ended."""
        since_repair = slice(max(self._timeline.periods_before(incident.last_change_s), harmed.start), harmed.stop)
        later_items = self._items[harmed.stop : part.stop].sum()
        if since_repair.start >= since_repair.stop:
            return bool(harmed.stop >= part.stop)
        expected = later_items * self.excess_in(since_repair) / max(self._items[since_repair].sum(), 1.0)
        longest_lull = int(np.diff(np.flatnonzero(self.is_raised(since_repair))).max(initial=1)) - 1
        return bool(expected < MISSING_BAD_ITEMS or part.stop - harmed.stop <= longest_lull)


def _lasting_latencies_s(outcomes: Outcomes) -> np.ndarray:
    """Return the mean latencies. A period without a success has the previous value while those requests still wait,
    since users who wait send nothing."""
    latency_s, edges_s = outcomes.latency_s, outcomes.edges_s
    previous = np.maximum.accumulate(np.where(np.isnan(latency_s), 0, np.arange(len(latency_s))))
    still_wait = edges_s[1:] <= edges_s[previous + 1] + latency_s[previous]
    return np.where(np.isnan(latency_s) & (outcomes.items == 0.0) & still_wait, latency_s[previous], latency_s)


def _nearest_periods(edges_s: np.ndarray, other_edges_s: np.ndarray) -> np.ndarray:
    """Return the period that contains the middle of each of some other periods."""
    middles_s = (other_edges_s[:-1] + other_edges_s[1:]) / 2.0
    return np.asarray((edges_s.searchsorted(middles_s) - 1).clip(0, len(edges_s) - 2))


# Queues


def consumed_backlogs(run: Run) -> dict[str, Mapping[str, np.ndarray]]:
    """Return the time series of each queue or consumer group that a service reads."""
    queues = run.windows.columns_of_kind("queue")
    return {name: columns for name, columns in queues if str(BacklogName.parse(name).queue) in run._callers}


def backlog_impacts(run: Run, queue: str, incidents: Sequence[Incident], fault_free: Run | None = None) -> list[Impact]:
    """Return the impact of each incident on the messages of a queue that wait or are being handled."""
    measured = run.windows.start_s >= run.warmup_s - SLACK_S
    if not incidents or not measured.any():
        return []

    def messages(of_run: Run) -> np.ndarray:
        return np.asarray(of_run.windows.column_rows("queue", [queue], "in_system")[0][measured])

    backlog, edges_s = messages(run), np.append(run.windows.start_s[measured], run.end_s)
    timeline = Timeline(edges_s, incidents, 0.0)
    is_quiet = np.arange(len(backlog)) < timeline.parts[0].start
    limit = fault_free_limits(messages(fault_free)) if fault_free else np.nan_to_num(quiet_limit(backlog, is_quiet))
    excess, hold_s = excess_over_limit(backlog, limit + QUEUE_SLACK), HOLD_PERIODS * float(np.diff(edges_s).max())
    impacts = []
    for number, (incident, part) in enumerate(zip(incidents, timeline.parts, strict=True)):
        harm = timeline.level_span(number, excess, np.ones(len(backlog), bool), hold_s)
        impacts.append(Impact(incident, timeline.ends_s[number], harm, peak=float(backlog[part].max(initial=0.0))))
    return _with_carry_overs(impacts)
