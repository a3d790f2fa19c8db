"""The rows of a breakdown for several variants, with intervals from a jackknife over their paired runs."""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Literal, get_args

import numpy as np

from sim.core.errors import DsimError
from sim.core.statistics import Estimate
from sim.core.statistics.means import ONE_REPLICATION, student_factor
from sim.experiment.selection.breakdown.cohorts import Cohort
from sim.experiment.selection.breakdown.population import Table
from sim.model.reporting.waits import Wait

Grouping = Literal["row", "activity", "place"]
SAME_SHARE = 1e-6
"""Variants count as identical if no row differs by more than this share of the total."""
ROUNDING_SHARE = 1e-9
"""A difference below this share of the total is rounding, as between equal times that end at different instants."""
OF_TOTAL = "a total has the interval of its measure"


@dataclass(frozen=True)
class Rows:
    """The first variant is the baseline. `cohort` is None for the shares of failures."""

    cohort: Cohort | None
    labels: Sequence[Wait]
    """The largest difference from the baseline comes first, or with one variant the largest value."""
    values: Mapping[str, np.ndarray]
    """By variant, shape (1 + blocks, labels): the estimate from all runs, and then those without each block of runs."""
    sample_sizes: Mapping[str, int]
    calls: Mapping[str, np.ndarray]
    """By variant, for each label: the calls per item whose time the row sums; nan if that is unknown."""
    noun: str = "request"

    @property
    def baseline(self) -> str:
        return next(iter(self.values))

    def value(self, variant: str, rows: slice | int = slice(None)) -> Estimate:
        """Return one row, or the sum of some. The sum of all has no interval, because `select` and the scorecard give
        that of the same quantity."""
        estimates = self._sum(variant, rows)
        return self._estimate(rows, estimates, least=0.0, most=math.inf if self.cohort else 1.0)

    def difference(self, variant: str, rows: slice | int = slice(None)) -> Estimate:
        """Return the difference of `value` from the baseline."""
        own, base = self._sum(variant, rows), self._sum(self.baseline, rows)
        differences = own - base if len(own) == len(base) else own[:1] - base[:1]
        is_rounding = abs(differences) <= ROUNDING_SHARE * self.values[self.baseline][0].sum()
        return self._estimate(rows, np.where(is_rounding, 0.0, differences))

    def _sum(self, variant: str, rows: slice | int) -> np.ndarray:
        values = self.values[variant][:, rows]
        return np.asarray(values.sum(axis=1) if isinstance(rows, slice) else values)

    def _estimate(
        self, rows: slice | int, estimates: np.ndarray, least: float = -math.inf, most: float = math.inf
    ) -> Estimate:
        if isinstance(rows, slice) and len(self.labels[rows]) == len(self.labels):
            return Estimate(float(estimates[0]), reason=OF_TOTAL)
        return _jackknife(estimates, least, most)

    @property
    def sizes(self) -> np.ndarray:
        """What each row is ranked by."""
        values = np.array([own[0] for own in self.values.values() if not np.isnan(own[0]).any()])
        if len(values) > 1 and not np.allclose(values, values[0], rtol=0.0, atol=SAME_SHARE * values[0].sum()):
            return np.asarray(abs(values - values[0]).max(axis=0))
        return values[0] if len(values) else np.zeros(len(self.labels))


def rows_of(tables: Mapping[str, Table], cohort: Cohort | None, noun: str, by: Grouping = "row") -> Rows:
    """Put the tables of some variants side by side. Raises: DsimError for an unknown grouping."""
    if by not in get_args(Grouping):
        raise DsimError(f"by: got {by!r:.40}; must be row, activity or place")
    numbers: dict[Wait, int] = {}
    positions = {
        variant: [numbers.setdefault(_grouped(label, by), len(numbers)) for label in table.labels]
        for variant, table in tables.items()
    }
    values = {variant: np.zeros((len(table.estimates), len(numbers))) for variant, table in tables.items()}
    for variant, table in tables.items():
        np.add.at(values[variant].T, positions[variant], table.estimates.T)
        values[variant][np.isnan(table.estimates).any(axis=1)] = math.nan
    calls = {variant: _grouped_calls(table, positions[variant], len(numbers)) for variant, table in tables.items()}
    sample_sizes = {variant: table.sample_size for variant, table in tables.items()}
    unsorted = Rows(cohort, list(numbers), values, sample_sizes, calls)
    is_used = np.any([own[0] > 0.0 for own in values.values()], axis=0)
    order = [row for row in np.argsort(-unsorted.sizes, kind="stable") if is_used[row]]
    return Rows(
        cohort,
        [unsorted.labels[row] for row in order],
        {variant: own[:, order] for variant, own in values.items()},
        sample_sizes,
        {variant: own[order] for variant, own in calls.items()},
        noun,
    )


def _grouped_calls(table: Table, positions: Sequence[int], count: int) -> np.ndarray:
    """Return the calls of merged rows. The rows of one place are parts of the same calls, so they do not add up."""
    if np.isnan(table.calls).any():
        return np.full(count, math.nan)
    most: dict[tuple[int, str], float] = {}
    for position, label, calls in zip(positions, table.labels, table.calls.tolist(), strict=True):
        most[position, label.place] = max(most.get((position, label.place), 0.0), calls)
    return np.bincount([position for position, _ in most], list(most.values()), count)


def _grouped(label: Wait, by: Grouping) -> Wait:
    if by == "place" and label.place:
        return Wait("", place=label.place)
    return Wait(label.activity) if by == "activity" else label


def _jackknife(estimates: np.ndarray, least: float = -math.inf, most: float = math.inf) -> Estimate:
    value, left_out = float(estimates[0]), estimates[1:]
    if len(left_out) < 2:
        return Estimate(value, reason=ONE_REPLICATION)
    if np.isnan(estimates).any():
        return Estimate(value, reason="too few runs have such items")
    half_width = student_factor(len(left_out) - 1) * math.sqrt((len(left_out) - 1) * float(left_out.var()))
    return Estimate(value, max(value - half_width, least), min(value + half_width, max(most, value)))
