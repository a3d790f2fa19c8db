"""The memory of all latency histograms, and what stands in them after a run."""

from __future__ import annotations

import mmap

import numpy as np

from sim.compiled.histogram import BINS
from sim.errors import DsimError

LARGE = 3000
"""Histograms from which on most of them stay nearly empty."""
AT_ONCE = 1000
"""Histograms that are looked through in one go."""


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
    """The occupied bins of all histograms, found in one pass."""

    def __init__(self, bins: np.ndarray) -> None:
        step = AT_ONCE * BINS
        parts = (bins[start : min(start + step, len(bins) - BINS)] for start in range(0, len(bins) - BINS, step))
        # Of truth values: five times as fast as of numbers.
        found = [np.flatnonzero(part != 0) + number * step for number, part in enumerate(parts)]
        occupied = np.concatenate(found) if found else np.empty(0, np.int64)
        self._first = np.searchsorted(occupied, np.arange(len(bins) // BINS + 1) * BINS)
        self._at = np.remainder(occupied, BINS, dtype=np.int32, casting="unsafe")
        self._counts = bins[occupied]

    def add_up(self, rows: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """Occupied bins of the sum of several rows, and their counts."""
        if len(rows) == 1:
            part = slice(self._first[rows[0]], self._first[rows[0] + 1])
            return self._at[part], self._counts[part].astype(np.int64)
        parts = [slice(self._first[row], self._first[row + 1]) for row in rows]
        at, counts = (np.concatenate([of[:0], *(of[part] for part in parts)]) for of in (self._at, self._counts))
        total = np.bincount(at, counts)
        at = np.flatnonzero(total != 0.0)
        return at.astype(np.int32), total[at].astype(np.int64)
