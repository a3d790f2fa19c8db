"""Allocate the latency histograms, and read them after a run."""

import numpy as np

from sim.core.address_space.limits import is_limited
from sim.core.compiled.histogram import BINS, bin_edges
from sim.core.compiled.wasm import IN_BROWSER
from sim.core.errors import DsimError
from sim.core.memory import reserve_zeroed

LARGE = 200
"""Number of latency histograms from which small memory pages are used, since each occupies few of its bins."""
SparseHistogram = tuple[np.ndarray, np.ndarray]
"""The non-empty bins of a histogram, and their counts."""
NO_BINS: SparseHistogram = np.empty(0, np.int32), np.empty(0, np.int64)


def allocate_histograms(histograms: int, instances: int) -> np.ndarray:
    """Return empty histograms in one array. Raises DsimError if there is not enough memory.

    Linux allocates memory on first write, in 2 MB pages where it can. Such a page holds 23 histograms, so a single
    request would allocate all of them. Large numbers of histograms therefore use small pages.
    """
    size = histograms * BINS * np.dtype(np.uint32).itemsize
    try:
        if histograms < LARGE or IN_BROWSER:
            return np.zeros(histograms * BINS, np.uint32)
        return np.frombuffer(reserve_zeroed(size), np.uint32)
    except MemoryError, DsimError:
        if is_limited():  # the caller names the limit
            raise
        raise DsimError(
            f"services: {instances:,} instances need {size / 1e9:.1f} GB of memory for their latencies, which this "
            "system cannot allocate; write fewer instances, each with more cores, or give dsim more memory"
        ) from None


class SparseHistogramReader:
    """The occupied bins of the histograms. Each histogram is scanned once, between its extreme latencies."""

    def __init__(self, bins: np.ndarray, stats: np.ndarray) -> None:
        self._first_bins, self._last_bins = _bin_indexes(stats["minimum"]), _bin_indexes(stats["maximum"])
        self._bins = bins.reshape(-1, BINS)
        self._found: dict[tuple[int, ...], SparseHistogram] = {(): NO_BINS}

    def sum_rows(self, rows: tuple[int, ...]) -> SparseHistogram:
        """Sum the histograms in the given rows, and return the non-empty bins with their counts."""
        if rows not in self._found:
            self._found[rows] = self._read_row(rows[0]) if len(rows) == 1 else self._merge_rows(rows)
        return self._found[rows]

    def _read_row(self, row: int) -> SparseHistogram:
        first, last = self._first_bins[row], self._last_bins[row]
        return _occupied_bins(self._bins[row, first : last + 1], first)

    def _merge_rows(self, rows: tuple[int, ...]) -> SparseHistogram:
        parts = [self.sum_rows((row,)) for row in rows]
        parts = [(bins, counts) for bins, counts in parts if len(bins)]
        if len(parts) < 2:
            return parts[0] if parts else NO_BINS
        bins, counts = (np.concatenate(column) for column in zip(*parts, strict=True))
        first = int(bins.min())  # about 10,000 empty bins lie below a millisecond
        return _occupied_bins(np.bincount(bins - first, counts), first)


def _bin_indexes(latencies_s: np.ndarray) -> list[int]:
    """Return `latency_bin_index` of each latency."""
    indexes: list[int] = np.clip(bin_edges().searchsorted(latencies_s, side="right") - 1, 0, BINS - 1).tolist()
    return indexes


def _occupied_bins(counts: np.ndarray, first: int) -> SparseHistogram:
    """Return the non-empty bins of a part of a histogram that begins at the bin `first`."""
    occupied = (counts != 0).nonzero()[0]  # five times as fast on booleans as on numbers
    return (occupied + first).astype(np.int32), counts[occupied].astype(np.int64)
