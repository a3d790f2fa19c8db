"""Detect the share of traces that a `TraceIdRatioBased` sampler kept, from the ids of those traces.

Each SDK maps a trace id to a number from 0 to 1 and keeps the trace if that number is below the ratio. The numbers of
the kept traces are therefore uniform up to the ratio.

Sources: the samplers of OpenTelemetry's SDKs for Python 1.45 and JavaScript 2.12, and for Java (commit 0fcec92), Ruby
(050086c), .NET (2e5c36f) and PHP (01c388e).
"""

from collections.abc import Iterator

import numpy as np

MIN_TRACES = 30
MIN_TRACES_FOR_LARGE_SHARES = 100
"""Minimum number of traces for detecting a sampling ratio above one half. Smaller ratios need fewer: 30 random ids all
lie in the lower half once in a billion recordings."""


def sampled_share(lower: np.ndarray, upper: np.ndarray | None = None) -> float:
    """Return the share of traces that was kept, or 1 if the ids show no sampling.

    `lower` and `upper` are the last and the first 64 bits of each trace's id; `upper` is 0 where it is not known.
    """
    lower, rows = np.unique(lower, return_index=True)
    upper = np.zeros_like(lower) if upper is None else upper[rows]
    return min(map(_estimate_uniform_upper_bound, _sampler_numbers(lower, upper)))


def _sampler_numbers(lower: np.ndarray, upper: np.ndarray) -> Iterator[np.ndarray]:
    """Yield, for each kind of sampler, the numbers that it compares with its ratio."""
    yield lower / 2.0**64  # Go, Python and Ruby.
    if len(lower) and lower.max() >= np.uint64(1 << 63):  # With fewer random bits, the next two would be misled.
        yield np.abs(lower.view(np.int64) / 2.0**63)  # Java.
    if len(lower) and lower.max() >= np.uint64(1 << 60):
        yield (lower & np.uint64((1 << 60) - 1)) / 2.0**60  # PHP.
    lower, upper = lower[upper != 0], upper[upper != 0]
    folded = lower ^ upper
    yield ((folded >> np.uint64(32)) ^ (folded & np.uint64(0xFFFFFFFF))) / 2.0**32  # JavaScript.
    yield (upper & np.uint64((1 << 63) - 1)) / 2.0**63  # .NET.


def _estimate_uniform_upper_bound(numbers: np.ndarray) -> float:
    """Return the bound below which the numbers are uniform, or 1.

    A power of two does not count, because some programs simply draw fewer random bits.
    """
    count = len(numbers)
    if count < MIN_TRACES:
        return 1.0
    bound = float(numbers.max()) * (1.0 + 1.0 / count)
    largest = 0.95 if count >= MIN_TRACES_FOR_LARGE_SHARES else 0.5
    if not 1e-4 < bound < largest or abs(numbers.mean() / bound - 0.5) > 1.5 / np.sqrt(count):
        return 1.0
    if bound**count > 1e-4:  # Unsampled ids could be this small by chance.
        return 1.0
    is_power_of_two = abs(np.log2(bound) - round(np.log2(bound))) < 10.0 / count
    return 1.0 if is_power_of_two else float(f"{bound:.2g}")
