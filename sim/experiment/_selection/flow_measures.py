"""The measures that a selection has for flows: those of claims, any percentile, and counts."""

from __future__ import annotations

import math
import re
from collections.abc import Callable
from functools import partial

from sim.core.numbers import Kind, format_quantity
from sim.core.statistics import Latencies, Shares
from sim.core.statistics.quantiles import count_below
from sim.engine.measures import CLAIMED, Measure, MeasureInput
from sim.engine.measures.latency import LatencyQuantile
from sim.engine.measures.measure import Better
from sim.engine.observed._period_table import CLIENT_OUTCOMES
from sim.engine.observed.run import Run, Scope
from sim.experiment._metrics.flows import REPEATS
from sim.experiment._selection.periods import read_seconds

_WITHIN = re.compile(r"within_(?P<limit>.+)")
_PERCENTILE = re.compile(r"(?P<done>done_)?p(?P<level>\d\d?(?:\.\d+)?)(?P<ok>_ok)?")


class PlainMeasure(Measure):
    """A measure that is not registered, and so exists only in selections."""

    def __init__(self, name: str, label: str, unit: Kind, better: Better) -> None:
        self.name, self.label, self.unit, self.better = name, label, unit, better


class ScopeMeasure(PlainMeasure):
    def __init__(self, name: str, label: str, unit: Kind, better: Better, read: Callable[[Scope], float]) -> None:
        super().__init__(name, label, unit, better)
        self._read = read

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        return self._read(seen.scope(run))


class StaleShare(PlainMeasure):
    def samples(self, seen: MeasureInput) -> Shares:
        stale, reads = ([round(_work(entry, scope)) for scope in seen.scopes] for entry in ("stale_reads", "reads"))
        return Shares(stale, reads, "checked reads")


class ShareWithin(PlainMeasure):
    """The share of the items that succeed within some time."""

    def __init__(self, name: str, limit_s: float) -> None:
        super().__init__(name, f"success within {format_quantity(limit_s, 'time')}", "share", "more")
        self._limit_s = limit_s

    def samples(self, seen: MeasureInput) -> Shares:
        latencies = CLAIMED["p50"].samples(seen)
        assert isinstance(latencies, Latencies)
        in_time = [round(count_below(histogram, self._limit_s)) for histogram in latencies.histograms]
        return Shares(in_time, [scope.cohort.offered for scope in seen.scopes])


class Percentile(LatencyQuantile):
    """A percentile that claims do not have, such as `p90` or `p75_ok`."""

    def __init__(self, name: re.Match[str]) -> None:
        self.name = self.label = name[0]
        self.q, self.counts_failures, self.of_all_work = float(name["level"]) / 100, not name["ok"], bool(name["done"])


def _outcome(name: str, scope: Scope) -> float:
    return scope.cohort.outcomes.get(name, 0)


def _failed(scope: Scope) -> float:
    return scope.cohort.offered - _outcome("ok", scope) - scope.cohort.unfinished


def _work(entry: str, scope: Scope) -> float:
    return scope.work.get(entry, 0.0)


def _work_ratio(part: str, whole: str, scope: Scope) -> float:
    return _work(part, scope) / (_work(whole, scope) or math.nan)


def _by_name(*measures: Measure) -> dict[str, Measure]:
    return {measure.claim or measure.name: measure for measure in measures}


OF_ALL_FLOWS = _by_name(
    *(measure for measure in CLAIMED.values() if measure.table == "traffic"),
    CLAIMED["errors"],
    ScopeMeasure("requests", "arrivals", "count", "neither", lambda scope: scope.cohort.offered),
    ScopeMeasure("ok", "successes", "count", "more", partial(_outcome, "ok")),
    ScopeMeasure("failed", "failures", "count", "less", _failed),
    ScopeMeasure("late", "late successes", "count", "less", lambda scope: _outcome("ok", scope) - scope.cohort.good),
    ScopeMeasure("unfinished", "unfinished at the end", "count", "less", lambda scope: scope.cohort.unfinished),
    *(
        ScopeMeasure(f"failed_{name}", f"failures with the outcome {name}", "count", "less", partial(_outcome, name))
        for name in CLIENT_OUTCOMES
        if name != "ok"
    ),
)
OF_ALL_WORK = _by_name(*(measure for measure in CLAIMED.values() if measure.of_all_work))
OF_READS = _by_name(StaleShare("stale", "stale reads", "share", "less"))
OF_JOBS = _by_name(
    ScopeMeasure("backlog", "longest wait", "time", "less", partial(_work, "backlog_s")),
    ScopeMeasure("wait", "mean wait", "time", "less", partial(_work_ratio, "wait_total_s", "started")),
    ScopeMeasure("batch_size", "mean batch size", "count", "neither", partial(_work_ratio, "batched", "batches")),
    *(ScopeMeasure(name, name.replace("_", " "), "count", "less", partial(_work, name)) for name in REPEATS),
)
"""These are not split by traffic class or region."""


def from_histogram(name: str) -> Measure | None:
    """Return the measure for a percentile or for a name such as `within_300ms`, or None. Raises: DsimError."""
    found = _WITHIN.fullmatch(name)
    return ShareWithin(name, read_seconds(name, found["limit"])) if found else percentile(name)


def percentile(name: str) -> Measure | None:
    """Return the measure for a name such as `p99` or `p90_ok`, or None if that is no percentile."""
    if isinstance(known := OF_ALL_FLOWS.get(name), LatencyQuantile):
        return known
    found = _PERCENTILE.fullmatch(name)
    return Percentile(found) if found and float(found["level"]) > 0.0 else None
