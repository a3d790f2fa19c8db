"""The latency histograms of the subjects that claims ask about, by group of periods."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

import numpy as np

from sim.core.compiled.histogram import bin_edges
from sim.engine.observed.period_table import FlowPeriods
from sim.kernel.state.period_tables import MERGED_BINS

EDGES_S = bin_edges()[::MERGED_BINS]
"""The edges of the bins of a period's histogram. The last bin also has all longer times."""
MIDDLES_S = np.append(0.0, (EDGES_S[1:-1] + EDGES_S[2:]) / 2.0)
BINS = len(MIDDLES_S)


def first_bin_from(times_s: np.ndarray) -> np.ndarray:
    """Return the first bin whose items count as taking at least each time."""
    return MIDDLES_S.searchsorted(times_s)


class Histograms(NamedTuple):
    """The occupied bins of the successful items, as arrays of shape (entries,). A group is a period, or a part."""

    group: np.ndarray
    subject: np.ndarray
    bin: np.ndarray
    items: np.ndarray

    @classmethod
    def of(cls, table: FlowPeriods, series: Mapping[int, Sequence[int]]) -> Histograms:
        """Return the histograms of each period for some subjects, each with the positions of its series."""
        found = [NO_LATENCIES]
        for subject, own in series.items():
            cells = table.cells_of(own, np.ones(len(table.lengths_s), bool))
            entries, periods = table.bins_of(cells), np.repeat(table.period[cells], np.diff(table.first_bin)[cells])
            found.append(cls(periods, np.full(len(periods), subject), table.bins[entries], table.bin_counts[entries]))
        return cls(*map(np.concatenate, zip(*found, strict=True)))

    def regrouped(self, groups: np.ndarray, kept: range) -> Histograms:
        """Merge the groups into new ones, and return those of a range, numbered from 0."""
        new = groups[self.group] - kept.start
        is_kept = (new >= 0) & (new < len(kept))
        shape = len(kept), int(self.subject.max(initial=0)) + 1, BINS
        cells = np.ravel_multi_index((new[is_kept], self.subject[is_kept], self.bin[is_kept]), shape)
        occupied, which = np.unique(cells, return_inverse=True)
        group, subject, bins = np.unravel_index(occupied, shape)
        return Histograms(group, subject, bins, np.bincount(which, self.items[is_kept]))

    def slow_counts(self, shape: tuple[int, ...], first_bins: np.ndarray) -> np.ndarray:
        """Return the items from each subject's first bin on; shape (groups, subjects)."""
        counts = np.zeros(shape)
        np.add.at(counts, (self.group, self.subject), self.items * (self.bin >= first_bins[self.subject]))
        return counts


NO_LATENCIES = Histograms(*np.zeros((4, 0), int))
