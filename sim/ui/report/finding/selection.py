"""Choose what the answer picture shows, from what the scenario is judged by and from what differs between variants."""

import math
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from itertools import combinations, pairwise
from typing import Literal

from sim.core.names import FlowName
from sim.engine.measures import CLAIMED, MEASURES
from sim.experiment import Results
from sim.experiment.metrics.groups import RequestGroup, endpoint_groups
from sim.experiment.verdicts.comparison import Comparison
from sim.experiment.verdicts.scorecard.cells import Cell
from sim.ui.report.drawing.groups import PlotGroup, plot_groups
from sim.ui.report.finding.indicators import (
    Indicator,
    cell_indicator,
    event_indicators,
    instance_count_indicators,
    measure_indicator,
)
from sim.ui.report.finding.timelines import Timeline, choose_timeline
from sim.ui.report.tables.latency_by_load import MIN_POINTS, differ_only_in_load

Chart = Literal["trade-off", "distribution", "load", ""]
MOST_INDICATORS = 3
MOST_CURVES, MOST_POINTS, MOST_TIMELINES = 5, 6, 16
"""The largest numbers of variants that stay readable as distribution curves, labelled points and timeline rows."""
NOTABLE_FACTOR, LARGE_FACTOR, NOTABLE_SHARE = 1.25, 2.0, 0.01
"""A measure that the scenario does not ask about gets a panel if its values differ by the first factor; a secondary
latency needs the second. A share without a verdict must also differ by one percentage point."""
SAVING_FACTOR = 1.1
"""Costs must differ by this factor to be worth a trade-off plot."""
CLAIM_METRICS = {"errors": "answered_share", "done": "done_share"}
"""For claims that comparisons do not test under their own name, the equivalent measure that they do test."""
SERVICE_FAMILIES = ("success", "latency")
GOAL_FAMILIES = (*SERVICE_FAMILIES, "cost", "lost_writes")
"""The families that are goals in themselves. Others, such as CPU throttling, are symptoms and are not traded."""
CENTRAL_METRICS = ("latency_mean_s", "latency_p50_s")
TAIL_METRICS = ("latency_p95_s", "latency_p99_s", "latency_p999_s")


@dataclass(frozen=True, slots=True)
class PicturePlan:
    """The content of the answer picture: an optional chart, above rows that hold a timeline and bars."""

    indicators: Sequence[Indicator]
    """The indicators that the picture is about, the most important first."""
    source: str
    """The traffic class of the timeline and of the distribution."""
    rows: Sequence[PlotGroup]
    chart: Chart
    charted: Sequence[Indicator]
    """The indicators that the chart plots."""
    timeline: Timeline | None
    bars: Sequence[Indicator]
    shares_scale: bool = field(default=False, kw_only=True)
    """Whether all bar panels get the same scale."""


def plan_picture(results: Results, comparison: Comparison | None, sources: Sequence[str]) -> PicturePlan:
    """Return the panels that answer the scenario's question for these traffic classes."""
    indicators = select_indicators(results, comparison, sources)
    if comparison and comparison.replications > 1:
        indicators = _with_leading_cells(results, comparison, indicators, sources)
    source = next((indicator.source for indicator in indicators if indicator.source), sources[0])
    rows = _variant_rows(results, source)
    is_common = len(results.variants_with(source)) == len(results.variants)
    has_room = is_common and len(rows) <= MOST_TIMELINES and not _is_load_series(results)
    timeline = choose_timeline(results, rows, source, indicators) if has_room else None
    chart, charted = _choose_chart(results, comparison, indicators, rows, has_timeline=timeline is not None)
    if not is_common:  # curves need the same traffic in each variant
        chart, charted = "", []
    bars = [indicator for indicator in indicators if chart == "distribution" or indicator not in charted]
    if timeline and not any(any(indicator.finite_values) for indicator in bars):
        bars = []
    leading = sorted(charted, key=lambda indicator: indicator.family != "cost")  # the title begins with a saving
    leading += [indicator for indicator in indicators if indicator not in charted]
    has_bars = len(rows) > 1 or not (chart or timeline)  # a single bar is better than an empty picture
    return PicturePlan(leading, source, rows, chart, charted, timeline, bars if has_bars else [])


def select_indicators(results: Results, comparison: Comparison | None, sources: Sequence[str]) -> list[Indicator]:
    """Return up to three indicators: those that the scenario asks about, then those in which the variants differ most.

    An indicator with the same value in all variants is left out, unless nothing else says what users see: a cost that
    buys nothing is a finding too.
    """
    asked = list(_asked_indicators(results, comparison, sources))
    others = list(_unasked_indicators(results, comparison, sources))
    if len(results.variants) == 1:
        further = sorted((one for one in others if not _is_absent(one)), key=_has_no_value)
        return _distinct_indicators([*asked, *others[:1]], further)
    differing = _without_spare_latencies([indicator for indicator in asked if indicator.separates_variants])
    notable = [indicator for indicator in others if _is_notable(indicator, differing)]
    notable.sort(key=lambda indicator: (_unasked_rank(indicator), -indicator.spread_factor))
    chosen = _distinct_indicators(differing, notable)
    baselines = [indicator for indicator in (*asked, *others) if _describes_service(indicator)]
    if not chosen:
        return _distinct_indicators(baselines[:1], baselines)[:2] or others[:1]
    if not any(indicator.family in SERVICE_FAMILIES for indicator in chosen):
        latencies = [indicator for indicator in baselines if indicator.family == "latency"]
        chosen.insert(1, (latencies or baselines or others)[0])
    return chosen[:MOST_INDICATORS]


def _with_leading_cells(
    results: Results, comparison: Comparison, chosen: Sequence[Indicator], sources: Sequence[str]
) -> list[Indicator]:
    """Return indicators that show each side of every verdict, as far as the panels allow.

    The chosen ones stay if they show a side; the others give way to the cells that the verdicts name.
    """
    needed: list[Indicator] = []
    by_rank = sorted(comparison.overall.items(), key=lambda item: item[1].word == "undecided")
    for variant, verdict in (entry for entry in by_rank if entry[0] in results.variants):
        added: list[Indicator] = []
        for cell in (cell for cell in verdict.leading_cells if _is_about_traffic(cell, results, sources)):
            known = (one for one in (*needed, *chosen) if _shows_side(one, comparison.baseline, variant, cell))
            indicator = next(known, None) or cell_indicator(results, comparison, cell)
            if all(indicator.row != other.row for other in needed):
                added.append(indicator)
        needed += added if len(needed) + len(added) <= MOST_INDICATORS else []
    spare = [one for one in chosen if not any(_repeats(one, other) for other in needed)]
    kept = [*needed, *spare[: MOST_INDICATORS - len(needed)]]
    first = [one for one in chosen if one in kept and (one.verdicts or one in needed or one.metric == "stale")]
    return [*first, *(one for one in kept if one not in first)]


def _repeats(indicator: Indicator, needed: Indicator) -> bool:
    """Return whether an indicator draws the row of another, or the same measure for the whole system."""
    return indicator.row == needed.row or (indicator.metric == needed.metric and not indicator.source)


def _is_about_traffic(cell: Cell, results: Results, sources: Sequence[str]) -> bool:
    """Return whether a cell can have a panel in a picture of these traffic classes. Early stops are in its title."""
    origin = FlowName.origin_of(cell.flow)
    return cell.topic != "runs" and (origin in sources or origin not in results.sources)


def _shows_side(indicator: Indicator, baseline: str, variant: str, cell: Cell) -> bool:
    """Return whether an indicator draws a cell, or one with its verdict that has the same flow or is asked about."""
    is_drawn = all(math.isfinite(indicator.values[name].value) for name in (baseline, variant))
    is_own_row = indicator.row == (cell.flow, cell.metric, cell.span)
    is_related = indicator.is_asked or (indicator.row is not None and indicator.row[0] == cell.flow)
    is_alike = is_related and cell.topic != "data" and indicator.verdicts.get(variant) == cell.state
    return is_drawn and (is_own_row or is_alike)


def _describes_service(indicator: Indicator) -> bool:
    """Return whether an indicator is a latency or success rate that users see, with a bar to draw."""
    return indicator.family in SERVICE_FAMILIES and any(indicator.finite_values)


def _asked_indicators(results: Results, comparison: Comparison | None, sources: Sequence[str]) -> Iterator[Indicator]:
    """Yield the measure of `judge_by`, then those of the claims under `expect`, the most often claimed first."""
    claims = Counter(
        (CLAIM_METRICS.get(claim.metric, CLAIMED[claim.metric].name), claim.source)
        for expectation in results.origin.expectations
        for claim in expectation.claims
        if claim.metric in CLAIMED and claim.source in (None, *sources)
    )
    judged = [(results.judged.measure.name, None)] if results.judged else []
    for metric, source in dict.fromkeys([*judged, *(key for key, _ in claims.most_common())]):
        groups = _request_groups(metric, [source] if source else sources)
        found = [measure_indicator(results, comparison, metric, group, is_asked=True) for group in groups]
        yield from sorted(found, key=lambda indicator: -indicator.spread_factor)


def _unasked_indicators(results: Results, comparison: Comparison | None, sources: Sequence[str]) -> Iterator[Indicator]:
    """Yield the measures by which any scenario is judged, and those that matter in these runs, such as lost writes."""
    metrics = ["availability", "latency_p99_s", "latency_p50_s"]
    metrics += ["done_share", "done_p99_s"] if results._has_background_work else []
    extras = sorted(results.extra_measures(), key=lambda measure: measure.name != "monthly_cost")
    for metric in (*metrics, *(measure.name for measure in extras)):
        for group in _request_groups(metric, sources):
            yield measure_indicator(results, comparison, metric, group)
    endpoints = {(entry.source, entry.metric) for entry in comparison.endpoints} if comparison else set()
    for source in sources if endpoints and comparison else ():
        for group in endpoint_groups(results, results.variants_with(source)[0], source):
            for metric in sorted(metric for name, metric in endpoints if name == group.name):
                yield measure_indicator(results, comparison, metric, group)
    yield from event_indicators(results)
    yield from instance_count_indicators(results)


def _request_groups(metric: str, sources: Sequence[str]) -> list[RequestGroup | None]:
    """Return one group per traffic class, or only None if the measure describes the whole system."""
    if MEASURES[metric].shared or MEASURES[metric].table == "extra":
        return [None]
    return [RequestGroup(source, "", ()) for source in sources]


def _is_absent(indicator: Indicator) -> bool:
    """Return whether it counts something that never happened, such as lost writes."""
    return indicator.family not in SERVICE_FAMILIES and not any(indicator.finite_values)


def _has_no_value(indicator: Indicator) -> bool:
    return not indicator.finite_values


def _without_spare_latencies(indicators: Sequence[Indicator]) -> list[Indicator]:
    """Keep one central latency (mean or p50) per traffic class, and none beside a tail if panels are scarce."""
    kept: list[Indicator] = []
    for indicator in indicators:
        is_scarce = len(indicators) > MOST_INDICATORS
        rivals = [one for one in kept if one.metric in CENTRAL_METRICS]
        rivals += [one for one in indicators if is_scarce and one.metric in TAIL_METRICS]
        if indicator.metric not in CENTRAL_METRICS or all(one.source != indicator.source for one in rivals):
            kept.append(indicator)
    return kept


def _is_notable(indicator: Indicator, asked: Sequence[Indicator]) -> bool:
    """Return whether an indicator deserves a panel beside the `asked` ones, although the scenario does not name it."""
    values = indicator.finite_values
    if len(values) < 2 or not indicator.separates_variants:
        return False
    if indicator.metric.endswith("_ok_s"):  # it matters only if variants avoid failures by letting requests wait
        winners = [
            name for one in asked if one.family == "success" for name in one.verdicts if one.verdicts[name] == "better"
        ]
        slowest = max(indicator.values, key=lambda name: indicator.values[name].value)
        return slowest in winners and indicator.spread_factor >= LARGE_FACTOR and indicator.metric == "latency_p99_ok_s"
    if indicator.family == "latency" and any(math.isinf(one.value) for one in indicator.values.values()):
        return not asked and bool(indicator.verdicts)  # an infinite percentile repeats the share of failures
    if indicator.metric == "latency_p50_s":
        return bool(indicator.verdicts) and (not asked or indicator.spread_factor >= LARGE_FACTOR)
    if indicator.verdicts:
        return not asked or indicator.family != "cost" or indicator.spread_factor >= NOTABLE_FACTOR
    is_negligible = indicator.unit == "share" and max(values) - min(values) < NOTABLE_SHARE
    return indicator.spread_factor >= NOTABLE_FACTOR and not is_negligible


def _unasked_rank(indicator: Indicator) -> int:
    """Return the sort key of an unasked indicator: lost data, then availability, tail latency, cost and the rest."""
    if indicator.metric in ("lost_writes", "stale"):
        return 0
    if indicator.metric == "latency_p50_s" or not indicator.verdicts:
        return 5
    return {"success": 1, "latency": 2, "cost": 3}.get(indicator.family, 4)


def _distinct_indicators(first: Sequence[Indicator], further: Sequence[Indicator]) -> list[Indicator]:
    """Return `first` without repetitions, and those of `further` that add an aspect or an opposite verdict."""
    chosen: list[Indicator] = []
    for indicator in first:
        if not any(_shows_the_same(indicator, other) for other in chosen):
            chosen.append(indicator)
    for indicator in further:
        relatives = [other for other in chosen if other.family == indicator.family]
        if all(_adds_verdict(indicator, other) for other in relatives):
            chosen.append(indicator)
    urgent = [indicator for indicator in chosen if indicator.metric == "stale" and any(indicator.finite_values)]
    return [*urgent, *(indicator for indicator in chosen if indicator not in urgent)][:MOST_INDICATORS]


def _shows_the_same(one: Indicator, other: Indicator) -> bool:
    return one.label == other.label or (one.source == other.source and one.values == other.values)


def _adds_verdict(candidate: Indicator, shown: Indicator) -> bool:
    """Return whether `candidate` has a verdict that the reader would not guess from the related indicator `shown`."""
    if candidate.metric == "latency_p50_s" or _shows_the_same(candidate, shown):
        return False
    if shown.endpoint and not candidate.endpoint:
        return True
    if candidate.source != shown.source and candidate.family == "success":
        return bool(candidate.verdicts)
    is_opposite = any(shown.verdicts.get(variant, word) != word for variant, word in candidate.verdicts.items())
    return is_opposite or bool(candidate.verdicts and not shown.verdicts)


def _variant_rows(results: Results, source: str) -> list[PlotGroup]:
    """Return one row per variant, and two for a variant whose availability is bimodal, if there is room."""
    whole = [PlotGroup(variant, variant, results.of(variant)) for variant in results.variants]
    if len(whole) > MOST_TIMELINES:
        return whole
    bimodal = {outcome.variant for outcome in results.fates() if outcome.metric == "availability"}
    groups = [group for group in plot_groups(results, source) if group.variant in bimodal]
    return [part for row in whole for part in [group for group in groups if group.variant == row.variant] or [row]]


def _choose_chart(
    results: Results,
    comparison: Comparison | None,
    indicators: Sequence[Indicator],
    rows: Sequence[PlotGroup],
    *,
    has_timeline: bool,
) -> tuple[Chart, Sequence[Indicator]]:
    """Return the kind of chart above the rows, and the indicators that it plots."""
    latencies = [indicator for indicator in indicators if indicator.metric.startswith("latency")]
    if latencies and not has_timeline and _is_load_series(results):
        return "load", [indicator for indicator in latencies if indicator.source == latencies[0].source]
    if comparison and len(rows) == len(results.variants) <= MOST_POINTS:
        # Beside a timeline, a bar is enough for a number that the scenario itself sets.
        measured = [one for one in indicators if not has_timeline or one.metric != "instances"]
        for pair in combinations(measured, 2):
            if _is_trade_off(*pair, comparison.baseline):
                return "trade-off", pair
    tails = [indicator for indicator in latencies if indicator.metric in TAIL_METRICS or len(rows) == 1]
    if any(indicator.verdicts for indicator in indicators):  # an unchanged latency must not push the finding aside
        tails = [indicator for indicator in tails if indicator.separates_variants]
    if tails and tails[0].finite_values and not has_timeline and len(rows) <= MOST_CURVES:
        return "distribution", tails[:1]
    return "", ()


def _is_load_series(results: Results) -> bool:
    """Return whether the variants are the same system under clearly different, steady loads."""
    is_steady = not any(model.faults or any(s.varies for s in model.sources) for model in results.models.values())
    if not is_steady or not differ_only_in_load(results):
        return False
    loads = sorted(results._measured(variant)["offered_per_s"].value for variant in results.variants)
    return len(loads) >= MIN_POINTS and all(high > 1.02 * low for low, high in pairwise(loads))


def _is_goal(indicator: Indicator) -> bool:
    """Return whether an indicator is something that a design aims at, and may therefore trade for something else."""
    is_decided_goal = indicator.family in GOAL_FAMILIES and bool(indicator.verdicts)
    return indicator.is_asked or indicator.family == "cost" or is_decided_goal


def _is_trade_off(one: Indicator, other: Indicator, baseline: str) -> bool:
    """Return whether some variant buys one indicator with the other, and all variants can be drawn as points."""
    if one.family == other.family == "success" and one.source == other.source:
        return False
    if any(len(indicator.finite_values) < len(indicator.values) for indicator in (one, other)):
        return False
    if not all(map(_is_goal, (one, other))):
        return False
    if any(side.spread_factor < (SAVING_FACTOR if side.family == "cost" else NOTABLE_FACTOR) for side in (one, other)):
        return False
    changes = (
        {indicator.verdicts.get(variant) or indicator.visible_change(baseline, variant) for indicator in (one, other)}
        for variant in one.values
    )
    return any(directions == {"better", "worse"} for directions in changes)
