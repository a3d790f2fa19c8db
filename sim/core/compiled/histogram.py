"""Log-linear latency histograms: 512 equal bins an octave, so a bin's midpoint is within 0.1 % of what fell in it.

Bins are the leading bits of the float64 itself (exponent and nine bits of mantissa): exact, monotone and branch-free.
Range 2^-30 s (about 1 ns) to 2^14 s (4.5 h); what lies outside counts in the first or last bin (exact minimum,
maximum, mean and variance are kept apart). Zero falls in the first bin.
"""

import math
from functools import lru_cache

import numpy as np

from sim.core.compiled.jit import f8, i8, kernel

BINS_PER_OCTAVE = 512
EXPONENT_MIN, EXPONENT_MAX = -30, 14
BINS = (EXPONENT_MAX - EXPONENT_MIN) * BINS_PER_OCTAVE
_SHIFT = 52 - 9
_BASE = (1023 + EXPONENT_MIN) << 9


@kernel(i8, f8)
def latency_bin_index(latency_s):
    """Return the histogram bin of a non-negative latency in seconds."""
    index = (np.float64(latency_s).view(np.int64) >> _SHIFT) - _BASE
    return min(max(index, 0), BINS - 1)


@lru_cache(maxsize=1)
def bin_edges() -> np.ndarray:
    """Edges of all bins in seconds, shape (BINS + 1,); bin i is [edge i, edge i+1)."""
    octave, part = np.divmod(np.arange(BINS + 1), BINS_PER_OCTAVE)
    edges: np.ndarray = np.ldexp(1.0 + part / BINS_PER_OCTAVE, octave + EXPONENT_MIN)
    edges[0] = 0.0
    return edges


@lru_cache(maxsize=1)
def bin_middles() -> np.ndarray:
    """Return the midpoint of each bin in seconds, shape (BINS,). The first bin stands for 0."""
    edges = bin_edges()
    middles: np.ndarray = (edges[:-1] + edges[1:]) / 2
    middles[0] = 0.0
    return middles


class HistogramRanks:
    """Finds ranks in a histogram: first the octave and then the bin, which avoids a cumulative sum of all bins."""

    def __init__(self, counts: np.ndarray) -> None:
        if missing := -len(counts) % BINS_PER_OCTAVE:
            counts = np.pad(counts, (0, missing))
        self._octaves = counts.reshape(-1, BINS_PER_OCTAVE)
        self._cumulative = self._octaves.sum(axis=1).cumsum()
        self.total = int(self._cumulative[-1])

    def locate(self, rank: int) -> tuple[int, int]:
        """Return the first bin at which the cumulative count reaches `rank` (at most `total`), and that count."""
        octave = int(self._cumulative.searchsorted(rank))
        below = int(self._cumulative[octave - 1]) if octave else 0
        within = self._octaves[octave].cumsum()
        offset = int(within.searchsorted(rank - below))
        return octave * BINS_PER_OCTAVE + offset, below + int(within[offset])


def quantile(counts: np.ndarray, q: float, failures: int = 0) -> float:
    """The q-quantile (inverse of the empirical distribution function) to the midpoint of its bin.

    Args:
        counts: shape (BINS,), of successes; q in (0, 1].
        failures: requests that rank as +∞.
    Returns: seconds; inf where the quantile falls among the failures, nan without any request.
    """
    ranks = HistogramRanks(counts)
    if ranks.total + failures == 0:
        return float("nan")
    rank = max(math.ceil(q * (ranks.total + failures) - 1e-9), 1)
    if rank > ranks.total:
        return float("inf")
    index, _ = ranks.locate(rank)
    return float(bin_middles()[index])
