"""The dependencies of transactions on read-write registers, as in Elle's `rw_register.clj` with `wfr-keys?`.

A write hides the earlier ones, so only a part of their order is known: the initial None comes first, and a write
follows what its transaction has read. Each anomaly that is found is real, but some are missed.
"""

from collections import defaultdict
from collections.abc import Sequence
from typing import Any

from sim.systems.workloads.anomalies import Anomalies, Dependencies, Edges
from sim.systems.workloads.history import Operation


class RegisterDependencies(Dependencies):
    """A transaction's steps are `("w", key, value)` and `("r", key, None)`. Its result adds the values read."""

    def __init__(self, history: Sequence[Operation]) -> None:
        super().__init__(history, "w")
        self._readers = defaultdict[tuple[Any, int | None], list[int]](list)
        """By key and value: the transactions whose first step on that key has read it."""

    def _infer_edges(self) -> Anomalies:
        for t, operation in enumerate(self._history):
            if operation.status == "ok":
                yield from self._check_reads(t)
        for (key, value), readers in self._readers.items():
            writers = self._writes[key]
            if value is None:
                successors = [t for t in writers if t in self._committed]
            elif (key, value) in self._writer:
                successors = [t for t in readers if t in writers]
                self._ww += [(self._writer[key, value], t) for t in successors]
            else:
                continue
            self._rw += [(reader, t) for reader in readers for t in successors]

    def _check_reads(self, t: int) -> Anomalies:
        first_reads, written = dict[Any, int | None](), dict[Any, int]()
        for kind, key, value in self._history[t].result:
            if kind == "w":
                written[key] = value
                continue
            if key in written:
                if value != written[key]:
                    yield "internal", [t]
            elif self._writer.get((key, value)) == t:
                yield "future read", [t]
            elif key not in first_reads:
                first_reads[key] = value
                self._readers[key, value].append(t)
            elif value != first_reads[key]:
                yield "non-repeatable read", [t]
            if value is not None:
                yield from self._check_source(t, key, value)

    def _check_source(self, reader: int, key: Any, value: int) -> Anomalies:
        if (writer := self._writer.get((key, value))) is None:
            yield "garbage", [reader]
        elif self._history[writer].status == "failed":
            yield "G1a", [writer, reader]
        elif writer != reader:
            self._committed.add(writer)
            self._wr.append((writer, reader))
            if self._writes[key][writer][-1] != value:
                yield "G1b", [writer, reader]

    def _timeline(self) -> Edges:
        """Real time also orders the writes: a reader precedes those that began after the write that it saw."""
        edges, history = super()._timeline(), self._history
        for (key, value), readers in self._readers.items():
            if value is not None and (source := self._writer.get((key, value))) is not None:
                later = [
                    t for t in self._writes[key] if t in self._committed and history[t].start > history[source].end
                ]
                edges += [(reader, t) for reader in readers for t in later if t != reader]
        return edges
