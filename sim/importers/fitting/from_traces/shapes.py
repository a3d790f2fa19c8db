"""Infer a handler's control flow (sequence, parallel, loop, choice) from the calls that its requests made.

The method is that of the inductive miner (Leemans, Fahland & van der Aalst, "Discovering Block-Structured Process
Models from Event Logs", 2013): split the set of callees into sequential or parallel parts, and recurse into each part.
Overlaps of spans show what is concurrent. The time that the steps do not account for is self time, so the steps and the
callees' recorded times add up to the recorded latency.
"""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from itertools import groupby, pairwise
from typing import Any, NamedTuple

import numpy as np

from sim.importers.fitting.cpu.self_time import CpuSplit
from sim.importers.fitting.limits.limits import SIGNIFICANCE
from sim.importers.fitting.writing import counts
from sim.importers.fitting.writing.yaml_text import CommentedValue, count_with_noun
from sim.model.steps.parallel import MAX_TIMES

ORDER_TOLERANCE = 0.1
"""Share of the requests in which two calls may overlap or swap order and still count as sequential."""
TOUCH_S = 1e-5
MAX_BRANCHES = 8
MAX_NUMBERED = 3
"""Maximum number of calls to one endpoint that are distinguished by their order instead of forming a loop."""
MAX_LOOP_DEPTH = 2
"""Maximum nesting depth of loops whose iterations have several calls."""
NEGLIGIBLE = 0.003
"""Share of a request's time below which self time is omitted."""
CallKind = tuple[int, ...]
"""The identity of a call: its endpoint, optionally followed by its index among several calls to that endpoint."""


class RecordedCall(NamedTuple):
    """One call of a request, including all its attempts."""

    start_s: float
    end_s: float
    kind: CallKind
    spent_s: float
    """The part of the call's duration that the simulation reproduces: the callee's time, queueing for concurrency
    limits, and the network."""
    is_late: bool = False
    """Whether the call ended after its request."""


Calls = list[RecordedCall]
"""The calls of one request, or of a part of it, sorted by start time."""


@dataclass
class FittedBlock:
    """The steps fitted to one part of a handler."""

    steps: list[Any]
    spent_s: np.ndarray
    """For each request, the time that the steps account for."""
    branch: np.ndarray | None = None
    """If the steps are a single choice, the branch that each request took."""


@dataclass(frozen=True)
class ControlFlowMiner:
    """Infers the steps of one endpoint from the calls of its requests."""

    call: Callable[[int], Any]
    """Returns the step that calls an endpoint."""
    work: CpuSplit
    scale_s: float
    """The mean duration of a request."""
    speed: float = 1.0
    depth: int = 0

    def fit_block_steps(
        self, requests: Sequence[Calls], length_s: np.ndarray, comment: str, speed: Any = None
    ) -> list[Any]:
        """Return the steps for requests with these calls and durations.

        Self time comes first or, if it depends on a choice, inside each branch of that choice.
        """
        parts = list(self._sequential_blocks(requests))
        self_s = length_s - sum((part.spent_s for part in parts), np.zeros(len(requests)))
        self_s = _clip_keeping_mean(self_s) * (self.speed if speed is None else speed)
        choice = max(parts, key=lambda part: self._variance_between_branches(self_s, part), default=None)
        if choice is not None and self._variance_between_branches(self_s, choice) > 0.0:
            for number, option in enumerate(choice.steps[0].value["choose"]):
                option["steps"] = (
                    self.self_time_steps(self_s[choice.branch == number], "in this case") + option["steps"]
                )
            return [step for part in parts for step in part.steps]
        return self.self_time_steps(self_s, comment, always=not parts) + [step for part in parts for step in part.steps]

    def self_time_steps(self, self_s: np.ndarray, comment: str, always: bool = False) -> list[Any]:
        if not always and self_s.mean() < max(NEGLIGIBLE * self.scale_s, 5e-6):
            return []
        return self.work.self_time_steps(self_s, f"self time {comment}", self.scale_s)

    def _variance_between_branches(self, self_s: np.ndarray, part: FittedBlock) -> float:
        """Return the variance of self time between the branches of a choice, or 0 if it is insignificant or
        negligible."""
        if part.branch is None:
            return 0.0
        sizes = np.bincount(part.branch)
        between = float(np.var((np.bincount(part.branch, self_s) / sizes)[part.branch]))
        is_sure = len(self_s) * between > (SIGNIFICANCE**2 + len(sizes)) * float(self_s.var())
        return between if is_sure and np.sqrt(between) > 0.03 * self.scale_s else 0.0

    def _sequential_blocks(self, requests: Sequence[Calls]) -> Iterator[FittedBlock]:
        """Yield the sequential blocks of a handler: those that all requests have, and choices between them."""
        parts = sequential_groups(requests)
        where = {kind: number for number, kinds in enumerate(parts) for kind in kinds}
        split: list[list[Calls]] = [[[] for _ in requests] for _ in parts]
        for row, calls in enumerate(requests):
            for call in calls:
                split[where[call.kind]][row].append(call)
        for is_always, run in groupby(split, key=lambda part: np.mean([bool(calls) for calls in part]) > 0.998):
            some = list(run)
            yield from map(self._fit_requests_with_calls, some) if is_always else self._optional_blocks(some)

    def _fit_requests_with_calls(self, requests: Sequence[Calls]) -> FittedBlock:
        rows = [row for row, calls in enumerate(requests) if calls]
        found, spent_s = self._unordered_block([requests[row] for row in rows]), np.zeros(len(requests))
        spent_s[rows] = found.spent_s
        return FittedBlock(found.steps, spent_s)

    def _optional_blocks(self, parts: list[list[Calls]]) -> Iterator[FittedBlock]:
        """Yield one choice for each group of parts that occur together or exclude each other, and for each independent
        part."""
        present = np.array([[bool(calls) for calls in part] for part in parts])
        for run in counts.independent_part_groups(present):
            patterns, branch, sizes = np.unique(present[run].T, axis=0, return_inverse=True, return_counts=True)
            if len(patterns) > max(MAX_BRANCHES, len(present[run]) + 1):
                for part in parts[run]:
                    yield from self._optional_blocks([part])
                continue
            order = np.argsort(-sizes, kind="stable")
            branch, spent_s, options = np.argsort(order)[branch.ravel()], np.zeros(len(branch)), []
            for number, pattern in enumerate(patterns[order]):
                rows, steps = np.flatnonzero(branch == number), list[Any]()
                for part in (part for part, is_there in zip(parts[run], pattern, strict=True) if is_there):
                    found = self._unordered_block([part[row] for row in rows])
                    steps += found.steps
                    spent_s[rows] += found.spent_s
                options.append(steps)
            yield FittedBlock([counts.choose_step(sizes[order], options)], spent_s, branch)

    def _unordered_block(self, requests: Sequence[Calls]) -> FittedBlock:
        """Fit calls whose endpoints have no fixed order. Every request has at least one of them."""
        if len({call.kind for calls in requests for call in calls}) == 1:
            return self._same_endpoint_block(requests)
        most: Counter[CallKind] = Counter()
        for calls in requests:
            most |= Counter(call.kind for call in calls)
        if 1 < max(most.values()) <= MAX_NUMBERED and min(most.values()) == 1:
            numbered = [_number_repeated_calls(calls) for calls in requests]
            if len(sequential_groups(numbered)) > 1:
                return self._concatenate(list(self._sequential_blocks(numbered)))
        branches = parallel_groups(requests)
        if len(branches) == 1:
            return self._fit_loop(_split_iterations(requests, self.depth < MAX_LOOP_DEPTH))
        found = [
            self._fit_branch([[call for call in calls if call.kind in kinds] for calls in requests])
            for kinds in branches
        ]
        steps = [part.steps[0] if len(part.steps) == 1 else part.steps for part in found]
        return FittedBlock([{"parallel": steps}], np.max([part.spent_s for part in found], axis=0))

    def _concatenate(self, parts: list[FittedBlock]) -> FittedBlock:
        return FittedBlock(
            [step for part in parts for step in part.steps], np.sum([part.spent_s for part in parts], axis=0)
        )

    def _fit_branch(self, requests: Sequence[Calls]) -> FittedBlock:
        """Fit one parallel branch, including the self time between its calls."""
        found = self._concatenate(list(self._sequential_blocks(requests)))
        length_s = np.array([_last_call_end_s(calls) - calls[0].start_s if calls else 0.0 for calls in requests])
        if len(found.steps) == 1:
            return found
        own = self.self_time_steps(_clip_keeping_mean(length_s - found.spent_s) * self.speed, "between these calls")
        return FittedBlock(own + found.steps, length_s if own else found.spent_s)

    def _same_endpoint_block(self, requests: Sequence[Calls]) -> FittedBlock:
        """Fit the calls to one endpoint as a single call, a loop, a fan-out, or a fan-out of limited width."""
        step, sizes = self.call(requests[0][0].kind[0]), np.array([len(calls) for calls in requests])
        if np.mean(sizes > 1) < 0.002:
            return FittedBlock([step], np.array([calls[0].spent_s for calls in requests]))
        lanes = [_pack_into_sequential_branches(calls) for calls in requests]
        widths = np.array([len(request_lanes) for request_lanes in lanes])
        if np.mean(widths[sizes > 1] > 1) < ORDER_TOLERANCE:
            return self._fit_loop([[[call] for call in calls] for calls in requests])
        width = int(np.quantile(widths, 0.99, method="lower"))
        if np.mean(sizes > width) > 2.0 * ORDER_TOLERANCE and width <= MAX_TIMES:
            found = self._fit_loop([[[call] for call in lane] for request_lanes in lanes for lane in request_lanes])
            spent_s = np.maximum.reduceat(found.spent_s, np.cumsum(widths) - widths)
            branch = found.steps[0] if len(found.steps) == 1 else found.steps
            return FittedBlock(
                [CommentedValue({"parallel": {"times": width, "of": [branch]}}, f"never more than {width} at once")],
                spent_s,
            )
        in_time = np.array([sum(not call.is_late for call in calls) for calls in requests])
        need = max(int(np.quantile(in_time, 0.1, method="lower")), 1) if np.mean(in_time < sizes) > 0.5 else 0
        spent_s = np.array([sorted(call.spent_s for call in calls)[min(need, len(calls)) - 1] for calls in requests])
        return FittedBlock([counts.fan_out_step(sizes, step, need)], spent_s)

    def _fit_loop(self, requests: Sequence[Sequence[Calls]]) -> FittedBlock:
        """Fit a loop to each request's iterations. An iteration lasts until the next begins, the last one as if another
        followed."""
        gaps_s = [
            later[0].start_s - _last_call_end_s(iteration)
            for iterations in requests
            for iteration, later in pairwise(iterations)
        ]
        gap_s, length_s = max(float(np.mean(gaps_s)), 0.0) if gaps_s else 0.0, []
        for iterations in requests:
            length_s += [later[0].start_s - iteration[0].start_s for iteration, later in pairwise(iterations)]
            length_s.append(_last_call_end_s(iterations[-1]) - iterations[-1][0].start_s + gap_s)
        sizes = np.array([len(iterations) for iterations in requests])
        inner = ControlFlowMiner(self.call, self.work, self.scale_s / float(sizes.mean()), self.speed, self.depth + 1)
        steps = inner.fit_block_steps(
            [iteration for iterations in requests for iteration in iterations], np.array(length_s), "of each iteration"
        )
        spent_s = np.add.reduceat(np.array(length_s), np.cumsum(sizes) - sizes)
        if sizes.max() == 1:
            return FittedBlock(steps, spent_s)
        comment = (
            f"{sizes.mean():.3g} times on average" if np.ptp(sizes) else f"in {count_with_noun(len(sizes), 'case')}"
        )
        return FittedBlock(
            [CommentedValue({"repeat": {"times": counts.loop_counts(sizes), "steps": steps}}, comment)], spent_s
        )


def sequential_groups(requests: Sequence[Calls]) -> list[set[CallKind]]:
    """Partition the endpoints into as many ordered groups as possible, such that each ends before the next begins."""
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
    reaches = (begins_before > ORDER_TOLERANCE * both) | np.eye(len(kinds), dtype=bool)
    for one in range(len(kinds)):
        reaches |= reaches[:, [one]] & reaches[one]
    parts = {tuple(np.flatnonzero(reaches[one] & reaches[:, one]).tolist()) for one in range(len(kinds))}
    order = sorted(
        parts, key=lambda group: (reaches[:, group[0]].sum() - len(group), np.nanmean(first_s[:, group]), group)
    )
    return [{kinds[number] for number in part} for part in order]


def parallel_groups(requests: Sequence[Calls]) -> list[set[CallKind]]:
    """Partition the endpoints into parallel branches, within each of which no two calls overlap."""
    both: Counter[tuple[CallKind, CallKind]] = Counter()
    overlaps: Counter[tuple[CallKind, CallKind]] = Counter()
    for calls in requests[:500]:
        kinds, under_way, pairs = {call.kind for call in calls}, list[RecordedCall](), set[tuple[CallKind, CallKind]]()
        both.update((one, other) for one in kinds for other in kinds)
        for call in calls:
            under_way = [other for other in under_way if other.end_s > call.start_s + TOUCH_S]
            pairs.update(pair for other in under_way for pair in ((call.kind, other.kind), (other.kind, call.kind)))
            under_way.append(call)
        overlaps.update(pairs)
    branches: list[set[CallKind]] = []
    for kind, _ in Counter(call.kind for calls in requests for call in calls).items():
        free = (
            group
            for group in branches
            if all(overlaps[kind, other] <= ORDER_TOLERANCE * both[kind, other] for other in group)
        )
        if (branch := next(free, None)) is None:
            branches.append(branch := set())
        branch.add(kind)
    return branches


def _split_iterations(requests: Sequence[Calls], may_have_several: bool) -> list[list[Calls]]:
    """Split each request into iterations at the call with which nearly all requests begin, or else at every call."""
    lead, count = Counter(calls[0].kind for calls in requests).most_common(1)[0]
    repeats = any(sum(call.kind == lead for call in calls) > 1 for calls in requests)
    if not (may_have_several and repeats and count >= (1.0 - ORDER_TOLERANCE) * len(requests)):
        return [[[call] for call in calls] for calls in requests]
    cuts = [[0, *(at for at, call in enumerate(calls) if at and call.kind == lead), len(calls)] for calls in requests]
    return [[calls[a:b] for a, b in pairwise(at)] for calls, at in zip(requests, cuts, strict=True)]


def _pack_into_sequential_branches(calls: Calls) -> list[Calls]:
    """Pack calls into the fewest lanes without overlap. A call joins the free lane that ended last."""
    lanes: list[Calls] = []
    for call in calls:
        free = (candidate for candidate in lanes if candidate[-1].end_s <= call.start_s + TOUCH_S)
        if (lane := max(free, key=lambda candidate: candidate[-1].end_s, default=None)) is None:
            lanes.append(lane := [])
        lane.append(call)
    return lanes


def _number_repeated_calls(calls: Calls) -> Calls:
    kinds = [call.kind for call in calls]
    return [call._replace(kind=(*call.kind, kinds[:at].count(call.kind))) for at, call in enumerate(calls)]


def _last_call_end_s(calls: Calls) -> float:
    return max(call.end_s for call in calls)


def _clip_keeping_mean(times_s: np.ndarray) -> np.ndarray:
    """Clip times at zero, and rescale them to the original mean if that is positive."""
    clipped = np.maximum(times_s, 0.0)
    return np.asarray(clipped * max(float(times_s.sum()), 0.0) / clipped.sum() if clipped.any() else clipped)
