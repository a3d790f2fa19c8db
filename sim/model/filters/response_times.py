"""How long a client's recent answers took: a histogram over the last 20 to 30 s.

Finagle keeps the same three windows of 10 s (`WindowedPercentileHistogram`), but counts a window only once it is over.
"""

from __future__ import annotations

import math

import numpy as np

from sim.core.compiled.jit import kernel

WINDOWS, WINDOW_S = 3, 10.0
BINS = 512
"""16 an octave, from 2^-20 s (1 µs) to 2^12 s (68 min). A time is interpolated within its bin."""
SHIFT = 48
FIRST = (1023 - 20) << 4
TIMES = {"window": "i8", "times": f"{WINDOWS * BINS}i8"}
"""Fields of a client's record."""


@kernel()
def remember(client, now, seconds):
    """Count an answer, and forget those that are too old."""
    window = int(now / WINDOW_S)
    for number in range(max(client.window, window - WINDOWS) + 1, window + 1):
        for place in range(number % WINDOWS * BINS, (number % WINDOWS + 1) * BINS):
            client.times[place] = 0
    client.window = window
    place = (np.float64(seconds).view(np.int64) >> SHIFT) - FIRST
    client.times[window % WINDOWS * BINS + min(max(place, 0), BINS - 1)] += 1


@kernel()
def time_of_share(client, share, least):
    """Seconds within which this share of the answers came; 0 while there are fewer than `least` answers."""
    total = 0
    for place in range(WINDOWS * BINS):
        total += client.times[place]
    if total < least:
        return 0.0
    rank, place = math.ceil(share * total), 0
    while True:
        count = client.times[place] + client.times[place + BINS] + client.times[place + 2 * BINS]
        if count >= rank or place == BINS - 1:
            low = np.int64((place + FIRST) << SHIFT).view(np.float64)
            high = np.int64((place + 1 + FIRST) << SHIFT).view(np.float64)
            return low + (high - low) * min(rank / count, 1.0)
        rank -= count
        place += 1
