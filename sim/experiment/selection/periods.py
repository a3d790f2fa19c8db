"""Turn time ranges and faults into sets of recorded periods.

The periods of a run are given by their edges, and a set of them is a boolean mask.
"""

import math
from collections.abc import Iterable, Iterator, Sequence
from numbers import Real
from typing import NamedTuple

import numpy as np

from sim.core.errors import DsimError
from sim.core.names import fault_of_episode
from sim.core.units import parse_duration
from sim.engine.observed.outline import FaultOutline
from sim.engine.observed.run import Run
from sim.model.forms import unknown

SLACK_S = 1e-6
LEAST_PURITY = 0.8
"""The periods that stand for a fault must lie within it for this share of their time."""
Span = tuple[float, float]


class TimeRange(NamedTuple):
    from_s: float
    to_s: float


class AroundFault(NamedTuple):
    keyword: str
    """`fault` for its duration, `before` its first start, or `after` its last end."""
    fault: str


Condition = TimeRange | AroundFault


def read_seconds(argument: str, given: object) -> float:
    """Read a duration such as "30s", or a number of seconds. Raises: DsimError."""
    try:
        seconds = float(given) if isinstance(given, Real) else parse_duration(str(given).strip())
    except DsimError as error:
        raise DsimError(f"{argument}: {error}") from None
    if not seconds >= 0.0:
        raise DsimError(f'{argument}: got {given!r}; must be a time of at least 0, such as "30s"')
    return seconds


def read_condition(keyword: str, given: object) -> Condition:
    """Read the value of `time`, `fault`, `before` or `after`. Raises: DsimError."""
    if keyword == "time":
        return _read_range(given)
    if keyword == "fault":
        return AroundFault(keyword, str(given))
    try:
        time_s = read_seconds(keyword, given)
    except DsimError:
        if not isinstance(given, str):
            raise
        return AroundFault(keyword, given)
    return TimeRange(-math.inf, time_s) if keyword == "before" else TimeRange(time_s, math.inf)


def _read_range(given: object) -> TimeRange:
    ends = given
    if isinstance(given, slice) and given.step is None:
        ends = given.start, given.stop
    elif isinstance(given, str):
        ends = [part.strip() or None for part in given.split("..")]
    if not isinstance(ends, tuple | list) or len(ends) != 2:
        raise DsimError(f'time: got {given!r:.60}; must be a start and an end, such as ("30s", "60s") or 30s..60s')
    from_s = -math.inf if ends[0] is None else read_seconds("time", ends[0])
    to_s = math.inf if ends[1] is None else read_seconds("time", ends[1])
    if to_s <= from_s:
        raise DsimError(f"time: got {span_text((from_s, to_s))}; the end must come after the start")
    return TimeRange(from_s, to_s)


def span_text(span: Span) -> str:
    return f"{max(span[0], 0.0):.9g} s to " + ("the end" if span[1] == math.inf else f"{span[1]:.9g} s")


def covered_span(edges_s: np.ndarray, mask: np.ndarray) -> Span:
    """Return the start of the first chosen period and the end of the last. There must be one."""
    chosen = np.flatnonzero(mask)
    return float(edges_s[chosen[0]]), float(edges_s[chosen[-1] + 1])


class Timing:
    """Applies conditions to runs. Raises: DsimError for a fault that no run has had.

    All variants get the same times, so that they are compared on the same requests. A fault lasts while it is active in
    any of the `chosen` runs of that replication, or, if none of these has it, in any of `all_runs`.

    The periods of flows end where faults start and end. Time windows do not, and one that lies mostly outside a fault
    never stands for it. `declared` are the faults of the scenario, which the runs may not have met.
    """

    def __init__(
        self,
        conditions: Sequence[Condition],
        chosen: Sequence[Run],
        all_runs: Sequence[Run],
        declared: Sequence[FaultOutline] = (),
    ) -> None:
        self.conditions = conditions
        self._episodes: dict[str, dict[int, np.ndarray]] = {}
        self._spared: dict[str, set[str]] = {}
        """The variants that do not have each fault."""
        self._chosen = chosen
        for keyword, fault in (one for one in conditions if isinstance(one, AroundFault)):
            self._episodes[fault] = _episodes_of(fault, chosen) or _episodes_of(fault, all_runs)
            if not self._episodes[fault]:
                raise DsimError(f"{keyword}: {_missing_fault_text(fault, all_runs, declared)}")
            struck = {run.variant for run in all_runs if _episodes_of(fault, [run])}
            self._spared[fault] = {run.variant for run in all_runs} - struck

    def _spans(self, condition: Condition, replication: int) -> np.ndarray:
        """Return the times of a condition in ascending order, without overlaps; shape (spans, 2)."""
        if isinstance(condition, TimeRange):
            return np.array([condition])
        episodes = self._episodes[condition.fault].get(replication, np.empty((0, 2)))
        if condition.keyword == "before":
            return np.array([(0.0, episodes[0, 0] if len(episodes) else math.inf)])
        if condition.keyword == "after" and len(episodes):
            return np.array([(episodes[-1, 1], math.inf)])
        return episodes

    def mask(self, edges_s: np.ndarray, replication: int, variant: str = "") -> np.ndarray:
        """Return the periods of a run that meet all conditions.

        If the `variant` does not have a fault, nothing can dilute it, so it gets all periods that the fault touches.
        """
        chosen = np.ones(len(edges_s) - 1, bool)
        for condition in self.conditions:
            chosen &= self._periods(condition, edges_s, replication, variant)
        return chosen

    def _periods(self, condition: Condition, edges_s: np.ndarray, replication: int, variant: str) -> np.ndarray:
        """Adjacent time ranges share no period, nor do the times before, in and after a fault."""
        spans, middles_s = self._spans(condition, replication), (edges_s[:-1] + edges_s[1:]) / 2
        if isinstance(condition, TimeRange):
            nearest = (condition.from_s <= middles_s) & (middles_s < condition.to_s)
            return np.asarray(nearest if nearest.any() else touched_periods(condition, edges_s))
        if condition.keyword != "fault":
            inside_s = _overlaps_s(spans, edges_s)
            return np.asarray((inside_s > 0.0) & (inside_s >= np.diff(edges_s) - 2 * SLACK_S))
        if variant in self._spared[condition.fault]:
            return np.asarray(_overlaps_s(spans, edges_s) > SLACK_S)
        return fault_periods(spans, edges_s)

    def measured_span(self, edges_s: np.ndarray, replication: int) -> Span | None:
        """Return the first and the last time that meets all conditions, without rounding; None if there is none."""
        times_s = np.concatenate(
            [edges_s[[0, -1]], *(self._spans(one, replication).ravel() for one in self.conditions)]
        )
        cuts_s = np.array(sorted(set(times_s.clip(edges_s[0], edges_s[-1]).tolist())))
        chosen = np.ones(len(cuts_s) - 1, bool)
        for condition in self.conditions:
            chosen &= _overlaps_s(self._spans(condition, replication), cuts_s) > SLACK_S
        return covered_span(cuts_s, chosen) if chosen.any() else None

    def rounding_notes(self, edges_s: np.ndarray, replication: int, variant: str = "") -> Iterator[str]:
        """Yield a sentence for each condition whose times are not those of the periods."""
        for condition in self.conditions:
            spans, mask = self._spans(condition, replication), self._periods(condition, edges_s, replication, variant)
            if not mask.any():
                continue
            if isinstance(condition, AroundFault) and self._is_shorter_in(variant, condition, edges_s, replication):
                yield f"{condition.fault} lasts longer in another variant, and all variants get the same times"
            errors_s = abs(_overlaps_s(spans, edges_s) - mask * np.diff(edges_s))
            span, used = (float(spans[0, 0]), float(spans[-1, 1])), covered_span(edges_s, mask)
            is_cut = -math.inf < span[0] < edges_s[0] - SLACK_S or edges_s[-1] + SLACK_S < span[1] < math.inf
            if errors_s.max() > 2 * SLACK_S and len(spans) > 1:
                yield "only the time windows that lie mostly within the fault count; run.window sets the resolution"
            elif errors_s.max() > 2 * SLACK_S:
                yield f"{span_text(span)} was rounded to {span_text(used)}; run.window sets the resolution"
            elif is_cut and len(spans) == 1 and (isinstance(condition, TimeRange) or condition.keyword == "fault"):
                yield f"{span_text(span)} was cut to the measured time, {span_text(used)}"

    def _is_shorter_in(self, variant: str, condition: AroundFault, edges_s: np.ndarray, replication: int) -> bool:
        """Return whether a run has the selected fault, but only for a notably smaller part of the selected time."""
        runs = [run for run in self._chosen if (run.variant, run.replication) == (variant, replication)]
        own = _episodes_of(condition.fault, runs).get(replication)
        if own is None or condition.keyword != "fault":
            return False
        selected_s = _overlaps_s(self._spans(condition, replication), edges_s).sum()
        return bool(_overlaps_s(own, edges_s).sum() < LEAST_PURITY * selected_s)

    def fault_phrases(self) -> list[str]:
        """Return phrases such as `during app-2 dies`."""
        faults = (one for one in self.conditions if isinstance(one, AroundFault))
        return [f"{'during' if keyword == 'fault' else keyword} {fault}" for keyword, fault in faults]


def _missing_fault_text(fault: str, runs: Sequence[Run], declared: Sequence[FaultOutline]) -> str:
    """Return why no run has this fault: it did not occur, or the scenario does not have it."""
    if meant := [one for one in declared if fault in (one.name, fault_of_episode(one.name))]:
        advice = (
            "select().downtime_by_cause() gives its downtime over months"
            if meant[0].at_random
            else "select a range of times instead"
        )
        return f"the runs did not meet the fault {fault!r}; {advice}"
    names = [*(name for run in runs for name, _, _ in run.faults), *(one.name for one in declared)]
    return unknown("fault", fault, set(map(fault_of_episode, names)), "select a range of times instead")


def _episodes_of(fault: str, runs: Sequence[Run]) -> dict[int, np.ndarray]:
    found: dict[int, list[Span]] = {}
    for run in runs:
        for name, start_s, end_s in run.faults:
            if fault in (name, fault_of_episode(name)):
                found.setdefault(run.replication, []).append((start_s, end_s))
    return {replication: disjoint_spans(spans) for replication, spans in found.items()}


def disjoint_spans(spans: Iterable[Span]) -> np.ndarray:
    """Return the union of some spans in ascending order, with shape (spans, 2). Spans without a duration stay."""
    merged: list[Span] = []
    for start_s, end_s in sorted(spans):
        if merged and start_s <= merged[-1][1]:
            merged[-1] = merged[-1][0], max(merged[-1][1], end_s)
        else:
            merged.append((start_s, end_s))
    return np.array(merged, float).reshape(-1, 2)


def _overlaps_s(spans: np.ndarray, edges_s: np.ndarray) -> np.ndarray:
    """Return the time of each period that lies within some disjoint spans."""
    if not len(spans):
        return np.zeros(len(edges_s) - 1)
    times_s = spans.clip(edges_s[0], edges_s[-1])
    lengths_s = times_s[:, 1] - times_s[:, 0]
    until_s = np.column_stack([lengths_s.cumsum() - lengths_s, lengths_s.cumsum()])
    return np.asarray(np.diff(np.interp(edges_s, times_s.ravel(), until_s.ravel())))


def fault_periods(episodes: np.ndarray, edges_s: np.ndarray) -> np.ndarray:
    """Return the periods that stand for some `disjoint_spans`. If none has a duration, each gets its period."""
    inside_s, lengths_s = _overlaps_s(episodes, edges_s), np.diff(edges_s)
    chosen = inside_s > lengths_s / 2 + SLACK_S / 2
    if inside_s[chosen].sum() < LEAST_PURITY * lengths_s[chosen].sum():
        chosen = inside_s >= LEAST_PURITY * lengths_s
    instants_s = episodes[episodes[:, 0] == episodes[:, 1], 0]
    periods = edges_s.searchsorted(instants_s + SLACK_S) - 1
    if len(instants_s) == len(episodes):
        chosen[periods[(periods >= 0) & (periods < len(chosen))]] = True
    return np.asarray(chosen)


def touched_periods(span: Span, edges_s: np.ndarray) -> np.ndarray:
    """Return the periods that overlap a span."""
    (from_s, to_s), starts_s, ends_s = span, edges_s[:-1], edges_s[1:]
    has_start = starts_s <= from_s + SLACK_S  # for a fault without a duration
    return np.asarray((ends_s > from_s + SLACK_S) & (has_start | (starts_s < to_s - SLACK_S)))


class Steps(NamedTuple):
    """Consecutive time ranges of equal length, each of which has whole periods."""

    origin_s: float
    length_s: float

    @classmethod
    def nearest(cls, every_s: float, edges_s: np.ndarray, start_s: float) -> Steps:
        """Return the steps of about `every_s` from `start_s`. The first and the last period may be shorter."""
        period_s = float(np.diff(edges_s).max())
        origin_s = period_s * math.floor((start_s + SLACK_S) / period_s)
        return cls(origin_s, period_s * max(round(min(every_s, 2.0 * edges_s[-1]) / period_s), 1))

    def numbers(self, edges_s: np.ndarray) -> np.ndarray:
        """Return the step to which each period belongs."""
        return np.asarray((edges_s[:-1] - self.origin_s + SLACK_S) // self.length_s, np.int64)
