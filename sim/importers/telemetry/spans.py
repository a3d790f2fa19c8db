"""A columnar table of spans, each with the row of its parent."""

from array import array
from dataclasses import dataclass, field
from typing import Any

import numpy as np

from sim.importers.telemetry.labels import (
    CONSUMER,
    INTERNAL,
    SENDERS,
    SERVER,
    UNKNOWN,
    SpanLabel,
    make_label,
    without_values,
)
from sim.importers.telemetry.processes import ASYNC_SCOPES, TracedProcess

NONE, MISSING = -1, -2
"""Parent indices for a root span, and for a span whose parent is not in the files."""
LABEL_CACHE_SIZE = 50_000
"""Size of the label cache. Paths and queries that contain values may never repeat."""
_MAX_UNTIMED_DEPTH = 8
_MIX = np.uint64(0x9E3779B97F4A7C15)


@dataclass(frozen=True)
class SpanTable:
    """A table of spans, sorted by start. Arrays have shape (spans,); times are in seconds from the first start."""

    trace: np.ndarray
    """The last 64 bits of the trace's id."""
    parent: np.ndarray
    """Row of the parent span. For a consumer, the span that sent its message, if that is known."""
    start_s: np.ndarray
    end_s: np.ndarray
    label: np.ndarray
    """Indices into `labels`, which are sorted."""
    labels: list[SpanLabel]
    notes: list[str]
    """Notes on the data that was left out."""
    processes: dict[tuple[str, str], TracedProcess]
    """The process behind each pair of `SpanLabel.service` and `SpanLabel.instance`."""
    epoch_s: float
    """The Unix time of time 0."""
    root_ids: np.ndarray
    """Shape (roots, 2), sorted: the last and the first 64 bits of the trace id of each span without a parent."""

    def __len__(self) -> int:
        return len(self.label)

    def column(self, name: str) -> np.ndarray:
        """Return one field of each span's label."""
        return np.asarray(np.array([getattr(label, name) for label in self.labels])[self.label])

    def upper_bits(self, trace: np.ndarray) -> np.ndarray:
        """Return the first 64 bits of these traces' ids; 0 where the id is shorter or the root span is missing."""
        if not len(self.root_ids):
            return np.zeros_like(trace)
        lower, upper = self.root_ids.T
        rows = np.minimum(np.searchsorted(lower, trace), len(lower) - 1)
        return np.where(lower[rows] == trace, upper[rows], np.uint64(0))


@dataclass
class SpanCollector:
    """Accumulates spans one by one, in 50 bytes each."""

    ids: array[int] = field(default_factory=lambda: array("Q"))
    numbers: array[int] = field(default_factory=lambda: array("q"))
    links: array[int] = field(default_factory=lambda: array("Q"))
    labels: dict[SpanLabel, int] = field(default_factory=dict)
    known: dict[tuple[Any, ...], int] = field(default_factory=dict)
    root_ids: array[int] = field(default_factory=lambda: array("Q"))
    processes: dict[tuple[str, str], TracedProcess] = field(default_factory=dict)
    scopes: dict[tuple[str, str], str] = field(default_factory=dict)
    """The instrumentation scope of each process's server spans."""
    other_objects: int = 0
    """The number of JSON objects that were not spans."""

    def __len__(self) -> int:
        return len(self.ids) // 3

    def add(self, ids: tuple[int, int, int], start_us: int, length_us: int, about: tuple[Any, ...]) -> None:
        """Add a span.

        `ids` are those of its trace, itself and its parent. `about` holds the service, instance, name, kind and whether
        it failed, followed by its attributes as pairs.
        """
        if (label := self.known.get(about)) is None:
            label = self.label_number(about)
        self.numbers.extend((start_us, length_us, label))
        self.ids.extend(ids)

    def label_number(self, about: tuple[Any, ...]) -> int:
        """Return the number of the label for a description that is not in `known` as it stands."""
        about = *about[:5], *without_values(about[5:])
        if (label := self.known.get(about)) is None:
            if len(self.known) >= LABEL_CACHE_SIZE:
                self.known.clear()
            found = make_label(str(about[0]), str(about[1]), str(about[2]), about[3], about[4], dict(about[5:]))
            label = self.known[about] = self.labels.setdefault(found, len(self.labels))
        return label

    def link(self, trace: int, span: int) -> None:
        """Record that the last added span handles a message sent by the given span."""
        self.links.extend((len(self) - 1, trace, span))

    def spans(self, notes: list[str]) -> SpanTable:
        """Return the table of spans without duplicates, in an order that does not depend on the files or their
        order."""
        trace, span, parent = np.frombuffer(self.ids, np.uint64).reshape(-1, 3).T
        start_us, length_us, label = np.frombuffer(self.numbers, np.int64).reshape(-1, 3).T
        labels = sorted(self.labels)
        label = np.argsort([self.labels[entry] for entry in labels])[label]
        kind = np.array([entry.kind for entry in labels])[label]
        own, above = _span_key(trace, span), np.where(parent == 0, 0, _span_key(trace, parent))
        links = np.frombuffer(self.links, np.uint64).reshape(-1, 3)
        linked = np.zeros_like(own)
        linked[links[:, 0].astype(np.int64)] = _span_key(links[:, 1], links[:, 2])
        start_us, length_us, estimated = _timed_by_children(start_us, length_us, own, above, kind)
        if estimated:
            notes = [*notes, f"Spans without a start or a length were timed by their children: {estimated:,}."]
        timed = np.flatnonzero((start_us > 0) & (length_us >= 0))
        rows = timed[np.argsort(own[timed])]
        if (own[rows][1:] == own[rows][:-1]).any():  # Sorting by one key is several times as fast.
            rows = timed[np.lexsort((-length_us[timed], kind[timed], own[timed]))]
        rows = rows[np.append(True, (own[rows][1:] != own[rows][:-1]) | (np.diff(kind[rows]) != 0))[: len(rows)]]
        rows = rows[np.lexsort((-length_us[rows], start_us[rows]))]  # Ties stay in the order of their ids.
        counts = {"have no start or no length": len(own) - len(timed), "came twice": len(timed) - len(rows)}
        notes = notes + [f"{count:,} spans {problem}, and were left out." for problem, count in counts.items() if count]
        start_s = (start_us[rows] - (start_us[rows[0]] if len(rows) else 0)) / 1e6
        parents = _parent_rows(own[rows], above[rows], linked[rows], kind[rows])
        ends_s = start_s + length_us[rows] / 1e6
        epoch_s = float(start_us[rows[0]]) / 1e6 if len(rows) else 0.0
        roots = np.frombuffer(self.root_ids, np.uint64).reshape(-1, 2)
        roots = roots[np.argsort(roots[:, 0])]
        return SpanTable(
            trace[rows],
            parents,
            start_s,
            ends_s,
            label[rows],
            labels,
            notes,
            self._processes_by_instance(),
            epoch_s,
            roots,
        )

    def _processes_by_instance(self) -> dict[tuple[str, str], TracedProcess]:
        return {
            (str(service) or UNKNOWN, str(instance)): (
                process.with_event_loop() if self.scopes.get((service, instance)) in ASYNC_SCOPES else process
            )
            for (service, instance), process in self.processes.items()
        }


def _span_key(trace: np.ndarray, span: np.ndarray) -> np.ndarray:
    return np.asarray(trace * _MIX + span)


def _timed_by_children(
    start_us: np.ndarray, length_us: np.ndarray, own: np.ndarray, above: np.ndarray, kind: np.ndarray
) -> tuple[np.ndarray, np.ndarray, int]:
    """Let untimed inner spans cover their children, which would else lose their caller. Return all starts and lengths,
    and the number of estimates.

    A root stays untimed, because its request may be unfinished. So does a fragment of a span that also has a timed row.
    """
    is_timed = (start_us > 0) & (length_us >= 0)
    if is_timed.all():
        return start_us, length_us, 0
    sides = _span_key(own, kind.astype(np.uint64))
    is_fragment = np.where(kind == INTERNAL, np.isin(own, own[is_timed]), np.isin(sides, sides[is_timed]))
    rows = np.flatnonzero(is_timed | (~is_fragment & (above != 0)))
    parents = _parent_rows(own[rows], above[rows], np.zeros_like(own[rows]), kind[rows])
    is_needed = (parents >= 0) & ~is_timed[rows[np.maximum(parents, 0)]]
    children, parents = rows[is_needed], rows[parents[is_needed]]
    first_us = np.where(start_us > 0, start_us, np.iinfo(np.int64).max)
    last_us = np.where(is_timed, start_us + length_us, 0)
    for _ in range(_MAX_UNTIMED_DEPTH):
        np.minimum.at(first_us, parents, first_us[children])
        # Nobody waits for a consumer.
        ends_us = np.where(
            kind[children] == CONSUMER, np.minimum(first_us[parents], last_us[children]), last_us[children]
        )
        np.maximum.at(last_us, parents, ends_us)
    is_estimated = ~is_timed & (last_us > 0)
    return (
        np.where(is_estimated, first_us, start_us),
        np.where(is_estimated, last_us - first_us, length_us),
        int(is_estimated.sum()),
    )


def _parent_rows(own: np.ndarray, above: np.ndarray, linked: np.ndarray, kind: np.ndarray) -> np.ndarray:
    """Return the row of each span's parent.

    In Zipkin, both sides of a call may share an id. The server span is then the client span's child, and the parent of
    all others.
    """
    if not len(own):
        return np.zeros(0, np.int64)
    order = np.lexsort((~np.isin(kind, (SERVER, CONSUMER)), own))
    keys = own[order]

    def rows_of(wanted: np.ndarray) -> np.ndarray:
        at = np.minimum(np.searchsorted(keys, wanted), len(keys) - 1)
        return np.where(wanted == 0, NONE, np.where(keys[at] == wanted, order[at], MISSING))

    parent, sender = rows_of(above), rows_of(linked)
    parent = np.where(sender >= 0, sender, parent)
    shared = np.flatnonzero((keys[1:] == keys[:-1]) & np.isin(kind[order[1:]], SENDERS))
    parent[order[shared]] = order[shared + 1]
    return np.where(parent == np.arange(len(own)), NONE, parent)
