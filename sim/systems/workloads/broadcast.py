"""The broadcast workload."""

__lazy_modules__ = ["sim.systems.workloads.history", "sim.systems.workloads.shared_lists"]

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import cached_property
from typing import Any, ClassVar

from sim.core.errors import DsimError
from sim.engine.measures.workloads import STABLE_QUANTILES
from sim.systems.workloads.base import SHARE, Workload
from sim.systems.workloads.history import NO_FINAL_READ, Operation, Violation, disagreements, final_results, successful
from sim.systems.workloads.shared_lists import SharedLists


class Broadcast(Workload):
    """Calls `broadcast(value)` with unique integers, and `read()`, which returns all values that the instance has."""

    reads: float = 0.5
    """The share of reads."""
    _builtin_name = "broadcast"
    _bounds: ClassVar = {"reads": SHARE}

    @cached_property
    def _results(self) -> SharedLists:
        return SharedLists()

    def mix(self) -> Mapping[str, float]:
        return {"broadcast": 1.0 - self.reads, "read": self.reads}

    def arguments(self, endpoint: str) -> tuple[Any, ...]:
        return (self.unique(),) if endpoint == "broadcast" else ()

    def on_response(self, operation: Operation) -> None:
        if successful([operation], "read"):
            if not isinstance(operation.result, Iterable):
                raise DsimError(f"read returned {operation.result!r:.40}; must return a list or a set of values")
            operation.result = list(operation.result)
            with suppress(TypeError):  # unhashable values stay in their list
                operation._rebuild_result = self._results.add(operation.result)
                del operation.result

    def final_reads(self, history: Sequence[Operation]) -> Iterable[tuple[Any, ...]]:
        return [("read",)]

    def check_convergent(self, history: Sequence[Operation]) -> Iterator[Violation]:
        return disagreements(final_results(history), set)

    def check_no_lost_writes(self, history: Sequence[Operation]) -> Iterator[Violation]:
        finals = {read: set(read.result) for read in final_results(history)}
        if not finals:
            yield NO_FINAL_READ
        for sent in successful(history, "broadcast"):
            if read := next((one for one in finals if sent.args[0] not in finals[one] and sent.end < one.start), None):
                yield Violation(f"{sent} was acknowledged, but in the end {read.instance} lacks it", (sent, read))

    def check_no_phantom_values(self, history: Sequence[Operation]) -> Iterator[Violation]:
        waiting = [one for one in reversed(history) if one.endpoint == "broadcast" and one.status != "failed"]
        sent = set()
        for read in sorted(successful(history, "read"), key=lambda read: read.end):
            while waiting and waiting[-1].start < read.end:
                sent.add(waiting.pop().args[0])
            if not sent.issuperset(read.result):
                value = next(value for value in read.result if value not in sent)
                yield Violation(f"{read} has {value!r}, which was not broadcast, or was refused", (read,))

    def _statistics(self, history: Sequence[Operation]) -> dict[str, float]:
        latencies_s = stable_latencies_s(history, STABLE_QUANTILES, self._env.tables.model.run.warmup_s)
        return {f"stable_{name}_s": latency_s for name, latency_s in latencies_s.items()}


def stable_latencies_s(
    history: Sequence[Operation], quantiles: Mapping[str, float], warmup_s: float
) -> dict[str, float]:
    """Return quantiles of the stable latency: from when a value was first acknowledged or read, to the call of the
    last read that missed it. Lost values have none."""
    reads = successful(history, "read")
    known_s = {one.args[0]: one.returned_s for one in successful(history, "broadcast") if one.called_s >= warmup_s}
    unread, never_missed, latencies_s = set(known_s), set(known_s), []
    for read in sorted(reads, key=lambda read: read.end):
        for value in unread.intersection(read.result):
            known_s[value] = min(known_s[value], read.returned_s)
            unread.remove(value)
    for read in reversed(reads):
        missed = never_missed.difference(read.result)
        never_missed -= missed
        latencies_s += [max(read.called_s - known_s[value], 0.0) for value in missed if not read.is_final]
    latencies_s = sorted(latencies_s + [0.0] * len(never_missed))
    if not (count := len(latencies_s)) or all(read.is_final for read in reads):
        return {}
    return {name: latencies_s[min(int(q * count), count - 1)] for name, q in quantiles.items()}
