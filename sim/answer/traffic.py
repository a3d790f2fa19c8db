"""Figures of all traffic together, and the order of the variants that follows from them."""

import math
from collections.abc import Iterable, Mapping, Sequence

from sim.core.statistics import Estimate
from sim.experiment import Results

PERCENTILES = ("p50", "p99")
MAX_UNSORTED_VARIANTS = 10
"""With more variants than this, tables are sorted best first; otherwise they keep the scenario's order."""


def has_infinite_percentile(
    rows: Iterable[Mapping[str, Estimate]], key: str = "latency_{}_s", percentiles: Sequence[str] = PERCENTILES
) -> bool:
    """Return whether one of these latency percentiles is infinite in any of the given estimates, because too many
    requests failed."""
    return any(math.isinf(row[key.format(p)].value) for row in rows for p in percentiles)


def failed_share(estimates: Mapping[str, Estimate]) -> float:
    """Return the share of requests that failed or were never answered."""
    return 1.0 - estimates["answered_share"].value


def late_share(estimates: Mapping[str, Estimate]) -> float:
    """Return the share of requests that succeeded after their latency objective."""
    return max(estimates["answered_share"].value - estimates["availability"].value, 0.0)


def display_order(results: Results) -> list[str]:
    """Return the variants in the order of tables and plots: if there are many, the lowest p99 first.

    Variants with an infinite p99 are ordered by availability, rounded to tenths, and then by p50.
    """
    if len(results.variants) <= MAX_UNSORTED_VARIANTS:
        return results.variants

    def badness(variant: str) -> tuple[float, ...]:
        found = results._measured(variant)
        p99, p50 = found["latency_p99_s"].value, found["latency_p50_s"].value
        return math.inf if math.isnan(p99) else p99, -round(found["availability"].value, 1), p50

    return sorted(results.variants, key=badness)
