"""The output of a sweep: how the metrics change over the range, where the objective is met, and every point."""

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from html import escape
from itertools import groupby

from sim.core.grid import TextTable, html_paragraph, to_html
from sim.core.numbers import format_quantity
from sim.core.statistics import Estimate
from sim.core.words import listed
from sim.engine.measures import MEASURES, Measure
from sim.engine.measures.measure import MARGIN
from sim.engine.measures.wording import is_plural, value_clause
from sim.experiment.long_run.budget import LONG_RUN
from sim.experiment.sweeps.long_runs import long_run_measure
from sim.experiment.sweeps.sweep import Objective, Sweep, SweepPoint
from sim.experiment.verdicts.concerns import NOTABLE_SHARE
from sim.experiment.verdicts.scorecard.evidence import LARGE_MARGINS
from sim.scenario.analysis import words
from sim.scenario.variants.ranges import KeyRange
from sim.ui.report.tables.sweep_verdicts import best_point_sentences, harm_sentences
from sim.ui.report.terminal.columns import Columns, explain_dashes, latency_caption, latency_columns, outcome_columns

PRIMARY = ("latency_p99_s", "availability", "throughput_per_s")
ROWS_SHOWN = 60
ALIKE = 0.01
"""Relative difference up to which values without intervals count as equal."""
NOT_JUDGED = (
    "Availability is not judged, because the runs see too few of the faults; "
    "--set judge_by=availability estimates it over months."
)


@dataclass(frozen=True)
class SweepSeries:
    """The estimates of one variant and traffic class along one range, without the points that could not be run."""

    variant: str
    source: str
    held: tuple[str, ...]
    """The values at which the sweep's other ranges are held fixed in this series."""
    along: KeyRange
    values: tuple[str, ...]
    estimates: tuple[Mapping[str, Estimate], ...]

    def estimates_by_value(self, metric: str) -> dict[str, Estimate]:
        """Return a metric's estimates by swept value, omitting unknown ones."""
        found = zip(self.values, (each[metric] for each in self.estimates), strict=True)
        return {value: estimate for value, estimate in found if not math.isnan(estimate.value)}


def reported_metrics(sweep: Sweep) -> tuple[str, ...]:
    """Return the metrics that get a sentence, a column and a plot."""
    return (*PRIMARY, *sweep.extras)


def judged_measure(sweep: Sweep, metric: str) -> Measure:
    """Return the measure that sentences and plots show for a metric: that of the long run, if it is known."""
    return long_run_measure(metric) if metric in sweep._long_run_metrics else _measure_of(metric)


def _measure_of(metric: str) -> Measure:
    return long_run_measure(metric.removeprefix(LONG_RUN)) if metric.startswith(LONG_RUN) else MEASURES[metric]


def sweep_series(sweep: Sweep) -> Iterator[SweepSeries]:
    """Yield the series along the first numeric range, or else along the first range. Listed points are one range."""
    if not sweep._is_grid:
        points = tuple(replace(point, values=(", ".join(point.values),)) for point in sweep.points)
        values = tuple(dict.fromkeys(point.values[0] for point in points))
        sweep = replace(sweep, points=points, ranges=(KeyRange(", ".join(one.key for one in sweep.ranges), values),))
    varied = [index for index, span in enumerate(sweep.ranges) if len(span.values) > 1] or [0]
    axis = next((index for index in varied if sweep.ranges[index].numbers), varied[0])
    lines: dict[tuple[str, str, tuple[str, ...]], list[SweepPoint]] = {}
    for point in sweep.points:
        held = tuple(point.values[index] for index in varied if index != axis)
        for source in point.estimates:
            lines.setdefault((point.variant, source, held), []).append(point)
    for (variant, source, held), own in lines.items():
        values = tuple(point.values[axis] for point in own)
        estimates = tuple(point.estimates[source] for point in own)
        yield SweepSeries(variant, source, held, sweep.ranges[axis], values, estimates)


def series_label(sweep: Sweep, line: SweepSeries) -> str:
    """Return what distinguishes a series from the others (`microservices, power_of_two`), or else its traffic class."""
    variant = [line.variant] if len(sweep.variants) > 1 else []
    parts = [*variant, *line.held, *([line.source] if len(sweep.sources) > 1 else [])]
    return ", ".join(parts) or line.source


def sweep_heading(sweep: Sweep) -> str:
    """Return `Checkout: nodes.app.count from 2 to 10, traffic.users.balance random or power_of_two`."""
    sweep = sweep._for_display()
    parts = [
        f"{span.key} from {span.values[0]} to {span.values[-1]}"
        if span.numbers and len(span.values) > 1
        else f"{span.key} {listed(span.values, 'or')}"
        for span in sweep.ranges
    ]
    if not sweep._is_grid:
        count = len({point.values for point in sweep.points})
        parts = [f"{count} points of {listed([span.key for span in sweep.ranges])}"]
    return f"{sweep.title}{'' if sweep.title.endswith('?') else ':'} {', '.join(parts)}"


def sweep_sentences(sweep: Sweep) -> list[str]:
    """Return the sentences that summarize each series, and then why any points are missing or incomplete."""
    sweep = sweep._for_display()
    sentences = list(_verdict_sentences(sweep))
    series, shared = list(sweep_series(sweep)), _metrics_of_whole_system(sweep)
    left_out = [*shared, "availability"] if sweep._lacks_long_runs else shared
    own = [judged_measure(sweep, metric).name for metric in reported_metrics(sweep) if metric not in left_out]
    for line in series:
        sentences.append(f"{series_label(sweep, line)}: {_trends_text(line, own)}.")
        if line.source in sweep.objectives:
            objective = _judged_objective(sweep, line.source)
            sentences.append(f"  {_objective_sentence(line, objective)}")
    for line in {(line.variant, line.held): line for line in series}.values():
        if changes := _trends_text(line, shared):
            sentences.append(f"{series_label(sweep, replace(line, source='whole system'))}: {changes}.")
    sentences += [NOT_JUDGED] if sweep._lacks_long_runs else []
    sentences += [f"{text}." for text in sweep._cost_caveats]
    troubles = [(point.invalid, "Not run", point) for point in sweep.points if point.invalid]
    troubles += [(point.stopped, "Unstable", point) for point in sweep.points if point.stopped]
    for (reason, label), found in groupby(sorted(troubles, key=lambda entry: entry[:2]), key=lambda entry: entry[:2]):
        places = [_point_label(sweep, point) for *_, point in found]
        sentences.append(f"{label} at {words.join_first_few(places)}: {reason}")
    return sentences


def _judged_objective(sweep: Sweep, source: str) -> Objective:
    objective = sweep.objectives[source]
    return replace(objective, metric=judged_measure(sweep, objective.metric).name)


def _metrics_of_whole_system(sweep: Sweep) -> list[str]:
    """Return the optional metrics that do not belong to a traffic class, and so are the same for all of several."""

    def is_shared(metric: str, point: SweepPoint) -> bool:
        return len({repr(row[metric].value) for row in point.estimates.values()}) <= 1

    metrics = sweep.extras if len(sweep.sources) > 1 else ()
    return [metric for metric in metrics if all(is_shared(metric, point) for point in sweep.points)]


def _trends_text(line: SweepSeries, metrics: Sequence[str]) -> str:
    return "; ".join(filter(None, (_trend_text(line, _measure_of(metric)) for metric in metrics)))


def _point_label(sweep: Sweep, point: SweepPoint) -> str:
    return " with ".join([*point.values, *([point.variant] if len(sweep.variants) > 1 else [])])


def _verdict_sentences(sweep: Sweep) -> Iterator[str]:
    """Yield the best point, unless the load is swept, which nobody chooses; and the harm that the table lacks."""

    def settings(point: SweepPoint) -> str:
        values = [f"{key} {value}" for key, value in zip(_short_keys(sweep), point.values, strict=True)]
        return listed(values) + (f" in {point.variant}" if len(sweep.variants) > 1 else "")

    if not any(span.key == "run.load" or "arrivals" in span.key for span in sweep.ranges):
        yield from best_point_sentences(sweep.points, partial(_point_label, sweep), settings)
    yield from harm_sentences(sweep.points, partial(_point_label, sweep))


def _trend_text(line: SweepSeries, measure: Measure) -> str:
    """Return `p99 falls from 545 ms to 61 ms`; for unordered values, the lowest and the highest."""
    metric = measure.name
    found, name = line.estimates_by_value(metric), measure.label
    is_infinite = metric == "latency_p99_s" and any(math.isinf(estimate.value) for estimate in found.values())
    if (
        is_infinite
        and "latency_p99_ok_s" in line.estimates[0]
        and (successful := line.estimates_by_value("latency_p99_ok_s"))
    ):
        found, name = successful, "p99_ok"
    if not found:
        return ""

    def show(value: str) -> str:
        return measure.text(found[value], spread=False)

    verb_ending = "" if is_plural(name) else "s"
    lowest, highest = (choose(found, key=lambda value: found[value].value) for choose in (min, max))
    if math.isinf(found[lowest].value):
        return f"{name} is {measure.infinite}"
    if len(found) == 1:
        return value_clause(name, f"{show(lowest)} at {lowest}")
    if _are_alike(measure, found[lowest], found[highest]):
        level = show(lowest)
        return f"{name} stay{verb_ending} {'' if level[0] in '<>' else 'near '}{level}"
    if not line.along.numbers:
        doubt = ", which may be noise" if _indistinguishable(found[lowest], found[highest]) else ""
        return f"{name} from {show(lowest)} ({lowest}) to {show(highest)} ({highest}){doubt}"
    first, *_, last = found
    start, end = found[first], found[last]
    direction = "rise" if end.value > start.value else "fall"
    between = [
        f"{extreme} {show(value)} at {value}"
        for extreme, value in (("lowest", lowest), ("highest", highest))
        if value not in (first, last) and not any(_are_alike(measure, found[value], one) for one in (start, end))
    ]
    text = f"{name} {direction}{verb_ending} from {show(first)} to {show(last)}"
    if _indistinguishable(start, end):
        text = f"{name} may {direction} from {show(first)} to {show(last)}"
        text = value_clause(name, f"near {show(first)} at both ends") if _are_alike(measure, start, end) else text
    return f"{text} ({', '.join(between)})" if between else text


def _are_alike(measure: Measure, one: Estimate, other: Estimate) -> bool:
    """Return whether a difference is neither significant nor large."""
    if not _indistinguishable(one, other):
        return False
    if measure.unit == "share":
        return abs(one.value - other.value) <= NOTABLE_SHARE
    return math.isclose(one.value, other.value, rel_tol=LARGE_MARGINS * MARGIN)


def _indistinguishable(one: Estimate, other: Estimate) -> bool:
    if one.has_interval and other.has_interval:
        return one.low <= other.high and other.low <= one.high
    return math.isclose(one.value, other.value, rel_tol=ALIKE)


def _objective_sentence(line: SweepSeries, objective: Objective) -> str:
    """Return where the objective is met: `The objective (p99 at most 300 ms) is met at 2 to 7, not met at 8 to 10`."""
    measure = _measure_of(objective.metric)
    limit = format_quantity(objective.limit, measure.unit)
    goal = f"{measure.label} at {'least' if objective.at_least else 'most'} {limit}"
    found = {
        value: _is_met(estimate, objective) for value, estimate in line.estimates_by_value(objective.metric).items()
    }
    if not found:
        return f"The objective ({goal}) is undecided: no point has enough requests to measure it."
    if len(set(found.values())) == 1:
        where = {True: "met at every point", False: "met at no point", None: "too close to tell at every point"}
        return f"The objective ({goal}) is {where[next(iter(found.values()))]}."
    parts = []
    for verdict, text in ((True, "met"), (False, "not met"), (None, "too close to tell")):
        spans = [
            [value for value, _ in group] for it, group in groupby(found.items(), lambda item: item[1]) if it is verdict
        ]
        if spans:
            parts.append(f"{text} at {listed([s[0] if len(s) == 1 else f'{s[0]} to {s[-1]}' for s in spans])}")
    return f"The objective ({goal}) is {', '.join(parts)}."


def _is_met(estimate: Estimate, objective: Objective) -> bool | None:
    """Return whether an estimate meets the objective, or None if its interval contains the limit."""
    ends = (estimate.low, estimate.high) if estimate.has_interval else (estimate.value,)
    met = {end >= objective.limit if objective.at_least else end <= objective.limit for end in ends}
    return met.pop() if len(met) == 1 else None


def sweep_grid(sweep: Sweep) -> TextTable:
    """Return a table with a row for each sweep point and traffic class."""
    sweep = sweep._for_display()
    known = [estimates for point in sweep.points for estimates in point.estimates.values()]
    figures = latency_columns(known, ["p99"], spread=True) | {"availability": partial(_format_metric, "availability")}
    figures |= {long_run_measure(one).label: partial(_format_metric, LONG_RUN + one) for one in sweep._long_run_metrics}
    figures |= outcome_columns(known)
    figures |= {
        MEASURES[metric].label: partial(_format_metric, metric) for metric in ("throughput_per_s", *sweep.extras)
    }
    return _points_table("Every point, with 95 % intervals", sweep, figures)


def measure_report(sweep: Sweep, measure: Measure) -> tuple[list[str], TextTable]:
    """Return the sentences and the table for the result of `SweepSelection._measured`."""
    sweep = sweep._for_display()
    trends = ((series_label(sweep, line), _trend_text(line, measure)) for line in sweep_series(sweep))
    figures = {measure.select_name: lambda estimates: measure.text(estimates[measure.name])}
    table = _points_table(measure.title, sweep, figures)
    return [f"{label}: {trend}." for label, trend in trends if trend], table


def _points_table(title: str, sweep: Sweep, figures: Columns) -> TextTable:
    rows = [(point, name) for point in sweep.points for name in point.estimates or [""]]
    columns: dict[str, Callable[[tuple[SweepPoint, str]], str] | None] = {
        "variant": (lambda row: row[0].variant) if len(sweep.variants) > 1 else None,
        **{key: lambda row, place=place: row[0].values[place] for place, key in enumerate(_short_keys(sweep))},
        "source": (lambda row: row[1]) if len({name for _, name in rows if name}) > 1 else None,
        **{header: partial(_format_cell, figure) for header, figure in figures.items()},
        "": (lambda row: "not run" if row[0].invalid else "stopped" if row[0].stopped else "")
        if any(point.invalid or point.stopped for point in sweep.points)
        else None,
    }
    names = sum(columns[name] is not None for name in ("variant", "source")) + len(sweep.ranges)
    grid = TextTable.of(title, rows, columns, names=names, most=ROWS_SHOWN, more="rows")
    return explain_dashes(replace(grid, caption="; ".join(filter(None, (grid.caption, latency_caption(figures))))))


def _short_keys(sweep: Sweep) -> list[str]:
    """Return the last part of each swept key (`instances`), or the full keys if those would be ambiguous."""
    keys = [span.key for span in sweep.ranges]
    short = [key.rpartition(".")[2] for key in keys]
    return short if len({*short, "variant", "source"}) == len(short) + 2 else keys


def _format_metric(metric: str, estimates: Mapping[str, Estimate]) -> str:
    return _measure_of(metric).text(estimates[metric]) if metric in estimates else ""


def _format_cell(figure: Callable[[Mapping[str, Estimate]], str], row: tuple[SweepPoint, str]) -> str:
    point, name = row
    return figure(point.estimates[name]) if name else ""


def sweep_html(sweep: Sweep) -> str:
    """Return the result of a sweep as HTML, for a notebook."""
    return (
        f"<h4>{escape(sweep_heading(sweep))}</h4>{html_paragraph(sweep_sentences(sweep))}{to_html(sweep_grid(sweep))}"
    )
