"""The one test of a difference between two variants. Every verdict, table and plot of a comparison is a view of it.

It takes one figure from each run, in pairs, and has one of three results:

- `differs`: the direction is significant, and the difference exceeds the margin. The direction is tested on a
  logarithmic scale, because the figures of an overloaded variant vary by factors. On a linear scale that spread would
  hide the largest differences.
- `equal`: the interval of the difference, in the measure's unit, lies within the margin, or the runs are identical.
  An equal variant needs this in every row, so these intervals need no correction for their number.
- `undecided`: neither has been shown.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace
from statistics import NormalDist
from typing import Literal, NamedTuple

import numpy as np

from sim.core.equality import equal_nan
from sim.core.numbers import Kind
from sim.core.statistics import Contrast, Estimate, Verdict, more_replications
from sim.core.statistics.contrast import FailureCounts
from sim.core.statistics.means import CONFIDENCE
from sim.core.statistics.paired import mean_contrast, sign_test
from sim.core.statistics.pooling import pseudo_values
from sim.experiment.long_run.budget import independent_difference
from sim.experiment.verdicts.scorecard.readings import UNKNOWN, Reading
from sim.experiment.verdicts.scorecard.rows import Row

Direction = Literal["better", "worse"]


class Floors(NamedTuple):
    """The absolute differences below which a difference is none, and is not large."""

    none: float
    large: float


FLOORS: dict[Kind, Floors] = {
    "time": Floors(1e-6, 1e-3),
    "share": Floors(1e-4, 1e-3),
    "count": Floors(1e-9, 1e-9),
    "rate": Floors(1e-9, 1e-9),
}
LONG_RUN_FLOORS = Floors(1e-6, 1e-5)
"""Over months, four nines and five are different designs."""
LONG_RUN_MARGINS = 6.0
"""Two long-run estimates are the same if their difference is within this many margins. Each has an interval of up to
four."""
LARGE_MARGINS = 2.0
"""A difference is large if it exceeds this many margins."""
COST_MARGINS = 0.2
"""The margin of a cost that is the same in all runs, relative to that of other figures. It has no noise."""
NEVER = 1e9
"""The value that stands for an infinite one in a test, such as the time of a recovery that never happens."""
FEW_ITEMS = 100
"""With fewer bad items in both variants together, runs can agree by chance, so the counts themselves are tested too."""
UNTESTED_CHANCE = 0.1
"""Without a significance test, counts differ if chance explains their difference with at most this probability."""
LINEAR_RISK = 0.1
"""The part of a share's significance level that is spent on the linear scale. On the logarithmic one, a variant that
has few failures in some runs and none in others varies so much that it hides even a large and steady gain."""
ENDS_AT_ZERO = "one end was moved to 0, to agree with the test of the direction"
RARE = "with so few failures or successes, the interval is at least as wide as the exact binomial one"


@equal_nan
@dataclass(frozen=True, slots=True)
class Evidence:
    """The result of testing one row. Values are in the measure's unit; `Difference` explains the fields."""

    verdict: Verdict = "undecided"
    margin: float = math.nan
    base: Estimate = UNKNOWN
    other: Estimate = UNKNOWN
    difference: Estimate = UNKNOWN
    unpaired: Estimate = UNKNOWN
    correlation: float = math.nan
    p_value: float = math.nan
    adjusted_p: float = math.nan


def weigh(rows: Sequence[Row], scored: int, margin: float, confidence: float | None) -> list[Evidence]:
    """Test each row.

    Args:
        scored: the number of leading rows that form the scorecard. The other rows do not weaken their tests.
        margin: the relative difference that counts as none.
        confidence: that of each interval, and of all directions together. With None there is no test, because the runs
            are too few for one. A large difference then counts if every pair of runs shows it.
    """
    if confidence is None:
        return [_first_look(row, margin) for row in rows]
    p_values = [_p_value(row) for row in rows]
    # A row that repeats the figures of a scored row has its p-value, and so it gets the same result.
    adjusted = adjusted_p_values(p_values) | adjusted_p_values(p_values[:scored])
    return [
        _tested(row, p_value, adjusted.get(p_value, math.nan), margin, confidence)
        for row, p_value in zip(rows, p_values, strict=True)
    ]


def _first_look(row: Row, margin: float) -> Evidence:
    if row.before.is_long_run:
        return _tested_in_long_run(row, _p_value(row), _p_value(row), margin, CONFIDENCE)
    if not has_large_difference(row, margin):
        return Evidence("equal")
    is_shown = _is_proof(row) or holds_in_every_pair(row) or _ends_rare_harm(row)
    return Evidence("differs" if is_shown else "undecided")


def _tested(row: Row, p_value: float, adjusted_p: float, margin: float, confidence: float) -> Evidence:
    if row.before.is_long_run:
        return _tested_in_long_run(row, p_value, adjusted_p, margin, confidence)
    width = _threshold(row, margin, max(FLOORS[row.before.unit].none, row.before.least_margin))
    contrast = _contrast(row)
    interval, is_significant = contrast.interval(confidence), adjusted_p <= 1.0 - confidence
    verdict: Verdict = "undecided"
    if _is_proof(row) or (is_significant and _size(row) > width):
        verdict, interval = "differs", _on_one_side(interval)
    elif (_is_identical(row) and _unseen(row) <= width) or all(
        abs(end) <= width for end in (interval.low, interval.high, _size(row))
    ):
        verdict = "equal"
    elif not is_significant:
        interval = _including_zero(interval)
    if _is_identical(row):
        p_value = adjusted_p = 1.0
    limit = 1.0 if row.before.unit == "share" else math.inf
    return Evidence(
        verdict,
        width if math.isfinite(contrast.value) else math.nan,
        row.before.estimate,
        row.after.estimate,
        interval.clipped(-limit, limit),
        contrast.unpaired_interval(confidence).clipped(-limit, limit),
        contrast.correlation,
        p_value,
        adjusted_p,
    )


def _tested_in_long_run(row: Row, p_value: float, adjusted_p: float, margin: float, confidence: float) -> Evidence:
    """Test two estimates over months of faults by their intervals, which more replications would not narrow."""
    base, other = row.before.estimate, row.after.estimate
    interval = independent_difference(other, base)
    width = _threshold(row, LONG_RUN_MARGINS * margin, LONG_RUN_FLOORS.large)
    verdict: Verdict = "undecided"
    if adjusted_p <= 1.0 - confidence and _size(row) > _threshold(row, margin, LONG_RUN_FLOORS.none):
        verdict = "differs"
    elif base == other or all(abs(end) <= width for end in (interval.low, interval.high)):
        verdict = "equal"
    else:
        interval = _including_zero(interval)
    return Evidence(verdict, width, base, other, interval, interval, math.nan, p_value, adjusted_p)


def _p_value_in_long_run(row: Row) -> float:
    """Return the p-value at which the interval of the difference would just reach 0, if it scaled as a normal one."""
    difference = independent_difference(row.after.estimate, row.before.estimate)
    if not (difference.value and difference.has_interval):
        return math.nan
    reach = difference.value - difference.low if difference.value > 0.0 else difference.high - difference.value
    deviations = NormalDist().inv_cdf(0.5 + CONFIDENCE / 2.0) * abs(difference.value) / reach if reach else math.inf
    return math.erfc(deviations / math.sqrt(2.0))


# The interval of a difference


def _unseen(row: Row) -> float:
    """Return by how much the variants may differ in the outages that their runs have missed."""
    return max(row.before.unseen, row.after.unseen)


def _contrast(row: Row) -> Contrast:
    """Return the difference of the two values, with the standard error from their paired runs."""
    old, new = row.before, row.after
    pairs = np.array([pseudo_values(one.by_run, one.weights) if one.weights else one.by_run for one in (old, new)])
    before, after = pairs[:, ~np.isnan(pairs).any(axis=0)].tolist()
    resolution = old.resolution * old.value + new.resolution * new.value if before != after else 0.0
    contrast = replace(
        mean_contrast(before, after), value=float(new.value - old.value), resolution=resolution + _unseen(row)
    )
    if old.items and new.items:
        misses = round((1.0 - old.value) * old.items), round((1.0 - new.value) * new.items)
        if (counts := FailureCounts(misses, (old.items, new.items))).are_failures_rare:
            return replace(contrast, counts=counts, reason=RARE)
    return contrast


def _on_one_side(interval: Estimate) -> Estimate:
    if not interval.low < 0.0 < interval.high:
        return interval
    low, high = (0.0, interval.high) if interval.value > 0.0 else (interval.low, 0.0)
    return Estimate(interval.value, low, high, ENDS_AT_ZERO)


def _including_zero(interval: Estimate) -> Estimate:
    if interval.low > 0.0 or interval.high < 0.0:
        return Estimate(interval.value, min(interval.low, 0.0), max(interval.high, 0.0), ENDS_AT_ZERO)
    return interval


# The size of a difference


def harm_of(reading: Reading, value: float) -> float:
    """Return a value on a scale on which less is better. A success share counts by its distance from 100 %."""
    if not reading.is_more_better:
        return min(value, NEVER)
    return 1.0 - value if reading.unit == "share" else -value


def direction_of(row: Row) -> Direction:
    return "better" if harm_of(row.after, row.after.value) < harm_of(row.before, row.before.value) else "worse"


def _size(row: Row) -> float:
    return abs(harm_of(row.after, row.after.value) - harm_of(row.before, row.before.value))


def _threshold(row: Row, share: float, floor: float) -> float:
    """Return a share of the larger value, so that a swap changes nothing, but at least `floor`."""
    before, after = (harm_of(one, one.value) for one in (row.before, row.after))
    is_fixed_cost = row.before.topic == "cost" and all(len(set(one.by_run)) == 1 for one in (row.before, row.after))
    share *= COST_MARGINS if is_fixed_cost else 1.0
    return max(floor, share * abs(before), share * abs(after))


def has_large_difference(row: Row, margin: float) -> bool:
    floors = LONG_RUN_FLOORS if row.before.is_long_run else FLOORS[row.before.unit]
    return _is_proof(row) or _size(row) > _threshold(row, LARGE_MARGINS * margin, floors.large)


# The certainty of a difference


def _is_proof(row: Row) -> bool:
    """Return whether only one variant stops early or harms data. One occurrence proves that it can happen."""
    return row.before.topic in ("runs", "data") and bool(row.before.value) != bool(row.after.value)


def _ends_rare_harm(row: Row) -> bool:
    """Return whether a change leaves no killed job. Each stop kills only a few, so a first look cannot count enough."""
    return row.before.metric == "killed_job_share" and not row.after.value


def _pairs(row: Row) -> np.ndarray:
    """Return the harm in the runs that have a figure in both variants; shape (2, pairs)."""
    pairs = np.array([[harm_of(one, value) for value in one.by_run] for one in (row.before, row.after)])
    return np.asarray(pairs[:, ~np.isnan(pairs).any(axis=0)])


def _is_identical(row: Row) -> bool:
    """Return whether each pair of runs has the same figure. That includes variants without any failure."""
    before, after = _pairs(row)
    if row.before.bad_items == row.after.bad_items == 0:
        return True
    has_same_gaps = np.array_equal(np.isnan(row.before.by_run), np.isnan(row.after.by_run))
    return has_same_gaps and np.array_equal(before, after)


def _log_contrast(row: Row) -> Contrast:
    # The inverse hyperbolic sine is a logarithm that is also defined at and below 0.
    unit = 1.0 if row.before.unit == "count" else FLOORS[row.before.unit].none
    before, after = np.arcsinh(_pairs(row) / unit)
    return mean_contrast(before.tolist(), after.tolist())


def _p_value(row: Row) -> float:
    """Return the p-value of no difference, or nan if the runs are identical, so that no error is possible."""
    if row.before.is_long_run:
        return _p_value_in_long_run(row)
    before, after = _pairs(row)
    if np.array_equal(before, after):
        return math.nan
    p_value = _directed_p_value(row, _log_contrast(row))
    if row.before.unit == "share":
        linear = _directed_p_value(row, mean_contrast(before.tolist(), after.tolist()))
        p_value = min(p_value / (1.0 - LINEAR_RISK), linear / LINEAR_RISK, 1.0)
    return max(p_value, _chance_of_counts(row))


def _directed_p_value(row: Row, contrast: Contrast) -> float:
    agrees_with_figures = (contrast.value < 0.0) == (direction_of(row) == "better")
    return contrast.p_value() if agrees_with_figures and not math.isnan(contrast.p_value()) else 1.0


def _chance_of_counts(row: Row, factor: int = 1) -> float:
    """Return the p-value of the numbers of bad items in `factor` times the runs; 0 if they are many or unknown."""
    before, after = row.before.bad_items, row.after.bad_items
    if before is None or after is None or before + after >= FEW_ITEMS / factor:
        return 0.0
    if {row.before.value, row.after.value} == {0.0, 1.0}:  # all against none is most likely if each item is a coin toss
        return 2.0 * 0.25 ** (factor * (before + after))
    return sign_test(factor * before, factor * after)


def adjusted_p_values(p_values: Sequence[float]) -> dict[float, float]:
    """Return for each p-value the lowest false discovery rate at which it is significant. A nan is not a test.

    This is the step-up procedure of Benjamini and Hochberg. If the variants do not differ, the rate is also the
    probability of any false cell.
    """
    ranked = sorted(p for p in p_values if not math.isnan(p))
    adjusted, lowest = {}, 1.0
    for rank, p_value in reversed(list(enumerate(ranked, 1))):
        adjusted[p_value] = lowest = min(lowest, p_value * len(ranked) / rank)
    return adjusted


def holds_in_every_pair(row: Row) -> bool:
    """Return whether no pair of runs contradicts the difference. This replaces the test if the runs are too few."""
    before, after = _pairs(row)
    gains = before - after if direction_of(row) == "better" else after - before
    return bool((gains >= 0.0).all()) and _chance_of_counts(row) <= UNTESTED_CHANCE


def runs_to_decide(row: Row, evidence: Evidence, confidence: float, row_count: int) -> int | None:
    """Estimate the further runs that decide a row, even if it is the only one that differs."""
    if row.before.is_long_run or _unseen(row) > evidence.margin:
        return None
    runs, risk = len(row.before.by_run), (1.0 - confidence) / max(row_count, 1)
    if (room := evidence.margin - _size(row)) >= 0.0:  # the interval has to shrink into the margin
        contrast = _contrast(row)
        error = contrast.error
        if counts := contrast.counts:  # so few items understate the spread, which is then that of a Poisson count
            rare_items = min(sum(counts.bad), sum(counts.trials) - sum(counts.bad))
            error = max(error, math.sqrt(rare_items) / min(counts.trials))
        return more_replications(replace(contrast, value=0.0, error=error, counts=None), runs, room, confidence)
    if (for_spread := more_replications(_log_contrast(row), runs, 0.0, 1.0 - risk)) is None:
        return None
    factor = next(factor for factor in range(1, FEW_ITEMS + 1) if _chance_of_counts(row, factor) <= risk)
    return max(for_spread, (factor - 1) * runs)
