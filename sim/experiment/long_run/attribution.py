"""Divide the harm of the strata among its causes.

Harm during several faults belongs to each of them as far as it does that harm alone.
Only the rest is due to their overlap.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping

import numpy as np

from sim.experiment.long_run.budget import Cause
from sim.experiment.long_run.estimator import Totals
from sim.experiment.long_run.segments import AROUND
from sim.experiment.long_run.strata import Sample
from sim.experiment.long_run.subjects import BAD
from sim.experiment.long_run.tallies import sample_weights
from sim.model import Once, Recorded

NOTABLE_EPISODE = 0.02
"""A kind of overlap is not counted as an episode if each costs less than this share of those that do most of the harm.
Otherwise the many losses of two members of five would dilute the few losses of a quorum."""


def cause_weights(totals: Totals) -> dict[Cause, np.ndarray]:
    """Return the share of each stratum's harm that belongs to each cause; shape (strata, subjects)."""
    found: dict[Cause, np.ndarray] = {}
    alone = _rates_alone(totals)
    causes = {track.kind: Cause((track.fault.cause,)) for track in totals.plan.tracks if track.fault}
    for number, stratum in enumerate(totals.strata.all):
        samples = stratum.samples or totals.strata.all[totals.donors.get(number, number)].samples
        if not samples:
            continue
        nearest = sample_weights(samples)[:, None]
        harms = nearest * np.array([sample.weights @ sample.counts[..., BAD] for sample in samples])
        harms = np.where(harms.any(axis=0), harms, nearest)
        for sample, share in zip(samples, harms / harms.sum(axis=0), strict=True):
            rest = np.ones(len(share))
            for kind, part in _parts_of_single_faults(sample, alone, totals.calm[:, BAD]):
                found.setdefault(causes[kind], np.zeros(totals.harm.shape[:2]))[number] += share * part
                rest -= part
            found.setdefault(sample.cause, np.zeros(totals.harm.shape[:2]))[number] += share * rest.round(9)
    return found


def episodes_per_s(totals: Totals, weights: Mapping[Cause, np.ndarray], subject: int) -> dict[Cause, float]:
    """Return how often each entry of `failures` and `rollouts` begins, and each overlap that harms a subject.

    The targets of an entry count as one episode if they share a schedule or a record.
    """
    found: dict[Cause, float] = defaultdict(float)
    for track in totals.plan.tracks:
        if fault := track.fault:
            cause, when = Cause((fault.cause,)), fault.when
            is_shared = isinstance(when, Once) or (isinstance(when, Recorded) and when.hits_all_targets)
            found[cause] = track.rate_per_s if is_shared else found[cause] + track.rate_per_s
    counts = np.array([one.count if one.members and not one.members.is_repair[0] else 0 for one in totals.strata.all])
    for cause in (cause for cause in weights if cause.is_overlap):
        harms = (weights[cause][:, subject] * totals.harm[:, subject, 0]).clip(0.0) * (counts > 0)
        if harms.any():
            per_episode = harms / np.maximum(counts, 1)
            is_notable = per_episode > NOTABLE_EPISODE * np.average(per_episode, weights=harms)
            found[cause] = float(counts[is_notable].sum()) / totals.strata.length_s
    return dict(found)


def _rates_alone(totals: Totals) -> dict[str, np.ndarray]:
    """Return for each kind of fault the bad items that it adds per expected item, while no other fault is active."""
    strata_of: dict[str, list[int]] = {}
    for number, stratum in enumerate(totals.strata.all):
        if stratum.samples and not stratum.is_pool and len(kinds := stratum.samples[0].kinds) == 1:
            strata_of.setdefault(kinds[0], []).append(number)
    added = (totals.shares * totals.excess[..., BAD]).sum(axis=1)
    during = totals.shares[:, :AROUND].sum(axis=1)
    return {kind: _ratio(added[own].sum(axis=0), during[own].sum(axis=0)) for kind, own in strata_of.items()}


def _parts_of_single_faults(
    sample: Sample, alone: Mapping[str, np.ndarray], calm: np.ndarray
) -> Iterator[tuple[str, np.ndarray]]:
    """Yield the share of an overlap's harm that each of its faults explains. Faults that each suffice share it."""
    known = [kind for kind in sample.kinds if kind in alone]
    if len(sample.kinds) < 2 or not known:
        return
    added = sample.weights @ (sample.counts[..., BAD] - calm * sample.load)
    rate = _ratio(added, sample.weights[:AROUND] @ sample.load[:AROUND])
    whole = np.maximum(rate, sum(alone[kind] for kind in known))
    for kind in known:
        yield kind, _ratio(alone[kind], whole)


def _ratio(items: np.ndarray, total: np.ndarray) -> np.ndarray:
    return np.asarray(np.divide(np.maximum(items, 0.0), total, out=np.zeros(len(total)), where=total > 0.0))
