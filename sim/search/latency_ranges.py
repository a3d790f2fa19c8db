"""Ranges of latency percentiles across the unknowns of a scenario, widened by the error of the model itself."""

import math
from collections.abc import Iterable
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from sim.engine import simulate
from sim.engine.observed.run import Run, combine_scopes
from sim.scenario.variants.unknowns import CORNERS
from sim.search.trials import with_plan

if TYPE_CHECKING:
    from sim.experiment import Results

MODEL_ERRORS = {0.5: 1.15, 0.95: 1.25, 0.99: 1.35}
"""The factor by which each real quantile may lie beyond those of the corners; see docs/reference/accuracy.md."""
SAMPLING_ERROR = 0.7
"""The assumed error in the logarithm of a quantile that has one request above it. It falls with their square root."""


class ForecastRange(NamedTuple):
    """The most likely value of a figure, and its plausible range. `high` is inf if there is no upper bound."""

    value: float
    low: float
    high: float


def latency_range(quantile: float, value_s: float, corners_s: Iterable[float], count: float) -> ForecastRange:
    """Return the range of a quantile of `count` real requests, from its simulated value and those in the corners."""
    model_error = math.log(np.interp(quantile, list(MODEL_ERRORS), list(MODEL_ERRORS.values())))
    factor = math.exp(math.hypot(model_error, SAMPLING_ERROR / math.sqrt(max(count * (1.0 - quantile), 1.0))))
    values_s = [value_s, *corners_s]
    return ForecastRange(value_s, min(values_s) / factor, max(values_s) * factor)


def latency_ranges(results: Results, variant: str) -> dict[float, ForecastRange]:
    """Return the ranges of the quantiles of all successful requests, with one further run in each corner.

    The result is empty unless the variant was fitted to a recording and has unknowns.
    """
    scenario, outlook, runs = (
        results._fresh_scenario,
        results.outlook(variant),
        results.of(variant),
    )
    if not (scenario and scenario.recorded and outlook and outlook.unknowns and runs):
        return {}
    likely_s, count = _quantiles_s(runs)
    if not count or outlook.planned_peak_per_s >= outlook.saturation.value:
        return {}
    corners = [
        dict.fromkeys(MODEL_ERRORS, math.inf)
        if corner == "pessimistic" and outlook.planned_peak_per_s >= outlook.saturation.low
        else _quantiles_s([simulate(with_plan(scenario.at_corner(variant, corner).model), 0)])[0]
        for corner in CORNERS
    ]
    return {q: latency_range(q, likely_s[q], (end[q] for end in corners), count / len(runs)) for q in MODEL_ERRORS}


def _quantiles_s(runs: Iterable[Run]) -> tuple[dict[float, float], float]:
    latency = combine_scopes([scope for run in runs for scope in run.scopes if scope.kind == "source"]).latency
    return {q: latency.quantile_s(q) if latency.count else math.inf for q in MODEL_ERRORS}, latency.count
