"""Parts of a run whose traffic is measured once more by itself, for claims about them.

Where a part begins or ends, the sources' counters and histograms are copied; the difference of two copies is what ended
in between. Nothing else happens there, so the simulation stays the same to the last bit.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from sim.core.compiled.histogram import BINS
from sim.engine import loop
from sim.engine.clock import Environment
from sim.engine.observe import Observer
from sim.engine.observed.run import Counts, Latency, Scope, span_name
from sim.kernel.state.codes import ALL, OUTCOMES


class _Counted(NamedTuple):
    """Of each source, since the start of the run or in a part of it."""

    offered: np.ndarray
    good: np.ndarray
    outcome: np.ndarray
    """Shape (sources, outcomes)."""
    latency_s: np.ndarray
    """The sum of the ok ones."""
    bins: np.ndarray
    """Shape (sources, BINS)."""


class Spans:
    """Copies the counters whenever a span of the plan begins or ends."""

    def __init__(self, env: Environment, observer: Observer) -> None:
        self.env, self.sources, self.roots = env, observer.stat_groupings[0], observer.roots
        self.plan = env.tables.model.run
        self._times = {time_s for span in self.plan.spans for time_s in span}
        self._until: dict[float, _Counted] = {}
        for time_s in sorted(self._times):
            if time_s < self.plan.duration_s:
                env.call_later(time_s, self._count, time_s)

    def finish(self) -> None:
        """The run has ended, perhaps early; what happens at its very end belongs to it."""
        for time_s in self._times - self._until.keys():
            self._count(time_s)

    def scopes(self) -> list[Scope]:
        found = []
        for start_s, end_s in self.plan.spans:
            ends = zip(self._until[end_s], self._until[start_s], strict=True)
            within = _Counted._make(after - before for after, before in ends)
            for source, name in enumerate(self.sources.names):
                at_end = self._until[end_s]
                left = int(at_end.offered[source] - at_end.outcome[source].sum())
                found.append(_scope(span_name(name, (start_s, end_s)), within, source, end_s - start_s, left))
        return found

    def _count(self, time_s: float) -> None:
        self.env.control(loop.FLUSH, 0)
        stats = self.env.tables.state["stat"][: len(self.sources.group)]
        histograms = self.env.tables.bins.reshape(-1, BINS)
        bins = np.zeros((len(self.sources.names), BINS), np.int64)
        for source, *rows in self.roots:
            bins[source] += histograms[rows].sum(axis=0, dtype=np.int64)
        offered, good, outcome = (self.sources.add_up(stats[name][..., ALL]) for name in ("offered", "good", "outcome"))
        latency_s = self.sources.add_up(stats["flow_total"])
        self._until[time_s] = _Counted(offered, good, outcome, latency_s, bins)


def _scope(name: str, within: _Counted, source: int, length_s: float, left: int) -> Scope:
    """The cohort are the requests that ended in the span; `total` has those too that were still there at its end, so
    many as are `left`. Of latencies there is the mean, and the histogram."""
    outcomes = dict(zip(OUTCOMES, within.outcome[source].tolist(), strict=True))
    good, ok = int(within.good[source]), outcomes["ok"]
    ended = sum(outcomes.values())
    bins = np.flatnonzero(within.bins[source]).astype(np.int32)
    mean_s = float(within.latency_s[source]) / ok if ok else np.nan
    latency = Latency(ok, mean_s, np.nan, np.nan, np.nan, bins, within.bins[source][bins])
    cohort, total = Counts(ended, outcomes, 0, good), Counts(ended + left, outcomes, left, good)
    sent = {"sent": int(within.offered[source])}
    return Scope("span", name, cohort, total, latency, ok / length_s, good / length_s, sent)
