"""Estimate the failure rate of each stratum from its samples, and add the strata up.

Each part of a stratum has a ratio estimator. Its error is the larger of the spread between the samples and the
counting error of the items. Three more terms widen the interval of the sum: three further failures in the part that
was observed least, all the time that was not simulated, and the spread between the batches of the timeline.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple

import numpy as np

from sim.core.statistics.means import CONFIDENCE, student_factor
from sim.experiment._long_run.budget import MONTH_S
from sim.experiment._long_run.plan import Plan
from sim.experiment._long_run.segments import AROUND, CHANGE, STEADY
from sim.experiment._long_run.strata import Sample, Strata, Stratum
from sim.experiment._long_run.subjects import BAD, HARMS, LATENCY, OFFERED
from sim.model import Once, Recorded

UNSEEN = -math.log(1.0 - CONFIDENCE)
"""The expected number of events that may hide behind none: the rule of three."""
BORROWED = slice(STEADY, AROUND + 1)
"""The parts that depend on the active faults, and not on the change that has led to them."""
NORMAL_FACTOR = 1.96
EXTRAPOLATION_ERROR = 0.5
"""Harm that is extrapolated to longer outages may be larger by this share, and may also not occur at all."""


class Tally(NamedTuple):
    """The estimate of one stratum. Errors are in items per expected item, with shape (subjects, harms)."""

    rates: np.ndarray
    """The offered, bad and failed items per expected item; shape (parts, subjects, 3), nan where none was observed."""
    spread: np.ndarray
    unseen_more: np.ndarray
    unseen_fewer: np.ndarray


KnownTallies = dict[Stratum, tuple[object, Tally]]
"""The latest tally of each stratum, after the inputs for which it is valid."""


def sample_weights(samples: Sequence[Sample]) -> np.ndarray:
    """Return the share of all positions that is nearest to each sample."""
    positions = np.array([sample.position for sample in samples])
    order = np.argsort(positions, kind="stable")
    weights = np.empty(len(samples))
    weights[order] = np.diff([0.0, *(positions[order][:-1] + positions[order][1:]) / 2.0, 1.0])
    return weights


def tally(stratum: Stratum, shares: np.ndarray, plan: Plan) -> Tally:
    """Estimate a stratum that has samples. `shares` are those of its parts in all items; shape (parts, subjects)."""
    samples, shares = stratum.samples, np.abs(shares)
    counts = np.array([sample.counts[..., :LATENCY] for sample in samples])
    # Where faults cannot change the number of items, dividing by that number removes the noise of the arrivals.
    bases = np.where(plan.subjects.is_open, counts[..., OFFERED], [sample.load for sample in samples])
    nearest = sample_weights(samples)
    weights = (nearest[:, None] * [sample.weights for sample in samples])[..., None]
    total_base = (weights * bases).sum(axis=0)
    inverse_base = np.divide(1.0, total_base, out=np.zeros(total_base.shape), where=total_base > 0.0)
    rates = (weights[..., None] * counts).sum(axis=0) * inverse_base[..., None]

    if len(samples) == 1:
        between = _spread_of_one(stratum, rates[..., HARMS], shares, plan)
    else:
        residuals = (counts[..., HARMS] - rates[..., HARMS] * bases[..., None]) * (weights * shares * inverse_base)[
            ..., None
        ]
        between = _spread_of_many(samples, residuals.sum(axis=1), nearest)
    offered, harmed = counts[..., :BAD].sum(axis=0), counts[..., HARMS].sum(axis=0)
    item_weight = (shares * rates[..., OFFERED])[..., None] / np.maximum(offered, 1.0)
    counting = NORMAL_FACTOR * np.sqrt(
        (item_weight**2 * harmed * np.abs(1.0 - harmed / np.maximum(offered, 1.0))).sum(axis=0)
    )
    # The parts without any harm are one experiment, which bounds the rate of rare failures in all of them.
    is_harmless = harmed == 0.0
    pooled_weight = (item_weight * offered * is_harmless).sum(axis=0) / np.maximum(
        (offered * is_harmless).sum(axis=0), 1.0
    )
    item_weight = np.where(is_harmless, pooled_weight, item_weight)
    more, fewer = ((item_weight * np.clip(others, 0.0, UNSEEN)).max(axis=0) for others in (offered - harmed, harmed))
    whole = (shares * rates[..., OFFERED]).sum(axis=0)[:, None]
    if stratum.is_pool:  # its segments differ, so they are the trials, and not their items
        more = np.maximum(more, whole * min(UNSEEN / len(samples), 1.0))
    spread = np.minimum(np.maximum(between, counting), whole)
    return Tally(np.where(total_base[..., None] > 0.0, rates, np.nan), spread, more, fewer)


def _spread_of_one(stratum: Stratum, harms: np.ndarray, shares: np.ndarray, plan: Plan) -> np.ndarray:
    """Return the error of a single sample: all its harm, except for a steady rate that no other segment can change."""
    if stratum.kind == "long" and not (stratum.has_several_targets or plan.loads.varies):
        harms = np.array([np.abs(harms[CHANGE] - harms[STEADY]), np.zeros(harms.shape[1:]), harms[AROUND]])
    return np.asarray((shares[..., None] * harms).sum(axis=0))


def _spread_of_many(samples: Sequence[Sample], residuals: np.ndarray, nearest: np.ndarray) -> np.ndarray:
    """Return the half-width from the differences between neighbouring samples, as for a systematic sample."""
    order = np.argsort([sample.position for sample in samples], kind="stable")
    variance = (np.diff((residuals / nearest[:, None, None])[order], axis=0) ** 2).mean(axis=0) / 2.0
    return np.asarray(student_factor(len(samples) - 1) * np.sqrt(variance * (nearest**2).sum()))


class Totals:
    """The sum of all strata. Unless stated otherwise, arrays are shares of each subject's items, by stratum."""

    def __init__(self, strata: Strata, plan: Plan, known: KnownTallies, *, is_exact: bool) -> None:
        """With `is_exact`, the timeline is the whole subject, and adds no error."""
        self.strata, self.plan, self._is_exact = strata, plan, is_exact
        self.shares = strata.shares()
        self.donors = donors = _donors(strata.all)
        pooled_shares = self.shares.copy()
        np.add.at(pooled_shares[:, BORROWED], list(donors.values()), self.shares[list(donors), BORROWED])

        rates = np.full((*self.shares.shape, LATENCY), np.nan)
        self.errors = np.zeros((3, len(strata.all), len(plan.subjects), 2))
        """`Tally.spread`, `unseen_more` and `unseen_fewer` of each stratum."""
        for number, stratum in enumerate(strata.all):
            if stratum.samples:
                version = stratum.kind, len(stratum.samples), pooled_shares[number].tobytes()
                if stratum not in known or known[stratum][0] != version:
                    known[stratum] = version, tally(stratum, pooled_shares[number], plan)
                rates[number], self.errors[:, number] = known[stratum][1].rates, known[stratum][1][1:]
        rates[list(donors), BORROWED] = rates[list(donors.values()), BORROWED]

        self.unsimulated = np.where(np.isnan(rates[..., OFFERED]), np.abs(self.shares), 0.0).sum(axis=1)
        self.calm = np.where(np.isnan(rates[0, CHANGE]), [1.0, 0.0, 0.0], rates[0, CHANGE])
        """The offered, bad and failed items per expected item without faults; shape (subjects, 3)."""
        self.excess = np.nan_to_num(rates - self.calm)
        """What each part of each stratum adds to `calm`; shape (strata, parts, subjects, 3)."""
        growths = np.array([stratum.growth or 1.0 for stratum in strata.all])
        grown = (growths - 1.0)[:, None, None] * np.maximum(self.excess[:, AROUND, :, HARMS], 0.0)
        self.excess[:, AROUND, :, HARMS] += grown
        added = (self.shares[..., None] * self.excess).sum(axis=1)
        self.offered = self.calm[:, OFFERED] + added[..., OFFERED].sum(axis=0)
        """The items of each subject per expected item."""
        self._per_item = np.divide(1.0, self.offered, out=np.zeros(len(self.offered)), where=self.offered > 0.0)
        self.errors *= self._per_item[:, None]
        self.harm = added[..., HARMS] * self._per_item[:, None]
        """The share that each stratum makes bad and makes fail; shape (strata, subjects, harms)."""
        self.harm[0] = self.calm[:, HARMS] * self._per_item[:, None]
        self.extrapolated = (self.shares[:, AROUND] * self._per_item)[..., None] * grown
        self.unsettled = pooled_shares[:, STEADY] * [self._mean(one, "unsettled") for one in strata.all]
        # A system that does not recover is taken to be restarted by hand within a month.
        months = (min(stratum.count / strata.length_s * MONTH_S, 1.0) for stratum in strata.all)
        self.lasting = np.array(
            [self._mean(one, "lasting") * part for one, part in zip(strata.all, months, strict=True)]
        )

    def _mean(self, stratum: Stratum, name: str) -> np.ndarray:
        total = sum((getattr(sample, name) for sample in stratum.samples), np.zeros(len(self.plan.subjects)))
        return np.asarray(total / max(len(stratum.samples), 1))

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
        return 0.0 if self._is_exact else min(UNSEEN * max(repairs_s, default=0.0) / self.strata.length_s, 1.0)

    def harm_of(self, weights: np.ndarray | None = None) -> Harm:
        """Return the sum of the strata, each with a weight for each subject; by default the whole."""
        is_whole = weights is None
        weights = np.ones(self.harm.shape[:2]) if weights is None else weights
        spread, more, fewer = self.errors * weights[..., None]
        random = np.hypot(np.sqrt((spread**2).sum(axis=0)), self.timeline_error(weights))
        missed = self.never_drawn if is_whole else 0.0
        extrapolated = (weights[..., None] * self.extrapolated).sum(axis=0)
        unsettled, lasting, unsimulated = (
            (weights * own).sum(axis=0)[:, None] for own in (self.unsettled, self.lasting, self.unsimulated)
        )
        return Harm(
            value=(weights[..., None] * self.harm).sum(axis=0).clip(0.0, 1.0),
            above=np.hypot(random, np.maximum(more.max(axis=0), missed)),
            below=np.hypot(random, fewer.max(axis=0)),
            unsimulated=unsimulated,
            of_record=self.record_error(weights),
            doubt_above=unsettled + lasting + EXTRAPOLATION_ERROR * extrapolated,
            doubt_below=unsettled + extrapolated,
        )


@dataclass(frozen=True)
class Harm:
    """The shares of bad and of failed items, and the terms of their intervals; shape (subjects, harms)."""

    value: np.ndarray
    above: np.ndarray
    below: np.ndarray
    unsimulated: np.ndarray
    """Further simulations narrow this term and the two before it, but not those after it."""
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


def _donors(strata: Sequence[Stratum]) -> dict[int, int]:
    """Return for strata without a sample the position of a simulated one with the same active faults and length."""
    states = {
        number: (one.kind == "long", int(one.members.state[0]))
        for number, one in enumerate(strata)
        if one.members and not one.is_pool
    }
    donors = {state: number for number, state in reversed(states.items()) if strata[number].samples}
    return {number: donors[state] for number, state in states.items() if state in donors and not strata[number].samples}
