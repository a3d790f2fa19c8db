"""The key-value workload."""

__lazy_modules__ = ["sim.systems.workloads.history", "sim.systems.workloads.register"]

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from typing import Any, ClassVar

from sim.core.errors import DsimError
from sim.systems.workloads.base import SHARE, Workload
from sim.systems.workloads.history import Operation, Violation, disagreements, final_results
from sim.systems.workloads.register import Register


class KeyValue(Workload):
    """Calls `read(key)`, `write(key, value)` and `cas(key, old, new)`, which returns whether it has written.

    Keys are integers from 0, values are unique integers, and a key that was never written reads as None.
    """

    keys: int = 5
    """The number of keys, which are equally likely."""
    reads: float = 0.5
    """The share of reads."""
    cas: float = 0.0
    """The share of compare-and-set operations. The rest are writes."""
    _builtin_name = "key_value"
    _starts_with_key = True
    _bounds: ClassVar = {"keys": {"at_least": 1}, "reads": SHARE, "cas": SHARE}

    @cached_property
    def _latest(self) -> dict[Any, Any]:
        return {}

    def mix(self) -> Mapping[str, float]:
        if (writes := round(1.0 - self.reads - self.cas, 12)) < 0.0:
            raise DsimError(f"got reads: {self.reads:g} and cas: {self.cas:g}; their sum must be at most 1")
        return {"read": self.reads, "write": writes} | ({"cas": self.cas} if self.cas else {})

    def arguments(self, endpoint: str) -> tuple[Any, ...]:
        key = self.random.randrange(self.keys)
        if endpoint == "cas":
            return key, self._latest.get(key), self.unique()
        return (key,) if endpoint == "read" else (key, self.unique())

    def _with_key(self, endpoint: str, args: tuple[Any, ...], key: Any) -> tuple[Any, ...]:
        moved = super()._with_key(endpoint, args, key)
        return (key, self._latest.get(key), args[2]) if endpoint == "cas" and moved != args else moved

    def on_response(self, operation: Operation) -> None:
        if operation.status != "ok":
            return
        if operation.endpoint == "cas" and not isinstance(operation.result, bool):
            raise DsimError(f"cas returned {operation.result!r:.40}; must return True or False")
        if operation.endpoint == "read":
            self._latest[operation.args[0]] = operation.result
        elif operation.endpoint == "write" or (operation.endpoint == "cas" and operation.result):
            self._latest[operation.args[0]] = operation.args[-1]

    def final_reads(self, history: Sequence[Operation]) -> Iterable[tuple[Any, ...]]:
        return [("read", key) for key in _by_key(history)]

    def _repeated_reads(self, history: Sequence[Operation]) -> Iterator[tuple[Any, ...]]:
        """A read may complete an unfinished write, as in ABD. Concurrent reads then differ, but not later ones."""
        for key, operations in _by_key(history).items():
            results = [read.result for read in _last_final_reads(operations)]
            unfinished = (one.args[-1] for one in operations if one.status == "unknown" and one.endpoint != "read")
            if any(0 < results.count(value) < len(results) for value in unfinished):
                yield "read", key

    def check_linearizable(self, history: Sequence[Operation]) -> Iterator[Violation]:
        for register in map(Register, _by_key(history).values()):
            yield from register.nonlinearizable()

    def check_read_your_writes(self, history: Sequence[Operation]) -> Iterator[Violation]:
        for register in map(Register, _by_key(history).values()):
            yield from register.stale_in_session(register.acknowledged)

    def check_monotonic_reads(self, history: Sequence[Operation]) -> Iterator[Violation]:
        for register in map(Register, _by_key(history).values()):
            yield from register.stale_in_session(register.reads)

    def check_convergent(self, history: Sequence[Operation]) -> Iterator[Violation]:
        for operations in _by_key(history).values():
            yield from disagreements(_last_final_reads(operations))

    def check_no_lost_writes(self, history: Sequence[Operation]) -> Iterator[Violation]:
        for register in map(Register, _by_key(history).values()):
            yield from register.lost_writes()

    def check_no_phantom_values(self, history: Sequence[Operation]) -> Iterator[Violation]:
        for register in map(Register, _by_key(history).values()):
            yield from register.phantoms


def _last_final_reads(operations: Iterable[Operation]) -> list[Operation]:
    return list({read.session: read for read in final_results(operations)}.values())


def _by_key(history: Iterable[Operation]) -> dict[Any, list[Operation]]:
    groups = defaultdict(list)
    for operation in history:
        if operation.endpoint in ("read", "write", "cas"):
            groups[operation.args[0]].append(operation)
    return groups
