"""Do a store's locks behave as one copy? Is there one order of the operations on a lock, true to real time, in which a
single lock would have answered so?

Herlihy & Wing 1990. The search is Wing & Gong's (1993), just in time and with memory of what was tried (Lowe 2017,
"Testing for linearizability", sections 3 and 4): the answers are taken in the order in which they came, and an
operation is put into the order only when an answer asks for it. Locks are searched one by one (Horn & Kroening 2015:
P-compositionality). Two reductions make it fast, none of which changes the verdict:
- an answered operation that only looks is put in order as soon as it fits: nothing can be lost by it;
- what failed with some unanswered operations done fails with more of them done, for what is not done may still be.

An operation precedes another if it was answered before the other was called; at equal times, if one client got both
answers.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import ClassVar

from sim.model.checks.base import SENTENCES_MAX, Check
from sim.model.checks.events import UNKNOWN, Event, Operation

CONFIGURATIONS_MAX = 1_000_000
"""Of one lock: after these the search gives up, undecided. Some ten seconds."""
STATES_TOLD = 6
CONCURRENT_TOLD = 4

State = tuple[str | None, int]
"""Of a lock: the name of the lease that holds it, and the highest token known."""
FREE: State = (None, 0)


def step(state: State, operation: Operation) -> State | None:
    """The state after the operation; None: it cannot answer so here. Output UNKNOWN: what it does.

    A grant gives a fencing token, ever larger.
    """
    holder, token = state
    output, lease = operation.output, operation.input.name
    if operation.kind == "acquire":
        if output is UNKNOWN:
            return (lease, token) if holder is None else state
        if output is None:
            return state if holder is not None else None
        fits = output > token if holder is None else holder == lease and output >= token  # asked again: it has it
        return (lease, output) if fits else None
    held = holder == lease
    if output is not UNKNOWN and output != held:
        return None
    return (None, token) if held and operation.kind != "renew" else state


def only_looks(operation: Operation) -> bool:
    """It changes no state in which it can answer so."""
    return operation.kind == "renew" or operation.output in (None, False)


def prepared(history: Sequence[Operation]) -> list[Operation]:
    """The history of one lock with the ends of leases, and without what says nothing; in the order of the calls."""
    telling = [operation for operation in history if operation.output is not UNKNOWN or not only_looks(operation)]
    return sorted([*telling, *ends_of_leases(history)], key=lambda operation: operation.called_s)


def ends_of_leases(history: Iterable[Operation]) -> list[Operation]:
    """An operation `expire`, which is never answered, for each lease that got the lock, or may have got it.

    It may happen at any time from the end of the lease on, or not at all. The end is reckoned from the *call* of the
    grant, or of the last renewal that was answered well, plus the lease's time: the server cannot have counted from
    earlier. So a lock that is handed on too early is not linearizable, and one that is handed on late (a new leader
    extends leases) is. Of a holder's belief that it still holds the lock this says nothing: that is what fencing is
    for.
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
class Verdict:
    """Of a history."""

    linearizable: bool | None
    """None: not decided within the bound on the search."""
    sentence: str = ""
    """Why not."""


def linearizable(history: Sequence[Operation]) -> Verdict:
    """Hold the history of one lock against the one copy that it should be."""
    return _Search(history).verdict()


@dataclass(frozen=True, slots=True)
class _Configuration:
    """Where a search stands before the next answer."""

    done: int
    """Bits of operations that are in the order, and whose answers are still to come."""
    guessed: int
    """Bits of unanswered operations that are in the order."""
    state: State


@dataclass(slots=True)
class _Turn:
    """One answer, and who may be put into the order before it."""

    operation: int
    pending: list[int]
    """Answered operations that have been called by then, and whose answer is this one or a later one."""
    guesses: int
    """How many of the unanswered operations have been called by then."""


@dataclass(slots=True)
class _Seen:
    """Configurations, apart from those that another one dominates: the same with fewer guesses."""

    known: dict[tuple[int, State], list[int]] = field(default_factory=dict)

    def adds(self, c: _Configuration) -> bool:
        known = self.known.setdefault((c.done, c.state), [])
        if any(fewer & c.guessed == fewer for fewer in known):
            return False
        known.append(c.guessed)
        return True


class _Search:
    """The history of one lock."""

    def __init__(self, history: Sequence[Operation]) -> None:
        self.history = history
        operations = prepared(history)
        self.answered = [o for o in operations if o.output is not UNKNOWN]
        self.unanswered = [o for o in operations if o.output is UNKNOWN]
        self.bits = _bits(self.answered)
        self.turns = _turns(self.answered, self.unanswered)
        self.turn_of = {turn.operation: number for number, turn in enumerate(self.turns)}
        self.before = _same_client_at_once(self.answered)
        self.configurations = 0
        self.deepest = -1
        self.states: set[State] = set()

    def verdict(self) -> Verdict:
        seen = [_Seen() for _ in range(len(self.turns) + 1)]
        stack = [self.ways(0, _Configuration(0, 0, FREE))] if self.turns else []
        while stack:
            c = next(stack[-1], None)
            if c is None:
                stack.pop()
            elif len(stack) == len(self.turns):
                return Verdict(True)
            elif seen[len(stack)].adds(c):
                stack.append(self.ways(len(stack), c))
            if self.configurations > CONFIGURATIONS_MAX:
                return Verdict(None, f"{self._name()}: no order was found, nor all were tried")
        return self._failure() if self.turns else Verdict(True)

    def ways(self, number: int, start: _Configuration) -> Iterator[_Configuration]:
        """All configurations behind the answer of a turn, those with the fewest operations put in order first."""
        if number > self.deepest:
            self.deepest, self.states = number, set()
        mine = self.bits[self.turns[number].operation]
        seen = _Seen()
        frontier = [self.absorbed(number, start)]
        while frontier:
            reached: list[_Configuration] = []
            for c in frontier:
                self.configurations += 1
                if number == self.deepest:
                    self.states.add(c.state)
                if c.done & mine:
                    yield _Configuration(c.done & ~mine, c.guessed, c.state)
                else:
                    reached += [way for way in self.steps(number, c) if seen.adds(way)]
            frontier = reached

    def steps(self, number: int, c: _Configuration) -> Iterator[_Configuration]:
        """One more operation that changes the state is put in order: an answered one, or an unanswered one."""
        turn = self.turns[number]
        for index in turn.pending:
            if self.may_come(number, index, c.done) and not only_looks(self.answered[index]):
                state = step(c.state, self.answered[index])
                if state is not None:
                    yield self.absorbed(number, _Configuration(c.done | self.bits[index], c.guessed, state))
        for index in range(turn.guesses):
            if not c.guessed >> index & 1:
                state = step(c.state, self.unanswered[index])
                if state is not None and state != c.state:
                    yield self.absorbed(number, _Configuration(c.done, c.guessed | 1 << index, state))

    def absorbed(self, number: int, c: _Configuration) -> _Configuration:
        """With all answered operations in order that only look, and fit."""
        done = c.done
        for index in self.turns[number].pending:
            operation = self.answered[index]
            if only_looks(operation) and self.may_come(number, index, done) and step(c.state, operation) is not None:
                done |= self.bits[index]
        return _Configuration(done, c.guessed, c.state)

    def may_come(self, number: int, index: int, done: int) -> bool:
        """Is an operation not in the order yet, nor another one missing that the same client got answered when it
        called this one?"""
        before = self.before.get(index)
        is_free = before is None or self.turn_of[before] < number or bool(done & self.bits[before])
        return is_free and not done & self.bits[index]

    def _name(self) -> str:
        return f"lock {self.history[0].key!r}"

    def _failure(self) -> Verdict:
        wrong = self.answered[self.turns[self.deepest].operation]
        prefix = sorted((o for o in self.history if o.called_s <= wrong.returned_s), key=lambda o: o.called_s)
        states = sorted("free" if holder is None else f"held by {holder} with token {n}" for holder, n in self.states)
        among = f"{', '.join(states[:STATES_TOLD])}{' …' if len(states) > STATES_TOLD else ''}"
        beside = [o for o in prefix if o is not wrong and o.returned_s >= wrong.called_s and o.output is not UNKNOWN]
        others = f"; at the same time: {'; '.join(str(o) for o in beside[-CONCURRENT_TOLD:])}" if beside else ""
        return Verdict(
            False,
            f"{self._name()} is not linearizable: {wrong}. No order of the {len(prefix)} operations up to then allows "
            f"this answer; it could only be {among}{others}",
        )


def _turns(answered: list[Operation], unanswered: list[Operation]) -> list[_Turn]:
    turns: list[_Turn] = []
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
        turns.append(_Turn(index, list(pending), guesses))
        pending.remove(index)
    return turns


def _bits(answered: list[Operation]) -> list[int]:
    """A bit for each operation; those that are never pending together may share one, so that masks stay small."""
    bits = [0] * len(answered)
    ends: list[float] = []
    for index, operation in enumerate(answered):
        free = next((slot for slot, end in enumerate(ends) if end < operation.called_s), len(ends))
        ends[free : free + 1] = [operation.returned_s]
        bits[index] = 1 << free
    return bits


def _same_client_at_once(answered: list[Operation]) -> dict[int, int]:
    """Operation → the one of the same client that was answered at the very time of its call."""
    last: dict[str, int] = {}
    before: dict[int, int] = {}
    for index, operation in enumerate(answered):
        earlier = last.get(operation.client)
        if earlier is not None and answered[earlier].returned_s == operation.called_s:
            before[index] = earlier
        last[operation.client] = index
    return before


class LinearizableCheck(Check):
    """All locks. Keeps the history: its memory grows with it."""

    name: ClassVar[str] = "linearizable"

    def __init__(self) -> None:
        super().__init__()
        self._histories: dict[str, list[Operation]] = defaultdict(list)

    def observe(self, event: Event) -> None:
        """Takes `Operation`, when it is answered or known never to be."""
        if isinstance(event, Operation):
            self._histories[event.key].append(event)

    def violations(self) -> list[str]:
        """One sentence for each lock that fails or is undecided."""
        verdicts = [linearizable(history) for history in self._histories.values()]
        return [verdict.sentence for verdict in verdicts if not verdict.linearizable][:SENTENCES_MAX]
