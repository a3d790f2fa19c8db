"""Divide the instances of a service among its regions."""

from collections import Counter
from collections.abc import Mapping
from itertools import cycle, islice


def region_of_each(counts: Mapping[str, int], total: int, always_on: int = 0) -> list[str]:
    """Return the region of each of `total` instances.

    However many of the first instances run, each region has its exact share of them, rounded down or up. So the
    proportion of `counts` holds when an autoscaler adds or removes the last instances. That is not needed among the
    first `always_on`, which never stop: there, the regions take turns.
    """
    regions = list(islice(cycle(_one_round(counts)), total))
    numbers, turns = Counter[str](), []
    for region in regions[:always_on]:
        turns.append((_turn(counts, region, numbers[region]), region))
        numbers[region] += 1
    return [region for _, region in sorted(turns)] + regions[always_on:]


def _turn(counts: Mapping[str, int], region: str, number: int) -> tuple[float, int]:
    """Return the sort key of a region's instance, which is numbered from 0. Every region's first instance is early."""
    return number / counts[region], list(counts).index(region)


def _one_round(counts: Mapping[str, int]) -> list[str]:
    """Return an order of the instances in `counts`, found by removing one after the other.

    The next to go is the one with the latest turn among the regions that keep their share, rounded down, without it.
    """
    left, whole, removed = dict(counts), sum(counts.values()), []
    for remaining in reversed(range(whole)):
        above_share = [region for region, count in counts.items() if left[region] > count * remaining // whole]
        region = max(above_share, key=lambda one: _turn(counts, one, left[one] - 1))
        left[region] -= 1
        removed.append(region)
    return removed[::-1]
