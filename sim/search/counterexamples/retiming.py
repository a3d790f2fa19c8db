"""Change the times of a plan: let two operations overlap, or shorten its waits."""

from bisect import bisect_left
from collections.abc import Collection, Sequence
from itertools import pairwise

from sim.search.counterexamples.plans import Plan, PlannedOperation
from sim.search.counterexamples.trials import Trial

TICK_S = 1e-6


def at_time(operation: PlannedOperation, time_s: float) -> PlannedOperation:
    return operation._replace(line=operation.line._replace(time_s=round(time_s, 6)))


def with_operations(plan: Plan, operations: Sequence[PlannedOperation]) -> Plan:
    """Return a plan with other operations, in the order of their times. It lasts until the last one is sent."""
    ordered = tuple(sorted(operations, key=lambda operation: operation.line.time_s))
    return plan._replace(
        operations=ordered, duration_s=max(plan.duration_s, round(ordered[-1].line.time_s + TICK_S, 6))
    )


def step_offsets_s(trial: Trial, start_s: float, window_s: float) -> list[float]:
    """Return the times since `start_s` at which any process ran within a window, and 0."""
    turns_s = trial.turns_s[bisect_left(trial.turns_s, start_s) : bisect_left(trial.turns_s, start_s + window_s)]
    return sorted({0.0, *(round(turn_s - start_s, 6) for turn_s in turns_s)})


def overlapping_delays_s(first_steps_s: Sequence[float], second_steps_s: Sequence[float]) -> list[float]:
    """Return a delay of a second operation for each way in which its steps can interleave with those of a first.

    The order changes only at a delay at which two steps coincide. The widest ranges between those come first.
    """
    bounds_s = sorted({first - second for first in first_steps_s for second in second_steps_s if first >= second})
    ranges_s = sorted(pairwise(bounds_s), key=lambda ends: ends[0] - ends[1])
    return [(low_s + high_s) / 2 for low_s, high_s in ranges_s if high_s - low_s > TICK_S]


def overlaps_in_a_session(trial: Trial, sources: Collection[str]) -> bool:
    """Return whether a session of these traffic classes has sent an operation before its previous one ended."""
    busy_until_s: dict[str, float] = {}
    for planned, operation in trial.sent:
        if planned.source in sources and operation.called_s < busy_until_s.get(operation.session, 0.0):
            return True
        busy_until_s[operation.session] = operation.returned_s
    return False


def with_shorter_waits(plan: Plan, longest_s: float) -> Plan:
    """Return a plan with the same order of events, in which at most `longest_s` lies between one and the next."""
    operations = plan.operations or ()
    times_s = {0.0, plan.duration_s, *(operation.line.time_s for operation in operations)}
    times_s |= {time_s for fault in plan.faults for time_s in (fault.at_s, fault.until_s)}
    gaps_s = list(pairwise(sorted(times_s)))
    if all(later_s - earlier_s <= longest_s for earlier_s, later_s in gaps_s):
        return plan
    moved_s = {0.0: 0.0}
    for earlier_s, later_s in gaps_s:
        moved_s[later_s] = round(moved_s[earlier_s] + min(later_s - earlier_s, longest_s), 6)
    return plan._replace(
        duration_s=moved_s[plan.duration_s],
        operations=tuple(at_time(operation, moved_s[operation.line.time_s]) for operation in operations),
        faults=tuple(
            fault._replace(at_s=moved_s[fault.at_s], for_s=round(moved_s[fault.until_s] - moved_s[fault.at_s], 6))
            for fault in plan.faults
        ),
    )
