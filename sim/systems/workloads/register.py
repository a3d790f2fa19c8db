"""The checks of one key, whose written values are unique.

A value is older than another if its write was acknowledged before the other's was called. Concurrent writes have no
order, so every reported violation is one in any order.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Any

from sim.core.errors import DsimError
from sim.core.memory import paused_garbage_collection
from sim.systems.workloads.history import NO_FINAL_READ, Operation, Violation, final_results, search_order
from sim.systems.workloads.write_order import Evidence, contradictory_reads

INITIAL = Operation("", "write", (None, None), 0.0, -2, -1, 0.0, "ok")
_UNOBSERVED = object()


def apply_to_register(value: Any, endpoint: str, key: Any, *args: Any) -> tuple[Any, Any]:
    if endpoint == "cas":
        return (args[1], True) if value == args[0] else (value, False)
    return (value, value) if endpoint == "read" else (args[0], ...)


def is_read_only(operation: Operation) -> bool:
    return operation.endpoint == "read" or (operation.endpoint == "cas" and operation.result is False)


def _required_value(operation: Operation) -> tuple[Any, ...] | None:
    return operation.args[1:2] if operation.endpoint == "cas" else None


class Register:
    @paused_garbage_collection()
    def __init__(self, history: Sequence[Operation]) -> None:
        self.history = [one for one in history if one.status != "failed"]
        writes = [one for one in self.history if not is_read_only(one)]
        writers = {repr(one.args[-1]): one for one in (INITIAL, *writes)}
        if len(writers) <= len(writes):
            raise DsimError(f"key {history[0].args[0]!r} got None or the same value twice; write unique values")
        self.acknowledged = [(one, one) for one in writes if one.status == "ok"]
        self.reads: list[Evidence] = []
        """A successful compare-and-set is also a read of its old value."""
        self.phantoms: list[Violation] = []
        for one in self.history:
            if one.status == "ok" and (one.endpoint == "read" or (one.endpoint == "cas" and one.result)):
                write = writers.get(repr(one.result if one.endpoint == "read" else one.args[1]))
                if write and write is not one and write.start < one.end:
                    self.reads.append((one, write))
                else:
                    self.phantoms.append(Violation(f"{one} saw a value that was not written, or was refused", (one,)))

    @paused_garbage_collection()
    def nonlinearizable(self) -> list[Violation]:
        """Return all stale reads and phantom values, or else the first other violation."""
        found = [*self.phantoms, *_stale_reads(self.reads, self.acknowledged + self.reads)] or self.cycle()
        if found or all(one.endpoint != "cas" for one in self.history):
            return found
        originals = dict(self._simplified())
        return [
            replace(violation, operations=[originals[one] for one in violation.operations])
            for violation in search_order(originals, None, apply_to_register, is_read_only, _required_value)
        ]

    def cycle(self) -> list[Violation]:
        """Find two values of which each was seen before the other. Without compare-and-set, that decides it.

        The operations on one value must be adjacent in a linearization. One such group precedes another if its first
        response precedes the other's last call, and any cycle of that relation contains one of length two.
        """
        groups: dict[Operation, list[Operation]] = defaultdict(list)
        for one, write in self.acknowledged + self.reads:
            groups[write] += one, write
        spans = [(min(ops, key=lambda one: one.end), max(ops, key=lambda one: one.start)) for ops in groups.values()]
        earlier = INITIAL, INITIAL
        for first, last in sorted(spans, key=lambda span: min(span[0].end, span[1].start)):
            if first.end < earlier[1].start and earlier[0].end < last.start:
                text = (
                    f"two values were seen in both orders: {earlier[0]} before {last}, but {first} before {earlier[1]}"
                )
                return [Violation(text, sorted({*earlier, first, last} - {INITIAL}, key=lambda one: one.start))]
            if last.start > max(first.end, earlier[1].start):
                earlier = first, last
        return []

    def _simplified(self) -> Iterator[tuple[Operation, Operation]]:
        """Yield an equivalent of each operation that is easier to search, and the operation. A write that was read has
        succeeded by then, and unanswered ones that nothing refers to are interchangeable."""
        read_by = {write: read.end for read, write in sorted(self.reads, key=lambda pair: -pair[0].end)}
        compared = {repr(one.args[1]) for one in self.history if one.endpoint == "cas"}
        for one in self.history:
            if one.status == "ok" or one.endpoint == "read":
                yield one, one
            elif one in read_by:
                yield replace(one, status="ok", result=True, end=read_by[one] + 0.5), one
            else:
                yield one if repr(one.args[-1]) in compared else replace(one, args=(*one.args[:-1], _UNOBSERVED)), one

    def stale_in_session(self, evidence: Iterable[Evidence]) -> Iterator[Violation]:
        sessions: dict[str, tuple[list[Evidence], list[Evidence]]] = defaultdict(lambda: ([], []))
        for side, pairs in enumerate((self.reads, evidence)):
            for pair in pairs:
                sessions[pair[0].session][side].append(pair)
        for reads, known in sessions.values():
            with paused_garbage_collection():
                found = list(_stale_reads(reads, known))
                stale = {violation.operations[-1] for violation in found}
                fresh = ([pair for pair in pairs if pair[0] not in stale] for pairs in (reads, known))
                found += contradictory_reads(*fresh)
            yield from found

    def lost_writes(self) -> Iterator[Violation]:
        """Yield the acknowledged writes that are newer than the final value of every instance."""
        if finals := [pair for pair in self.reads if pair[0].is_final]:
            read, newest = max(finals, key=lambda pair: pair[1].end)
            for write, _ in self.acknowledged:
                if newest.end < write.start and write.end < read.start:
                    yield Violation(f"{write} was acknowledged, but in the end {read}", (write, read))
        elif final_results(self.history):
            yield Violation("the final value was never written", is_undecided=True)
        else:
            yield NO_FINAL_READ


def _stale_reads(reads: Iterable[Evidence], evidence: Iterable[Evidence]) -> Iterator[Violation]:
    """Yield the reads, given in call order, that saw an older value than an operation that had already returned."""
    waiting = sorted(evidence, key=lambda pair: -pair[0].end)
    witness = newest = INITIAL
    for read, write in reads:
        while waiting and waiting[-1][0].end < read.start:
            if (pair := waiting.pop())[1].start > newest.start:
                witness, newest = pair
        if write.end < newest.start:
            text = (
                f"{read} is stale: {witness} had returned {1e3 * (read.called_s - witness.returned_s):,.2f} ms before"
            )
            yield Violation(text, list(dict.fromkeys((newest, witness, read))))
