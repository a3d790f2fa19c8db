"""What clients saw, and what checks say about it."""

from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from math import inf
from reprlib import repr as short_repr
from typing import TYPE_CHECKING, Any, Literal

from sim.model.checks import events
from sim.model.checks.linearization import LinearizationSearch

BUDGET, BUDGET_PER_OPERATION = 200_000, 50
"""The search states after which a history is undecided."""


class _LazyResult:
    """Rebuilds `result` at each access, if it has been deleted in favor of a compact form."""

    __slots__ = ("_rebuild_result",)
    _rebuild_result: Callable[[], Any]

    if not TYPE_CHECKING:  # type checkers would accept every misspelled name

        def __getattr__(self, name):
            return self._rebuild_result() if name == "result" else object.__getattribute__(self, name)


@dataclass(slots=True, eq=False)
class Operation(_LazyResult):
    """One call of a client."""

    session: str
    endpoint: str
    args: tuple[Any, ...]
    called_s: float
    start: float
    """The position of the call among all calls and responses. It also orders those of one instant."""
    end: float = inf
    """The position of a successful response."""
    returned_s: float = inf
    status: Literal["ok", "failed", "unknown"] = "unknown"
    """`failed` had no effect. `unknown`, as after a timeout, may take effect at any later time, or never."""
    result: Any = None
    instance: str | None = None
    """The instance that received it last."""
    is_final: bool = False
    """Whether it is a read after the settling time."""
    _unseen_result: Any = field(default=None, init=False, repr=False)
    """What its endpoint returned after the client had given up."""

    def __str__(self) -> str:
        result = f" → {short_repr(self.result)}" if self.result is not None or self.endpoint == "read" else ""
        outcome = {"ok": result, "failed": " (failed)", "unknown": " (outcome unknown)"}[self.status]
        place = f" at {self.instance}" if self.instance else ""
        return f"{self.endpoint}({', '.join(map(short_repr, self.args))}){outcome}{place}"


@dataclass(frozen=True, slots=True)
class Violation:
    """What a check has found."""

    text: str
    operations: Sequence[Operation] = ()
    """The operations that show it, for the diagram. The offending one is last."""
    is_undecided: bool = False
    """Whether the check could not tell. `text` then says why."""


NO_FINAL_READ = Violation("no instance answered the final read", is_undecided=True)


def successful(history: Iterable[Operation], endpoint: str) -> list[Operation]:
    return [one for one in history if one.status == "ok" and one.endpoint == endpoint]


def final_results(history: Iterable[Operation]) -> list[Operation]:
    return [one for one in history if one.is_final and one.status == "ok"]


def disagreements(
    reads: Sequence[Operation], value: Callable[[Any], Any] = lambda result: result
) -> Iterator[Violation]:
    """Yield a violation if the final reads of one object differ."""
    if not reads:
        yield NO_FINAL_READ
    elif other := next((read for read in reads if value(read.result) != value(reads[0].result)), None):
        yield Violation(f"the final reads differ: {reads[0]}, but {other}", (reads[0], other))


def check_linearizable(
    history: Iterable[Operation],
    initial: Hashable,
    apply: Callable[..., tuple[Hashable, Any]],
    *,
    is_read_only: Callable[[Operation], bool] = lambda operation: False,
) -> Iterator[Violation]:
    """Yield a violation unless some order of the operations respects real time and explains all results.

    `apply(state, endpoint, *args)` returns the next state and the result of a sequential object; the result `...`
    matches any. Naming the operations that change no state makes the search faster. It is undecided after 200,000
    states and 50 more per operation.
    """
    return search_order(history, initial, apply, is_read_only, lambda operation: None)


def search_order(
    history: Iterable[Operation],
    initial: Hashable,
    apply: Callable[..., tuple[Hashable, Any]],
    is_read_only: Callable[[Operation], bool],
    required_state: Callable[[Operation], tuple[Any, ...] | None],
) -> Iterator[Violation]:
    """`required_state` returns the only state that an operation can change, in a tuple, or None."""

    def step(state: tuple[Hashable], call: Any) -> tuple[Hashable] | None:
        after, result = apply(state[0], call.input.endpoint, *call.input.args)
        return (after,) if call.output is events.UNKNOWN or result is ... or result == call.output else None

    kept: list[Any] = [
        one for one in history if one.status == "ok" or (one.status == "unknown" and not is_read_only(one))
    ]
    calls = [
        events.Operation(
            str(number), "", one.endpoint, one, one.result if one.status == "ok" else events.UNKNOWN, one.start, one.end
        )
        for number, one in enumerate(sorted(kept, key=lambda one: one.start))
    ]
    search = LinearizationSearch(
        calls,
        (initial,),
        step,
        lambda call: is_read_only(call.input),
        lambda call: (call.kind, repr(call.input.args)),
        lambda call: required_state(call.input),
    )
    verdict = search.run(BUDGET + BUDGET_PER_OPERATION * len(calls))
    if verdict is None:
        yield Violation("the search for an order reached its limit; lower the concurrency", is_undecided=True)
    elif not verdict:
        wrong: Any = search.unexplained.input
        before = [one for one in kept if one is not wrong and one.start < wrong.end and not is_read_only(one)]
        yield Violation(f"no order of the operations explains {wrong}", (*before[-3:], wrong))
