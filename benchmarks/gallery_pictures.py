"""Draw a gallery scenario's picture: its question, its written answer, and the measures that this answer names."""

import math
import re
import tomllib
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from textwrap import wrap

import numpy as np

from sim.core.names import ShardName
from sim.core.statistics import Estimate, mean_estimate
from sim.engine.measures import MEASURES
from sim.engine.measures.names import column_name, subtracted_from
from sim.experiment import Results
from sim.ui.report import style
from sim.ui.report.drawing.groups import PlotGroup
from sim.ui.report.finding.indicators import MISSING, Indicator, event_indicators
from sim.ui.report.finding.layout import draw_picture
from sim.ui.report.finding.selection import Chart, PicturePlan, _variant_rows
from sim.ui.report.finding.timelines import Timeline, TimelineRow, _named_timeline

PICTURES = Path(__file__).resolve().parents[1] / "results/pictures.toml"
QUESTION_FONT, ANSWER_FONT = 11.0, 13.5
QUESTION_CHARS, ANSWER_CHARS, FOOTNOTE_CHARS = 106, 76, 124
LINE_SPACING, GAP_IN, LEGEND_IN = 1.25, 0.12, 0.4
NEUTRAL_COUNTS = ("instance_hours", "messages_per_operation", "monthly_cost", "release")
"""All other counts are harm, and get its colour."""
LABELS = {
    "availability": "requests that succeed in time",
    "errors": "failed requests",
    "mean": "mean latency",
    "p50": "median latency",
    "p95": "p95 latency",
    "p99": "p99 latency",
    "p50_ok": "median latency of successes",
    "p99_ok": "p99 latency of successes",
}


@dataclass(frozen=True)
class PictureContent:
    """An entry of `results/pictures.toml`. A panel is written as `[subject.]measure[: label]`."""

    bars: Sequence[str]
    """Measures as claims name them; `unavailability`, or `long_run` for its estimate over months; the `utilization` or
    the `calls` of a service; or one of `stale_writes`, `misses`, `release`, `converge` and `leader_changes`."""
    timeline: str = ""
    """`failures`, `open`, `p50`, `p99`, `lag`, `instances`, or the `holders` of a lock."""
    chart: Chart = ""
    """Plots the first measure as a `distribution`, or against the `load`."""
    variants: Sequence[str] = ()
    """By default all."""
    sort: bool = False
    """Whether the variants are ordered by the first measure."""


def picture_contents() -> dict[str, PictureContent]:
    return {name: PictureContent(**entry) for name, entry in tomllib.loads(PICTURES.read_text("utf-8")).items()}


@style.styled
def answer_picture(results: Results, content: PictureContent, answer: str) -> style.Picture:
    all_variants = results.variants
    results = results.only(content.variants or results.variants)
    indicators = [indicator(results, panel) for panel in content.bars]
    if content.sort:
        results = results.only(sorted(results.variants, key=lambda variant: indicators[0].values[variant].value))
    source, kind, label = split_panel(content.timeline)
    source = source or results.sources[0]
    rows, timeline = [PlotGroup(variant, variant, results.of(variant)) for variant in results.variants], None
    if kind:
        rows = _variant_rows(results, source)  # the mean of a bimodal outcome is like none of its runs
        timeline = lock_holders(rows) if kind == "holders" else _named_timeline(results, rows, source, kind)
        timeline = replace(timeline, label=label or timeline.label)
    bars = [] if content.chart == "load" else indicators
    plan = PicturePlan(indicators, source, rows, content.chart, [replace(indicators[0], source=source)], timeline, bars)
    has_one_measure = len({one.metric for one in bars}) == 1
    figure = draw_picture(results, replace(plan, shares_scale=has_one_measure), "")
    rewrite_footnote(figure, results, plan, len(all_variants))
    add_heading(figure, results.origin.texts["question"], answer)
    return figure


def split_panel(panel: str) -> tuple[str, str, str]:
    """Return the subject, the measure and the label of a panel. The first and the last may be empty."""
    name, _, label = panel.partition(": ")
    subject, _, measure = name.rpartition(".")
    return subject, measure, label


def indicator(results: Results, panel: str) -> Indicator:
    subject, name, label = split_panel(panel)
    if name == "utilization":
        usual_label, unit, better = f"CPU utilization of the busiest {subject} instance", "share", "neither"
        estimator = partial(highest_utilization, subject)
    elif name == "calls":
        usual_label, unit, better, estimator = f"calls to {subject}", "rate", "neither", partial(call_rate, subject)
    elif name == "unavailability":
        usual_label, unit, better = "failed or late requests", "share", "less"
        estimator = partial(unavailability, subject)
    elif name == "long_run":
        usual_label, unit, better = "failed requests in the long run", "share", "less"
        estimator = partial(long_run_unavailability, subject)
    elif measure := MEASURES.get(column_name(name)):
        usual_label, unit, better = LABELS.get(name, measure.label), measure.unit, measure.better
        estimator = partial(measured, name, subject)
    else:
        (found,) = (one for one in event_indicators(results) if one.metric == name.removesuffix("_writes"))
        return replace(found, label=label or found.label, family=family_of(name, found.unit))
    values = {variant: estimator(results, variant) for variant in results.variants}
    if all(math.isnan(estimate.value) for estimate in values.values()):
        raise ValueError(f"{PICTURES.name}: no variant of “{results.title}” has a value for {panel}")
    return Indicator(name, label or usual_label, unit, better, family_of(name, unit), estimator, values)


def family_of(measure: str, unit: str) -> str:
    if unit == "count" and measure not in NEUTRAL_COUNTS:
        return "harm"
    return "latency" if column_name(measure).startswith("latency") else measure


def measured(measure: str, subject: str, results: Results, variant: str) -> Estimate:
    estimate = results._measured(variant, *filter(None, [subject]))[measure]
    return MISSING if math.isnan(estimate.value) else estimate


def unavailability(subject: str, results: Results, variant: str) -> Estimate:
    return subtracted_from(1.0, measured("availability", subject, results, variant))


def long_run_unavailability(source: str, results: Results, variant: str) -> Estimate:
    table = results.select(source=source or results.sources[0]).table("long_run_availability")
    availability = table.set_index("variant").loc[variant]
    return subtracted_from(1.0, Estimate(availability["value"], availability["low"], availability["high"]))


def highest_utilization(group: str, results: Results, variant: str) -> Estimate:
    """Return the CPU utilization of the busiest instance of a service, or of all shards of a store."""
    names = [
        instance
        for service in results.models[variant].services
        if service.name == group or ((shard := ShardName.parse(service.name)) and shard.group == group)
        for instance in service.all_instances
    ]
    by_run = [max(run.gauge_of["instance", name].utilization for name in names) for run in results.of(variant)]
    return mean_estimate(by_run).clipped(0.0, 1.0)


def call_rate(service: str, results: Results, variant: str) -> Estimate:
    return mean_estimate([run.scope("service", service).cohort.offered / run.measured_s for run in results.of(variant)])


def lock_holders(rows: Sequence[PlotGroup]) -> Timeline:
    """Return who believes that it holds the lock in the first run of each row. An expiry does not tell the holder."""
    runs = [row.runs[0] for row in rows]
    holders = sorted({entry.subject for run in runs for entry in run.logged("acquired")})
    times_s, drawn = np.linspace(0.0, runs[0].end_s, 1000), []
    for run in runs:
        layers = np.zeros((len(holders), len(times_s)))
        for entry in run.journal:
            if entry.subject in holders and entry.event in ("acquired", "released", "lost"):
                layers[holders.index(entry.subject), times_s >= entry.time_s] = entry.event == "acquired"
        drawn.append(TimelineRow(times_s, layers, run.faults))
    colours = dict(zip(holders, (style.SKY, style.GREEN, style.PURPLE), strict=False))
    label = "workers that believe they hold the lock"
    return Timeline(label, "count", colours, drawn, runs[0].end_s, "The timeline shows one run.")


def rewrite_footnote(figure: style.Picture, results: Results, plan: PicturePlan, variant_count: int) -> None:
    """Replace the scenario's title, which the question repeats, with what is needed to read the panels."""
    notes = [" ".join(figure.get_supxlabel().split()).removeprefix(results.title).strip()]
    if plan.timeline and plan.timeline.unit == "share":
        notes.append("A request is drawn at the time when it ends.")
    if plan.timeline and plan.bars:
        notes.append("The bars cover the whole run.")
    if any(one.unit == "count" and one.metric not in ("messages_per_operation", "monthly_cost") for one in plan.bars):
        notes.append("Counts are means per run.")
    if any(one.metric == "long_run" for one in plan.bars):
        notes.append("The long run is estimated over many more faults than these runs meet.")
    if len(results.variants) < variant_count:
        notes.append(f"{len(results.variants)} of the scenario's {variant_count} variants are shown.")
    text = "\n".join(wrap(" ".join(notes), FOOTNOTE_CHARS))
    figure.supxlabel(text, x=0.008, ha="left", fontsize=style.SMALL, color=style.GREY)


def add_heading(figure: style.Picture, question: str, answer: str) -> None:
    """Make a figure taller, and write the question and the answer above its content."""
    body_in, heading_in = figure.get_figheight(), GAP_IN
    paragraphs = (
        (question, QUESTION_CHARS, {"fontsize": QUESTION_FONT, "color": style.GREY}),
        (answer, ANSWER_CHARS, {"fontsize": ANSWER_FONT, "fontweight": "bold"}),
    )
    placed = []
    for text, chars, look in paragraphs:
        text = re.sub(r"`(.*?)`", r"“\1”", " ".join(text.split()))
        lines = wrap(re.sub(r"(?<=\d) (?=%|[mµ]?s\b)", "\N{NO-BREAK SPACE}", text), chars)
        placed.append((heading_in, "\n".join(lines), look))
        heading_in += len(lines) * LINE_SPACING * look["fontsize"] / 72 + GAP_IN
    figure.set_figheight(height_in := body_in + heading_in)
    for from_top_in, text, look in placed:
        figure.text(0.008, 1.0 - from_top_in / height_in, text, va="top", parse_math=False, **look)
    (legend,) = figure.legends
    legend.set_bbox_to_anchor((0.0, 0.0, 1.0, body_in / height_in))
    panels_in = body_in - (LEGEND_IN if legend.get_texts() else 0.0)
    figure.get_layout_engine().set(rect=(0.0, 0.0, 1.0, panels_in / height_in))
