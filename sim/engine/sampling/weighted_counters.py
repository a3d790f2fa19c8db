"""Count what happens in a sampled period as often as the period's weight says.

The kernel's counters stay unweighted while it runs, because autoscalers and balancers read them. The additions are kept
here, and written into the kernel's tables only while measurements are taken.
"""

from collections.abc import Iterable, Iterator
from contextlib import contextmanager

import numpy as np

from sim.core.compiled.histogram import BINS, latency_bin_index
from sim.engine.recording.observe import MetricsObserver
from sim.kernel.state.codes import COHORT, OK
from sim.kernel.state.flow_tables import FLOW_COUNTERS
from sim.kernel.state.tables import annex

STAT_FIELDS = (
    "outcome",
    "good",
    "flow_total",
    "total",
    "square_total",
    "caller_ended",
    "caller_failed",
    "caller_timeouts",
)
EDGE_FIELDS = ("attempt", "unsent", "hits", "joined", "cause", "opened", "dropped")
QUEUE_FIELDS = ("deliveries", "redeliveries", "doubled", "held_excess_area")


class WeightedCounters:
    """The weighted request counts, latency histograms and time integrals of a run.

    Requests are weighted when they end. For each additional outcome one more request counts as offered, so the
    difference between the two remains the number in flight.
    """

    def __init__(self, observer: MetricsObserver) -> None:
        self._observer, tables = observer, observer.env.tables
        state, self.weight = tables.state, 1
        self._stats = state["stat"][: len(tables.endpoint_rows) + len(tables.edges)]
        self._edges, self._places = state["edge"][: len(tables.edges)], int(state["instances"])
        self._fields = {name: self._stats[name] for name in STAT_FIELDS}
        self._fields |= {name: self._edges[name] for name in EDGE_FIELDS}
        self._fields |= {name: state["queue"][name][: len(tables.queue_row)] for name in QUEUE_FIELDS}
        flows = annex(state)["flow"][: len(tables.edges)]
        self._fields |= {f"flow {name}": flows[name] for name in (*FLOW_COUNTERS, "wait_total")}
        self._fields["answers"] = annex(state)["answer_counts"][: int(state["answer_counters"])]
        self._fields["core waits"] = state["instance"]["core_wait_area"][: self._places]
        self._areas = {
            name: state["instance"][f"{name}_area"][: self._places] for name in ("in_system", "queue", "busy")
        }
        self._areas["throttled"] = state["scheduler"]["throttled_area"][: self._places]
        if observer.components:
            self._areas["meters"] = observer.components.levels["offset"]
        self._last = self._read_counters()
        self._added = {name: np.zeros_like(values) for name, values in self._last.items()}
        self._histograms = tables.bins.reshape(-1, BINS)
        self._source_rows = set(observer.roots[:, 1:].ravel().tolist())
        self._bin_offsets: dict[int, np.ndarray] = {}
        """By histogram row: the weighted histogram is this offset plus `weight` times the kernel's, modulo 2³²."""

    def set_weight(self, weight: int) -> None:
        """Count everything from now on `weight` times."""
        self._accumulate()
        change = np.uint32((self.weight - weight) % 2**32)
        for row, bins in self._occupied_bins(range(len(self._stats))):
            if row not in self._bin_offsets:
                self._bin_offsets[row] = np.zeros(BINS, np.uint32)
            self._bin_offsets[row][bins] += change * self._histograms[row, bins]
        self.weight = weight

    @contextmanager
    def applied(self) -> Iterator[None]:
        """Let the kernel's tables hold the weighted values during the block; of the histograms, only the sources'."""
        self._accumulate()
        changed = [*self._fields.values(), *self._areas.values(), self._stats["offered"], self._edges["started"]]
        changed += [self._histograms[row] for row in self._source_rows]
        saved = [values.copy() for values in changed]
        self._write_weighted_values(())
        try:
            yield
        finally:
            for values, before in zip(changed, saved, strict=True):
                values[...] = before

    def apply_finally(self) -> None:
        """Write all weighted values into the kernel's tables, after the kernel has stopped."""
        self._accumulate()
        self._write_weighted_values(range(len(self._stats)))

    def _read_counters(self) -> dict[str, np.ndarray]:
        areas = self._observer.read_totals().areas
        counts = {name: values.copy() for name, values in self._fields.items()}
        if components := self._observer.components:
            areas["meters"] = components.levels["offset"] + components.levels["value"] * self._observer.env.now
        return counts | {name: areas[name][: len(values)] for name, values in self._areas.items()}

    def _accumulate(self) -> None:
        current = self._read_counters()
        for name, values in current.items():
            self._added[name] += (self.weight - 1) * (values - self._last[name])
        self._last = current

    def _write_weighted_values(self, histogram_rows: Iterable[int]) -> None:
        for row, bins in self._occupied_bins(histogram_rows):
            self._histograms[row, bins] *= np.uint32(self.weight)
            if row in self._bin_offsets:
                self._histograms[row, bins] += self._bin_offsets[row][bins]
        for name, values in (self._fields | self._areas).items():
            values += self._added[name]
        self._stats["offered"] += self._added["outcome"].sum(axis=1)
        self._edges["started"] += self._added["attempt"].sum(axis=1)

    def _occupied_bins(self, rows: Iterable[int]) -> Iterator[tuple[int, slice]]:
        """Yield the sources' histogram rows and those of `rows` that have counts, each with the range of its counts."""
        yield from ((row, slice(None)) for row in self._source_rows)
        counts, lowest_s, highest_s = (
            self._stats["outcome"][:, OK, COHORT],
            self._stats["minimum"],
            self._stats["maximum"],
        )
        for row in rows:
            if counts[row] and row not in self._source_rows:
                yield row, slice(latency_bin_index(lowest_s[row]), latency_bin_index(highest_s[row]) + 1)
