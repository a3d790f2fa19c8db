"""Estimate the breakdown of one subject in one variant.

A run counts every request of a flow, with its outcome and, if it succeeds, its latency. It follows only a sample. So
the sample says how the time of each latency class is divided, and the exact counts say how much time each class has.
This is post-stratification. It makes the rows add up to the measured latency, and not just to that of the sample.
"""

import math
from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from sim.core.compiled.histogram import BINS, bin_middles
from sim.engine.observed.path_totals import ENDINGS, FollowedItems, PathTotals
from sim.engine.observed.run import Scope
from sim.experiment.selection.breakdown.cohorts import SLOWEST_SHARE, Cohort
from sim.kernel.paths.tables import BINS_PER_CLASS, LATENCY_CLASSES
from sim.kernel.state.codes import OK
from sim.model.reporting.waits import Wait

MOST_BLOCKS = 10
"""For the intervals, the runs are divided into at most this many blocks."""
NEIGHBOURS = 3
"""A latency class without a sample is assumed to be like the nearest one within so many classes."""
SAMPLES_AT_PERCENTILE = 20
NOT_TRACED = Wait("not traced")
UNTRACED_FAILURES = [Wait("not traced", ending) for ending in ENDINGS]
NEVER_SENT = Wait("never sent, because the user was still waiting")


class RunSample(NamedTuple):
    """One subject in one run. Without an `exact` scope, all of its items must have been followed."""

    totals: PathTotals
    is_own_key: Sequence[bool]
    exact: Scope | None
    replication: int

    @property
    def followed(self) -> FollowedItems:
        assert self.totals.followed is not None
        return self.totals.followed

    @property
    def is_own_group(self) -> np.ndarray:
        return np.asarray(np.array(self.is_own_key, bool)[self.totals.key])


class Table(NamedTuple):
    """The rows of one variant."""

    labels: Sequence[Wait]
    estimates: np.ndarray
    """Seconds per item, or shares of failures, for each of `block_weights`; shape (estimates, labels)."""
    calls: np.ndarray
    """For each label, the calls per item whose time it sums; nan if that is unknown."""
    sample_size: int


def block_weights(blocks: int) -> list[np.ndarray]:
    """Return the weights of the blocks of runs for the estimate from all, and for those that leave out one each."""
    return [np.ones(blocks), *(1.0 - np.eye(blocks) if blocks > 1 else ())]


class Strata(NamedTuple):
    """All items of some runs, in sets of equal latency. The group of a set is -1 if the sample has none like it."""

    latency_s: np.ndarray
    items: np.ndarray
    group: np.ndarray
    is_ok: np.ndarray


class Population:
    """The first axis of each array is the block of runs. Methods take a weight of 1 or 0 for each block."""

    def __init__(self, samples: Sequence[RunSample]) -> None:
        self.samples = samples
        self.blocks = blocks = min(len(samples), MOST_BLOCKS)
        own_labels = (label for sample in samples for label in sample.totals.labels)
        self.labels = list(dict.fromkeys([NOT_TRACED, NEVER_SENT, *UNTRACED_FAILURES, *own_labels]))
        self._numbers = {label: number for number, label in enumerate(self.labels)}
        codes = np.concatenate([_group_codes(one.totals)[one.is_own_group] for one in samples])
        self._codes = np.array(sorted(set(codes.tolist())), codes.dtype)  # `np.unique` would import `numpy.ma`
        self._ending, self._class = np.divmod(self._codes, LATENCY_CLASSES)
        self._items, self._samples = np.zeros((2, blocks, len(self._codes)))
        self._seconds, self._failures = np.zeros((2, blocks, len(self._codes), len(self.labels)))
        self._calls = np.zeros((len(self._codes), len(self.labels)))
        self._endings = np.zeros((blocks, len(ENDINGS)))
        self._never_sent, self._ok_total_s = np.zeros((2, blocks))
        histogram = np.zeros((blocks, BINS))
        for position, sample in enumerate(samples):
            self._add_sample(position % blocks, sample)
            if sample.exact:
                self._add_counts(position % blocks, sample.exact)
                np.add.at(histogram[position % blocks], sample.exact.latency.bins, sample.exact.latency.bin_counts)
        self._bins = np.flatnonzero(histogram.any(axis=0))
        self._histogram = histogram[:, self._bins]

    def _add_sample(self, block: int, sample: RunSample) -> None:
        totals, is_own = sample.totals, sample.is_own_group
        groups = self._codes.searchsorted(_group_codes(totals))
        np.add.at(self._items[block], groups[is_own], totals.items[is_own])
        np.add.at(self._samples[block], groups[is_own], totals.samples[is_own])
        if sample.exact is None:
            np.add.at(self._endings[block], totals.ending[is_own], totals.items[is_own])
        labels = np.array([self._numbers[label] for label in totals.labels], np.int64)
        for amounts, is_of_kind in ((self._seconds, ~totals.is_failure), (self._failures, totals.is_failure)):
            entries = is_of_kind & is_own[totals.entry_group]
            cells = groups[totals.entry_group[entries]], labels[totals.entry_label[entries]]
            np.add.at(amounts[block], cells, totals.amount[entries])
            np.add.at(self._calls, cells, math.nan if totals.calls is None else totals.calls[entries])

    def _add_counts(self, block: int, scope: Scope) -> None:
        counts = scope.cohort.outcomes | {"unfinished": scope.cohort.unfinished}
        self._endings[block] += [counts.get(ending, 0) for ending in ENDINGS]
        self._never_sent[block] += round(scope.unasked)
        self._ok_total_s[block] += scope.latency.count * scope.latency.mean_s if scope.latency.count else 0.0

    @property
    def is_followed_in_full(self) -> bool:
        return bool(self._samples.sum() >= self._endings.sum())

    @property
    def has_failures(self) -> bool:
        return bool(self._endings.sum() > self._endings[:, OK].sum())

    def table(self, cohort: Cohort | None) -> Table:
        """Return the times of a cohort, or for None the shares of the failures."""
        all_weights = block_weights(self.blocks)
        if cohort is None:
            shares, no_calls = (
                np.array(list(map(self.failure_shares, all_weights))),
                np.full(len(self.labels), math.nan),
            )
            return Table(self.labels, shares, no_calls, self.sample_size(Cohort("failed")))
        times_s = np.array([self.times_s(cohort, weights) for weights in all_weights])
        return Table(self.labels, times_s, self._calls_per_item(cohort), self.sample_size(cohort))

    def _calls_per_item(self, cohort: Cohort) -> np.ndarray:
        sampled_s = self._seconds.sum(axis=(0, 2))
        scales = _ratio(self._time_by_group_s(cohort, np.ones(self.blocks), sampled_s)[:-1], sampled_s)
        return np.asarray(scales @ self._calls / (scales @ self._items.sum(axis=0) or math.nan))

    def failure_shares(self, weights: np.ndarray) -> np.ndarray:
        """Return the share of all items that failed, for each label; nan without any item."""
        endings, failures = weights @ self._endings, np.tensordot(weights, self._failures, 1)
        counts = np.zeros(len(self.labels))
        counts[self._numbers[NEVER_SENT]] = weights @ self._never_sent
        for ending in (ending for ending in np.flatnonzero(endings) if ending != OK):
            traced = failures[self._ending == ending].sum(axis=0)
            traced[self._numbers[UNTRACED_FAILURES[ending]]] = 0.0 if traced.any() else 1.0
            counts += endings[ending] * traced / traced.sum()
        return np.asarray(counts / ((endings.sum() + weights @ self._never_sent) or math.nan))

    def times_s(self, cohort: Cohort, weights: np.ndarray) -> np.ndarray:
        """Return the seconds per item for each label; nan if the cohort is empty, or the percentile is infinite."""
        seconds = np.tensordot(weights, self._seconds, 1)
        *by_group_s, untraced_s = self._time_by_group_s(cohort, weights, seconds.sum(axis=1))
        times_s: np.ndarray = _ratio(np.array(by_group_s), seconds.sum(axis=1)) @ seconds
        times_s[self._numbers[NOT_TRACED]] = untraced_s
        return np.full_like(times_s, math.nan) if math.isnan(untraced_s) else times_s

    def success_quantile_s(self, quantile: float) -> float:
        """Return a quantile of the successful items alone; nan without any."""
        counts = self._histogram.sum(axis=0).cumsum()
        return float(bin_middles()[self._bins[counts.searchsorted(quantile * counts[-1])]]) if len(counts) else math.nan

    def sample_size(self, cohort: Cohort) -> int:
        """Return the number of followed items on which the rows of a cohort rest."""
        samples = self._samples.sum(axis=0)
        if cohort.name == "failed":
            return int(samples[self._ending != OK].sum())
        by_group_s = self._time_by_group_s(cohort, np.ones(self.blocks), self._seconds.sum(axis=(0, 2)))
        return int(samples[by_group_s[:-1] > 0.0].sum())

    def _time_by_group_s(self, cohort: Cohort, weights: np.ndarray, sampled_s: np.ndarray) -> np.ndarray:
        """Divide the latency of a cohort among the groups of the sample. The last element is what none stands for."""
        strata = self._strata(weights, sampled_s)
        if cohort.quantile is not None:
            return self._around_percentile(cohort.quantile, strata, weights)
        latency_s, counts = strata.latency_s.copy(), _cohort_counts(cohort, strata)
        if len(self._bins) and (binned_s := (latency_s * strata.items)[strata.is_ok].sum()):
            latency_s[strata.is_ok] *= weights @ self._ok_total_s / binned_s  # the mean is more exact than its bins
        by_group_s = np.zeros(len(self._codes) + 1)
        np.add.at(by_group_s, strata.group, counts * latency_s)
        return np.asarray(by_group_s / (counts.sum() or math.nan))

    def _strata(self, weights: np.ndarray, sampled_s: np.ndarray) -> Strata:
        items = weights @ self._items
        by_ending = np.bincount(self._ending, items, len(ENDINGS))
        counts = items * _ratio(weights @ self._endings, by_ending)[self._ending]
        sampled = Strata(_ratio(sampled_s, items), counts, np.arange(len(items)), self._ending == OK)
        if not len(self._bins):
            return sampled
        groups = self._nearest_groups(np.flatnonzero(sampled.is_ok & (items > 0.0)))[self._bins // BINS_PER_CLASS]
        exact = bin_middles()[self._bins], weights @ self._histogram, groups, np.ones(len(groups), bool)
        return Strata(*(np.append(ok, own[~sampled.is_ok]) for ok, own in zip(exact, sampled, strict=True)))

    def _nearest_groups(self, candidates: np.ndarray) -> np.ndarray:
        """Return the group that stands for each latency class, or -1."""
        if not len(candidates):
            return np.full(LATENCY_CLASSES, -1)
        distances = abs(np.arange(LATENCY_CLASSES)[:, None] - self._class[candidates])
        return np.where(distances.min(axis=1) <= NEIGHBOURS, candidates[distances.argmin(axis=1)], -1)

    def _around_percentile(self, quantile: float, strata: Strata, weights: np.ndarray) -> np.ndarray:
        """Divide a percentile like the time of the items near it. As in claims, failures rank as infinitely slow."""
        rank = max(math.ceil(quantile * (weights @ (self._endings.sum(axis=1) + self._never_sent)) - 1e-9), 1)
        position = int(strata.items[strata.is_ok].cumsum().searchsorted(rank - 1e-6))
        shares = np.zeros(len(self._codes) + 1)
        if position == strata.is_ok.sum():
            return shares + math.nan
        group = strata.group[position]
        shares[group] = 1.0
        if group >= 0 and self._samples[:, group].sum() < SAMPLES_AT_PERCENTILE:
            is_near = (self._ending == OK) & (abs(self._class - self._class[group]) <= 1)
            shares[:-1] = is_near * (weights @ self._items)
        return np.asarray(strata.latency_s[position] * shares / shares.sum())


def _group_codes(totals: PathTotals) -> np.ndarray:
    return np.asarray(totals.ending * LATENCY_CLASSES + totals.latency_class)


def _ratio(numerator: np.ndarray, denominator: np.ndarray) -> np.ndarray:
    """Divide, with 0 where the denominator is 0."""
    return np.asarray(np.divide(numerator, denominator, out=np.zeros(len(numerator)), where=denominator > 0.0))


def _cohort_counts(cohort: Cohort, strata: Strata) -> np.ndarray:
    if cohort.name == "all":
        return strata.items
    if cohort.name != "slowest":
        return np.asarray(strata.items * (strata.is_ok == (cohort.name == "successful")))
    order = np.argsort(-strata.latency_s, kind="stable")
    counts = np.zeros(len(order))
    counts[order] = np.diff(np.minimum(strata.items[order].cumsum(), SLOWEST_SHARE * strata.items.sum()), prepend=0.0)
    return counts
