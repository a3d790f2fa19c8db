"""Backward-compatible metric helpers. New code uses `sim.engine.measures` and `Difference.meaning`."""

from __future__ import annotations

import math
from collections.abc import Iterable

from sim.core.numbers import DisplayUnit, Kind, choose_display_unit
from sim.engine.measures import MEASURES
from sim.experiment._verdicts.differences import Difference, Meaning

NAMES = {name: measure.label for name, measure in MEASURES.items()}


def kind_of(metric: str) -> Kind:
    """Return whether a metric is a rate, a time or a share, from the suffix of its name."""
    if metric.endswith("_per_s"):
        return "rate"
    return "time" if metric.endswith("_s") else "share"


def unit_of_all(metric: str, values: Iterable[float]) -> DisplayUnit:
    """Return the unit that suits the smallest finite, non-zero value."""
    return choose_display_unit(
        kind_of(metric), min((abs(size) for size in values if size and math.isfinite(size)), default=0.0)
    )


def name_of(metric: str) -> str:
    """Return the label of a metric, or the name itself if it is unknown."""
    return NAMES.get(metric, metric)


def meaning_of(difference: Difference) -> Meaning:
    """Return what a difference between two variants means, such as better or worse, given the direction of its
    metric."""
    return difference.meaning
