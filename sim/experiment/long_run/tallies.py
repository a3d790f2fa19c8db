"""Estimate the failure rates of one stratum from its samples.

Each part of a stratum has a ratio estimator. Its error is the larger of the spread between the samples and the
counting error of the items.
"""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from sim.core.statistics.means import student_factor
from sim.engine.observed.random_outages import UNSEEN_EVENTS, RandomOutages, unseen_share
from sim.experiment.long_run.plan import Plan
from sim.experiment.long_run.segments import AROUND, CHANGE, STEADY
from sim.experiment.long_run.strata import Sample, Stratum
from sim.experiment.long_run.subjects import BAD, HARMS, ITEMS, OFFERED
from sim.model import Once

NORMAL_FACTOR = 1.96


class Tally(NamedTuple):
    """The estimate of one stratum. Errors are in items per expected item, with shape (subjects, harms)."""

    rates: np.ndarray
    """The offered, bad and failed items per expected item; shape (parts, subjects, 3), nan where none was observed."""
    spread: np.ndarray
    unseen_more: np.ndarray
    """The harm of three further failures, in the part that was observed least."""
    unseen_fewer: np.ndarray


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
    counts = np.array([sample.counts[..., ITEMS] for sample in samples])
    # Where faults cannot change the number of items, dividing by that number removes the noise of the arrivals.
    bases = np.where(plan.subjects.is_open, counts[..., OFFERED], [sample.load for sample in samples])
    nearest = sample_weights(samples)
    weights = (nearest[:, None] * [sample.weights for sample in samples])[..., None]
    total_base = (weights * bases).sum(axis=0)
    weights = np.divide(weights, total_base, out=np.zeros(bases.shape), where=total_base > 0.0)[..., None]
    rates = (weights * counts).sum(axis=0)

    if len(samples) == 1:
        between = _spread_of_one(stratum, rates[..., HARMS], shares, plan)
    else:
        residuals = counts[..., HARMS] - rates[..., HARMS] * bases[..., None]
        residuals = (residuals * weights * shares[..., None]).sum(axis=1)
        between = _spread_of_many([sample.position for sample in samples], residuals, nearest)
        if plan.ages.aimed_s:  # the samples are systematic in both orders, and each order overstates their spread
            between = np.minimum(between, _spread_of_many([sample.phase for sample in samples], residuals, nearest))
    items = (shares * rates[..., OFFERED])[..., None]
    counting, more, fewer = _counting_errors(counts.sum(axis=0), items)
    whole = items.sum(axis=0)
    more = np.maximum(more, whole * _unseen_outages(stratum, plan))
    if stratum.can_collapse:  # the trials are its outages, any of which may end in overload
        spared = ((shares[..., None] * (rates[..., :BAD] - rates[..., HARMS]))[:AROUND]).sum(axis=0)
        more = np.maximum(more, spared * min(UNSEEN_EVENTS / len(samples), 1.0))
    spread = np.minimum(np.maximum(between, counting), whole)
    return Tally(np.where(total_base[..., None] > 0.0, rates, np.nan), spread, more, fewer)


def _counting_errors(counts: np.ndarray, items: np.ndarray) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
    """Return the binomial half-width, `Tally.unseen_more` and `unseen_fewer`. The `counts` of each part stand for its
    `items`."""
    offered, harmed = counts[..., :BAD], counts[..., HARMS]
    item_weight = items / np.maximum(offered, 1.0)
    variance = item_weight**2 * harmed * np.abs(1.0 - harmed / np.maximum(offered, 1.0))
    # The parts without any harm are one experiment, which bounds the rate of rare failures in all of them.
    is_harmless = harmed == 0.0
    harmless_weight = (items * is_harmless).sum(axis=0) / np.maximum((offered * is_harmless).sum(axis=0), 1.0)
    item_weight = np.where(is_harmless, harmless_weight, item_weight)
    more, fewer = (item_weight * np.clip(others, 0.0, UNSEEN_EVENTS) for others in (offered - harmed, harmed))
    return NORMAL_FACTOR * np.sqrt(variance.sum(axis=0)), more.max(axis=0), fewer.max(axis=0)


def _unseen_outages(stratum: Stratum, plan: Plan) -> float:
    """Return the share of a stratum's items that may fail unseen where the trials are not its items, but outages: the
    unlike segments of a pool, and the faults that are not on the timeline."""
    if stratum.is_pool:
        return min(UNSEEN_EVENTS / len(stratum.samples), 1.0)
    if stratum.kind != "calm":
        return 0.0
    schedules = (track.fault.when for track in plan.excerpts.background if track.fault)
    outages = [RandomOutages(when.per_s, when.mean_s) for when in schedules if not isinstance(when, Once)]
    all_traffic = sum(float(sample.load[CHANGE, 0]) for sample in stratum.samples)
    return unseen_share(outages, all_traffic / plan.subjects.rates_per_s[:, 0].sum())


def _spread_of_one(stratum: Stratum, harms: np.ndarray, shares: np.ndarray, plan: Plan) -> np.ndarray:
    """Return the error of a single sample: all its harm, except for a steady rate that no other segment can change."""
    if stratum.kind == "long" and not (stratum.has_several_targets or plan.loads.varies):
        harms = np.array([np.abs(harms[CHANGE] - harms[STEADY]), np.zeros(harms.shape[1:]), harms[AROUND]])
    return np.asarray((shares[..., None] * harms).sum(axis=0))


def _spread_of_many(positions: Sequence[float], residuals: np.ndarray, nearest: np.ndarray) -> np.ndarray:
    """Return the half-width from the differences between neighbouring samples, as for a systematic sample."""
    order = np.argsort(positions, kind="stable")
    variance = (np.diff((residuals / nearest[:, None, None])[order], axis=0) ** 2).mean(axis=0) / 2.0
    return np.asarray(student_factor(len(positions) - 1) * np.sqrt(variance * (nearest**2).sum()))
