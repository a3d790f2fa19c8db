"""A sliding histogram of a client's response times over the last 20 to 30 s.

Finagle keeps the same three windows of 10 s (`WindowedPercentileHistogram`), but counts a window only once it is over.
"""

import math

import numpy as np

from sim.core.compiled.jit import kernel

WINDOWS, WINDOW_S = 3, 10.0
BINS = 512
"""Number of histogram bins: 16 per octave, from 2^-20 s (1 µs) to 2^12 s (68 min)."""
SHIFT = 48
FIRST = (1023 - 20) << 4
HISTOGRAM_FIELDS = {"window": "i8", "times": f"{WINDOWS * BINS}i8"}
"""Fields that the response time histogram adds to a client's state record."""


@kernel()
def record_response_time(client, now, seconds):
    """Add a response time to the histogram, and clear the windows that have expired."""
    window = int(now / WINDOW_S)
    for number in range(max(client.window, window - WINDOWS) + 1, window + 1):
        for index in range(number % WINDOWS * BINS, (number % WINDOWS + 1) * BINS):
            client.times[index] = 0
    client.window = window
    index = (np.float64(seconds).view(np.int64) >> SHIFT) - FIRST
    client.times[window % WINDOWS * BINS + min(max(index, 0), BINS - 1)] += 1


@kernel()
def response_time_quantile(client, share, least):
    """Return the `share` quantile of recent response times in seconds, or 0 with fewer than `least` samples."""
    total = 0
    for index in range(WINDOWS * BINS):
        total += client.times[index]
    if total < least:
        return 0.0
    rank, index = math.ceil(share * total), 0
    while True:
        count = client.times[index] + client.times[index + BINS] + client.times[index + 2 * BINS]
        if count >= rank or index == BINS - 1:
            low = np.int64((index + FIRST) << SHIFT).view(np.float64)
            high = np.int64((index + 1 + FIRST) << SHIFT).view(np.float64)
            return low + (high - low) * min(rank / count, 1.0)
        rank -= count
        index += 1
