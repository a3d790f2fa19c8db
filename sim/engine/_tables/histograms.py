"""Allocate the latency histograms, and read them after a run."""

from __future__ import annotations

import numpy as np

from sim.core._memory import reserve_zeroed
from sim.core.compiled._wasm import IN_BROWSER
from sim.core.compiled.histogram import BINS
from sim.core.errors import DsimError

LARGE = 3000
"""Number of latency histograms above which most are expected to stay nearly empty, so that small memory pages are
used."""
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
        raise DsimError(
            f"services: {instances:,} instances need {size / 1e9:.1f} GB of memory for their latencies, which this "
            "system cannot allocate; write fewer instances, each with more cores, or give dsim more memory"
        ) from None


class SparseHistogramReader:
    """The occupied bins of the histograms. Each histogram is scanned once, on first use."""

    def __init__(self, bins: np.ndarray) -> None:
        self._bins = bins.reshape(-1, BINS)
        self._found: dict[tuple[int, ...], tuple[np.ndarray, np.ndarray]] = {(): NO_BINS}

    def sum_rows(self, rows: tuple[int, ...]) -> tuple[np.ndarray, np.ndarray]:
        """Sum the histograms in the given rows, and return the non-empty bins with their counts."""
        if rows not in self._found:
            if len(rows) == 1:
                counts = self._bins[rows[0]]
            else:
                parts = [self.sum_rows((row,)) for row in rows]
                counts = np.bincount(*(np.concatenate(column) for column in zip(*parts, strict=True)))
            at = (counts != 0).nonzero()[0]  # five times as fast on booleans as on numbers
            self._found[rows] = at.astype(np.int32), counts[at].astype(np.int64)
        return self._found[rows]
