"""Linearizability check for locks: some order of the operations must respect real time and explain all responses.

See Herlihy & Wing 1990. The search is Wing & Gong's (1993), with just-in-time linearization and memoization (Lowe 2017,
"Testing for linearizability", sections 3 and 4): responses are processed in time order, and an operation is linearized
only when a response requires it. Locks are checked separately (Horn & Kroening 2015: P-compositionality). Two
reductions speed it up without changing the verdict:

- A completed read-only operation is linearized as soon as it fits.
- A configuration that failed also fails with more unanswered operations linearized, since those can always be
  linearized later.

An operation precedes another if it returned before the other was called, or at the same time and for the same client.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import ClassVar

from sim.model.checks.base import SENTENCES_MAX, Check
from sim.model.checks.events import UNKNOWN, Event, Operation

CONFIGURATIONS_MAX = 1_000_000
"""Number of search states per lock after which the linearizability check gives up as undecided. This takes about ten
seconds."""
STATES_SHOWN = 6
CONCURRENT_SHOWN = 4

State = tuple[str | None, int]
"""State of a lock: the name of the lease that holds it, and the highest known token."""
FREE: State = (None, 0)


def apply_operation(state: State, operation: Operation) -> State | None:
    """Return the lock's state after an operation, or None if its output is impossible in this state.

    An operation with the output UNKNOWN always applies. Each grant returns a larger fencing token.
    """
    holder, token = state
    output, lease = operation.output, operation.input.name
    if operation.kind == "acquire":
        if output is UNKNOWN:
            return (lease, token) if holder is None else state
        if output is None:
            return state if holder is not None else None
        # a repeated acquire by the holder
        fits = output > token if holder is None else holder == lease and output >= token
        return (lease, output) if fits else None
    held = holder == lease
    if output is not UNKNOWN and output != held:
        return None
    return (None, token) if held and operation.kind != "renew" else state


def is_read_only(operation: Operation) -> bool:
    """Return whether an operation with this output leaves the lock's state unchanged."""
    return operation.kind == "renew" or operation.output in (None, False)


def prepare_history(history: Sequence[Operation]) -> list[Operation]:
    """Return a lock's history in call order, with lease expirations added and unanswered read-only operations
    removed."""
    telling = [operation for operation in history if operation.output is not UNKNOWN or not is_read_only(operation)]
    return sorted([*telling, *lease_expirations(history)], key=lambda operation: operation.called_s)


def lease_expirations(history: Iterable[Operation]) -> list[Operation]:
    """Return a synthetic `expire` operation, without a response, for each lease that acquired the lock or may have.

    It may take effect at any time after the lease ends, or never. The lease ends one TTL after the *call* of its grant
    or last successful renewal, because the server cannot have started counting earlier. A lock that is handed on too
    early is therefore not linearizable, while one handed on late (a new leader extends leases) is. Whether a holder
    still believes that it has the lock is a matter for the fencing check.
    """
    ends: dict[str, float] = {}
    granted: dict[str, Operation] = {}
    for operation in history:
        lease = operation.input
        renewed = operation.kind == "renew" and operation.output is True
        since = operation.called_s if renewed else lease.since_s
        ends[lease.name] = max(ends.get(lease.name, 0.0), since + lease.ttl_s)
        if operation.kind == "acquire" and operation.output is not None:
            granted.setdefault(lease.name, operation)
    return [Operation(o.client, o.key, "expire", o.input, UNKNOWN, ends[name]) for name, o in granted.items()]


@dataclass(frozen=True, slots=True)
class LinearizabilityResult:
    """Result of checking one lock's history."""

    linearizable: bool | None
    """Whether the history is linearizable, or None if the search reached its limit."""
    sentence: str = ""
    """Explanation if the history is not linearizable or is undecided."""


def check_linearizability(history: Sequence[Operation]) -> LinearizabilityResult:
    """Check whether the history of one lock is linearizable."""
    return _LinearizationSearch(history).find_linearization()


@dataclass(frozen=True, slots=True)
class _SearchConfiguration:
    """A state of the linearizability search: the lock's state and the operations linearized before the next
    response."""

    done: int
    """Bit mask of the operations that have been linearized, but whose responses come later in the history."""
    guessed: int
    """Bit mask of the operations without a response that this configuration assumes to have taken effect."""
    state: State


@dataclass(slots=True)
class _PendingResponse:
    """One response in a lock's history, with the operations that may be linearized before it."""

    operation: int
    pending: list[int]
    """Completed operations that were called before this response, and that return with it or later."""
    guesses: int
    """Number of operations that were called before this response and never got a response themselves."""


@dataclass(slots=True)
class _VisitedSet:
    """The search configurations visited so far. A configuration is skipped if an otherwise equal one was visited that
    linearizes a subset of its unanswered operations."""

    known: dict[tuple[int, State], list[int]] = field(default_factory=dict)

    def add_if_unvisited(self, c: _SearchConfiguration) -> bool:
        known = self.known.setdefault((c.done, c.state), [])
        if any(fewer & c.guessed == fewer for fewer in known):
            return False
        known.append(c.guessed)
        return True


class _LinearizationSearch:
    """Depth-first search for a linearization of one lock's history."""

    def __init__(self, history: Sequence[Operation]) -> None:
        self.history = history
        operations = prepare_history(history)
        self.answered = [o for o in operations if o.output is not UNKNOWN]
        self.unanswered = [o for o in operations if o.output is UNKNOWN]
        self.bits = _assign_bits(self.answered)
        self.turns = _order_responses(self.answered, self.unanswered)
        self.turn_of = {turn.operation: number for number, turn in enumerate(self.turns)}
        self.before = _same_client_predecessors(self.answered)
        self.configurations = 0
        self.deepest = -1
        self.states: set[State] = set()

    def find_linearization(self) -> LinearizabilityResult:
        visited = [_VisitedSet() for _ in range(len(self.turns) + 1)]
        stack = [self.configurations_after_response(0, _SearchConfiguration(0, 0, FREE))] if self.turns else []
        while stack:
            c = next(stack[-1], None)
            if c is None:
                stack.pop()
            elif len(stack) == len(self.turns):
                return LinearizabilityResult(True)
            elif visited[len(stack)].add_if_unvisited(c):
                stack.append(self.configurations_after_response(len(stack), c))
            if self.configurations > CONFIGURATIONS_MAX:
                return LinearizabilityResult(
                    None,
                    f"{self._lock_label()}: the linearizability search reached its limit before it found a valid order",
                )
        return self._failure_result() if self.turns else LinearizabilityResult(True)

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
        """Yield the search states that result from linearizing one more state-changing lock operation, whether or not
        it got a response."""
        turn = self.turns[number]
        for index in turn.pending:
            if self.can_linearize(number, index, c.done) and not is_read_only(self.answered[index]):
                state = apply_operation(c.state, self.answered[index])
                if state is not None:
                    yield self.with_read_only_applied(
                        number, _SearchConfiguration(c.done | self.bits[index], c.guessed, state)
                    )
        for index in range(turn.guesses):
            if not c.guessed >> index & 1:
                state = apply_operation(c.state, self.unanswered[index])
                if state is not None and state != c.state:
                    yield self.with_read_only_applied(
                        number, _SearchConfiguration(c.done, c.guessed | 1 << index, state)
                    )

    def with_read_only_applied(self, number: int, c: _SearchConfiguration) -> _SearchConfiguration:
        """Return the search state after linearizing all completed read-only operations that are consistent with the
        lock's current state."""
        done = c.done
        for index in self.turns[number].pending:
            operation = self.answered[index]
            if (
                is_read_only(operation)
                and self.can_linearize(number, index, done)
                and apply_operation(c.state, operation) is not None
            ):
                done |= self.bits[index]
        return _SearchConfiguration(done, c.guessed, c.state)

    def can_linearize(self, number: int, index: int, done: int) -> bool:
        """Return whether an operation is not yet linearized and its same-client predecessor, if any, is."""
        before = self.before.get(index)
        is_free = before is None or self.turn_of[before] < number or bool(done & self.bits[before])
        return is_free and not done & self.bits[index]

    def _lock_label(self) -> str:
        return f"lock {self.history[0].key!r}"

    def _failure_result(self) -> LinearizabilityResult:
        wrong = self.answered[self.turns[self.deepest].operation]
        prefix = sorted((o for o in self.history if o.called_s <= wrong.returned_s), key=lambda o: o.called_s)
        states = sorted("free" if holder is None else f"held by {holder} with token {n}" for holder, n in self.states)
        among = f"{', '.join(states[:STATES_SHOWN])}{' …' if len(states) > STATES_SHOWN else ''}"
        beside = [o for o in prefix if o is not wrong and o.returned_s >= wrong.called_s and o.output is not UNKNOWN]
        others = f"; at the same time: {'; '.join(str(o) for o in beside[-CONCURRENT_SHOWN:])}" if beside else ""
        return LinearizabilityResult(
            False,
            f"{self._lock_label()} is not linearizable: {wrong}. No order of the {len(prefix)} operations up to then "
            f"allows this result; the possible results were {among}{others}",
        )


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


class LinearizableCheck(Check):
    """Linearizability check of all locks. It keeps the full history, so its memory grows with the run."""

    name: ClassVar[str] = "linearizable"

    def __init__(self) -> None:
        super().__init__()
        self._histories: dict[str, list[Operation]] = defaultdict(list)

    def observe(self, event: Event) -> None:
        """Record an `Operation` that has completed or never will."""
        if isinstance(event, Operation):
            self._histories[event.key].append(event)

    def violations(self) -> list[str]:
        """Return one sentence for each lock whose history is not linearizable or is undecided."""
        verdicts = [check_linearizability(history) for history in self._histories.values()]
        return [verdict.sentence for verdict in verdicts if not verdict.linearizable][:SENTENCES_MAX]
