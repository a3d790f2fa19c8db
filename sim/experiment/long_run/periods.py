"""The availability of single periods, such as months.

Each segment costs what the sample of its stratum cost that is nearest in severity. So an outage at the peak costs more
than one at night, and an outcome that only some outages have is not spread over all of them.
"""

import math
from collections.abc import Iterator
from statistics import NormalDist
from typing import NamedTuple

import numpy as np

from sim.core.compiled.draws import stream_key
from sim.core.distributions import Uniform, draw_many
from sim.core.statistics import Estimate
from sim.core.statistics.availability import exact_binomial_interval
from sim.core.statistics.estimate import withheld_estimate
from sim.experiment.long_run.estimator import Harm, Totals
from sim.experiment.long_run.segments import PARTS
from sim.experiment.long_run.strata import Stratum
from sim.experiment.long_run.study import Study
from sim.experiment.long_run.subjects import BAD, OFFERED
from sim.experiment.long_run.tallies import sample_weights

MOST_PERIODS = 50_000
"""If the timeline has more periods, this many evenly spaced ones are evaluated."""
KEPT_PERIODS = 600
LOAD_POINTS = 8
"""A segment that is long beside a varying load is ranked by the load at this many times."""
PRIOR_ITEMS = 10.0
"""A sample with few items says little about its segment, so its stratum's mean counts as this many further items."""
REPLICATES = 8
"""The interval of a class repeats the estimate this often, each time with some samples exchanged for a neighbour."""
EXACT_COUNTS = 20
_DEVIATIONS = np.linspace(-6.0, 6.0, 241)
_NORMAL_CDF = np.array([NormalDist().cdf(deviation) for deviation in _DEVIATIONS])


class PeriodItems(NamedTuple):
    """The expected items of the periods that have any, in order of time."""

    offered: np.ndarray
    bad: np.ndarray


class _LoadsBySample(NamedTuple):
    """The expected items in each part of a stratum's segments, and their sums over the segments of each sample."""

    of_segments: np.ndarray
    totals: np.ndarray

    @classmethod
    def of(cls, loads: np.ndarray, nearest: np.ndarray, samples: int) -> _LoadsBySample:
        points = nearest.shape[1]
        sums = [np.bincount(nearest.ravel(), np.repeat(own, points), samples) for own in loads.T]
        return cls(loads, np.column_stack(sums) / points)


class Periods:
    """The periods of the first stretch of a study's timeline."""

    def __init__(self, study: Study, totals: Totals) -> None:
        self._study, self._totals = study, totals
        plan, numbers = study.plan, study.strata.numbers_of(study.first_segments)
        has_effect = totals.excess.any(axis=(1, 2, 3))[numbers]
        self._segments = segments = study.first_segments[has_effect]
        self._numbers = numbers[has_effect]
        self._edges_s = np.column_stack([segments.start_s, segments.end_s]).ravel()
        self._loads_s = [(part, plan.loads.between(*ends_s)) for part, *ends_s in segments.pieces(plan.lengths)]
        self._nearest = {
            number: self._nearest_samples(stratum, rows)
            for number, stratum in enumerate(study.strata.all)
            if stratum.kind in ("short", "long") and len(stratum.samples) > 1 and totals.harm[number].any()
            if len(rows := np.flatnonzero(self._numbers == number))
        }

    def _nearest_samples(self, stratum: Stratum, rows: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """Return some segments, and the rank of the sample that stands for each; shape (segments, points)."""
        segments, plan = self._segments[rows], self._study.plan
        points = LOAD_POINTS if stratum.kind == "long" and plan.loads.varies else 1
        shares = (np.arange(points) + 0.5) / points
        levels = np.column_stack([segments.level(plan.loads, plan.lengths, share)[1] for share in shares])
        lengths_s, active = (np.repeat(own, points) for own in (segments.length_s, segments.active))
        ties = np.repeat(_uniform(len(rows), 0), points)
        order = np.lexsort([ties, lengths_s.round(3), levels.ravel(), active])
        sizes, positions = (lengths_s + lengths_s.mean())[order], np.empty(len(order))
        positions[order] = (sizes.cumsum() - sizes / 2.0) / sizes.sum()
        samples = sorted(stratum.samples, key=lambda sample: sample.position)
        widths = sample_weights(samples) * [sample.age_weight for sample in samples]
        return rows, (widths.cumsum() / widths.sum())[:-1].searchsorted(positions).reshape(-1, points)

    def first_availabilities(self, subject: int, period_s: float) -> tuple[float, ...]:
        """Return that of the first periods, without gaps. A fault has the same ones in every variant."""
        numbers = np.arange(min(self._count(period_s), KEPT_PERIODS))
        offered, bad = next(self._items(subject, period_s, numbers))
        return tuple((1.0 - bad / offered).round(9).tolist())

    def missed_share(self, subject: int, period_s: float, objective: float | None, harm: Harm) -> Estimate:
        """Return the share of periods that miss an objective. Its interval allows for that of all bad items."""
        if objective is None:
            return withheld_estimate("no availability objective is declared: slo: {availability: 99.9%}")
        count, bad = self._count(period_s), harm.estimate(subject)
        items = self._items(subject, period_s, np.linspace(0, count - 1, min(count, MOST_PERIODS)).round())
        if not len((own := next(items)).offered):
            return withheld_estimate("the timeline of faults is shorter than one period")
        loads, senders = self._study.plan.loads, self._study.plan.subjects.senders[subject]
        has_rounds = all(source.name in loads.curves and loads.curves[source.name].interval_s for source in senders)

        def missed(periods: PeriodItems, bad_share: float) -> float:
            expected = periods.bad * (bad_share / bad.value if bad.value else 0.0)
            return _missed_share(PeriodItems(periods.offered, expected), objective, has_rounds=has_rounds)

        # Harm that was observed scales with its estimate. Of harm that was not, nothing is known but its bound.
        unseen = PeriodItems(own.offered, own.bad + harm.unobserved[subject, 0] * own.offered)
        shares = [missed(own, bad.low), missed(own, bad.high), _missed_share(unseen, objective, has_rounds=has_rounds)]
        shares += map(missed, items, np.linspace(bad.low, bad.high, REPLICATES), strict=False)
        value = missed(own, bad.value)
        low, high, count = min(value, *shares), max(value, *shares), len(own.offered)
        if not self._study.is_exact:
            low = exact_binomial_interval(math.floor(low * count), count)[0]
            high = exact_binomial_interval(math.ceil(high * count), count)[1]
        return Estimate(value, low, high)

    def _count(self, period_s: float) -> int:
        return math.floor(self._study.stretch_s / period_s + 1e-9)

    def _items(self, subject: int, period_s: float, numbers: np.ndarray) -> Iterator[PeriodItems]:
        """Yield the items of some periods, and then those of each replicate."""
        study, totals = self._study, self._totals
        starts_s = study.start_s + period_s * numbers
        rates_per_s = study.plan.subjects.rates_per_s[:, subject]
        expected = study.plan.loads.between(starts_s, starts_s + period_s) @ rates_per_s
        loads = np.zeros((len(self._numbers), len(PARTS)))
        for part, load_s in self._loads_s:
            loads[:, part] += load_s @ rates_per_s
        times_s = np.array([starts_s, starts_s + period_s])

        def added_items(column: int) -> np.ndarray:
            """Return the items that each segment adds, at the mean rates of its stratum."""
            rates = totals.excess[:, :, subject, column].take(self._numbers, axis=0)
            return np.asarray(np.einsum("sp,sp->s", rates, loads))

        def in_periods(column: int, added: np.ndarray) -> np.ndarray:
            running = np.repeat(np.append(0.0, np.cumsum(added)), 2)[1:-1]
            before, after = np.interp(times_s, self._edges_s, running) if len(loads) else np.zeros(times_s.shape)
            return np.asarray(expected * totals.calm[subject, column] + after - before)

        offered, added_bad = in_periods(OFFERED, added_items(OFFERED)), added_items(BAD)
        has_items = offered > 1e-6 * offered.mean() if len(numbers) else np.zeros(0, bool)
        by_sample = {
            number: _LoadsBySample.of(loads.take(rows, axis=0), nearest, len(study.strata.all[number].samples))
            for number, (rows, nearest) in self._nearest.items()
        }
        for replicate in range(1 + REPLICATES * bool(self._nearest and study.plan.subjects.is_class[subject])):
            for number, (rows, nearest) in self._nearest.items():
                own = by_sample[number]
                rates = self._excess_rates(number, subject, own.totals, replicate).take(nearest, axis=0)
                added_bad[rows] = np.einsum("snp,sp->s", rates, own.of_segments) / nearest.shape[1]
            bad = in_periods(BAD, added_bad)
            yield PeriodItems(offered[has_items], bad[has_items].clip(0.0, offered[has_items]))

    def _excess_rates(self, number: int, subject: int, loads: np.ndarray, replicate: int) -> np.ndarray:
        """Return the bad items that faults add per expected item, for each sample of a stratum; shape (samples, parts).

        With the `loads` for which the samples stand, the stratum keeps its sum.
        """
        samples = sorted(self._study.strata.all[number].samples, key=lambda sample: sample.position)
        counts, calm = np.array([sample.counts[:, subject] for sample in samples]), self._totals.calm[subject, BAD]
        is_open, mean = self._study.plan.subjects.is_open[subject], self._totals.excess[number, :, subject, BAD] + calm
        items = counts[..., OFFERED] if is_open else np.array([sample.load[:, subject] for sample in samples])
        rates = (counts[..., BAD] + PRIOR_ITEMS * mean) / (items + PRIOR_ITEMS)
        if replicate:
            ranks = np.arange(len(samples)) + (3.0 * _uniform(len(samples), replicate)).astype(int) - 1
            rates = rates[ranks.clip(0, len(samples) - 1)]
        wanted, found = mean * loads.sum(axis=0), (rates * loads).sum(axis=0)
        return np.asarray(np.where(found > 0.0, rates * wanted / np.where(found > 0.0, found, 1.0), mean) - calm)


def _missed_share(periods: PeriodItems, objective: float, *, has_rounds: bool) -> float:
    """Return the share of periods with too many bad items. Their number is random, unless they come on a schedule."""
    allowed = np.floor((1.0 - objective) * periods.offered + 1e-6)
    chances = (periods.bad - allowed).clip(0.0, 1.0) if has_rounds else _poisson_above(allowed, periods.bad)
    return round(float(chances.mean()), 6)


def _poisson_above(limits: np.ndarray, means: np.ndarray) -> np.ndarray:
    """Return the probability that each Poisson count exceeds its limit. A site has no SciPy, which would have this.

    It is exact for small limits, and otherwise the approximation of Wilson and Hilferty.
    """
    term, at_most = np.exp(-means), np.zeros(len(means))
    for count in range(EXACT_COUNTS if limits.min() < EXACT_COUNTS else 0):
        at_most, term = at_most + term * (count <= limits), term * means / (count + 1)
    variances = 1.0 / (9.0 * (limits + 1.0))
    deviations = (np.cbrt(means / (limits + 1.0)) - 1.0 + variances) / np.sqrt(variances)
    return np.where(limits < EXACT_COUNTS, 1.0 - at_most, np.interp(deviations, _DEVIATIONS, _NORMAL_CDF))


def _uniform(count: int, number: int) -> np.ndarray:
    return draw_many(Uniform(0.0, 1.0), stream_key(0, number, "periods"), count)
