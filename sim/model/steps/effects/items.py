"""Decide where a request splits into items, each of which has its own sagas, idempotency keys and effects.

A step that one request reaches several times without any retry does separate work each time. So each iteration of a
loop is an item, and each callee of a fan-out, and each of several steps or branches that lead to the same step.
`sim.kernel.effects.items` tracks them. A scenario without such a place gets no additional instructions.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import reduce
from operator import and_

from sim.kernel.state import effect_tables as fx
from sim.model.steps.choose import Choose
from sim.model.steps.effects.base import EffectStep, emit
from sim.model.steps.effects.coordination import Saga
from sim.model.steps.effects.effect import Effect
from sim.model.steps.effects.reach import Handlers, expected_steps
from sim.model.steps.effects.transactions import Idempotent
from sim.model.steps.process import RunProcess
from sim.model.steps.program import StepProgramBuilder
from sim.model.steps.step import Step

Steps = Sequence[Step]
PER_ITEM = Effect, Idempotent, Saga
"""The steps that depend on the item for which they work."""


@dataclass(frozen=True)
class ItemBoundary(EffectStep):
    """An instruction that enters or leaves an item. `effects` is the mask of those that are expected of the item."""

    operation: int
    operand: int = 0
    effects: int = 0

    shares_draw = True

    def lower(self, program: StepProgramBuilder, path: str, level: int) -> None:
        emit(program, self.operation, self.operand)["salt"] = self.effects


LEAVE = ItemBoundary(fx.LEAVE_ITEM)


class ItemPlanner:
    """Adds item boundaries to the steps of one model while they are lowered."""

    def __init__(self, handlers: Handlers, effects: Sequence[str]) -> None:
        self._handlers, self._effects = handlers, effects
        self._choice_masks: dict[int, int] = {}
        self.has_items = False

    def number_parts(self, parts: Sequence[Steps]) -> list[int]:
        """Return an item number for each of several parts that all run, or 0 if it shares no work with another.

        Each kind of work is counted by itself, so `reserve, charge, reserve, charge` gives 1, 1, 2, 2.
        """
        if len(parts) < 2:
            return [0] * len(parts)
        work_by_part = [{id(step) for step in self._work_of(part)} for part in parts]
        uses = Counter(work for works in work_by_part for work in works)
        latest_number: dict[int, int] = {}
        numbers = []
        for works in work_by_part:
            shared = [work for work in works if uses[work] > 1]
            number = max((latest_number.get(work, 0) + 1 for work in shared), default=0)
            latest_number |= dict.fromkeys(shared, number)
            numbers.append(number)
        self.has_items |= any(numbers)
        return numbers

    def as_item(self, steps: Steps, number: int) -> Steps:
        """Return steps that work for the item with this number; with 0, the same steps."""
        if number == 0:
            return steps
        self.has_items = True
        return ItemBoundary(fx.ENTER_ITEM, number, self._mask(steps)), *steps, LEAVE

    def separate(self, parts: Sequence[Steps]) -> list[Steps]:
        """Return the parts, as items where they share work."""
        return [self.as_item(part, number) for part, number in zip(parts, self.number_parts(parts), strict=True)]

    def for_each_callee(self, branch: Steps) -> Steps:
        """Return the branch of a scatter or a broadcast, as an item of its shard or instance."""
        return self.as_item(branch, fx.NUMBER_OF_CALLEE) if any(self._work_of(branch)) else branch

    def around_loop(self, body: Steps, level: int) -> tuple[Steps, Steps, Steps]:
        """Return the steps to add before a loop, at the end of its body, and after it."""
        if not any(self._work_of(body)):
            return (), (), ()
        self.has_items, effects = True, self._mask(body)
        return [ItemBoundary(fx.ENTER_ITEM, 1, effects)], [ItemBoundary(fx.NEXT_ITEM, level, effects)], [LEAVE]

    def is_item_of_code(self, call: Step) -> bool:
        """Return whether such a call is an item if code makes it. Between processes, only their code knows that."""
        is_item = any(isinstance(step, PER_ITEM) for step in self._work_of([call]))
        self.has_items |= is_item
        return is_item

    def _work_of(self, steps: Iterable[Step]) -> Iterator[Step]:
        """Yield the steps that these lead to, and that depend on their item."""
        for step in steps:
            if isinstance(step, Idempotent):  # two of these in one handler share a key if they guard the same work
                yield step
            else:
                reached = expected_steps([step], self._handlers)
                yield from (one for one in reached if isinstance(one, (*PER_ITEM, RunProcess)))

    def _mask(self, steps: Steps) -> int:
        """Return the effects that these steps have if nothing fails, whichever branches they choose."""
        mask = 0
        for step in expected_steps(steps, self._handlers, closed=(Choose,)):
            if isinstance(step, Effect):
                mask |= 1 << self._effects.index(step.name)
            elif isinstance(step, Choose):
                if id(step) not in self._choice_masks:
                    self._choice_masks[id(step)] = 0  # ends a cycle of calls
                    self._choice_masks[id(step)] = reduce(and_, map(self._mask, step.nested_steps()))
                mask |= self._choice_masks[id(step)]
        return mask
