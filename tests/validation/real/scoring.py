"""The rules by which forecasts about failures and registries are scored.

A *figure* is right within 25 % of the measured mean, or within 0.5 points, 1 s, 10 ms or half an instance.

The *verdict* compares two designs, and the first figure that differs decides. A failed share differs by more than 0.5
points and 10 % of the larger one. Any other figure differs by more than 25 %, and by more than 1 s, 50 ms or half an
instance.
"""

from math import inf

TOLERANCE, FAILED_SHARE_DIFFERENCE = 0.25, 0.1
TOLERATED_MS, DIFFERENT_MS = 10.0, 50.0


def slack(figure, milliseconds):
    return milliseconds if figure.endswith("_ms") else 1.0 if figure.endswith("_s") else 0.5


def is_right(figure, forecast, real):
    """An infinite figure is the time of an event that never happens."""
    if inf in (forecast, real):
        return forecast == real
    return abs(forecast - real) <= max(TOLERANCE * real, slack(figure, TOLERATED_MS))


def verdict(means):
    """Return whether the second of two designs has `lower`, `higher` or `equal` figures."""
    first, second = means.values()
    for figure in (figure for figure in first if figure in second):
        small, large = sorted((first[figure], second[figure]))
        share = FAILED_SHARE_DIFFERENCE if figure == "failed_pct" else TOLERANCE
        if small < large == inf or large - small > max(slack(figure, DIFFERENT_MS), share * large):
            return "lower" if second[figure] == small else "higher"
    return "equal"
