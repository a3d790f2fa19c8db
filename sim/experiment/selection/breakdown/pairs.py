"""Estimate the breakdown of the same requests in several variants.

Variants with the same open traffic give a request the same number, start time and random draws, and they follow the
same requests. So a step that a change does not affect takes exactly as long in each of them. That does not hold for the
requests at a percentile, which are other ones in each variant.

The samples are nested: a run that follows fewer requests follows a subset. So the weight of a request that all variants
have followed is the largest of its weights.
"""

import math
from collections.abc import Mapping, Sequence
from functools import cached_property, partial, reduce
from typing import NamedTuple

import numpy as np

from sim.experiment.selection.breakdown.population import MOST_BLOCKS, RunSample, Table, block_weights
from sim.kernel.state.codes import OK

LEAST_SAME_STARTS = 0.99
"""Traffic counts as the same if this share of the equally numbered items begins at the same time."""
LEAST_COMMON = 0.5
"""The share of the smallest sample that all variants must have followed."""
LEAST_SINGLE = 0.9
"""The share of the items that must be alone in their request, whose jobs of one flow cannot be told apart."""
FEWEST_IN_TAIL = 20
WIDER_TAILS = (0.999, 0.99, 0.95, 0.9)
"""The quantiles to which a tail is widened, until it has `FEWEST_IN_TAIL` followed items."""
SOURCE_SHIFT = 48


class Identities(NamedTuple):
    """The followed items of a subject in one run: their positions, and numbers that are equal in all variants."""

    positions: np.ndarray
    numbers: np.ndarray


class PairedItems:
    """The followed items that succeed in all variants. Every array of items has them in the same order."""

    def __init__(self, runs: Sequence[Mapping[str, RunSample]], chosen: Sequence[Mapping[str, np.ndarray]]) -> None:
        """For each replication, `runs` has the sample of each variant, and `chosen` the positions of its items."""
        self._runs, self._chosen, self._blocks = runs, chosen, min(len(runs), MOST_BLOCKS)
        self._counts = [len(next(iter(positions.values()))) for positions in chosen]
        self._block = np.repeat(np.arange(len(runs)) % self._blocks, self._counts)
        self._weight = np.max([self._column(variant, "weight") for variant in runs[0]], axis=0).astype(float)

    def __len__(self) -> int:
        return len(self._weight)

    @cached_property
    def _latency_ranks(self) -> list[np.ndarray]:
        """The rank of each item in each variant. The slowest has rank 0, and equally slow items share a rank."""
        return [np.unique(-self._column(variant, "latency_s"), return_inverse=True)[1] for variant in self._runs[0]]

    def _column(self, variant: str, name: str) -> np.ndarray:
        by_run = zip(self._runs, self._chosen, strict=True)
        return np.concatenate([getattr(run[variant].followed, name)[chosen[variant]] for run, chosen in by_run])

    def supported_quantile(self, quantile: float) -> float | None:
        """Return this quantile or the next lower one that has enough items above it; None if there is none."""
        candidates = (quantile, *(wider for wider in WIDER_TAILS if wider < quantile))
        return next((one for one in candidates if round((1.0 - one) * len(self)) >= FEWEST_IN_TAIL), None)

    def tables(self, quantile: float | None) -> dict[str, Table]:
        """Return the rows of each variant, for all items, or for those above a quantile in any variant."""
        weights = np.array([own[self._block] * self._weight for own in block_weights(self._blocks)])
        if quantile is not None:
            for own in weights:
                own *= np.max([_share_in_tail(ranks, own, quantile) for ranks in self._latency_ranks], axis=0)
        totals = weights.sum(axis=1, keepdims=True)
        shares = weights / np.where(totals > 0.0, totals, math.nan)
        return {variant: self._table(variant, shares) for variant in self._runs[0]}

    def _table(self, variant: str, shares: np.ndarray) -> Table:
        """Return the means of a variant's rows. `shares` has the weights of the items for each estimate."""
        labels = list(dict.fromkeys(label for run in self._runs for label in run[variant].totals.labels))
        numbers = {label: number for number, label in enumerate(labels)}
        times_s, calls = np.zeros((len(shares), len(labels))), np.zeros(len(labels))
        shares_by_run = np.split(shares, np.cumsum(self._counts)[:-1], axis=1)
        for run, chosen, run_shares in zip(self._runs, self._chosen, shares_by_run, strict=True):
            followed = run[variant].followed
            rows = np.array([numbers[label] for label in run[variant].totals.labels], np.int64)[followed.entry_label]
            item_shares = np.zeros((len(shares), len(followed.index)))
            item_shares[:, chosen[variant]] = run_shares
            for own_times_s, own_shares in zip(times_s, item_shares, strict=True):
                own_times_s += np.bincount(rows, own_shares.repeat(followed.entries) * followed.entry_s, len(labels))
            calls += np.bincount(rows, item_shares[0].repeat(followed.entries) * followed.entry_calls, len(labels))
        return Table(labels, times_s, calls, int((shares[0] > 0.0).sum()))


def pair_items(samples: Mapping[str, Sequence[RunSample]]) -> PairedItems | None:
    """Return the items that succeed in all variants, or None if the variants do not have the same items."""
    by_replication = {variant: {one.replication: one for one in own} for variant, own in samples.items()}
    shared = sorted(set.intersection(*map(set, by_replication.values())))
    runs = [{variant: own[replication] for variant, own in by_replication.items()} for replication in shared]
    if not runs or any(sample.totals.followed is None for run in runs for sample in run.values()):
        return None
    chosen = [positions for run in runs if (positions := _common_successes(run)) is not None]
    return (PairedItems(runs, chosen) or None) if len(chosen) == len(runs) else None


def _common_successes(run: Mapping[str, RunSample]) -> dict[str, np.ndarray] | None:
    """Return the positions of the same successful items in each variant's sample, or None if the traffic differs."""
    sources = sorted({key.source for sample in run.values() for key in sample.totals.keys if key})
    identities = [own for sample in run.values() if (own := _identities(sample, sources))]
    if len(identities) < len(run):
        return None
    common = reduce(partial(np.intersect1d, assume_unique=True), (own.numbers for own in identities))
    if len(common) < LEAST_COMMON * min(len(own.numbers) for own in identities):
        return None
    positions = dict(zip(run, (own.positions[own.numbers.searchsorted(common)] for own in identities), strict=True))
    starts_s = np.array([sample.followed.started_s[positions[variant]] for variant, sample in run.items()])
    is_same = (starts_s == starts_s[0]).all(axis=0)
    if is_same.sum() < LEAST_SAME_STARTS * len(common):
        return None
    endings = [sample.totals.ending[sample.followed.group[positions[variant]]] for variant, sample in run.items()]
    is_chosen = is_same & (np.array(endings) == OK).all(axis=0)
    return {variant: own[is_chosen] for variant, own in positions.items()}


def _identities(sample: RunSample, sources: Sequence[str]) -> Identities | None:
    """Return a subject's followed items, sorted by their numbers; None if its requests have several items each."""
    followed, totals = sample.followed, sample.totals
    own = np.flatnonzero(sample.is_own_group[followed.group])
    source_of_key = np.array([sources.index(key.source) if key else len(sources) for key in totals.keys], np.int64)
    numbers = source_of_key[totals.key[followed.group[own]]] << SOURCE_SHIFT ^ followed.index[own]
    distinct, first, counts = np.unique(numbers, return_index=True, return_counts=True)
    is_single = counts == 1
    if is_single.sum() < LEAST_SINGLE * len(own):
        return None
    return Identities(own[first[is_single]], distinct[is_single])


def _share_in_tail(ranks: np.ndarray, weights: np.ndarray, quantile: float) -> np.ndarray:
    """Return 1 for the items above a quantile, and 0 for those below. Equally slow items share what is left of the
    tail, so that a constant latency does not put all of them into it."""
    tied = np.bincount(ranks, weights)
    room = (1.0 - quantile) * tied.sum() - (tied.cumsum() - tied)
    return np.asarray(np.clip(room / np.where(tied > 0.0, tied, math.inf), 0.0, 1.0)[ranks])
