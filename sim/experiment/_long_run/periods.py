"""The availability of single periods, such as months: each segment costs what its stratum costs on average."""

from __future__ import annotations

import math

import numpy as np

from sim.core.statistics import Estimate
from sim.core.statistics.availability import exact_binomial_interval
from sim.core.statistics.estimate import withheld_estimate
from sim.experiment._long_run.estimator import Totals
from sim.experiment._long_run.study import Study
from sim.experiment._long_run.subjects import BAD, OFFERED

MOST_PERIODS = 50_000
"""If the timeline has more periods, this many evenly spaced ones are evaluated."""
KEPT_PERIODS = 600


class Periods:
    """The periods of the first stretch of a study's timeline."""

    def __init__(self, study: Study, totals: Totals) -> None:
        self._study, self._totals = study, totals
        segments, plan = study.first_segments, study.plan
        self._numbers = study.strata.numbers_of(segments)
        self._edges_s = np.column_stack([segments.start_s, segments.end_s]).ravel()
        self._loads_s = [(part, plan.loads.between(*ends_s)) for part, *ends_s in segments.pieces(plan.lengths)]

    def bad_shares(self, subject: int, period_s: float) -> np.ndarray:
        """Return the share of a subject's items that are bad in each period that has any, in order of time."""
        count = self._count(period_s)
        return self._bad_shares(subject, period_s, np.linspace(0, count - 1, min(count, MOST_PERIODS)).round())

    def first_bad_shares(self, subject: int, period_s: float) -> np.ndarray:
        """Return `bad_shares` of the first periods, without gaps. A fault has the same ones in every variant."""
        return self._bad_shares(subject, period_s, np.arange(min(self._count(period_s), KEPT_PERIODS)))

    def _count(self, period_s: float) -> int:
        return math.floor(self._study.stretch_s / period_s + 1e-9)

    def _bad_shares(self, subject: int, period_s: float, numbers: np.ndarray) -> np.ndarray:
        study, totals = self._study, self._totals
        starts_s = study.start_s + period_s * numbers
        rates_per_s = study.plan.subjects.rates_per_s[:, subject]
        expected = study.plan.loads.between(starts_s, starts_s + period_s) @ rates_per_s
        offered, bad = (
            expected * totals.calm[subject, column] + self._excess(subject, column, starts_s, period_s)
            for column in (OFFERED, BAD)
        )
        has_items = offered > 1e-6 * offered.mean() if len(numbers) else np.zeros(0, bool)
        return np.asarray((bad[has_items] / offered[has_items]).clip(0.0, 1.0))

    def _excess(self, subject: int, column: int, starts_s: np.ndarray, period_s: float) -> np.ndarray:
        """Return the items that faults and rollouts add to a column in each period."""
        study, excess = self._study, self._totals.excess[:, :, subject, column]
        rates_per_s = study.plan.subjects.rates_per_s[:, subject]
        is_rollout = [stratum.kind == "rollouts" for stratum in study.strata.all]
        steady = (self._totals.shares[is_rollout, :, subject] * excess[is_rollout]).sum() * rates_per_s.sum() * period_s
        if not len(self._numbers) or not excess.any():
            return np.full(len(starts_s), steady)
        by_segment = sum(excess[self._numbers, part] * (load_s @ rates_per_s) for part, load_s in self._loads_s)
        running = np.repeat(np.append(0.0, np.cumsum(by_segment)), 2)[1:-1]
        before, after = (np.interp(times_s, self._edges_s, running) for times_s in (starts_s, starts_s + period_s))
        return np.asarray(steady + after - before)


def missed_share(bad_shares: np.ndarray, objective: float | None, bad: Estimate, *, is_exact: bool) -> Estimate:
    """Return the share of periods that miss an objective. Its interval allows for that of all `bad` items."""
    if objective is None:
        return withheld_estimate("no availability objective is declared: slo: {availability: 99.9%}")
    if not len(bad_shares):
        return withheld_estimate("the timeline of faults is shorter than one period")
    # Harm that was observed scales with its estimate. Of harm that was not, nothing is known but its bound.
    lower = bad_shares * (bad.low / bad.value if bad.value else 0.0)
    higher = np.maximum(bad_shares * (bad.high / bad.value if bad.value else 0.0), bad_shares + bad.high - bad.value)
    count = len(bad_shares)
    missed, fewest, most = (int((shares > 1.0 - objective).sum()) for shares in (bad_shares, lower, higher))
    if is_exact:
        return Estimate(missed / count, fewest / count, most / count)
    return Estimate(missed / count, exact_binomial_interval(fewest, count)[0], exact_binomial_interval(most, count)[1])
