"""The memory of all latency histograms, and what stands in them after a run."""

from __future__ import annotations

import mmap

import numpy as np

from sim.core.compiled.histogram import BINS
from sim.core.errors import DsimError

LARGE = 3000
"""Histograms from which on most of them stay nearly empty."""
NO_BINS = np.empty(0, np.int32), np.empty(0, np.int64)


def new_bins(histograms: int, instances: int) -> np.ndarray:
    """Empty histograms, one behind the other. Raises: DsimError where the system has not so much memory.

    Linux gives memory when it is first written to, in pages of 2 MB where it can. Those hold 23 histograms, so that a
    single request would take room for all of them. Many histograms get small pages.
    """
    size = histograms * BINS * np.dtype(np.uint32).itemsize
    try:
        if histograms < LARGE or not hasattr(mmap, "MADV_NOHUGEPAGE"):
            return np.zeros(histograms * BINS, np.uint32)
        flags = mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS | getattr(mmap, "MAP_NORESERVE", 0)
        memory = mmap.mmap(-1, size, flags=flags)
        memory.madvise(mmap.MADV_NOHUGEPAGE)
        return np.frombuffer(memory, np.uint32)
    except (MemoryError, OSError):
        raise DsimError(
            f"services: {instances:,} instances need {size / 1e9:.1f} GB of memory for their latencies, which this "
            "system does not give; write fewer instances, each with more cores, or give dsim more memory"
        ) from None


class Histograms:
    """The occupied bins of histograms. Each is looked through once, when it is first asked for."""

    def __init__(self, bins: np.ndarray) -> None:
        self._bins = bins.reshape(-1, BINS)
        self._found: dict[int, tuple[np.ndarray, np.ndarray]] = {}

    def add_up(self, rows: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """Occupied bins of the sum of several rows, and their counts."""
        parts = [self._occupied(row) for row in rows.tolist()]
        if len(parts) <= 1:
            return parts[0] if parts else NO_BINS
        total = np.bincount(*(np.concatenate(of) for of in zip(*parts, strict=True)))
        at = np.flatnonzero(total != 0.0)
        return at.astype(np.int32), total[at].astype(np.int64)

    def _occupied(self, row: int) -> tuple[np.ndarray, np.ndarray]:
        if row not in self._found:
            at = (self._bins[row] != 0).nonzero()[0]  # of truth values: five times as fast as of numbers
            self._found[row] = at.astype(np.int32), self._bins[row][at].astype(np.int64)
        return self._found[row]
