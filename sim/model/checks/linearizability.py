"""Linearizability check for locks. Each is checked separately (Horn & Kroening 2015: P-compositionality)."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import ClassVar

from sim.model.checks.base import SENTENCES_MAX, Check
from sim.model.checks.events import UNKNOWN, Event, Operation
from sim.model.checks.linearization import LinearizationSearch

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
    search = LinearizationSearch(prepare_history(history), FREE, apply_operation, is_read_only, id)
    if verdict := search.run(CONFIGURATIONS_MAX):
        return LinearizabilityResult(True)
    label = f"lock {history[0].key!r}"
    if verdict is None:
        text = f"{label}: the linearizability search reached its limit before it found a valid order"
        return LinearizabilityResult(None, text)
    wrong = search.unexplained
    prefix = sorted((o for o in history if o.called_s <= wrong.returned_s), key=lambda o: o.called_s)
    states = sorted("free" if holder is None else f"held by {holder} with token {n}" for holder, n in search.states)
    among = f"{', '.join(states[:STATES_SHOWN])}{' …' if len(states) > STATES_SHOWN else ''}"
    beside = [o for o in prefix if o is not wrong and o.returned_s >= wrong.called_s and o.output is not UNKNOWN]
    others = f"; at the same time: {'; '.join(str(o) for o in beside[-CONCURRENT_SHOWN:])}" if beside else ""
    return LinearizabilityResult(
        False,
        f"{label} is not linearizable: {wrong}. No order of the {len(prefix)} operations up to then "
        f"allows this result; the possible results were {among}{others}",
    )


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
        return [*self.found, *(verdict.sentence for verdict in verdicts if not verdict.linearizable)][:SENTENCES_MAX]
