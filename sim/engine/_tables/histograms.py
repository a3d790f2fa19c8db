"""Allocate the latency histograms, and read them after a run."""

from __future__ import annotations

import numpy as np

from sim.core._address_space.limits import is_limited
from sim.core._memory import reserve_zeroed
from sim.core.compiled._wasm import IN_BROWSER
from sim.core.compiled.histogram import BINS, latency_bin_index
from sim.core.errors import DsimError

LARGE = 200
"""Number of latency histograms from which small memory pages are used, since each occupies few of its bins."""
NO_BINS = np.empty(0, np.int32), np.empty(0, np.int64)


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
    except (MemoryError, DsimError):
        if is_limited():  # the caller names the limit
            raise
        raise DsimError(
            f"services: {instances:,} instances need {size / 1e9:.1f} GB of memory for their latencies, which this "
            "system cannot allocate; write fewer instances, each with more cores, or give dsim more memory"
        ) from None


class SparseHistogramReader:
    """The occupied bins of the histograms. Each histogram is scanned once, between its extreme latencies."""

    def __init__(self, bins: np.ndarray, stats: np.ndarray) -> None:
        self._least_s, self._most_s = stats["minimum"], stats["maximum"]
        self._bins = bins.reshape(-1, BINS)
        self._found: dict[tuple[int, ...], tuple[np.ndarray, np.ndarray]] = {(): NO_BINS}

    def sum_rows(self, rows: tuple[int, ...]) -> tuple[np.ndarray, np.ndarray]:
        """Sum the histograms in the given rows, and return the non-empty bins with their counts."""
        if rows not in self._found:
            first = 0
            if len(rows) == 1:
                first, last = (latency_bin_index(limits[rows[0]]) for limits in (self._least_s, self._most_s))
                counts = self._bins[rows[0], first : last + 1]
            else:
                parts = [self.sum_rows((row,)) for row in rows]
                counts = np.bincount(*(np.concatenate(column) for column in zip(*parts, strict=True)))
            at = (counts != 0).nonzero()[0]  # five times as fast on booleans as on numbers
            self._found[rows] = (at + first).astype(np.int32), counts[at].astype(np.int64)
        return self._found[rows]
