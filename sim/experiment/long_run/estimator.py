"""Add up the strata of a study, with the interval of the sum.

Beside the errors of the strata, it has the spread between the batches of the timeline, all the time that was not
simulated, the timers that no excerpt outlasts, and the doubts of samples that did not settle or recover.
"""

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import cached_property

import numpy as np

from sim.core.statistics import Estimate
from sim.core.statistics.means import student_factor
from sim.engine.observed.random_outages import UNSEEN_EVENTS
from sim.experiment.long_run.budget import MONTH_S
from sim.experiment.long_run.plan import Plan
from sim.experiment.long_run.segments import AROUND, CHANGE, STEADY
from sim.experiment.long_run.strata import Sample, Strata, Stratum
from sim.experiment.long_run.subjects import HARMS, ITEMS, OFFERED
from sim.experiment.long_run.tallies import Tally, tally
from sim.model import Once, Recorded

BORROWED = slice(STEADY, AROUND + 1)
"""The parts that depend on the active faults, and not on the change that has led to them."""
EXTRAPOLATION_ERROR = 0.5
"""Harm that is extrapolated to longer outages may be larger by this share, and may also not occur at all."""


KnownTallies = dict[Stratum, tuple[object, Tally]]
"""The latest tally of each stratum, after the inputs for which it is valid."""


class Totals:
    """The sum of all strata. Unless stated otherwise, arrays are shares of each subject's items, by stratum."""

    def __init__(self, strata: Strata, plan: Plan, known: KnownTallies, *, is_exact: bool) -> None:
        """With `is_exact`, the timeline is the whole subject, and adds no error."""
        self.strata, self.plan, self._is_exact = strata, plan, is_exact
        self.shares = strata.shares()
        self.donors = _donors(strata.all)
        own_shares = self.shares.copy()  # with those for which a donor stands
        np.add.at(own_shares[:, BORROWED], list(self.donors.values()), self.shares[list(self.donors), BORROWED])
        rates, errors = self._tallies(own_shares, known)

        self.unsimulated = np.where(np.isnan(rates[..., OFFERED]), np.abs(self.shares), 0.0).sum(axis=1)
        self.calm = np.where(np.isnan(rates[0, CHANGE]), [1.0, 0.0, 0.0], rates[0, CHANGE])
        """The offered, bad and failed items per expected item without faults; shape (subjects, 3)."""
        self.excess = np.nan_to_num(rates - self.calm)
        """What each part of each stratum adds to `calm`; shape (strata, parts, subjects, 3)."""
        growths = np.array([stratum.growth or 1.0 for stratum in strata.all])
        grown = (growths - 1.0)[:, None, None] * np.maximum(self.excess[:, AROUND, :, HARMS], 0.0)
        self.excess[:, AROUND, :, HARMS] += grown
        self._add_timers(is_simulated=~np.isnan(rates[:, :AROUND, :, OFFERED]))

        added = (self.shares[..., None] * self.excess).sum(axis=1)
        self.offered = self.calm[:, OFFERED] + added[..., OFFERED].sum(axis=0)
        """The items of each subject per expected item."""
        self._per_item = np.divide(1.0, self.offered, out=np.zeros(len(self.offered)), where=self.offered > 0.0)
        self.harm = added[..., HARMS] * self._per_item[:, None]
        """The share that each stratum makes bad and makes fail; shape (strata, subjects, harms)."""
        self.harm[0] = self.calm[:, HARMS] * self._per_item[:, None]
        self.errors = errors * self._per_item[:, None]
        """`Tally.spread`, `unseen_more` and `unseen_fewer`, each with the shape of `harm`."""
        self.extrapolated = (self.shares[:, AROUND] * self._per_item)[..., None] * grown

        self.drift = own_shares[:, STEADY] * self._means(lambda sample: sample.drift)
        waiting = self._means(lambda sample: sample.waiting)[..., None]
        harmed = (self.calm + self.excess[:, STEADY])[..., HARMS].clip(0.0, 1.0)
        self.waiting = own_shares[:, STEADY, :, None] * (waiting - np.minimum(waiting, 1.0) * harmed)
        """The items that would wait longer than in the excerpts, and are not yet harmed; with the shape of `harm`."""
        can_collapse = np.array([bool(stratum.can_collapse) for stratum in strata.all])[:, None, None]
        self.overloaded = can_collapse * self.shares[:, STEADY, :, None] * (1.0 - harmed)
        """The items that an overload would harm if it began earlier in a long outage than the excerpts show."""
        # A system that does not recover is taken to be restarted by hand within a month.
        per_month = np.array([stratum.count for stratum in strata.all]) / strata.length_s * MONTH_S
        self.lasting = np.minimum(per_month, 1.0)[:, None] * self._means(lambda sample: sample.lasting)

    def _add_timers(self, *, is_simulated: np.ndarray) -> None:
        """Add the harm that the tests of timers have shown, and note the items that untested timers may affect."""
        strata, harms_shape = self.strata.all, self.calm[:, HARMS].shape
        exposures = np.array([stratum.exposure or 0.0 for stratum in strata])[:, None, None] * is_simulated
        exposed = exposures * np.abs(self.shares[:, :AROUND])
        is_open = np.array([stratum.timer_change is None for stratum in strata])[:, None, None]
        harmed = (self.calm + self.excess[:, :AROUND])[..., HARMS].clip(0.0, 1.0)
        self.untested = (exposed * is_open).sum(axis=1)
        self._untested_harm = ((exposed * is_open)[..., None] * harmed).sum(axis=1)
        changes = np.array([np.zeros(harms_shape) if one.timer_change is None else one.timer_change for one in strata])
        changes = (harmed + changes[:, None]).clip(0.0, 1.0) - harmed
        self.timer_harm = (exposed[..., None] * changes).sum(axis=1)
        self.excess[:, :AROUND, :, HARMS] += exposures[..., None] * changes

    def _tallies(self, shares: np.ndarray, known: KnownTallies) -> tuple[np.ndarray, np.ndarray]:
        """Return `Tally.rates` of all strata, and their three errors."""
        rates = np.full((*shares.shape, ITEMS.stop), np.nan)
        errors = np.zeros((3, *rates[:, CHANGE, :, HARMS].shape))
        for number, stratum in enumerate(self.strata.all):
            if stratum.samples:
                inputs = stratum.kind, stratum.can_collapse, len(stratum.samples), shares[number].tobytes()
                if stratum not in known or known[stratum][0] != inputs:
                    known[stratum] = inputs, tally(stratum, shares[number], self.plan)
                rates[number], errors[:, number] = known[stratum][1].rates, known[stratum][1][1:]
        rates[list(self.donors), BORROWED] = rates[list(self.donors.values()), BORROWED]
        return rates, errors

    def _means(self, share: Callable[[Sample], np.ndarray | float]) -> np.ndarray:
        """Return the mean over the samples of each stratum; shape (strata, subjects)."""
        nothing = np.zeros(len(self.plan.subjects))
        return np.array([sum(map(share, one.samples), nothing) / max(len(one.samples), 1) for one in self.strata.all])

    @cached_property
    def _batch_harm(self) -> tuple[np.ndarray, np.ndarray]:
        """The strata that add any harm, and what each batch alone would give for them; shape (strata, batches,
        subjects, harms)."""
        harmful = np.flatnonzero(self.excess[..., HARMS].any(axis=(1, 2, 3)))
        batches = self.strata.batch_load_s[:, harmful]
        scale = self.plan.subjects.rates_per_s * len(batches) * self._per_item / self.strata.items
        per_load = np.einsum("cs,kpsh->kpcsh", scale, self.excess[harmful][..., HARMS])
        return harmful, np.einsum("bkpc,kpcsh->kbsh", batches, per_load, optimize=True)

    def timeline_error(self, weights: np.ndarray) -> np.ndarray:
        """Return the half-width that the finite timeline causes in a weighted sum of the strata."""
        if self._is_exact:
            return np.zeros(self.harm.shape[1:])
        harmful, by_batch = self._batch_harm
        sums = np.einsum("kbsh,ks->bsh", by_batch, weights[harmful])
        return np.asarray(student_factor(len(sums) - 1) * sums.std(axis=0, ddof=1) / math.sqrt(len(sums)))

    def record_error(self, weights: np.ndarray) -> np.ndarray:
        """Return the half-width that the finite length of resampled records causes: the spread between resampled
        records of that length, as in a block bootstrap."""
        lengths_s = {
            track.fault.cause: when.length_s
            for track in self.plan.tracks
            if track.fault and isinstance(when := track.fault.when, Recorded) and when.is_resampled
        }
        if not lengths_s:
            return np.zeros(self.harm.shape[1:])
        is_recorded = [any(lengths_s.keys() & one.cause.names for one in own.samples) for own in self.strata.all]
        error = self.timeline_error(weights * np.array(is_recorded)[:, None])
        return np.asarray(error * math.sqrt(self.strata.length_s / min(lengths_s.values())))

    @cached_property
    def never_drawn(self) -> float:
        """The share of time in combinations of faults that the timeline may have missed: three of the longest kind."""
        schedules = (track.fault.when for track in self.plan.tracks if track.fault and track.is_random)
        repairs_s = [when.mean_s for when in schedules if not isinstance(when, Once)]
        return 0.0 if self._is_exact else min(UNSEEN_EVENTS * max(repairs_s, default=0.0) / self.strata.length_s, 1.0)

    def harm_of(self, weights: np.ndarray | None = None) -> Harm:
        """Return the sum of the strata, each with a weight for each subject; by default the whole."""
        is_whole = weights is None
        weights = np.ones(self.harm.shape[:2]) if weights is None else weights
        spread, more, fewer = self.errors * weights[..., None]
        random = np.hypot(np.sqrt((spread**2).sum(axis=0)), self.timeline_error(weights))
        missed = self.never_drawn if is_whole else 0.0
        extrapolated, waiting, of_timers, untested_harm = (
            (weights[..., None] * own).sum(axis=0)
            for own in (self.extrapolated, self.waiting + self.overloaded, np.abs(self.timer_harm), self._untested_harm)
        )
        drift, lasting, unsimulated, untested = (
            (weights * own).sum(axis=0)[:, None] for own in (self.drift, self.lasting, self.unsimulated, self.untested)
        )
        more_harm = waiting + lasting + EXTRAPOLATION_ERROR * extrapolated + untested - untested_harm
        return Harm(
            value=(weights[..., None] * self.harm).sum(axis=0).clip(0.0, 1.0),
            above=np.hypot(random, np.maximum(more.max(axis=0), missed)),
            below=np.hypot(random, fewer.max(axis=0)),
            unsimulated=unsimulated,
            unseen=np.maximum(more.max(axis=0), missed),
            of_record=self.record_error(weights),
            doubt_above=drift + of_timers + more_harm,
            doubt_below=drift + of_timers + extrapolated + untested_harm,
        )


@dataclass(frozen=True)
class Harm:
    """The shares of bad and of failed items, and the terms of their intervals; shape (subjects, harms)."""

    value: np.ndarray
    above: np.ndarray
    below: np.ndarray
    unsimulated: np.ndarray
    """Further simulations narrow this term and the two before it, but not those after it."""
    unseen: np.ndarray
    """The part of `above` that is not the error of observed harm."""
    of_record: np.ndarray
    doubt_above: np.ndarray
    doubt_below: np.ndarray

    @property
    def high(self) -> np.ndarray:
        reach = np.hypot(self.above, self.of_record) + self.unsimulated + self.doubt_above
        return np.asarray(np.minimum(self.value + reach, 1.0))

    @property
    def low(self) -> np.ndarray:
        return np.asarray(np.maximum(self.value - np.hypot(self.below, self.of_record) - self.doubt_below, 0.0))

    @property
    def unobserved(self) -> np.ndarray:
        """The harm that the interval allows for although no excerpt has shown it."""
        return np.asarray(self.unseen + self.unsimulated + self.doubt_above)

    def estimate(self, subject: int, column: int = 0) -> Estimate:
        value, low, high = (float(shares[subject, column]) for shares in (self.value, self.low, self.high))
        return Estimate(value, low, high)


def _donors(strata: Sequence[Stratum]) -> dict[int, int]:
    """Return for strata without a sample the position of a simulated one with the same active faults and length."""
    states = {
        number: (one.kind == "long", one.state) for number, one in enumerate(strata) if one.members and not one.is_pool
    }
    donors = {state: number for number, state in reversed(states.items()) if strata[number].samples}
    return {number: donors[state] for number, state in states.items() if state in donors and not strata[number].samples}
