"""Choose the disturbances that `dsim break` screens, and make a harmful one smaller."""

import math
from collections.abc import Generator, Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import combinations, zip_longest

from sim.search.decisions.fault_trials import FaultPlan, FaultTrial, Timeline
from sim.search.disturbances import KINDS, SPIKE, Disturbance
from sim.search.linting.suspects import collect_suspicions
from sim.search.system import LintedSystem

DURATIONS_S = (0.5, 1.0, 2.0, 5.0, 10.0, 20.0, 30.0, 45.0, 60.0, 90.0, 120.0, 180.0, 300.0)
FAULT_SHARE, PAIR_SHARE = 1.0 / 3.0, 0.5
"""The largest share of the rest of a run that a disturbance may last, and two consecutive ones together."""
PAIRED_DISTURBANCES = 5

Minimizer = Generator[FaultPlan, bool]
"""Yields smaller plans, and is sent whether each is still harmful."""


def interleave[T](groups: Iterable[Sequence[T]]) -> list[T]:
    """Return the first item of each group, then the second of each, and so on."""
    return [item for row in zip_longest(*groups) for item in row if item is not None]


def alternate_kinds(plans: Sequence[FaultPlan]) -> list[FaultPlan]:
    """Reorder plans so that each kind of disturbance comes once before any comes again.

    A load spike comes second at the latest, because its size cannot be compared well with that of a fault.
    """
    by_kind: dict[tuple[str, ...], list[FaultPlan]] = {}
    for plan in plans:
        by_kind.setdefault(tuple(disturbance.kind for disturbance in plan), []).append(plan)
    kinds = list(by_kind)
    kinds[1:] = sorted(kinds[1:], key=lambda kind: kind != (SPIKE,))
    return interleave(by_kind[kind] for kind in kinds)


def _longest_duration_s(limit_s: float) -> float:
    return max((duration_s for duration_s in DURATIONS_S if duration_s <= limit_s), default=DURATIONS_S[0])


def single_disturbances(system: LintedSystem, timeline: Timeline) -> list[FaultPlan]:
    """Return every kind of disturbance on every target at its strongest.

    Those that the rules of `dsim lint` suspect come first within their kind, and permanent faults come last.
    """
    longest_s = _longest_duration_s(FAULT_SHARE * timeline.remaining_s)
    suspected = [t.disturbance for suspicion in collect_suspicions(system) for t in suspicion.trials if t.disturbance]
    groups = []
    for name, kind in KINDS.items():
        levels = {one.target: one.level for one in suspected if one.kind == name}
        for target in kind.targets(system):
            levels[target] = max(levels.get(target, 0.0), kind.levels(system, target)[-1])
        groups.append([Disturbance(name, target, min(longest_s, kind.longest_s), n) for target, n in levels.items()])
    temporary = interleave(groups)
    permanent = [replace(one, for_s=math.inf) for one in temporary if KINDS[one.kind].may_be_permanent]
    return [(disturbance,) for disturbance in (*temporary, *permanent)]


def disturbance_pairs(screened: Sequence[FaultTrial], timeline: Timeline) -> Iterator[FaultPlan]:
    """Yield pairs of the most harmful disturbances and the spike: at the same time, and one after the other."""
    temporary = sorted((t for t in screened if math.isfinite(t.plan[0].for_s)), key=lambda trial: -trial.mean_excess)
    harmful, harmless = ([t.plan for t in temporary if bool(t.violated_runs) == wanted] for wanted in (True, False))
    singles = [plan[0] for plan in (*alternate_kinds(harmful), *alternate_kinds(harmless))]
    chosen = singles[:PAIRED_DISTURBANCES] + [one for one in singles[PAIRED_DISTURBANCES:] if one.kind == SPIKE]
    pairs = sorted(combinations(range(len(chosen)), 2), key=sum)
    for first, second in ((chosen[one], chosen[other]) for one, other in pairs):
        yield first, second
        for before, after in ((first, second), (second, first)):
            left_s = PAIR_SHARE * timeline.remaining_s - after.for_s
            yield replace(before, for_s=min(before.for_s, _longest_duration_s(left_s))), replace(after, follows=True)


def plan_size(system: LintedSystem, plan: FaultPlan, timeline: Timeline) -> tuple[int, float]:
    """Return the key that orders plans: the number of disturbances, then the sum of extent times duration."""
    return len(plan), sum(one.extent(system) * min(one.for_s, timeline.remaining_s) for one in plan)


def shortened_below(
    system: LintedSystem, plan: FaultPlan, timeline: Timeline, size: tuple[int, float]
) -> FaultPlan | None:
    """Return the plan with the longest duration at which it is smaller than `size`, or None."""
    shorter = (tuple(replace(one, for_s=min(one.for_s, limit_s)) for one in plan) for limit_s in reversed(DURATIONS_S))
    return next((other for other in shorter if plan_size(system, other, timeline) < size), None)


def minimize_plan(system: LintedSystem, plan: FaultPlan, timeline: Timeline) -> Minimizer:
    """Bisect the duration and then the level of each disturbance. Less of either is assumed to do less harm."""
    for index in range(len(plan)):
        limit_s = min(plan[index].for_s, timeline.remaining_s)
        shorter = [replace(plan[index], for_s=for_s) for for_s in DURATIONS_S if for_s < limit_s]
        plan = yield from _bisect_plan(plan, index, shorter)
        levels = KINDS[plan[index].kind].levels(system, plan[index].target)
        milder = [replace(plan[index], level=level) for level in levels if level < plan[index].level]
        plan = yield from _bisect_plan(plan, index, milder)


def _bisect_plan(
    plan: FaultPlan, index: int, ascending: Sequence[Disturbance]
) -> Generator[FaultPlan, bool, FaultPlan]:
    low, high = 0, len(ascending)
    while low < high:
        middle = (low + high) // 2
        candidate = (*plan[:index], ascending[middle], *plan[index + 1 :])
        if (yield candidate):
            plan, high = candidate, middle
        else:
            low = middle + 1
    return plan
