"""Search for a linearization: an order of the operations that respects real time and explains all responses.

See Herlihy & Wing 1990. The search is Wing & Gong's (1993), with just-in-time linearization and memoization (Lowe 2017,
"Testing for linearizability", sections 3 and 4): responses are processed in time order, and an operation is linearized
only when a response requires it. Three reductions speed it up without changing the verdict:

- A completed read-only operation is linearized as soon as it fits.
- A configuration that failed also fails with more unanswered operations linearized, since those can always be
  linearized later.
- Of equivalent unanswered operations, only the earliest unused one is tried.

An operation precedes another if it returned before the other was called, or at the same time and for the same client.
"""

from collections.abc import Callable, Hashable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any

from sim.model.checks.events import UNKNOWN, Operation


@dataclass(frozen=True, slots=True)
class _SearchConfiguration:
    """A state of the linearizability search: the object's state and the operations linearized before the next
    response."""

    done: int
    """Bit mask of the operations that have been linearized, but whose responses come later in the history."""
    guessed: int
    """Bit mask of the operations without a response that this configuration assumes to have taken effect."""
    state: Any


@dataclass(slots=True)
class _PendingResponse:
    """One response in the history, with the operations that may be linearized before it."""

    operation: int
    pending: list[int]
    """Completed operations that were called before this response, and that return with it or later."""
    guesses: int
    """Number of operations that were called before this response and never got a response themselves."""


@dataclass(slots=True)
class _VisitedSet:
    """The search configurations visited so far. A configuration is skipped if an otherwise equal one was visited that
    linearizes a subset of its unanswered operations."""

    known: dict[tuple[int, Any], list[int]] = field(default_factory=dict)

    def add_if_unvisited(self, c: _SearchConfiguration) -> bool:
        known = self.known.setdefault((c.done, c.state), [])
        if any(fewer & c.guessed == fewer for fewer in known):
            return False
        known.append(c.guessed)
        return True


class LinearizationSearch:
    """Depth-first search for a linearization of one object's operations, which are in call order.

    `apply` returns the state after an operation, or None if its output is impossible. Unanswered operations with the
    same `signature` are equivalent. `required_state` is the only state that such an operation can change, or None.
    """

    def __init__(
        self,
        operations: Sequence[Operation],
        initial: Hashable,
        apply: Callable[[Any, Any], Any],
        is_read_only: Callable[[Any], bool],
        signature: Callable[[Any], Hashable],
        required_state: Callable[[Any], Hashable] = lambda operation: None,
    ) -> None:
        self.initial, self.apply, self.is_read_only = initial, apply, is_read_only
        self.answered = [o for o in operations if o.output is not UNKNOWN]
        self.unanswered = [o for o in operations if o.output is UNKNOWN]
        self.equivalent: dict[Hashable, dict[Hashable, int]] = {None: {}}
        """A bit mask of the unanswered operations for each required state and signature."""
        for index, operation in enumerate(self.unanswered):
            masks, key = self.equivalent.setdefault(required_state(operation), {}), signature(operation)
            masks[key] = masks.get(key, 0) | 1 << index
        self.bits = _assign_bits(self.answered)
        self.turns = _order_responses(self.answered, self.unanswered)
        self.turn_of = {turn.operation: number for number, turn in enumerate(self.turns)}
        self.before = _same_client_predecessors(self.answered)
        self.configurations = 0
        self.deepest = -1
        self.states: set[Any] = set()

    def run(self, budget: int) -> bool | None:
        """Return whether there is a linearization, or None after `budget` configurations."""
        self.budget = budget
        visited = [_VisitedSet() for _ in range(len(self.turns) + 1)]
        stack = [self.configurations_after_response(0, _SearchConfiguration(0, 0, self.initial))] if self.turns else []
        while stack:
            c = next(stack[-1], None)
            if c is None:
                stack.pop()
            elif len(stack) == len(self.turns):
                return True
            elif visited[len(stack)].add_if_unvisited(c):
                stack.append(self.configurations_after_response(len(stack), c))
            if self.configurations > budget:
                return None
        return not self.turns

    def configurations_after_response(self, number: int, start: _SearchConfiguration) -> Iterator[_SearchConfiguration]:
        """Yield all states of the linearizability search that are possible after response `number`, starting with those
        that linearize the fewest operations."""
        if number > self.deepest:
            self.deepest, self.states = number, set()
        mine = self.bits[self.turns[number].operation]
        visited = _VisitedSet()
        frontier = [self.with_read_only_applied(number, start)]
        while frontier:
            reached: list[_SearchConfiguration] = []
            for c in frontier:
                self.configurations += 1
                if self.configurations + len(reached) > self.budget:
                    self.configurations += len(reached)
                    return
                if number == self.deepest:
                    self.states.add(c.state)
                if c.done & mine:
                    yield _SearchConfiguration(c.done & ~mine, c.guessed, c.state)
                else:
                    reached += [
                        successor
                        for successor in self.linearize_one_more(number, c)
                        if visited.add_if_unvisited(successor)
                    ]
            frontier = reached

    def linearize_one_more(self, number: int, c: _SearchConfiguration) -> Iterator[_SearchConfiguration]:
        """Yield the search states that result from linearizing one more state-changing operation, whether or not
        it got a response."""
        turn = self.turns[number]
        for index in turn.pending:
            if self.can_linearize(number, index, c.done) and not self.is_read_only(self.answered[index]):
                state = self.apply(c.state, self.answered[index])
                if state is not None:
                    yield self.with_read_only_applied(
                        number, _SearchConfiguration(c.done | self.bits[index], c.guessed, state)
                    )
        for mask in (*self.equivalent.get(c.state, {}).values(), *self.equivalent[None].values()):
            unused = mask & ~c.guessed
            if 0 <= (index := (unused & -unused).bit_length() - 1) < turn.guesses:
                state = self.apply(c.state, self.unanswered[index])
                if state is not None and state != c.state:
                    yield self.with_read_only_applied(
                        number, _SearchConfiguration(c.done, c.guessed | 1 << index, state)
                    )

    def with_read_only_applied(self, number: int, c: _SearchConfiguration) -> _SearchConfiguration:
        """Return the search state after linearizing all completed read-only operations that are consistent with the
        object's current state."""
        done = c.done
        for index in self.turns[number].pending:
            operation = self.answered[index]
            if (
                self.is_read_only(operation)
                and self.can_linearize(number, index, done)
                and self.apply(c.state, operation) is not None
            ):
                done |= self.bits[index]
        return _SearchConfiguration(done, c.guessed, c.state)

    def can_linearize(self, number: int, index: int, done: int) -> bool:
        """Return whether an operation is not yet linearized and its same-client predecessor, if any, is."""
        before = self.before.get(index)
        is_free = before is None or self.turn_of[before] < number or bool(done & self.bits[before])
        return is_free and not done & self.bits[index]

    @property
    def unexplained(self) -> Operation:
        """The operation whose response no order explains, after a search that has failed."""
        return self.answered[self.turns[self.deepest].operation]


def _order_responses(answered: list[Operation], unanswered: list[Operation]) -> list[_PendingResponse]:
    turns: list[_PendingResponse] = []
    by_answer = sorted(range(len(answered)), key=lambda index: (answered[index].returned_s, index))
    pending: list[int] = []
    called = guesses = 0
    for index in by_answer:
        now = answered[index].returned_s
        while called < len(answered) and answered[called].called_s <= now:
            pending.append(called)
            called += 1
        while guesses < len(unanswered) and unanswered[guesses].called_s <= now:
            guesses += 1
        turns.append(_PendingResponse(index, list(pending), guesses))
        pending.remove(index)
    return turns


def _assign_bits(answered: list[Operation]) -> list[int]:
    """Assign a bit to each operation. Operations that never overlap may share one, which keeps masks small."""
    bits = [0] * len(answered)
    ends: list[float] = []
    for index, operation in enumerate(answered):
        free = next((slot for slot, end in enumerate(ends) if end < operation.called_s), len(ends))
        ends[free : free + 1] = [operation.returned_s]
        bits[index] = 1 << free
    return bits


def _same_client_predecessors(answered: list[Operation]) -> dict[int, int]:
    """Map each operation to the same client's previous one, if that returned at exactly the time of its call."""
    last: dict[str, int] = {}
    before: dict[int, int] = {}
    for index, operation in enumerate(answered):
        earlier = last.get(operation.client)
        if earlier is not None and answered[earlier].returned_s == operation.called_s:
            before[index] = earlier
        last[operation.client] = index
    return before
