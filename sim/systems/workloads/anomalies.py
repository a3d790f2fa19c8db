"""Find the isolation anomalies of list-append transactions, by the method of Elle (Kingsbury and Alvaro, 2020).

Each append is unique, so a key's longest read gives the order of its writes. That yields the write-write, write-read
and read-write dependencies, whose cycles are the anomalies. Transactions are positions in the history.
"""

from abc import ABC, abstractmethod
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import islice, pairwise
from typing import Any

from sim.systems.workloads.history import Operation, Violation

READ_UNCOMMITTED, READ_COMMITTED, SNAPSHOT, SERIALIZABLE, STRICT = range(-1, 4)
KINDS = {
    "garbage": (READ_UNCOMMITTED, "a read has a value twice, or one that nobody had written"),
    "incompatible order": (READ_COMMITTED, "of two reads of a key, neither is a prefix of the other"),
    "internal": (READ_COMMITTED, "a read does not have a transaction's writes in their order"),
    "G0": (READ_UNCOMMITTED, "dirty write: transactions overwrote each other"),
    "G1a": (READ_COMMITTED, "aborted read: a read saw a failed transaction"),
    "G1b": (READ_COMMITTED, "intermediate read: a read saw part of a transaction"),
    "G1c": (READ_COMMITTED, "circular information flow: transactions saw each other"),
    "future read": (READ_COMMITTED, "a read saw a later write of its own transaction"),
    "non-repeatable read": (SNAPSHOT, "a transaction read two values of one key"),
    "G-single": (SNAPSHOT, "read skew or lost update: a transaction missed a write of one that it depends on"),
    "G-nonadjacent": (SNAPSHOT, "long fork: transactions saw writes in different orders"),
    "G2-item": (SERIALIZABLE, "write skew: transactions missed each other's writes"),
    "real-time cycle": (STRICT, "a transaction is ordered before one that had ended when it began"),
}
"""The weakest level that forbids each anomaly, and its meaning."""
SEARCHED_EDGES = 20
"""The number of edges through which a short cycle is sought."""
Edges = list[tuple[Any, Any]]
Anomalies = Iterator[tuple[str, Sequence[int]]]


def find(history: Sequence[Operation]) -> Iterator[tuple[int, Violation]]:
    """Yield each wrong read, and the gravest cycle of each group of transactions, with the level that forbids it."""
    for name, members in ListDependencies(history).anomalies():
        operations = sorted((history[t] for t in dict.fromkeys(members)), key=lambda one: one.returned_s)
        shown = "; ".join(map(str, operations[-3:]))
        yield KINDS[name][0], Violation(f"{name} ({KINDS[name][1]}): {shown}", operations)


class Dependencies(ABC):
    def __init__(self, history: Sequence[Operation], write: str) -> None:
        self._history, self._write, self._writer = history, write, dict[tuple[Any, int], int]()
        self._writes = defaultdict[Any, dict[int, list[int]]](dict)
        self._ww, self._wr, self._rw = Edges(), Edges(), Edges()
        self._committed = {t for t, operation in enumerate(history) if operation.status == "ok"}
        for t, operation in enumerate(history):
            for kind, key, value in operation.args[0]:
                if kind == write:
                    self._writer[key, value] = t
                    self._writes[key].setdefault(t, []).append(value)

    @abstractmethod
    def _infer_edges(self) -> Anomalies:
        """Fill the lists of edges, and yield the anomalies that need no cycle."""

    def anomalies(self, level: int = STRICT) -> Anomalies:
        """Yield at least those that the level forbids."""
        yield from self._infer_edges()
        rw = self._rw if level >= SNAPSHOT else []
        kinds = [[(a, b) for a, b in edges if a != b] for edges in (self._ww, self._wr, rw)]
        parts = _components(everything := [edge for edges in kinds for edge in edges])
        number_of = {t: number for number, part in enumerate(parts) for t in part}
        inner = [(Edges(), Edges(), Edges()) for _ in parts]
        for kind, edges in enumerate(kinds):
            for a, b in edges:
                if number_of.get(a, -1) == number_of.get(b):
                    inner[number_of[a]][kind].append((a, b))
        yield from (_gravest_cycle(*edges, self._write_same_key) for edges in inner)
        for part in () if parts or level < STRICT else _components(everything + self._timeline()):
            yield "real-time cycle", [t for t in _short_cycle(part) if t >= 0]

    def _write_same_key(self, a: int, b: int) -> bool:
        return any(kind == self._write and b in self._writes[key] for kind, key, _ in self._history[a].args[0])

    def _timeline(self) -> Edges:
        """Return edges from each transaction to all that began after its end, through a chain of negative vertices."""
        moments = [(one.start, False, t) for t, one in enumerate(self._history)]
        moments += [(one.end, True, t) for t, one in enumerate(self._history) if one.status == "ok"]
        edges = [(t, ~at) if is_end else (~at, t) for at, (_, is_end, t) in enumerate(sorted(moments))]
        return edges + [(~at, ~at - 1) for at in range(len(moments))]


class ListDependencies(Dependencies):
    def __init__(self, history: Sequence[Operation]) -> None:
        super().__init__(history, "append")
        self._reads = defaultdict[Any, list[tuple[int, list[int], int]]](list)
        """By key: the reader, the list, and how often the reader had appended to it."""
        for t, operation in enumerate(history):
            results, appended = iter(operation.result or ()), []
            for kind, key, _ in operation.args[0]:
                if kind == "append":
                    appended.append(key)
                elif operation.status == "ok":
                    self._reads[key].append((t, values := next(results), appended.count(key)))
                    self._committed.update(self._writer.get((key, value), t) for value in values)

    def _infer_edges(self) -> Anomalies:
        for key in self._reads:
            yield from self._order_writes(key)

    def _order_writes(self, key: Any) -> Anomalies:
        reader, order, _ = max(self._reads[key], key=lambda read: len(read[1]))
        writers, appends = [self._writer.get((key, value), -1) for value in order], self._writes[key]
        if -1 in writers or len(set(order)) < len(order):
            yield "garbage", [reader]
            return
        for t in dict.fromkeys(writers):
            if self._history[t].status == "failed":
                yield "G1a", [t, reader]
            if (own := [value for value in order if value in appends[t]]) != appends[t][: len(own)]:
                yield "internal", [t, reader]
        unread = [t for t, own in appends.items() if t in self._committed and own[-1] not in order]
        self._ww += [*pairwise(writers), *((last, t) for last in writers[-1:] for t in unread)]
        for t, values, count in self._reads[key]:
            length = len(values)
            if values != order[:length]:
                yield "incompatible order", [t, reader]
            elif writers[:length].count(t) != count or (count and writers[length - 1] != t):
                yield "internal", [t]
            else:
                self._rw += [(t, later) for later in writers[length : length + 1] or unread]
                if length and (writer := writers[length - 1]) != t:
                    self._wr.append((writer, t))
                    if appends[writer][-1] != values[-1]:
                        yield "G1b", [writer, t]


def _gravest_cycle(ww: Edges, wr: Edges, rw: Edges, conflict: Callable[[int, int], bool]) -> tuple[str, list[int]]:
    for name, edges in ("G0", ww), ("G1c", ww + wr):
        if parts := _components(edges):
            return name, _short_cycle(parts[0])
    # Under snapshot isolation, writers of one key are not concurrent, even if no read shows their order.
    ordered = ww + wr + [edge for edge in rw if conflict(*edge)]
    # A read-write edge leads to the copy ~t, which no such edge leaves. So no cycle here has two of them in a row.
    if parts := _components([(t, b) for a, b in ordered for t in (a, ~a)] + [(a, ~b) for a, b in rw]):
        cycle = _short_cycle(parts[0])
        return "G-single" if sum(t < 0 for t in cycle) <= 1 else "G-nonadjacent", [max(t, ~t) for t in cycle]
    return "G2-item", _short_cycle(_components(ww + wr + rw)[0])


def _components(edges: Iterable[tuple[int, int]]) -> list[Any]:
    """Return the strongly connected subgraphs that have a cycle."""
    import networkx as nx  # it takes long to import

    (graph := nx.DiGraph()).add_edges_from(edges)
    return [graph.subgraph(part) for part in nx.strongly_connected_components(graph) if len(part) > 1]


def _short_cycle(graph: Any) -> list[int]:
    import networkx as nx

    return list(min((nx.shortest_path(graph, b, a) for a, b in islice(graph.edges, SEARCHED_EDGES)), key=len))
