"""From the calls that requests made to the steps of their handler: in turn, at once, in a loop, sometimes.

The method is that of the inductive miner (Leemans, Fahland & van der Aalst, "Discovering Block-Structured Process
Models from Event Logs", 2013): cut the set of callees into parts that follow each other, or that run side by side, and
go on in each part. Spans have lengths, so overlaps tell what is concurrent. What the steps do not account for in a
request's time is its own work: so the steps, with the recorded times of the callees, give the recorded time again.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from itertools import groupby, pairwise
from typing import Any, NamedTuple

import numpy as np

from sim.importers.fitting import counts
from sim.importers.fitting.limits import SIGNIFICANCE
from sim.importers.fitting.self_time import Work
from sim.importers.fitting.yaml_text import Said, so_many
from sim.model.steps.parallel import MOST_TIMES

SELDOM = 0.1
"""Share of the requests in which two calls may overlap, or change places, and still count as one after the other."""
TOUCH_S = 1e-5
MOST_BRANCHES = 8
MOST_NUMBERED = 3
"""Calls of one endpoint that are told apart by their order, rather than taken as a loop."""
DEEPEST = 2
"""Loops in loops whose turns have several calls."""
NEGLIGIBLE = 0.003
"""Share of a request's time."""
Kind = tuple[int, ...]
"""An endpoint, and after it which of several calls to it."""


class Call(NamedTuple):
    """With all its attempts."""

    start_s: float
    end_s: float
    kind: Kind
    spent_s: float
    """The part of its time that the simulation makes by itself: the callee's, waits for limits, the network."""
    is_late: bool = False
    """It ended after its request."""


Calls = list[Call]
"""Of one request, or of a part of it, in the order of their starts."""


@dataclass
class Part:
    steps: list[Any]
    spent_s: np.ndarray
    """Of each request: the time that the steps account for."""
    branch: np.ndarray | None = None
    """Where the steps are one choice: the branch that each request took."""


@dataclass(frozen=True)
class Shapes:
    """Of one endpoint."""

    call: Callable[[int], Any]
    """The step that calls an endpoint."""
    work: Work
    scale_s: float
    """The usual time of a request."""
    speed: float = 1.0
    depth: int = 0

    def block(self, requests: Sequence[Calls], length_s: np.ndarray, of: str, speed: Any = None) -> list[Any]:
        """The steps of requests of such lengths. Own work comes first, or in each branch of the choice that it depends
        on."""
        parts = list(self._sequence(requests))
        own_s = length_s - sum((part.spent_s for part in parts), np.zeros(len(requests)))
        own_s = _not_below_zero(own_s) * (self.speed if speed is None else speed)
        choice = max(parts, key=lambda part: self._depends(own_s, part), default=None)
        if choice is not None and self._depends(own_s, choice) > 0.0:
            for number, option in enumerate(choice.steps[0].value["choose"]):
                option["steps"] = self.own(own_s[choice.branch == number], "in this case") + option["steps"]
            return [step for part in parts for step in part.steps]
        return self.own(own_s, of, always=not parts) + [step for part in parts for step in part.steps]

    def own(self, own_s: np.ndarray, of: str, always: bool = False) -> list[Any]:
        if not always and own_s.mean() < max(NEGLIGIBLE * self.scale_s, 5e-6):
            return []
        return self.work.steps(own_s, f"self time {of}", self.scale_s)

    def _depends(self, own_s: np.ndarray, part: Part) -> float:
        """How much of the spread of own times lies between the branches; 0 where that is chance, or does not matter."""
        if part.branch is None:
            return 0.0
        sizes = np.bincount(part.branch)
        between = float(np.var((np.bincount(part.branch, own_s) / sizes)[part.branch]))
        is_sure = len(own_s) * between > (SIGNIFICANCE**2 + len(sizes)) * float(own_s.var())
        return between if is_sure and np.sqrt(between) > 0.03 * self.scale_s else 0.0

    def _sequence(self, requests: Sequence[Calls]) -> Iterator[Part]:
        """Parts that all requests have, and between them choices."""
        parts = in_turn(requests)
        where = {kind: number for number, kinds in enumerate(parts) for kind in kinds}
        split: list[list[Calls]] = [[[] for _ in requests] for _ in parts]
        for row, calls in enumerate(requests):
            for call in calls:
                split[where[call.kind]][row].append(call)
        for is_always, run in groupby(split, key=lambda of: np.mean([bool(calls) for calls in of]) > 0.998):
            some = list(run)
            yield from map(self._where_present, some) if is_always else self._sometimes(some)

    def _where_present(self, requests: Sequence[Calls]) -> Part:
        rows = [row for row, calls in enumerate(requests) if calls]
        found, spent_s = self._together([requests[row] for row in rows]), np.zeros(len(requests))
        spent_s[rows] = found.spent_s
        return Part(found.steps, spent_s)

    def _sometimes(self, parts: list[list[Calls]]) -> Iterator[Part]:
        """One choice for parts that come together or exclude each other; one each for those that do not care."""
        present = np.array([[bool(calls) for calls in part] for part in parts])
        for run in counts.dependent_runs(present):
            patterns, branch, sizes = np.unique(present[run].T, axis=0, return_inverse=True, return_counts=True)
            if len(patterns) > max(MOST_BRANCHES, len(present[run]) + 1):
                for part in parts[run]:
                    yield from self._sometimes([part])
                continue
            order = np.argsort(-sizes, kind="stable")
            branch, spent_s, options = np.argsort(order)[branch.ravel()], np.zeros(len(branch)), []
            for number, pattern in enumerate(patterns[order]):
                rows, steps = np.flatnonzero(branch == number), list[Any]()
                for part in (part for part, is_there in zip(parts[run], pattern, strict=True) if is_there):
                    found = self._together([part[row] for row in rows])
                    steps += found.steps
                    spent_s[rows] += found.spent_s
                options.append(steps)
            yield Part([counts.choose_step(sizes[order], options)], spent_s, branch)

    def _together(self, requests: Sequence[Calls]) -> Part:
        """Calls without an order among their endpoints; each request has some."""
        if len({call.kind for calls in requests for call in calls}) == 1:
            return self._alike(requests)
        most: Counter[Kind] = Counter()
        for calls in requests:
            most |= Counter(call.kind for call in calls)
        if 1 < max(most.values()) <= MOST_NUMBERED and min(most.values()) == 1:
            numbered = [_numbered(calls) for calls in requests]
            if len(in_turn(numbered)) > 1:
                return self._joined(list(self._sequence(numbered)))
        branches = side_by_side(requests)
        if len(branches) == 1:
            return self._loop(_turns(requests, self.depth < DEEPEST))
        found = [
            self._branch([[call for call in calls if call.kind in kinds] for calls in requests]) for kinds in branches
        ]
        steps = [part.steps[0] if len(part.steps) == 1 else part.steps for part in found]
        return Part([{"parallel": steps}], np.max([part.spent_s for part in found], axis=0))

    def _joined(self, parts: list[Part]) -> Part:
        return Part([step for part in parts for step in part.steps], np.sum([part.spent_s for part in parts], axis=0))

    def _branch(self, requests: Sequence[Calls]) -> Part:
        """With the own work between its calls."""
        found = self._joined(list(self._sequence(requests)))
        length_s = np.array([_end_s(calls) - calls[0].start_s if calls else 0.0 for calls in requests])
        if len(found.steps) == 1:
            return found
        own = self.own(_not_below_zero(length_s - found.spent_s) * self.speed, "between these calls")
        return Part(own + found.steps, length_s if own else found.spent_s)

    def _alike(self, requests: Sequence[Calls]) -> Part:
        """Calls of one endpoint: one; a loop; all at once; or so many at a time."""
        step, sizes = self.call(requests[0][0].kind[0]), np.array([len(calls) for calls in requests])
        if np.mean(sizes > 1) < 0.002:
            return Part([step], np.array([calls[0].spent_s for calls in requests]))
        lanes = [_lanes(calls) for calls in requests]
        widths = np.array([len(of) for of in lanes])
        if np.mean(widths[sizes > 1] > 1) < SELDOM:
            return self._loop([[[call] for call in calls] for calls in requests])
        width = int(np.quantile(widths, 0.99, method="lower"))
        if np.mean(sizes > width) > 2.0 * SELDOM and width <= MOST_TIMES:
            found = self._loop([[[call] for call in lane] for of in lanes for lane in of])
            spent_s = np.maximum.reduceat(found.spent_s, np.cumsum(widths) - widths)
            branch = found.steps[0] if len(found.steps) == 1 else found.steps
            return Part(
                [Said({"parallel": {"times": width, "of": [branch]}}, f"never more than {width} at once")], spent_s
            )
        in_time = np.array([sum(not call.is_late for call in calls) for calls in requests])
        need = max(int(np.quantile(in_time, 0.1, method="lower")), 1) if np.mean(in_time < sizes) > 0.5 else 0
        spent_s = np.array([sorted(call.spent_s for call in calls)[min(need, len(calls)) - 1] for calls in requests])
        return Part([counts.fan_out_step(sizes, step, need)], spent_s)

    def _loop(self, requests: Sequence[Sequence[Calls]]) -> Part:
        """Of each request its turns. A turn lasts until the next begins, the last one as if another followed."""
        gaps_s = [later[0].start_s - _end_s(turn) for turns in requests for turn, later in pairwise(turns)]
        gap_s, length_s = max(float(np.mean(gaps_s)), 0.0) if gaps_s else 0.0, []
        for turns in requests:
            length_s += [later[0].start_s - turn[0].start_s for turn, later in pairwise(turns)]
            length_s.append(_end_s(turns[-1]) - turns[-1][0].start_s + gap_s)
        sizes = np.array([len(turns) for turns in requests])
        inner = Shapes(self.call, self.work, self.scale_s / float(sizes.mean()), self.speed, self.depth + 1)
        steps = inner.block([turn for turns in requests for turn in turns], np.array(length_s), "of each turn")
        spent_s = np.add.reduceat(np.array(length_s), np.cumsum(sizes) - sizes)
        if sizes.max() == 1:
            return Part(steps, spent_s)
        said = f"{sizes.mean():.3g} times on average" if np.ptp(sizes) else f"in {so_many(len(sizes), 'case')}"
        return Part([Said({"repeat": {"times": counts.loop_counts(sizes), "steps": steps}}, said)], spent_s)


def in_turn(requests: Sequence[Calls]) -> list[set[Kind]]:
    """The endpoints in as many sets as there can be such that each set is over before the next begins."""
    kinds = sorted({call.kind for calls in requests for call in calls})
    if len(kinds) < 2:
        return [set(kinds)] * len(kinds)
    column = {kind: number for number, kind in enumerate(kinds)}
    first_s, last_s = np.full((2, len(requests), len(kinds)), np.nan)
    rows = np.repeat(np.arange(len(requests)), [len(calls) for calls in requests])
    at = rows, np.array([column[call.kind] for calls in requests for call in calls])
    np.fmin.at(first_s, at, [call.start_s - calls[0].start_s for calls in requests for call in calls])
    np.fmax.at(last_s, at, [call.end_s - calls[0].start_s for calls in requests for call in calls])
    present = ~np.isnan(first_s)
    both = present.T.astype(float) @ present
    begins_before = np.array([(first_s[:, [one]] < last_s - TOUCH_S).sum(axis=0) for one in range(len(kinds))])
    reaches = (begins_before > SELDOM * both) | np.eye(len(kinds), dtype=bool)
    for one in range(len(kinds)):
        reaches |= reaches[:, [one]] & reaches[one]
    parts = {tuple(np.flatnonzero(reaches[one] & reaches[:, one]).tolist()) for one in range(len(kinds))}
    order = sorted(parts, key=lambda of: (reaches[:, of[0]].sum() - len(of), np.nanmean(first_s[:, of]), of))
    return [{kinds[number] for number in part} for part in order]


def side_by_side(requests: Sequence[Calls]) -> list[set[Kind]]:
    """The endpoints in branches, within each of which no two overlap."""
    both: Counter[tuple[Kind, Kind]] = Counter()
    overlaps: Counter[tuple[Kind, Kind]] = Counter()
    for calls in requests[:500]:
        kinds, under_way, pairs = {call.kind for call in calls}, list[Call](), set[tuple[Kind, Kind]]()
        both.update((one, other) for one in kinds for other in kinds)
        for call in calls:
            under_way = [other for other in under_way if other.end_s > call.start_s + TOUCH_S]
            pairs.update(pair for other in under_way for pair in ((call.kind, other.kind), (other.kind, call.kind)))
            under_way.append(call)
        overlaps.update(pairs)
    branches: list[set[Kind]] = []
    for kind, _ in Counter(call.kind for calls in requests for call in calls).items():
        free = (of for of in branches if all(overlaps[kind, other] <= SELDOM * both[kind, other] for other in of))
        if (branch := next(free, None)) is None:
            branches.append(branch := set())
        branch.add(kind)
    return branches


def _turns(requests: Sequence[Calls], may_have_several: bool) -> list[list[Calls]]:
    """A turn begins with the call that nearly all requests begin with; without such a call, each is a turn."""
    lead, count = Counter(calls[0].kind for calls in requests).most_common(1)[0]
    repeats = any(sum(call.kind == lead for call in calls) > 1 for calls in requests)
    if not (may_have_several and repeats and count >= (1.0 - SELDOM) * len(requests)):
        return [[[call] for call in calls] for calls in requests]
    cuts = [[0, *(at for at, call in enumerate(calls) if at and call.kind == lead), len(calls)] for calls in requests]
    return [[calls[a:b] for a, b in pairwise(at)] for calls, at in zip(requests, cuts, strict=True)]


def _lanes(calls: Calls) -> list[Calls]:
    """As few rows of calls as there can be in which none overlap. A call follows the one that ended last."""
    lanes: list[Calls] = []
    for call in calls:
        free = (of for of in lanes if of[-1].end_s <= call.start_s + TOUCH_S)
        if (lane := max(free, key=lambda of: of[-1].end_s, default=None)) is None:
            lanes.append(lane := [])
        lane.append(call)
    return lanes


def _numbered(calls: Calls) -> Calls:
    kinds = [call.kind for call in calls]
    return [call._replace(kind=(*call.kind, kinds[:at].count(call.kind))) for at, call in enumerate(calls)]


def _end_s(calls: Calls) -> float:
    return max(call.end_s for call in calls)


def _not_below_zero(times_s: np.ndarray) -> np.ndarray:
    """With the same mean, if that is above zero."""
    clipped = np.maximum(times_s, 0.0)
    return np.asarray(clipped * max(float(times_s.sum()), 0.0) / clipped.sum() if clipped.any() else clipped)
