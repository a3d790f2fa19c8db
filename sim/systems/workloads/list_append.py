"""The list-append workload, which tests the isolation of transactions."""

__lazy_modules__ = ["sim.systems.workloads", "sim.systems.workloads.history"]

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, ClassVar

from sim.core.errors import DsimError
from sim.systems.workloads import anomalies
from sim.systems.workloads.base import SHARE, Workload
from sim.systems.workloads.history import Operation, Violation

VALUES_PER_KEY = 32
"""After about so many steps on a key, transactions move to a new one, which keeps the lists short."""


class ListAppend(Workload):
    """Calls `transact(steps)`, where a step is `("append", key, value)` or `("read", key, None)`. It must run them in
    one transaction, and return the list of each read, in order. A new key has an empty list."""

    keys: int = 3
    """The number of keys that are in use at a time."""
    max_steps: int = 4
    """The length of the longest transaction."""
    reads: float = 0.5
    """The share of steps that read."""
    _builtin_name, _yields_name = "list_append", True
    _bounds: ClassVar = {"keys": {"at_least": 1}, "max_steps": {"at_least": 1}, "reads": SHARE}
    _checked: tuple[Sequence[Operation], list[tuple[int, Violation]]] = (), []

    def mix(self) -> Mapping[str, float]:
        return {"transact": 1.0}

    def arguments(self, endpoint: str) -> tuple[Any, ...]:
        return ([self._step(self.unique()) for _ in range(self.random.randint(1, self.max_steps))],)

    def _step(self, value: int) -> tuple[str, int, int | None]:
        key = value // VALUES_PER_KEY + self.random.randrange(self.keys)
        return ("read", key, None) if self.random.random() < self.reads else ("append", key, value)

    def on_response(self, operation: Operation) -> None:
        lists, count = operation.result, sum(step[0] == "read" for step in operation.args[0])
        has_lists = isinstance(lists, list) and len(lists) == count and all(isinstance(one, list) for one in lists)
        if operation.status == "ok" and not (has_lists and all(isinstance(n, int) for one in lists for n in one)):
            raise DsimError(
                f"transact returned {lists!r:.40}; must return a list of integers for each of {count} reads"
            )

    def final_reads(self, history: Sequence[Operation]) -> Iterable[tuple[Any, ...]]:
        keys = {step[1]: None for one in history for step in one.args[0]}
        return [("transact", [("read", key, None)]) for key in keys]

    def _forbidden(self, history: Sequence[Operation], level: int) -> Iterator[Violation]:
        if self._checked[0] != history:
            self._checked = list(history), list(anomalies.find(history))
        return (violation for weakest, violation in self._checked[1] if weakest <= level)

    def check_read_committed(self, history: Sequence[Operation]) -> Iterator[Violation]:
        return self._forbidden(history, anomalies.READ_COMMITTED)

    def check_snapshot_isolation(self, history: Sequence[Operation]) -> Iterator[Violation]:
        return self._forbidden(history, anomalies.SNAPSHOT)

    def check_serializable(self, history: Sequence[Operation]) -> Iterator[Violation]:
        return self._forbidden(history, anomalies.SERIALIZABLE)

    def check_strict_serializable(self, history: Sequence[Operation]) -> Iterator[Violation]:
        return self._forbidden(history, anomalies.STRICT)
