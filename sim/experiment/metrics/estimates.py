"""Estimates of metrics, such as latency, availability and utilization, with confidence intervals from the replications
of one variant."""

import math
from collections.abc import ItemsView, Iterator, KeysView, Sequence, ValuesView
from dataclasses import replace
from functools import cached_property

from sim.core.statistics import Estimate, Samples, mean_estimate
from sim.core.statistics.means import CONFIDENCE
from sim.engine.measures import MEASURES, MeasureInput, measures_of
from sim.engine.measures.estimator import estimate_of, samples_of
from sim.engine.measures.measure import Table
from sim.engine.measures.names import ERRORS, ByMeasure, column_name
from sim.engine.observed.run import Gauge, Run, ScopeKind

GAUGES = ("utilization", "in_system_mean", "queue_mean", "busy_cores_mean")


class Estimates(dict[str, Estimate]):
    """A lazy mapping from measure names to estimates with 95 % confidence intervals.

    `caveat` is added to each estimate's reason. If a run stopped at a limit, no estimate has an interval, because runs
    of different lengths are not comparable.
    """

    def __init__(self, seen: MeasureInput, caveat: str = "") -> None:
        self.seen, self.caveat, self.stopped = seen, caveat, stop_caveat(seen.runs)

    def __missing__(self, name: str) -> Estimate:
        if column_name(name) != name:
            return self[column_name(name)]
        self[name] = with_caveats(self.without_caveats(name), self.caveat, self.stopped)
        return self[name]

    @cached_property
    def _listed_names(self) -> list[str]:
        """The measures of traffic, and the optional ones that matter here. The others can still be looked up."""
        seen = self.seen
        is_whole_run_of_classes = seen.outline is not None and seen.span is None and not seen.flow
        extras = measures_of("extra") if is_whole_run_of_classes else []
        relevant = [measure.name for measure in extras if measure.matters(seen, claimed=False)]
        return [*(measure.name for measure in measures_of("traffic")), ERRORS, *relevant]

    def _evaluated(self) -> dict[str, Estimate]:
        return {name: self[name] for name in self}

    def __iter__(self) -> Iterator[str]:
        return iter(dict.fromkeys([*self._listed_names, *super().__iter__()]))

    def __len__(self) -> int:
        return sum(1 for _ in self)

    def __contains__(self, name: object) -> bool:
        return isinstance(name, str) and column_name(name) in iter(self)

    def __repr__(self) -> str:
        return repr(self._evaluated())

    def keys(self) -> KeysView[str]:  # type: ignore[override]
        return dict.fromkeys(iter(self)).keys()

    def values(self) -> ValuesView[Estimate]:  # type: ignore[override]
        return self._evaluated().values()

    def items(self) -> ItemsView[str, Estimate]:  # type: ignore[override]
        return self._evaluated().items()

    def get(self, name: str, default: Estimate | None = None) -> Estimate | None:  # type: ignore[override]
        return self[name] if name in self else default

    def samples(self, name: str) -> Samples:
        """Return the per-replication samples of a measure."""
        return samples_of(MEASURES[column_name(name)], self.seen)

    def without_caveats(self, name: str, confidence: float = CONFIDENCE) -> Estimate:
        """Return the value and confidence interval of a measure, without the warnings about warm-up or aborted runs
        that are normally attached to it."""
        return estimate_of(MEASURES[column_name(name)], self.samples(name), confidence)

    def estimates_for_tables(self, *tables: Table) -> dict[str, Estimate]:
        """Return the values and confidence intervals of all measures that are reported in the given result tables."""
        return ByMeasure({measure.name: self[measure.name] for measure in measures_of(*tables)})


def scope_estimates(runs: Sequence[Run], kind: ScopeKind, name: str, *, caveat: str = "") -> Estimates:
    """Return the estimated metrics, such as latency and availability, of one measured object, such as a service."""
    return Estimates(MeasureInput(runs, [name], kind), caveat)


def stop_caveat(runs: Sequence[Run]) -> str:
    """Return a phrase that says how many replications were aborted by a simulator limit such as `run.max_in_flight`, or
    ""."""
    stopped = sum(run.stopped is not None for run in runs)
    which = f"all {stopped}" if stopped == len(runs) else f"{stopped} of {len(runs)}"
    return f"{which} replications stopped at a limit" if stopped else ""


def gauge_estimates(runs: Sequence[Run], kind: str, *, caveat: str = "") -> dict[str, dict[str, Estimate]]:
    """Return the estimated time averages, such as utilization and queue length, of all resources of one kind, by
    resource name and metric."""
    gauges: dict[str, list[Gauge]] = {}
    for gauge in (gauge for run in runs for gauge in run.gauges if gauge.kind == kind):
        gauges.setdefault(gauge.name, []).append(gauge)
    stopped = stop_caveat(runs)
    return {
        name: {metric: with_caveats(_gauge_mean(samples, metric), caveat, stopped) for metric in GAUGES}
        for name, samples in gauges.items()
    }


def _gauge_mean(gauges: Sequence[Gauge], metric: str) -> Estimate:
    mean = mean_estimate([float(getattr(gauge, metric)) for gauge in gauges])
    return mean.clipped(0.0, 1.0 if metric == "utilization" else math.inf)


def with_caveats(estimate: Estimate, caveat: str, stopped: str) -> Estimate:
    """Attach warnings to an estimate's `reason`, and remove its confidence interval if a run was aborted by a simulator
    limit such as `run.max_in_flight`."""
    if stopped and not math.isnan(estimate.value):
        estimate = Estimate(estimate.value, reason=f"{stopped}, so there is no interval; measured until then")
    return replace(estimate, reason="; ".join(text for text in (caveat, estimate.reason) if text))
