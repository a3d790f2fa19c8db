"""Shrink a trial by delta debugging, and by moving its operations, as long as it violates the same guarantee."""

import math
from collections.abc import Iterator
from itertools import pairwise, permutations, zip_longest
from typing import Any

from sim.core.traffic import Closed
from sim.engine.observed.workloads import LIVE, CheckOutcome
from sim.search.counterexamples import faults, retiming
from sim.search.counterexamples.operations import PATIENCE
from sim.search.counterexamples.plans import Plan
from sim.search.counterexamples.runs import Runs
from sim.search.counterexamples.trials import Trial

RUNS_FOR_REMOVING, RUNS_FOR_MOVING, RUNS_FOR_SIMPLIFYING = 200, 60, 15
MOST_MOVED_OPERATIONS = 5
"""With more operations, there are too many pairs to try."""
FARTHEST_MOVE = 2
"""In positions among the operations."""
MOST_DELAYS, MOST_STEPS = 12, 30
"""The delays that are tried for a pair of operations, and the steps of processes between which something is moved."""
SHORTER_WAITS_S = 1.0, 5.0, 20.0, 60.0, 200.0, 600.0


class Shrinker:
    """`best` is the smallest violating trial so far. `latency_s` is the usual time of an operation."""

    def __init__(self, runs: Runs, trial: Trial, violation: CheckOutcome, latency_s: float) -> None:
        self.best, self.violation = trial, violation
        self._runs, self._runs_left = runs, RUNS_FOR_REMOVING
        self._operation_s = PATIENCE * latency_s
        sources = runs.planner.system.model.sources
        self._closed_sources = {source.name for source in sources if isinstance(source.arrivals, Closed)}

    @property
    def size(self) -> tuple[int, int]:
        return len(self.best.sent), len(self.best.plan.faults)

    def shrink(self) -> None:
        self._script()
        planner = self._runs.planner
        if self.best.plan.operations is not None and planner.quiet_load < planner.script_load:
            self._try(load=planner.quiet_load)  # unrelated traffic slows every further run, and fills the picture
        self._try(rollouts_at_s=None)
        self._remove_all_parts()
        self._shorten_waits()
        if self._move_last_fault():
            self._runs_left = RUNS_FOR_MOVING
            self._remove_all_parts()
        self._runs_left = RUNS_FOR_MOVING
        while self._replace_faults_by_a_race():
            self._runs_left = RUNS_FOR_MOVING
            self._remove_all_parts()
        self._simplify()

    def _remove_all_parts(self) -> None:
        size = None
        while size != self.size:
            size = self.size
            self._cut_end()
            self._remove_parts("faults")
            self._keep_related_operations()
            self._remove_parts("operations")

    def _attempt(self, plan: Plan) -> Trial | None:
        if self._runs_left <= 0:
            return None
        self._runs_left -= 1
        return self._runs.attempt(plan)

    def _try(self, **changes: Any) -> bool:
        return self._try_plan(self.best.plan._replace(**changes))

    def _try_plan(self, plan: Plan, *, is_retimed: bool = False) -> bool:
        """Make a plan the best one if it violates the guarantee, and return whether it does."""
        trial = None if plan == self.best.plan else self._attempt(plan)
        if not (trial and (violation := trial.violation(self.violation.guarantee))):
            return False
        if is_retimed and retiming.overlaps_in_a_session(trial, self._closed_sources):
            return False
        if violation.guarantee == LIVE and trial.is_rejected and not (plan.faults or plan.rollouts_at_s):
            return False
        self.best, self.violation = trial, violation
        return True

    def _script(self) -> None:
        """Fix the operations, if possible with their instances, so that removing one does not redirect the others."""
        sent = self.best.sent
        pinned = tuple(one._replace(line=one.line._replace(instance=seen.instance)) for one, seen in sent)
        if self.best.plan.operations is None and not self._try(operations=pinned):
            self._try(operations=tuple(one for one, _ in sent))

    def _cut_end(self) -> None:
        """Drop what follows the violation. All faults and rollouts still end before the settling time begins."""
        plan, time_s = self.best.plan, self.violation.time_s
        kept = tuple(fault for fault in plan.faults if fault.at_s <= time_s)
        operations = plan.operations and tuple(one for one in plan.operations if one.line.time_s <= time_s)
        end_s = math.ceil(10 * max([time_s + 1e-6, *(fault.until_s for fault in kept)])) / 10
        self._try(faults=kept, operations=operations, duration_s=min(end_s, plan.duration_s))

    def _keep_related_operations(self) -> None:
        """Try only the operations that the check has named, and then those with the same first argument, the key."""
        times_s, operations = {one.called_s for one in self.violation.witnesses}, self.best.plan.operations or ()
        named = tuple(one for one in operations if one.line.time_s in times_s)
        if named and not self._try(operations=named):
            self._try(operations=tuple(one for one in operations if one.line.args[:1] == named[-1].line.args[:1]))

    def _remove_parts(self, field: str) -> None:
        length = len(getattr(self.best.plan, field) or ())
        while length:
            for end in range(len(getattr(self.best.plan, field)), 0, -length):
                items = getattr(self.best.plan, field)
                self._try(**{field: items[: max(end - length, 0)] + items[end:]})
            length = min(length, len(getattr(self.best.plan, field)) + 1) // 2

    def _shorten_waits(self) -> None:
        """A pause of half an hour would make a bug look rare for which a second is enough."""
        plan, self._runs_left = self.best.plan, len(SHORTER_WAITS_S)
        if plan.operations is not None and plan.rollouts_at_s is None:
            for wait_s in SHORTER_WAITS_S:
                if self._try_plan(retiming.with_shorter_waits(plan, wait_s), is_retimed=True):
                    return

    def _move_last_fault(self) -> bool:
        """The other faults may only have delayed the step that the last one hits. Try it alone after each step."""
        plan, self._runs_left = self.best.plan, MOST_STEPS
        undisturbed = self._attempt(plan._replace(faults=())) if len(plan.faults) > 1 else None
        if not undisturbed:
            return False
        last = plan.faults[-1]
        steps_s = [*retiming.step_offsets_s(undisturbed, 0.0, last.at_s), last.at_s]
        if len(steps_s) > MOST_STEPS:
            return False
        starts_s = [round((earlier_s + later_s) / 2, 6) for earlier_s, later_s in pairwise(steps_s)]
        return any(self._try(faults=(last._replace(at_s=start_s),)) for start_s in reversed(starts_s))

    def _replace_faults_by_a_race(self) -> bool:
        """A fault may only have delayed one operation until it met another. Move them instead of all faults, or one."""
        plan = self.best.plan
        if not plan.faults or not 2 <= len(plan.operations or ()) <= MOST_MOVED_OPERATIONS:
            return False
        remainders: list[tuple[faults.PlannedFault, ...]] = [()]
        if len(plan.faults) > 1:
            remainders += [plan.faults[:index] + plan.faults[index + 1 :] for index in range(len(plan.faults))]
        races = (race for kept in remainders for race in self._races(plan._replace(faults=kept)))
        return any(self._try_plan(race, is_retimed=True) for race in races)

    def _races(self, plan: Plan) -> Iterator[Plan]:
        """Yield plans in which operations overlap. The pairs take turns, because the runs are limited."""
        operations = plan.operations or ()
        for first in range(len(operations) - 1):
            start_s = operations[first].line.time_s
            together = [retiming.at_time(operation, start_s) for operation in operations[first:]]
            yield retiming.with_operations(plan, [*operations[:first], *together])
        pairs = [pair for pair in permutations(range(len(operations)), 2) if abs(pair[0] - pair[1]) <= FARTHEST_MOVE]
        for races in zip_longest(*(self._overlaps(plan, first, second) for first, second in pairs)):
            yield from filter(None, races)

    def _overlaps(self, plan: Plan, first: int, second: int) -> Iterator[Plan]:
        """Yield plans in which the operation with the index `second` starts during that with the index `first`."""
        operations, window_s = plan.operations or (), self._operation_s
        earlier = min(first, second)
        # The pair starts when the operations before it have ended, and the others follow it one by one.
        start_s = operations[earlier].line.time_s
        if earlier:
            start_s = max(start_s, operations[earlier - 1].line.time_s + window_s)
        fixed = [*operations[:earlier], retiming.at_time(operations[first], start_s)]
        time_s = start_s + window_s
        for index in range(earlier, len(operations)):
            if index not in (first, second):
                time_s = max(time_s + window_s, operations[index].line.time_s)
                fixed.append(retiming.at_time(operations[index], time_s))

        def delayed_by(delay_s: float) -> Plan:
            return retiming.with_operations(plan, [*fixed, retiming.at_time(operations[second], start_s + delay_s)])

        sequential = self._attempt(delayed_by(window_s))
        if not sequential:
            return
        if sequential.violation(self.violation.guarantee):
            yield sequential.plan
        first_steps_s = retiming.step_offsets_s(sequential, start_s, window_s)[:MOST_STEPS]
        second_steps_s = retiming.step_offsets_s(sequential, start_s + window_s, window_s)[:MOST_STEPS]
        yield from map(delayed_by, retiming.overlapping_delays_s(first_steps_s, second_steps_s)[:MOST_DELAYS])

    def _simplify(self) -> None:
        """Prefer plain crashes, round times and few overrides."""
        self._runs_left = RUNS_FOR_SIMPLIFYING
        self._try(faults=tuple(map(_without_kept_writes, self.best.plan.faults)))
        if (operations := self.best.plan.operations) is not None:
            if self._runs.planner.script_load < 1.0:  # no other traffic reaches the code, so it does no harm
                self._try(load=1.0)
            for digits in 3, 4, 6:
                lines = (
                    one._replace(line=one.line._replace(time_s=round(one.line.time_s, digits))) for one in operations
                )
                if self._try(operations=tuple(lines)):
                    break
            operations = self.best.plan.operations or ()
            self._try(operations=tuple(one._replace(line=one.line._replace(stream=None)) for one in operations))


def _without_kept_writes(fault: faults.PlannedFault) -> faults.PlannedFault:
    if "keeps_unsynced" not in fault.entry:
        return fault
    return faults.crash(fault.resolved.target)._replace(at_s=fault.at_s, for_s=fault.for_s)
