"""Test whether the timers that the excerpts do not outlast change the harm of an outage.

Most long timers never do, such as the TCP keep-alive of two hours. So one excerpt holds a stratum's faults until these
timers have expired, with few requests in between if that is costly. Only a change in its failure rate lengthens the
other excerpts. Until a stratum is tested, the items that the timers could affect may be good or bad.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from itertools import compress, pairwise
from typing import NamedTuple

import numpy as np

from sim.engine.observed.run import Run
from sim.experiment.long_run.counts import PeriodCounts
from sim.experiment.long_run.excerpts import Excerpt
from sim.experiment.long_run.follow_ups import DEVIATIONS, LONG_EXCERPT_WORK, PhaseTooShortError
from sim.experiment.long_run.load import can_be_thinned
from sim.experiment.long_run.pipeline import Job
from sim.experiment.long_run.plan import MOST_WORK, Plan, peak_s
from sim.experiment.long_run.reaction import RUN_UP_S
from sim.experiment.long_run.segments import Segments
from sim.experiment.long_run.strata import Stratum
from sim.experiment.long_run.subjects import BAD, HARMS, OFFERED
from sim.experiment.long_run.timeline import Timeline, Track
from sim.experiment.long_run.timers import MARGIN, Timer, full_reach_s, least_reach_s

BINS, OFTEN_MET = 64, 2.0
THINNED_WORK, LEAST_SHARE = 1e6, 1e-4
"""The work of the requests while their load is thinned, and the least share of the load that they keep."""
FULL_LOAD_EXCERPTS = 3.0
"""A test is not thinned if it costs no more than this many ordinary excerpts."""
LEAST_ITEMS, LEAST_CHANGE = 20, 0.15
"""A test needs this many requests, and a failure rate changes if it differs by this share of the higher one."""
BEFORE_EXPIRY, AFTER_EXPIRY = 0.1, 0.3
"""A change is due to the expiry of a timer if it is this near, as shares of the timer's length."""


class Schedule(NamedTuple):
    """The times of a test. All but `lead_in_s` count from the start of its outage."""

    lead_in_s: float
    length_s: float
    thinned_s: tuple[float, float] = (0.0, 0.0)
    share: float = 1.0
    """The share of the load that is sent while it is thinned."""


class HeldOutage(NamedTuple):
    """A test's simulated excerpt, which counts between the times `edges_s` of its outage."""

    plan: Plan
    schedule: Schedule
    edges_s: np.ndarray
    excerpt: Excerpt
    periods: PeriodCounts

    def has_full_load_for(self, plan: Plan, length_s: float) -> bool:
        """Return whether it can stand for a test of this plan and length that is not thinned."""
        return self.plan is plan and self.schedule.share == 1.0 and self.schedule.length_s >= length_s


class TimerTests:
    """The tests of one study. A test serves all strata with the same faults, also under a later plan."""

    def __init__(self) -> None:
        self.held: dict[int, HeldOutage] = {}
        """The latest test of each state. It is read again for other strata, and for overload, if it is long enough."""
        self._timers: dict[int, set[Timer]] = {}
        """The timers for which that test was planned."""
        self._changes: dict[tuple[int, bool], np.ndarray | None] = {}

    def update(self, plan: Plan, timeline: Timeline, strata: Sequence[Stratum]) -> None:
        """Give the strata their `exposure`, and the results of the tests so far."""
        for stratum in strata:
            if stratum.members is None:
                continue
            if stratum.exposure is None:
                has_outage = bool(outages_of(stratum.members, timeline))
                stratum.exposure = _exposure(plan, stratum) if has_outage else 0.0
            stratum.is_tested = _key(stratum) in self._changes
            stratum.timer_change = self._changes.get(_key(stratum))

    def job(self, plan: Plan, timeline: Timeline, stratum: Stratum, least_s: float) -> Job | None:
        """Return a stratum's test, or None if that is too costly, or an earlier one has answered it.

        A test that is not thinned lasts for at least `least_s`.
        Raises: PhaseTooShortError, here or when the job is read, if a timer matters and can be outlasted.
        """
        assert stratum.members is not None
        timers, oldest_s = _open_timers(plan, stratum), _oldest_s(stratum.members)
        if (schedule := _schedule(plan, stratum, timers, oldest_s)) is None:
            self._changes[_key(stratum)] = None
            return None
        known = self.held.get(stratum.state)
        if known and known.has_full_load_for(plan, schedule.length_s) and self._timers[stratum.state] >= set(timers):
            self._judge(stratum, timers, oldest_s, known)
            return None
        if not schedule.thinned_s[1]:
            schedule = schedule._replace(length_s=max(schedule.length_s, least_s))

        def read(held: HeldOutage) -> None:
            self.held[stratum.state], self._timers[stratum.state] = held, set(timers)
            self._judge(stratum, timers, oldest_s, held)

        edges_s = _edges_s(plan, schedule, min(timers[0].length_s, oldest_s))
        return held_outage_job(plan, timeline, stratum, schedule, edges_s, read)

    def _judge(self, stratum: Stratum, timers: Sequence[Timer], oldest_s: float, held: HeldOutage) -> None:
        """Note how the timers change a stratum's harm, or ask for longer excerpts."""
        plan, schedule, edges_s, excerpt, periods = held
        self._changes[_key(stratum)] = None
        counts = np.array([periods.between(*ends_s) for ends_s in pairwise(excerpt.onset_s + edges_s)])
        counts *= _is_comparable(plan, schedule, edges_s, counts)[..., None]
        if counts[:, 0, OFFERED].sum() < LEAST_ITEMS:
            return
        is_watched = plan.subjects.is_class | plan.subjects.is_question
        changes = sorted(_change_points(counts[:, is_watched], 0, len(counts)))
        phases = np.add.reduceat(counts, [0, *changes])
        shares = phases[:, is_watched, BAD] / np.maximum(phases[:, is_watched, OFFERED], 1.0)
        rises = list(compress(changes, np.diff(shares, axis=0).sum(axis=1) > 0.0))
        # Random ages already show it if a timer that the excerpts outlast ends some harm early.
        expired = [
            timer
            for timer in timers
            for own in [changes if timer.length_s > plan.outlasted_s else rises]
            if any(_is_expiry(timer, excerpt.onset_s, edges_s[at]) for at in own)
        ]
        first_s = 0.0 if expired else plan.lengths.settle_s
        last_s = max([oldest_s, *(timer.length_s for timer in expired)])
        relevant = [at for at in changes if first_s < edges_s[at] <= last_s]
        self._changes[_key(stratum)] = np.zeros(counts[0, :, HARMS].shape)
        if relevant:
            longer = _outlasting(plan, expired, excerpt.onset_s + float(edges_s[relevant[-1]]))
            if longer.excerpt_work <= MOST_WORK:
                raise PhaseTooShortError(longer)
            simulated = int(edges_s.searchsorted(min(plan.lengths.hold_s, oldest_s)))
            self._changes[_key(stratum)] = _largest_change(phases[int(np.searchsorted(changes, simulated)) :])


def _key(stratum: Stratum) -> tuple[int, bool]:
    return stratum.state, stratum.kind == "long"


def outages_of(members: Segments, timeline: Timeline) -> list[Track]:
    """Return the faults of the first segment, without jobs and operations."""
    return [track for track in timeline.active_at(members.start_s[0]) if not track.is_whole]


def _oldest_s(members: Segments) -> float:
    return float((members.age_s + members.length_s).max())


def _open_timers(plan: Plan, stratum: Stratum) -> list[Timer]:
    """Return the timers that may expire in a stratum, although its excerpts would seldom or never show it."""
    members = stratum.members
    assert members is not None
    oldest_s, typical_s = _oldest_s(members), float((members.age_s + members.length_s).mean())

    # A few excerpts meet the expiry of a timer that is not much longer than the outage, and windows meet many outages.
    often_met_s = plan.outlasted_s if stratum.is_frequent else min(plan.outlasted_s, OFTEN_MET * typical_s)

    def is_open(timer: Timer) -> bool:
        if timer.has_age:
            return timer.length_s > often_met_s and timer.length_s != plan.ages.aimed_s
        return plan.outlasted_s < timer.length_s and max(timer.length_s, plan.lengths.hold_s) < oldest_s

    return list(filter(is_open, plan.reaction.timers))


def _exposure(plan: Plan, stratum: Stratum) -> float:
    """Return the share of a stratum's time that follows the expiry of an open timer."""
    members = stratum.members
    assert members is not None
    lengths_s, exposed_s = members.length_s, np.zeros(len(members))
    for timer in _open_timers(plan, stratum):
        if timer.has_age:  # after a time t, it has expired with the probability t / length
            ages_s = np.array([members.age_s, members.age_s + lengths_s])
            running_s = np.minimum(ages_s, timer.length_s)
            own_s = np.diff(running_s**2 / (2.0 * timer.length_s) + ages_s - running_s, axis=0)[0]
        else:
            own_s = members.age_s + lengths_s - max(timer.length_s, plan.lengths.hold_s)
        exposed_s = np.maximum(exposed_s, np.minimum(own_s, lengths_s))
    return float(exposed_s.sum() / lengths_s.sum())


def full_load_s(plan: Plan, stratum: Stratum) -> float:
    """Return for how long a test may run at the full load."""
    return max(FULL_LOAD_EXCERPTS * plan.excerpt_work, LONG_EXCERPT_WORK) / max(plan.work_per_s, stratum.work_per_s)


def _schedule(plan: Plan, stratum: Stratum, timers: Sequence[Timer], oldest_s: float) -> Schedule | None:
    """Return the times of a test, or None if even a thinned one is too costly."""
    lengths, affordable_s = plan.lengths, full_load_s(plan, stratum)
    work_per_s = max(plan.work_per_s, stratum.work_per_s)
    shortest_s = max(least_reach_s(timers), min(lengths.hold_s, oldest_s)) + lengths.steady_s
    wanted_s = max(shortest_s, full_reach_s(timers) + lengths.steady_s, min(oldest_s, 2.0 * full_reach_s(timers)))
    lead_in_s = max((timer.length_s / 2.0 for timer in timers if timer.has_age), default=0.0)
    last_s = RUN_UP_S * plan.reaction.adapts + lengths.hold_s
    if not all(map(can_be_thinned, plan.model.sources)) or shortest_s <= lengths.hold_s + last_s:
        length_s = max(shortest_s, min(wanted_s, affordable_s - lead_in_s))
        return Schedule(lead_in_s, length_s) if work_per_s * (lead_in_s + length_s) <= MOST_WORK else None
    if lead_in_s + shortest_s <= affordable_s:
        return Schedule(lead_in_s, min(wanted_s, affordable_s - lead_in_s))
    control_per_s = max(plan.control_work_per_s, LEAST_SHARE * work_per_s)
    end_s = max(shortest_s - last_s + lengths.settle_s, min(wanted_s, LONG_EXCERPT_WORK / control_per_s))
    share = min(max(THINNED_WORK / (work_per_s * end_s), LEAST_SHARE), 1.0)
    is_affordable = control_per_s * end_s <= MOST_WORK
    return Schedule(0.0, end_s + last_s, (lengths.hold_s, end_s), share) if is_affordable else None


def last_phase_s(plan: Plan, schedule: Schedule) -> np.ndarray:
    """Return the start and the end of the time that shows the final state of a held outage. Later requests could be
    saved by the repair."""
    end_s = schedule.length_s - plan.lengths.patience_s
    return np.array([end_s - plan.lengths.steady_s / 2.0, end_s])


def _edges_s(plan: Plan, schedule: Schedule, shortest_s: float) -> np.ndarray:
    """Return the edges of the bins in which a test counts."""
    last_s, end_s = last_phase_s(plan, schedule)
    marks_s = [0.0, *schedule.thinned_s, end_s - plan.lengths.steady_s, last_s]
    return np.unique(np.append(np.geomspace(shortest_s / 8.0, end_s, BINS), marks_s).clip(0.0).round(6))


def held_outage_job(
    plan: Plan,
    timeline: Timeline,
    stratum: Stratum,
    schedule: Schedule,
    edges_s: np.ndarray,
    read: Callable[[HeldOutage], None],
) -> Job:
    """Return the test that holds a stratum's faults at the peak load, and counts between these times of the outage."""
    assert stratum.members is not None
    outages = outages_of(stratum.members, timeline)
    spans_s = np.array([[schedule.lead_in_s, schedule.lead_in_s + schedule.length_s]])
    excerpt = plan.excerpts.of_outage(Timeline(outages, [spans_s] * len(outages)), plan.lengths.drain_s)
    start_s, end_s = excerpt.onset_s + np.array(schedule.thinned_s)
    steady = plan.excerpts.with_steady_load(excerpt, peak_s(plan.loads), (start_s, end_s), schedule.share)
    counted = steady.with_edges(excerpt.onset_s + edges_s)

    def read_run(run: Run) -> None:
        read(HeldOutage(plan, schedule, edges_s, counted, PeriodCounts.of(plan, counted, run)))

    return Job(counted.model, read_run, stratum.state)


def _is_comparable(plan: Plan, schedule: Schedule, edges_s: np.ndarray, counts: np.ndarray) -> np.ndarray:
    """Return for each bin and subject whether it counts. A thinned load can hide harm, and its return cause some."""
    (start_s, end_s), starts_s = schedule.thinned_s, edges_s[:-1, None] + 1e-5
    if not end_s:
        return np.ones(counts.shape[:2], bool)
    before = counts[(plan.lengths.settle_s <= edges_s[1:]) & (starts_s[:, 0] < start_s)].sum(axis=0)
    is_worse = counts[..., BAD] * before[:, OFFERED] >= before[:, BAD] * counts[..., OFFERED]
    is_last = starts_s >= edges_s[-1] - plan.lengths.steady_s
    return np.asarray((starts_s < start_s) | ((starts_s < end_s) & is_worse) | is_last)


def _change_points(counts: np.ndarray, first: int, stop: int) -> Iterator[int]:
    """Yield the bins of a range at which some subject's share of bad items clearly changes (binary segmentation)."""
    sums = counts[first:stop].cumsum(axis=0)
    before, after, whole = sums[:-1], sums[-1] - sums[:-1], sums[-1]
    items = [np.maximum(own[..., OFFERED], np.finfo(float).eps) for own in (before, after, whole)]
    early, late, mean = (own[..., BAD] / count for own, count in zip((before, after, whole), items, strict=True))
    change = np.abs(late - early)
    deviations = change / np.sqrt(np.maximum(mean * (1.0 - mean), np.finfo(float).eps) * (1 / items[0] + 1 / items[1]))
    is_large = (change > LEAST_CHANGE * np.maximum(early, late)) & (change * np.minimum(*items[:2]) >= DEVIATIONS)
    clearest = (deviations * is_large).max(axis=1, initial=0.0)
    if clearest.max(initial=0.0) > DEVIATIONS:
        yield (split := first + 1 + int(clearest.argmax()))
        yield from _change_points(counts, first, split)
        yield from _change_points(counts, split, stop)


def _is_expiry(timer: Timer, onset_s: float, change_s: float) -> bool:
    """Return whether a change may be due to a timer that has been running since the start of the run."""
    late_by = (change_s - (-onset_s) % timer.length_s) / timer.length_s
    return timer.has_age and -BEFORE_EXPIRY <= late_by <= AFTER_EXPIRY


def _outlasting(plan: Plan, expired: Sequence[Timer], change_s: float) -> Plan:
    """Return the plan for a harm that changes at this time of the test's run, at the expiry of these timers."""
    timers = [timer for timer in plan.reaction.timers if timer.length_s <= change_s or timer in expired]
    longer = plan.outlasting(timers, MARGIN * max(change_s, *(timer.length_s for timer in timers), 0.0))
    aimed_s = max((timer.length_s for timer in expired or timers if timer.has_age), default=0.0)
    return replace(longer, ages=replace(longer.ages, aimed_s=aimed_s))


def _largest_change(phases: np.ndarray) -> np.ndarray:
    """Return how far the harms of a later phase differ from those of the first, at most."""
    rates = phases[..., HARMS] / np.maximum(phases[..., OFFERED, None], 1.0)
    changes = (rates - rates[0]) * (phases[..., OFFERED, None] > 0.0)
    return np.asarray(np.take_along_axis(changes, np.abs(changes).argmax(axis=0)[None], axis=0)[0])
