"""The first picture of a comparison: how long requests take in each variant, and how many are answered in time."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import numpy as np
from matplotlib.axes import Axes

from sim.answer.traffic import MAX_UNSORTED_VARIANTS, display_order
from sim.core.compiled.histogram import quantile
from sim.core.numbers import in_percent, measured
from sim.core.statistics import Estimate
from sim.engine.measures.latency import QUANTILES
from sim.engine.observed.run import Run
from sim.experiment import Results
from sim.experiment.bimodal import BimodalOutcome
from sim.experiment.estimates import scope_estimates
from sim.ui.report import style
from sim.ui.report.groups import chosen_sources
from sim.ui.report.latency_by_load import against_load, load_alone

LATENCIES = {"p50": ("p50: half are faster", style.QUICK), "p99": ("p99: 1 % are slower", style.SLOW)}
ROW_IN, CLOSE_ROW_IN, AROUND_IN, ABOVE_IN = 0.5, 0.34, 1.5, 0.35
"""Heights: of a row, of each of many rows, and of what stands around and above them."""
BROKEN = 0.65
"""Where a broken bar ends, as a share of the panel."""
BAR = 0.66
"""Height of a bar, in rows."""
LETTERS, CLOSE_LETTERS = 20, 30
"""Of a variant's name on a line; in close rows, which have no room for two lines."""
FEW = 0.25
"""Up to this share of many variants may fail while the headline compares the others."""
Estimates = Mapping[str, Estimate]
"""By metric."""


@dataclass(frozen=True, slots=True)
class Row:
    """One variant: a bar for all runs together, or one for each run where they fall into two groups."""

    variant: str
    latency: dict[str, list[Estimate]]
    shares: np.ndarray
    """Shape (bars, 3): of the offered requests, which were answered in time, late, and not at all."""
    in_time: str
    successful: dict[str, Estimate]
    """By percentile, the latency of successful requests; it is told where failures make the percentile infinite."""


@style.styled
def answer(results: Results, source: str | None = None) -> style.Picture:
    """Bars of the median and the 99th percentile with 95 % intervals, and what became of the requests; a row a variant,
    a block a source. Where variants differ in nothing but the load, latency against load instead."""
    names = chosen_sources(results, source)
    if load_alone(results):
        return against_load(results, names)
    order = display_order(results)
    many = len(order) > MAX_UNSORTED_VARIANTS  # then there is no room for single runs
    fates = [] if many else [of for of in results.fates() if of.source in names]
    with_it = {name: [v for v in order if v in results.variants_with(name)] for name in names}
    estimates = {name: {v: _estimates(results, v, name) for v in of} for name, of in with_it.items()}
    split = {(of.variant, of.source): of for of in fates}
    blocks = {
        name: [_row(results, variant, name, known, split.get((variant, name))) for variant, known in of.items()]
        for name, of in estimates.items()
    }
    row_in = CLOSE_ROW_IN if many else ROW_IN
    heights = [ABOVE_IN + row_in * len(rows) for rows in blocks.values()]
    figure = style.Picture(figsize=(style.WIDTH_IN, AROUND_IN + sum(heights)), layout="constrained")
    every = [row for rows in blocks.values() for row in rows]
    known = [p for p in LATENCIES if not all(math.isnan(of.value) for row in every for of in row.latency[p])]
    grid = figure.subplots(len(blocks), 1 + len(known), squeeze=False, height_ratios=heights, sharey="row")
    for panels, (name, rows) in zip(grid, blocks.items(), strict=True):
        _draw_block(panels, rows, known, name if len(blocks) > 1 else "")
        if results.has_queues:
            panels[-1].set_title("all work done")
    grid[-1][-1].legend(
        handles=style.patches(style.FATES), loc="upper left", ncols=len(style.FATES), bbox_to_anchor=(-0.02, 0.0),
        borderpad=0.0, handlelength=0.8, handletextpad=0.3, columnspacing=0.8,
    )  # fmt: skip
    style.legend(
        figure, headline(fates, estimates) if fates or many else _judged(results) or headline((), estimates), []
    )
    style.footnote(figure, f"{results.title}{' (until all work is done)' if results.has_queues else ''}")
    return figure


def _estimates(results: Results, variant: str, source: str) -> Estimates:
    """Where there are queues, of the requests with all their work."""
    found = results.estimates(variant, source)
    if not results.has_queues:
        return found
    done = results.measured(variant, source)
    latency = {f"latency_{p}_s": done[f"done_{p}_s"] for p in LATENCIES}
    finished = scope_estimates(results.of(variant), results.of(variant)[0].all_work, source)
    latency |= {f"latency_{p}_ok_s": finished[f"latency_{p}_ok_s"] for p in LATENCIES}
    return {**found, **latency, "availability": done["done_share"]}


def _row(results: Results, variant: str, source: str, estimates: Estimates, fates: BimodalOutcome | None) -> Row:
    latency = {p: [estimates[f"latency_{p}_s"]] for p in LATENCIES}
    successful = {p: estimates[f"latency_{p}_ok_s"] for p in LATENCIES}
    if fates is None:
        return Row(
            variant, latency, _shares([results.of(variant)], source), in_percent(estimates["availability"]), successful
        )
    runs = [results.run_of(variant, replication) for of in fates.groups for replication in of.replications]
    scopes = [run.scope(run.all_work, source) for run in runs]
    for p, (together,) in latency.items():
        if not math.isnan(together.value):
            latency[p] = [Estimate(quantile(of.latency.histogram, QUANTILES[p], of.not_ok)) for of in scopes]
    shares = _shares([[run] for run in runs], source)
    low, high = (in_percent(Estimate(end)) for end in (shares[:, 0].min(), shares[:, 0].max()))
    return Row(variant, latency, shares, high if low == high else f"{low.removesuffix(' %')} to\n{high}", successful)


def _shares(groups: Sequence[Sequence[Run]], source: str) -> np.ndarray:
    """Of each group of runs."""
    scopes = [[run.scope(run.all_work, source) for run in runs] for runs in groups]
    offered = np.array([sum(scope.wanted for scope in of) for of in scopes])
    good = np.array([sum(scope.cohort.good for scope in of) for of in scopes])
    failed = np.array([sum(scope.not_ok for scope in of) for of in scopes])
    shares: np.ndarray = np.column_stack([good, offered - good - failed, failed]) / np.maximum(offered, 1)[:, None]
    return shares


def _draw_block(panels: Sequence[Axes], rows: Sequence[Row], known: Sequence[str], source: str) -> None:
    for panel, p in zip(panels, known, strict=False):
        title, colour = LATENCIES[p]
        panel.set_title(title)
        failing = f"{100 - 100 * QUANTILES[p]:g} % failed"
        labels = [_time_of(row.latency[p], failing, row.successful[p]) for row in rows]
        _draw_latencies(panel, [row.latency[p] for row in rows], colour, labels)
    panels[-1].set_title("answered in time")
    for number, row in enumerate(rows):
        _draw_shares(panels[-1], number, row)
    panels[-1].set_xlim(0, 150)
    for panel in panels:
        panel.grid(visible=False)
        panel.spines[["left", "bottom"]].set_visible(False)
        panel.tick_params(left=False, bottom=False, labelbottom=False, labelcolor=style.BLACK)
    letters = LETTERS if len(rows) <= MAX_UNSORTED_VARIANTS else CLOSE_LETTERS
    names = [style.folded(row.variant, letters) for row in rows]
    panels[0].set_yticks(range(len(rows)), names)
    panels[0].set_ylim(len(rows) - 0.5, -0.5)
    if source:
        panels[0].set_ylabel(source, weight="bold", color=style.BLACK)


def _draw_latencies(axes: Axes, rows: Sequence[Sequence[Estimate]], colour: str, labels: Sequence[str]) -> None:
    """Bars on one scale, which begins at 0. An infinite one fills the panel; one that is far too long is broken."""
    longest = style.longest_shown(
        [max(known) for row in rows if (known := [of.value for of in row if math.isfinite(of.value)])]
    )
    shown = [of for row in rows for of in row if of.value <= longest]
    room = 1.75 * max((end for of in shown for end in (of.value, of.high) if math.isfinite(end)), default=1.0)
    axes.set_xlim(0, room)
    for number, row in enumerate(rows):
        end, infinite = 0.0, []
        for at, height, of in zip(*_places(number, len(row)), row, strict=True):
            if math.isinf(of.value):
                axes.barh(at, room, height, color=style.VERMILLION, alpha=0.25)
                infinite.append(at)
            elif of.value > longest:
                end = BROKEN * room
                axes.barh(at, end, height, color=colour)
                for place in (0.86, 0.92):
                    slash = [end * (place - 0.015), end * (place + 0.015)], [at + height / 2, at - height / 2]
                    axes.plot(*slash, color="white", linewidth=2.5)
            elif not math.isnan(of.value):
                axes.barh(at, of.value, height, color=colour)
                if of.has_interval and of.high - of.low > 0.02 * room:
                    axes.plot([of.low, of.high], [at, at], color=style.BLACK, linewidth=1.6, solid_capstyle="butt")
                end = max(end, *(bound for bound in (of.value, of.high) if math.isfinite(bound)))
        beside = (0.0, float(np.mean(infinite))) if infinite else (end, number)
        style.note(axes, labels[number], beside, (5, 0), va="center")


def _time_of(row: Sequence[Estimate], failing: str, successful: Estimate) -> str:
    """`546 ms`; from the least to the greatest of several."""
    if any(math.isnan(of.value) for of in row):
        return "too few requests"
    infinite = sum(math.isinf(of.value) for of in row)
    if infinite:
        why = f"∞: over {failing}" if infinite == len(row) else f"∞ in {infinite} of {len(row)} runs"
        if infinite < len(row) or math.isnan(successful.value):  # the bars of the other runs show their latency
            return why
        return f"{why}\n{measured(successful, 'time', spread=False)} if successful"
    low, high = (measured(end(row, key=lambda of: of.value), "time", spread=False) for end in (min, max))
    return low if low == high else f"{low} to {high}"


def _draw_shares(axes: Axes, number: int, row: Row) -> None:
    for at, height, of in zip(*_places(number, len(row.shares)), 100 * row.shares, strict=True):
        for left, width, colour in zip(np.cumsum(of) - of, of, style.FATES.values(), strict=True):
            axes.barh(at, width, height, left=left, color=colour)
    style.note(axes, row.in_time, (100, number), (5, 0), va="center")


def _places(number: int, count: int) -> tuple[np.ndarray, np.ndarray]:
    """Middles and heights of so many bars that share a row."""
    step = BAR / count
    return number - BAR / 2 + step * (np.arange(count) + 0.5), np.full(count, step * (1.0 if count == 1 else 0.8))


def headline(fates: Sequence[BimodalOutcome], estimates: Mapping[str, Mapping[str, Estimates]]) -> str:
    """The worst variant and the best one, or all three, in the class of traffic where they differ most: at p99, or in
    availability where more than 1 % failed. Before all that: a variant of which some runs never recovered.

    Args:
        estimates: by source, variant and metric.
    """
    if fates:
        return _fate(max(fates, key=lambda of: of.groups[0].count))
    found = [_of_source(of, f" of {source}" * (len(estimates) > 1)) for source, of in estimates.items()]
    return max(found)[1]


def _judged(results: Results) -> str:
    """By what the scenario's question is about, if it says so."""
    if (of := results.judged) is None:
        return ""
    values = (
        f"{name} {of.measure.text(results.measured(name)[of.measure.name], spread=False)}" for name in results.variants
    )
    return f"{of.label}: {', '.join(values)}"


def _fate(of: BimodalOutcome) -> str:
    worse, better = of.groups
    return f"{of.variant}: {worse.count} of {worse.count + better.count} runs {of.happened}"


def _of_source(found: Mapping[str, Estimates], whose: str) -> tuple[float, str]:
    """By which factor variants differ, and the sentence."""
    bad = {variant: of["latency_p99_s"] for variant, of in found.items()}
    failing = [variant for variant, of in bad.items() if math.isinf(of.value)]
    if len(found) > MAX_UNSORTED_VARIANTS and 0 < len(failing) <= FEW * len(found):
        good = {variant: found[variant]["availability"] for variant in failing}
        worst = min(good, key=lambda v: good[v].value)
        factor, text = _of_source({v: of for v, of in found.items() if v not in failing}, whose)
        return factor, f"{text}; {worst} answers only {in_percent(good[worst])}"
    texts, metric = {variant: measured(of, "time", spread=False) for variant, of in bad.items()}, "p99"
    if not all(math.isfinite(of.value) for of in bad.values()):
        good = {variant: of["availability"] for variant, of in found.items()}
        bad = {variant: Estimate(1.0 - of.value, 1.0 - of.high, 1.0 - of.low) for variant, of in good.items()}
        texts = {variant: in_percent(of) for variant, of in good.items()}
        metric = "Availability"
    worst, best = max(bad, key=lambda v: bad[v].value), min(bad, key=lambda v: bad[v].value)
    factor = bad[worst].value / max(bad[best].value, 1e-6)
    if texts[worst] == texts[best]:
        return factor, f"{metric}{whose}: {texts[worst]}" + " in all variants" * (len(texts) > 1)
    unsure = " (not yet sure)" * (bad[worst].low <= bad[best].high)
    told = sorted(bad, key=lambda v: -bad[v].value) if len(bad) == 3 else [worst, best]
    return factor, f"{metric}{whose}: {', '.join(f'{v} {texts[v]}' for v in told)}{unsure}"
