"""Indicators: the measures that the answer picture can show, each with its value in every variant and its verdicts."""

import math
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Literal

from sim.answer.findings.releases import release_events, summarize_releases
from sim.core.names import CallName, FlowName
from sim.core.numbers import LEAST_SHARE, Kind, format_estimate, format_number, format_quantity, format_share_estimate
from sim.core.statistics import Estimate, mean_estimate
from sim.core.words import listed
from sim.engine.measures import MEASURES, Measure
from sim.engine.measures.instance_hours import mean_instances
from sim.engine.measures.measure import MARGIN
from sim.engine.measures.wording import subject
from sim.experiment import Results
from sim.experiment.metrics.estimates import Estimates
from sim.experiment.metrics.groups import RequestGroup, endpoint_groups
from sim.experiment.metrics.registry import discovery_metrics, has_control_plane_events, has_discovery
from sim.experiment.verdicts.comparison import Comparison
from sim.experiment.verdicts.scorecard.cells import Cell
from sim.experiment.verdicts.scorecard.readings import read_variant

Direction = Literal["better", "worse"]
Estimator = Callable[[Results, str], Estimate]
"""A function that estimates an indicator from the runs of one variant in the given results."""
COMPLEMENTS = {
    "availability": "errors + late_share",
    "answered_share": "errors",
    "done_share": "requests with unfinished work",
}
"""Labels for the distance of a success share from 100 %. Bars of 99.9 % and 99 % look alike; 0.1 % and 1 % do not."""
COMPLEMENT_FROM = 0.75
"""A success share is shown by its complement if it is at least this high in every variant."""
MISSING = Estimate(math.nan)
_RowKey = tuple[str, str, tuple[float, float] | None]
"""The flow, the metric and the time span of a row of the scorecard."""


@dataclass(frozen=True)
class Indicator:
    """One measure of one traffic class, of one endpoint or of the whole system, in all variants."""

    metric: str
    label: str
    unit: Kind
    better: str
    """Which values are preferable: `more`, `less` or `neither`."""
    family: str
    """The aspect that the indicator describes, such as `latency` or `cost`. The picture avoids repeating one."""
    estimator: Estimator
    values: Mapping[str, Estimate]
    source: str = ""
    """The traffic class; empty for a measure of the whole system."""
    verdicts: Mapping[str, Direction] = field(default_factory=dict)
    """The variants that the comparison found to be better or worse than the baseline in this indicator."""
    is_asked: bool = False
    """Whether the scenario names this measure in `judge_by` or `expect`."""
    endpoint: str = ""
    """The endpoint, if the indicator covers only a part of its traffic class."""
    row: _RowKey | None = field(default=None, kw_only=True)
    """The row of the scorecard that the indicator draws, if it is one."""

    def format_value(self, estimate: Estimate) -> str:
        """Format a value with its unit, as precisely as its interval allows and with at most three digits."""
        if self.unit == "count" and not estimate.half_width > 0.0:
            return format_number(estimate.value)
        if self.unit == "share":
            rounded = format_share_estimate(estimate)
        else:
            rounded = format_estimate(estimate, self.unit, spread=False, least_digits=2)
        return min(rounded, format_quantity(estimate.value, self.unit), key=len)

    @property
    def finite_values(self) -> list[float]:
        return [estimate.value for estimate in self.values.values() if math.isfinite(estimate.value)]

    @property
    def spread_factor(self) -> float:
        """The largest finite value divided by the smallest. Success shares count by their distance from 100 %."""
        values = self.finite_values
        if self.unit == "share" and self.better == "more":
            values = [1.0 - value for value in values]
        if not values or max(values) <= 0.0:
            return 1.0
        return max(values) / max(min(values), 1e-3 * max(values), LEAST_SHARE * (self.unit == "share"))

    @property
    def separates_variants(self) -> bool:
        """Whether any two variants visibly differ in this indicator."""
        names = list(self.values)
        return bool(self.verdicts) or any(self.visible_change(old, new) for old in names for new in names if old < new)

    def visible_change(self, old: str, new: str) -> Direction | None:
        """Return how the variant `new` compares with `old`, if their intervals are apart by more than the margin.

        This test only chooses panels. Statements in the title rest on `verdicts`.
        """
        before, after = self.values[old], self.values[new]
        low, high = sorted((before, after), key=lambda estimate: estimate.value)
        if math.isnan(low.value + high.value) or math.isinf(low.value):
            return None
        scale = 1.0 - low.value if self.unit == "share" and self.better == "more" else low.value
        overlaps = low.has_interval and high.has_interval and low.high >= high.low
        if overlaps or high.value - low.value <= MARGIN * scale + 1e-12:
            return None
        return "better" if (after.value > before.value) == (self.better == "more") else "worse"


def measure_indicator(
    results: Results, comparison: Comparison | None, metric: str, group: RequestGroup | None, *, is_asked: bool = False
) -> Indicator:
    """Return the indicator for a measure of one group of requests, or of the whole system if `group` is None.

    A percentile that failures make infinite in half of the variants or more is replaced by the same percentile of the
    successful requests.
    """
    measure, judged = MEASURES[metric], results.judged
    label = judged.label if judged and judged.measure is measure else subject(measure.label)
    estimator: Estimator = partial(_estimate_measure, metric, group)
    values = {variant: estimator(results, variant) for variant in results.variants}
    better: str = measure.better
    row: _RowKey | None = _row_key(results, metric, group)
    verdicts = _decided_variants(comparison, row) if comparison and row else {}
    if _is_mostly_infinite(values) and (successful := _successful_percentile(metric)):
        estimator = partial(_estimate_successful, successful, group, measure.of_all_work)
        metric, label, verdicts, row = successful, f"{label}_ok", {}, None
    elif metric in COMPLEMENTS and label == subject(measure.label) and _is_close_to_complete(values):
        has_objective = any(source.slo_latency_s for model in results.models.values() for source in model.sources)
        label = COMPLEMENTS["answered_share" if metric == "availability" and not has_objective else metric]
        estimator, better = partial(_estimate_complement, estimator), "less"
    values = {variant: estimator(results, variant) for variant in results.variants}
    if group and (group.endpoint or len(results.sources) > 1):
        label = f"{label} ({group.name})"
    source, endpoint = (group.source, group.endpoint) if group else ("", "")
    family, unit = _family(measure), measure.unit
    return Indicator(
        metric, label, unit, better, family, estimator, values, source, verdicts, is_asked, endpoint, row=row
    )


def event_indicators(results: Results) -> Iterator[Indicator]:
    """Yield indicators for what rollouts, caches, locks and registries did. Comparisons give no verdicts on them."""
    if any(release_events(run) for run in results.runs):
        yield _event_indicator(results, "release", "requests to the new version", "count", _requests_to_new_version)
    if any(scope.cached for run in results.runs for scope in run.scopes):
        yield _event_indicator(results, "misses", "cache miss rate", "share", _cache_miss_share)
    if has_control_plane_events(results):
        yield _event_indicator(results, "stale", "accepted stale writes", "count", _accepted_stale_writes)
        yield _event_indicator(results, "converge", "time until clients drop a dead instance", "time", _convergence_s)
    if has_control_plane_events(results) and not has_discovery(results):  # registries elect leaders in the background
        yield _event_indicator(results, "leader_changes", "leader changes", "count", _leader_changes)


def instance_count_indicators(results: Results) -> Iterator[Indicator]:
    """Yield the instances of the services whose size differs, as a cost, if all variants have the same services."""
    sizes = [{service.name: len(service.instances) for service in model.services} for model in results.models.values()]
    if any(size.keys() != sizes[0].keys() for size in sizes):
        return
    if resized := [name for name in sizes[0] if len({size[name] for size in sizes}) > 1]:
        label = f"instances of {listed(resized)}" if len(resized) <= 2 else f"instances of {len(resized)} services"
        indicator = _event_indicator(results, "instances", label, "count", partial(_mean_instances, resized))
        yield replace(indicator, family="cost")


def _mean_instances(services: Sequence[str], results: Results, variant: str) -> Estimate:
    outlines = [results.models[variant].service(name) for name in services]
    return Estimate(mean_instances(results.of(variant), outlines))


def _event_indicator(results: Results, metric: str, label: str, unit: Kind, estimator: Estimator) -> Indicator:
    values = {variant: estimator(results, variant) for variant in results.variants}
    return Indicator(metric, label, unit, "less", metric, estimator, values)


def _requests_to_new_version(results: Results, variant: str) -> Estimate:
    """Return the requests that new versions received, if they failed some; a good release should get all of them."""
    releases = list(summarize_releases(results, variant))
    return Estimate(sum(entry.requests for entry in releases)) if any(entry.failed for entry in releases) else MISSING


def _accepted_stale_writes(results: Results, variant: str) -> Estimate:
    return discovery_metrics(results.only([variant]))[0].sums.get("stale", MISSING)


def _leader_changes(results: Results, variant: str) -> Estimate:
    return discovery_metrics(results.only([variant]))[0].sums.get("leader_changes", MISSING)


def _cache_miss_share(results: Results, variant: str) -> Estimate:
    """Return the share of the calls through caches that were no hit. A call that passes several tiers counts once."""
    shares = []
    for run in results.of(variant):
        lookups_at, misses_to = Counter[str](), Counter[str]()
        for scope in filter(lambda one: one.cached, run.scopes):
            caller, callee, *_ = CallName.parse(scope.name)
            lookups_at[str(caller)] += scope.cohort.offered
            misses_to[str(callee)] += scope.cohort.offered - scope.cached.get("hits", 0)
        passed_on = (lookups_at & misses_to).total()
        if calls := lookups_at.total() - passed_on:
            shares.append((misses_to.total() - passed_on) / calls)
    return mean_estimate(shares).clipped(0.0, 1.0) if shares else MISSING


def _convergence_s(results: Results, variant: str) -> Estimate:
    """Return the mean time until all clients had dropped a dead instance; infinite if they never did."""
    duration = discovery_metrics(results.only([variant]))[0].times.get("converge_all")
    if duration is None or not duration.seen + duration.unseen:
        return MISSING
    return duration.mean_s if duration.seen else Estimate(math.inf)


def _group_estimates(group: RequestGroup | None, results: Results, variant: str) -> Estimates | None:
    """Return the estimates of a group of requests in one variant, or None if the variant has no such requests."""
    if group is None:
        return results._measured(variant)
    if variant not in results.variants_with(group.source):
        return None
    own = endpoint_groups(results, variant, group.source) if group.endpoint else [group]
    return next((other.estimates(results, variant) for other in own if other.name == group.name), None)


def _estimate_measure(metric: str, group: RequestGroup | None, results: Results, variant: str) -> Estimate:
    estimates = _group_estimates(group, results, variant)
    return MISSING if estimates is None else estimates[metric]


def _estimate_successful(
    metric: str, group: RequestGroup | None, of_all_work: bool, results: Results, variant: str
) -> Estimate:
    if (estimates := _group_estimates(group, results, variant)) is None:
        return MISSING
    return (Estimates(estimates.seen.all_work, results.caveat) if of_all_work else estimates)[metric]


def _estimate_complement(estimator: Estimator, results: Results, variant: str) -> Estimate:
    share = estimator(results, variant)
    return Estimate(1.0 - share.value, 1.0 - share.high, 1.0 - share.low, share.reason)


def _is_mostly_infinite(values: Mapping[str, Estimate]) -> bool:
    return 2 * sum(math.isinf(estimate.value) for estimate in values.values()) >= len(values)


def _is_close_to_complete(values: Mapping[str, Estimate]) -> bool:
    return not any(estimate.value < COMPLEMENT_FROM for estimate in values.values())


def _successful_percentile(metric: str) -> str:
    """Return the name of the same percentile over successful requests, or "" if the metric is not a percentile."""
    name = f"{metric.replace('done_', 'latency_').removesuffix('_s')}_ok_s"
    return name if name in MEASURES else ""


def _family(measure: Measure) -> str:
    if measure.is_cost:
        return "cost"
    if measure.table == "extra":
        return measure.name
    return {"time": "latency", "share": "success", "rate": "success"}.get(measure.unit, measure.name)


def _row_key(results: Results, metric: str, group: RequestGroup | None) -> _RowKey:
    """Return the row of the scorecard that an indicator draws. A share of all traffic is that of its only class."""
    is_of_class = MEASURES[metric].unit == "share" and not MEASURES[metric].shared and len(results.sources) == 1
    return group.name if group else results.sources[0] if is_of_class else "", metric, None


def _decided_variants(comparison: Comparison, row: _RowKey) -> dict[str, Direction]:
    """Return the variants that are better or worse than the baseline in one row, if that decides their verdict."""
    return {
        variant: cell.direction
        for variant, verdict in comparison.overall.items()
        if verdict.word != "equal"
        for cell in verdict.deciding_cells
        if (cell.flow, cell.metric, cell.span) == row
    }


def cell_indicator(results: Results, comparison: Comparison, cell: Cell) -> Indicator:
    """Return the indicator that draws one row of the scorecard."""
    row = cell.flow, cell.metric, cell.span
    # In some variants, the flow may have moved to another queue or service.
    names = {
        variant: other.flow_after
        for variant, verdict in comparison.overall.items()
        for other in verdict.cells
        if (other.flow, other.metric, other.span) == row
    }
    is_success = cell.unit == "share" and cell.topic == "success"
    estimator: Estimator = partial(_estimate_row, cell, names)
    values = {variant: estimator(results, variant) for variant in results.variants}
    is_higher_better = (cell.after > cell.before) == (cell.direction == "better")
    label, better = cell.label, "more" if is_higher_better else "less"
    if is_success and cell.metric in COMPLEMENTS and cell.span is None and _is_close_to_complete(values):
        is_of_jobs = FlowName.origin_of(cell.flow) not in results.sources
        label = COMPLEMENTS["answered_share"] if is_of_jobs else COMPLEMENTS[cell.metric]
        estimator, better = partial(_estimate_complement, estimator), "less"
        values = {variant: estimator(results, variant) for variant in results.variants}
    label += f" ({cell.flow})" if cell.flow and [cell.flow] != results.sources else ""
    family = cell.topic if cell.topic in ("success", "latency", "cost") else cell.metric
    source = next((name for name in results.sources if FlowName.origin_of(cell.flow) == name), "")
    endpoint = str(FlowName.parse(cell.flow).handlers[0]) if source not in ("", cell.flow) else ""
    verdicts = _decided_variants(comparison, row)
    return Indicator(
        cell.metric, label, cell.unit, better, family, estimator, values, source, verdicts, endpoint=endpoint, row=row
    )


def _estimate_row(cell: Cell, names: Mapping[str, str], results: Results, variant: str) -> Estimate:
    """Return a row's figure in one variant, with the half-width of the interval of the runs' own figures."""
    wanted = names.get(variant, cell.flow), cell.metric, cell.span
    for reading in read_variant(results, variant).all_readings():
        if (reading.flow, reading.metric, reading.span) == wanted:
            reach = mean_estimate(reading.by_run).half_width
            found = Estimate(reading.value, reading.value - reach, reading.value + reach)
            return found.clipped(0.0, 1.0 if cell.unit == "share" else math.inf)
    return MISSING
