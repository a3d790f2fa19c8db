"""Divide the instances of a service among its regions."""

from __future__ import annotations

from collections.abc import Mapping
from heapq import nsmallest


def region_of_each(counts: Mapping[str, int], total: int) -> list[str]:
    """Return the region of each of `total` instances.

    The first ones fill `counts` exactly. The regions take turns in proportion to their counts, so that the proportion
    also holds when an autoscaler adds or removes the last instances.
    """
    turns = (
        (number / count, order, region)
        for order, (region, count) in enumerate(counts.items())
        for number in range(total if count else 0)
    )
    return [region for _, _, region in nsmallest(total, turns)]
