"""The overview plot of a comparison: each variant's latency, and the share of requests that succeed in time."""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import numpy as np
from matplotlib.axes import Axes

from sim.answer.traffic import MAX_UNSORTED_VARIANTS, display_order
from sim.core.compiled.histogram import quantile
from sim.core.numbers import format_estimate, format_share_estimate
from sim.core.statistics import Estimate
from sim.core.words import listed, quoted
from sim.engine.measures.latency import QUANTILES
from sim.engine.measures.wording import subject, value_clause
from sim.engine.observed.run import Run
from sim.experiment import Results
from sim.experiment.metrics.bimodal import BimodalOutcome
from sim.experiment.metrics.estimates import scope_estimates
from sim.ui.report import style
from sim.ui.report.drawing.groups import chosen_sources
from sim.ui.report.tables.latency_by_load import differ_only_in_load, plot_latency_by_load

LATENCIES = {"p50": ("p50: half are faster", style.QUICK), "p99": ("p99: 1 % are slower", style.SLOW)}
ROW_IN, CLOSE_ROW_IN, AROUND_IN, ABOVE_IN = 0.5, 0.34, 1.5, 0.35
"""Heights in inches: of a row, of a row when there are many, of the margins, and of the space above a block."""
BROKEN = 0.65
"""Length at which an outlier's bar is cut off, as a fraction of the panel's width."""
BAR = 0.66
"""Height of a bar in a bar chart, as a fraction of the row height."""
NAME_CHARS, NARROW_NAME_CHARS = 20, 30
"""Characters per line of a variant's name: in normal rows, and in narrow rows that fit only one line."""
FEW = 0.25
"""Largest fraction of the variants that may fail while the plot's headline still compares the remaining variants."""
Estimates = Mapping[str, Estimate]
"""Estimates by metric name."""


@dataclass(frozen=True, slots=True)
class VariantRow:
    """The bars of one variant: one for all runs together, or one per run if the outcome is bimodal."""

    variant: str
    latency: dict[str, list[Estimate]]
    shares: np.ndarray
    """Shares of the offered requests that were in time, late and failed; shape (bars, 3)."""
    in_time: str
    successful: dict[str, Estimate]
    """The latency of successful requests by percentile, shown if failures make the percentile infinite."""


@style.styled
def overview(results: Results, source: str | None = None) -> style.Picture:
    """Plot p50 and p99 latency with 95 % intervals, and the shares of in-time, late and failed requests.

    There is one row per variant and one block per traffic class. If the variants differ only in load, latency is
    plotted against load instead.
    """
    names = chosen_sources(results, source)
    if differ_only_in_load(results):
        return plot_latency_by_load(results, names)
    order = display_order(results)
    many = len(order) > MAX_UNSORTED_VARIANTS  # then there is no room for single runs
    bimodal = [] if many else [outcome for outcome in results.fates() if outcome.source in names]
    with_it = {name: [v for v in order if v in results.variants_with(name)] for name in names}
    estimates = {name: {v: _class_estimates(results, v, name) for v in variants} for name, variants in with_it.items()}
    split = {(outcome.variant, outcome.source): outcome for outcome in bimodal}
    blocks = {
        name: [
            _variant_row(results, variant, name, known, split.get((variant, name)))
            for variant, known in by_variant.items()
        ]
        for name, by_variant in estimates.items()
    }
    row_in = CLOSE_ROW_IN if many else ROW_IN
    heights = [ABOVE_IN + row_in * len(rows) for rows in blocks.values()]
    figure = style.new_figure(figsize=(style.WIDTH_IN, AROUND_IN + sum(heights)), layout="constrained")
    every = [row for rows in blocks.values() for row in rows]
    known = [
        p for p in LATENCIES if not all(math.isnan(estimate.value) for row in every for estimate in row.latency[p])
    ]
    grid = figure.subplots(len(blocks), 1 + len(known), squeeze=False, height_ratios=heights, sharey="row")
    for panels, (name, rows) in zip(grid, blocks.items(), strict=True):
        _draw_block(panels, rows, known, name if len(blocks) > 1 else "")
        if results._has_background_work:
            panels[-1].set_title("all work done")
    grid[-1][-1].legend(
        handles=style.legend_patches(style.OUTCOME_COLOURS), loc="upper left", ncols=len(style.OUTCOME_COLOURS),
        bbox_to_anchor=(-0.02, 0.0),
        borderpad=0.0, handlelength=0.8, handletextpad=0.3, columnspacing=0.8,
    )  # fmt: skip
    style.draw_legend(
        figure,
        headline(bimodal, estimates)
        if bimodal or many
        else _primary_measure_headline(results) or headline((), estimates),
        [],
    )
    style.footnote(figure, results.title + (" (until all work is done)" if results._has_background_work else ""))
    return figure


def _class_estimates(results: Results, variant: str, source: str) -> Estimates:
    """Return a class's estimates; latency and availability include each request's background work."""
    found = results._estimates(variant, source)
    if not results._has_background_work:
        return found
    done = results._measured(variant, source)
    latency = {f"latency_{p}_s": done[f"done_{p}_s"] for p in LATENCIES}
    finished = scope_estimates(results.of(variant), results.of(variant)[0].all_work, source)
    latency |= {f"latency_{p}_ok_s": finished[f"latency_{p}_ok_s"] for p in LATENCIES}
    return {**found, **latency, "availability": done["done_share"]}


def _variant_row(
    results: Results, variant: str, source: str, estimates: Estimates, bimodal: BimodalOutcome | None
) -> VariantRow:
    latency = {p: [estimates[f"latency_{p}_s"]] for p in LATENCIES}
    successful = {p: estimates[f"latency_{p}_ok_s"] for p in LATENCIES}
    if bimodal is None:
        return VariantRow(
            variant,
            latency,
            _outcome_shares([results.of(variant)], source),
            format_share_estimate(estimates["availability"]),
            successful,
        )
    runs = [results.run_of(variant, replication) for group in bimodal.groups for replication in group.replications]
    scopes = [run.scope(run.all_work, source) for run in runs]
    for p, (together,) in latency.items():
        if not math.isnan(together.value):
            latency[p] = [
                Estimate(quantile(scope.latency.histogram, QUANTILES[p], scope.unsuccessful_count)) for scope in scopes
            ]
    shares = _outcome_shares([[run] for run in runs], source)
    low, high = (format_share_estimate(Estimate(end)) for end in (shares[:, 0].min(), shares[:, 0].max()))
    return VariantRow(
        variant, latency, shares, high if low == high else f"{low.removesuffix(' %')} to\n{high}", successful
    )


def _outcome_shares(groups: Sequence[Sequence[Run]], source: str) -> np.ndarray:
    """Return the shares of in-time, late and failed requests for each group of runs; shape (groups, 3)."""
    scopes = [[run.scope(run.all_work, source) for run in runs] for runs in groups]
    offered = np.array([sum(scope.intended_request_count for scope in group) for group in scopes])
    good = np.array([sum(scope.cohort.good for scope in group) for group in scopes])
    failed = np.array([sum(scope.unsuccessful_count for scope in group) for group in scopes])
    shares: np.ndarray = np.column_stack([good, offered - good - failed, failed]) / np.maximum(offered, 1)[:, None]
    return shares


def _draw_block(panels: Sequence[Axes], rows: Sequence[VariantRow], known: Sequence[str], source: str) -> None:
    for panel, p in zip(panels, known, strict=False):
        title, colour = LATENCIES[p]
        panel.set_title(title)
        failing = f"{100 - 100 * QUANTILES[p]:g} % failed"
        labels = [_latency_label(row.latency[p], failing, row.successful[p]) for row in rows]
        _draw_latencies(panel, [row.latency[p] for row in rows], colour, labels)
    panels[-1].set_title("answered in time")
    for number, row in enumerate(rows):
        _draw_shares(panels[-1], number, row)
    panels[-1].set_xlim(0, 150)
    for panel in panels:
        panel.grid(visible=False)
        panel.spines[["left", "bottom"]].set_visible(False)
        panel.tick_params(left=False, bottom=False, labelbottom=False, labelcolor=style.BLACK)
    chars = NAME_CHARS if len(rows) <= MAX_UNSORTED_VARIANTS else NARROW_NAME_CHARS
    names = [style.wrap_name(row.variant, chars) for row in rows]
    panels[0].set_yticks(range(len(rows)), names)
    panels[0].set_ylim(len(rows) - 0.5, -0.5)
    if source:
        panels[0].set_ylabel(source, weight="bold", color=style.BLACK)


def _draw_latencies(axes: Axes, rows: Sequence[Sequence[Estimate]], colour: str, labels: Sequence[str]) -> None:
    """Draw latency bars on one scale from 0. An infinite bar fills the panel, and an outlier is truncated."""
    longest = style.longest_untruncated_length(
        [max(known) for row in rows if (known := [estimate.value for estimate in row if math.isfinite(estimate.value)])]
    )
    shown = [estimate for row in rows for estimate in row if estimate.value <= longest]
    room = 1.75 * max(
        (end for estimate in shown for end in (estimate.value, estimate.high) if math.isfinite(end)), default=1.0
    )
    axes.set_xlim(0, room)
    for number, row in enumerate(rows):
        end, infinite = 0.0, []
        for at, height, estimate in zip(*_bar_positions(number, len(row)), row, strict=True):
            if math.isinf(estimate.value):
                axes.barh(at, room, height, color=style.VERMILLION, alpha=0.25)
                infinite.append(at)
            elif estimate.value > longest:
                end = BROKEN * room
                axes.barh(at, end, height, color=colour)
                for place in (0.86, 0.92):
                    slash = [end * (place - 0.015), end * (place + 0.015)], [at + height / 2, at - height / 2]
                    axes.plot(*slash, color="white", linewidth=2.5)
            elif not math.isnan(estimate.value):
                axes.barh(at, estimate.value, height, color=colour)
                if estimate.has_interval and estimate.high - estimate.low > 0.02 * room:
                    axes.plot(
                        [estimate.low, estimate.high], [at, at], color=style.BLACK, linewidth=1.6, solid_capstyle="butt"
                    )
                end = max(end, *(bound for bound in (estimate.value, estimate.high) if math.isfinite(bound)))
        beside = (0.0, float(np.mean(infinite))) if infinite else (end, number)
        style.annotate_point(axes, labels[number], beside, (5, 0), va="center")


def _latency_label(row: Sequence[Estimate], failing: str, successful: Estimate) -> str:
    """Return the label of a latency bar: `546 ms`, or the range if there are several."""
    if any(math.isnan(estimate.value) for estimate in row):
        return "too few requests"
    infinite = sum(math.isinf(estimate.value) for estimate in row)
    if infinite:
        why = f"∞: over {failing}" if infinite == len(row) else f"∞ in {infinite} of {len(row)} runs"
        if infinite < len(row) or math.isnan(successful.value):  # the bars of the other runs show their latency
            return why
        return f"{why}\n{format_estimate(successful, 'time', spread=False)} if successful"
    low, high = (
        format_estimate(end(row, key=lambda estimate: estimate.value), "time", spread=False) for end in (min, max)
    )
    return low if low == high else f"{low} to {high}"


def _draw_shares(axes: Axes, number: int, row: VariantRow) -> None:
    for at, height, shares in zip(*_bar_positions(number, len(row.shares)), 100 * row.shares, strict=True):
        for left, width, colour in zip(np.cumsum(shares) - shares, shares, style.OUTCOME_COLOURS.values(), strict=True):
            axes.barh(at, width, height, left=left, color=colour)
    style.annotate_point(axes, row.in_time, (100, number), (5, 0), va="center")


def _bar_positions(number: int, count: int) -> tuple[np.ndarray, np.ndarray]:
    """Return the centres and heights of `count` bars that share a row."""
    step = BAR / count
    return number - BAR / 2 + step * (np.arange(count) + 0.5), np.full(count, step * (1.0 if count == 1 else 0.8))


def headline(bimodal: Sequence[BimodalOutcome], estimates: Mapping[str, Mapping[str, Estimates]]) -> str:
    """Return the plot's headline, for the traffic class in which the variants differ most.

    It compares the worst and the best variant (or all, if there are three) by p99, or by availability if more than 1 %
    of the requests failed. A bimodal outcome takes precedence.

    Args:
        estimates: by traffic class, variant and metric.
    """
    if bimodal:
        return _bimodal_headline(max(bimodal, key=lambda outcome: outcome.groups[0].count))
    found = [
        _class_headline(by_variant, f" of {source}" if len(estimates) > 1 else "")
        for source, by_variant in estimates.items()
    ]
    return max(found)[1]


def _primary_measure_headline(results: Results) -> str:
    """Return the headline for the scenario's primary measure, or "" if it names none."""
    if (primary := results.judged) is None:
        return ""
    values = (
        f"{primary.measure.text(results._measured(name)[primary.measure.name], spread=False)} with {quoted(name)}"
        for name in results.variants
    )
    return value_clause(subject(primary.label), listed(values))


def _bimodal_headline(outcome: BimodalOutcome) -> str:
    worse, better = outcome.groups
    return f"With {quoted(outcome.variant)}, {worse.count} of {worse.count + better.count} runs {outcome.happened}"


def _class_headline(found: Mapping[str, Estimates], suffix: str) -> tuple[float, str]:
    """Return the factor by which the variants differ for one traffic class, and the headline for it."""
    bad = {variant: value["latency_p99_s"] for variant, value in found.items()}
    failing = [variant for variant, value in bad.items() if math.isinf(value.value)]
    if len(found) > MAX_UNSORTED_VARIANTS and 0 < len(failing) <= FEW * len(found):
        good = {variant: found[variant]["availability"] for variant in failing}
        worst = min(good, key=lambda v: good[v].value)
        factor, text = _class_headline({v: value for v, value in found.items() if v not in failing}, suffix)
        return factor, f"{text}; {quoted(worst)} answers only {format_share_estimate(good[worst])}"
    texts, metric = {variant: format_estimate(value, "time", spread=False) for variant, value in bad.items()}, "p99"
    if not all(math.isfinite(value.value) for value in bad.values()):
        good = {variant: value["availability"] for variant, value in found.items()}
        bad = {
            variant: Estimate(1.0 - value.value, 1.0 - value.high, 1.0 - value.low) for variant, value in good.items()
        }
        texts = {variant: format_share_estimate(value) for variant, value in good.items()}
        metric = "Availability"
    worst, best = max(bad, key=lambda v: bad[v].value), min(bad, key=lambda v: bad[v].value)
    factor = bad[worst].value / max(bad[best].value, 1e-6)
    if texts[worst] == texts[best]:
        return factor, f"{metric}{suffix} is {texts[worst]}" + (" in all variants" if len(texts) > 1 else "")
    unsure = ", which may be noise" if bad[worst].low <= bad[best].high else ""
    named = sorted(bad, key=lambda v: -bad[v].value) if len(bad) == 3 else [worst, best]
    return factor, f"{metric}{suffix} is {listed(f'{texts[v]} with {quoted(v)}' for v in named)}{unsure}"
