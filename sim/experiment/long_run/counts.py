"""The items of each subject in the periods of a simulated excerpt."""

from dataclasses import dataclass
from functools import cached_property

import numpy as np

from sim.engine.observed.backlog_growth import GROWTH, MIN_GROWTH
from sim.engine.observed.run import Run
from sim.experiment.long_run.excerpts import Excerpt
from sim.experiment.long_run.latencies import NO_LATENCIES, Histograms
from sim.experiment.long_run.plan import Plan
from sim.experiment.long_run.subjects import COLUMNS, LATENCY


@dataclass(frozen=True, eq=False)
class PeriodCounts:
    """A run's periods, each with the items that began in it."""

    run: Run
    middles_s: np.ndarray
    counts: np.ndarray
    """Shape (periods, subjects, `COLUMNS`)."""
    load: np.ndarray
    """The items that would be expected without faults; shape (periods, subjects)."""
    latencies: Histograms

    @classmethod
    def of(cls, plan: Plan, excerpt: Excerpt, run: Run) -> PeriodCounts:
        """Read a run. If it has stopped at a limit, all items that would have followed count as failed."""
        table, settings = run._flow_periods, excerpt.model.run
        edges_s = table.edges_s if table else np.array([settings.warmup_s])
        nothing = np.zeros((0, len(plan.subjects), len(COLUMNS))), NO_LATENCIES
        counts, latencies = plan.subjects.counts(table) if table else nothing
        if run.stopped is not None:
            planned_s = np.append(np.ravel(settings.spans), settings.duration_s)
            edges_s = np.append(edges_s, np.unique(planned_s[planned_s > edges_s[-1]]))
        load = plan.excerpts.load_between(excerpt, edges_s[:-1], edges_s[1:]) @ plan.subjects.rates_per_s
        lost = load[len(counts) :, :, None] * (np.array(COLUMNS) != LATENCY)
        return cls(run, edges_s[:-1] + np.diff(edges_s) / 2.0, np.concatenate([counts, lost]), load, latencies)

    def within(self, starts_s: np.ndarray, ends_s: np.ndarray) -> np.ndarray:
        """Return for each period the index of the time range that it lies in, or -1. The ranges must be in order."""
        if not len(starts_s):
            return np.full(len(self.middles_s), -1)
        index = starts_s.searchsorted(self.middles_s, side="right") - 1
        return np.where(self.middles_s < ends_s[index], index, -1)

    def between(self, start_s: float, end_s: float) -> np.ndarray:
        """Return the counts of a time range; shape (subjects, `COLUMNS`)."""
        return np.asarray(self.counts[(start_s <= self.middles_s) & (self.middles_s < end_s)].sum(axis=0))

    def totals(self, groups: np.ndarray, number: int) -> tuple[np.ndarray, np.ndarray]:
        """Return the counts and the load of `number` groups of periods. A period of the group -1 is left out."""
        counts, load = np.zeros((number + 1, *self.counts.shape[1:])), np.zeros((number + 1, self.load.shape[1]))
        np.add.at(counts, groups, self.counts)
        np.add.at(load, groups, self.load)
        return counts[:-1], load[:-1]

    @cached_property
    def held(self) -> np.ndarray:
        """The work that the system holds in each time window."""
        blocks = (block.columns for block in self.run.windows.blocks if "in_system" in block.columns)
        return np.asarray(
            sum((own["in_system"].sum(axis=1) for own in blocks), np.zeros(len(self.run.windows.start_s)))
        )

    def _window_before(self, time_s: float) -> int:
        return max(int(self.run.windows.start_s.searchsorted(time_s)) - 2, 0)

    def has_growing_backlog(self, start_s: float, end_s: float) -> bool:
        """Return whether the system holds clearly more work at the end of a time range than in its middle."""
        middle, last = self._window_before((start_s + end_s) / 2.0), self._window_before(end_s)
        return len(self.held) > last and self.held[last] > GROWTH * self.held[middle] + MIN_GROWTH

    def drain_s(self, repair_s: float) -> float:
        """Return how long the backlog at a repair needs to drain, at the pace at which it begins to."""
        first, starts_s = self._window_before(repair_s) + 2, self.run.windows.start_s
        later = self.held[first:]
        if len(later) < 2 or later[0] <= MIN_GROWTH:
            return 0.0
        is_halved = later < later[0] / 2.0
        last = int(is_halved.argmax()) if is_halved.any() else len(later) - 1
        drained = later[0] - later[last]
        return float((starts_s[first + last] - starts_s[first]) * later[0] / drained) if drained > 0.0 else 0.0

    def highest_utilization(self, start_s: float, end_s: float) -> float:
        """Return that of the busiest instance or node in any window that begins in a time range."""
        windows = self.run.windows
        rows = slice(*windows.start_s.searchsorted([start_s, end_s]))
        columns = (block.columns["utilization"][rows] for block in windows.blocks if "utilization" in block.columns)
        return max((float(np.nan_to_num(column).max(initial=0.0)) for column in columns), default=0.0)
