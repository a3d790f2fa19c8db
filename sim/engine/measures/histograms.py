"""Share the dense form of a latency histogram among the percentiles, verdicts and tables that read it."""

import numpy as np

from sim.core.recent import RecentValues
from sim.engine.observed.run import LatencyStats

_CACHE_BYTES = 16 << 20
"""Room for about 90 histograms."""

_RECENT = RecentValues[np.ndarray](_CACHE_BYTES, lambda histogram: histogram.nbytes)


def shared_histogram(latency: LatencyStats) -> np.ndarray:
    """Return `latency.histogram` as a read-only array, which also lets `Latencies` reuse its estimates."""
    return _RECENT.get(latency, None, lambda: _read_only_histogram(latency))


def _read_only_histogram(latency: LatencyStats) -> np.ndarray:
    histogram = latency.histogram
    histogram.flags.writeable = False
    return histogram
