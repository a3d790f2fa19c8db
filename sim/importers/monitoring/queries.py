"""Separate the requests of one route that differ in a query parameter and in latency, such as `/?p=7` and `/?s=word`.

Only the names of parameters are kept. A value may be a secret, so it is known by its number: `?action=2`.
"""

import math
import re
from collections.abc import Iterator

import numpy as np

MAX_NAMES, MAX_VALUES, MAX_SHAPES = 100, 12, 20_000
"""A parameter with more than `MAX_VALUES` values holds data, such as an id, and only its presence counts."""
MIN_REQUESTS, MIN_SHARE = 12, 0.01
MIN_RATIO, SIGNIFICANCE = 1.4, 5.0
"""The factor, and the number of standard errors, by which the latencies of separate routes differ at least."""
MAX_DEPTH = 6
PRESENT = 0
_NAME = re.compile(r"[A-Za-z_][A-Za-z_.-]{0,19}")
Feature = tuple[str, int]
"""The name of a parameter, with the number of its value or with `PRESENT`."""


class QueryShapes:
    """Numbers the combinations of parameters in query strings. 0 means no parameters."""

    def __init__(self) -> None:
        self._shapes: dict[frozenset[Feature], int] = {frozenset(): 0}
        self._values: dict[str, dict[str, int]] = {}

    def number(self, query: str) -> int:
        features = []
        for pair in query.split("&", MAX_NAMES):
            name, equals, value = pair.partition("=")
            if equals and (name in self._values or (len(self._values) < MAX_NAMES and _NAME.fullmatch(name))):
                values = self._values.setdefault(name, {})
                features.append((name, PRESENT))
                if len(values) <= MAX_VALUES:
                    features.append((name, values.setdefault(value, len(values) + 1)))
        shape = frozenset(features)
        if len(self._shapes) >= MAX_SHAPES:
            return self._shapes.get(shape, 0)
        return self._shapes.setdefault(shape, len(self._shapes))

    def split(self, route: str, shapes: np.ndarray, logs: np.ndarray) -> Iterator[tuple[str, np.ndarray]]:
        """Yield the name and the mask of each separate route. `logs` are the logarithms of the requests' latencies."""
        if not shapes.any():
            return iter([(route, np.ones(len(shapes), bool))])
        numbers, index = np.unique(shapes.astype(int), return_inverse=True)
        sums = np.array([np.bincount(index, logs**power) for power in range(3)])
        masks: dict[Feature, np.ndarray] = {}
        known = list(self._shapes)
        for position, number in enumerate(numbers):
            for name, value in known[number]:
                if value == PRESENT or len(self._values[name]) <= MAX_VALUES:
                    masks.setdefault((name, value), np.zeros(len(numbers), bool))[position] = True
        least = max(MIN_REQUESTS, MIN_SHARE * len(logs))

        def divide(group: np.ndarray, features: tuple[Feature, ...], depth: int) -> Iterator[tuple[str, np.ndarray]]:
            scores = {
                feature: _separation(sums @ (group & masks[feature]), sums @ (group & ~masks[feature]), least)
                for feature in sorted(masks, key=lambda feature: feature[::-1])
            }
            best = max(scores, key=scores.__getitem__, default=None)
            if best is None or scores[best] < SIGNIFICANCE or depth == MAX_DEPTH:
                query = "&".join(f"{name}={value}" if value else name for name, value in dict(features).items())
                yield (f"{route}?{query}" if query else route), group[index]
            else:
                yield from divide(group & ~masks[best], features, depth + 1)
                yield from divide(group & masks[best], (*features, best), depth + 1)

        return divide(np.ones(len(numbers), bool), (), 0)


def _separation(one: np.ndarray, other: np.ndarray, least: float) -> float:
    """Return the t statistic of two groups from their counts, sums and sums of squares; 0 if they differ little. The
    slower group is the one that gets a name, so the statistic is slightly lower if `one` is the faster."""
    if min(one[0], other[0]) < least or abs(difference := one[1] / one[0] - other[1] / other[0]) < math.log(MIN_RATIO):
        return 0.0
    variance = sum(squares - total**2 / count for count, total, squares in (one, other)) / (one[0] + other[0] - 2)
    statistic = difference / math.sqrt(max(variance, 1e-4) * (1.0 / one[0] + 1.0 / other[0]))
    return float(max(statistic, -0.99 * statistic))
