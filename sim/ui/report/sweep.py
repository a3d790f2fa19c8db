"""What a sweep says: how the metrics change over the range and where the objective is met, then every point."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import partial
from html import escape
from itertools import groupby

from sim.answer.outlier_groups import MOST_NAMED, WORST_HIT, outcome, subject
from sim.answer.traffic import failed_share, late_share
from sim.core.grid import Grid, paragraph, to_html
from sim.core.numbers import Kind, write
from sim.core.statistics import Estimate
from sim.core.words import listed
from sim.engine.measures import MEASURES
from sim.experiment.groups import OutlierGroup
from sim.experiment.sweep import Objective, Sweep, SweepPoint
from sim.scenario.analysis import words
from sim.scenario.ranges import Range
from sim.ui.report.columns import latency_caption, latency_columns, outcome_columns

PRIMARY = ("latency_p99_s", "availability", "throughput_per_s")
RANKING = {"availability": -1.0, "answered_share": -1.0, "throughput_per_s": -1.0, "latency_p99_s": 1.0}
"""The metrics that rank the points of a grid, in order; each with the sign that sorts the best first."""
UNKNOWN = Estimate(math.nan)
ROWS_SHOWN = 60
ALIKE = 0.01
"""Relative difference up to which values without intervals are the same."""


@dataclass(frozen=True)
class Line:
    """One variant and class of traffic along a range, without the points that could not be run."""

    variant: str
    source: str
    held: tuple[str, ...]
    """The values of the other ranges."""
    along: Range
    values: tuple[str, ...]
    estimates: tuple[Mapping[str, Estimate], ...]

    def of(self, metric: str) -> dict[str, Estimate]:
        """What is known of a metric, by value."""
        found = zip(self.values, (each[metric] for each in self.estimates), strict=True)
        return {value: estimate for value, estimate in found if not math.isnan(estimate.value)}


def told(sweep: Sweep) -> tuple[str, ...]:
    """The measures that have a sentence, a column and a picture."""
    return (*PRIMARY, *sweep.extras)


def lines_of(sweep: Sweep) -> Iterator[Line]:
    """Along the first range of numbers, or the first of all."""
    axis = next((place for place, of in enumerate(sweep.ranges) if of.numbers), 0)
    lines: dict[tuple[str, str, tuple[str, ...]], list[SweepPoint]] = {}
    for point in sweep.points:
        held = (*point.values[:axis], *point.values[axis + 1 :])
        for source in point.estimates:
            lines.setdefault((point.variant, source, held), []).append(point)
    for (variant, source, held), points in lines.items():
        values = tuple(point.values[axis] for point in points)
        estimates = tuple(point.estimates[source] for point in points)
        yield Line(variant, source, held, sweep.ranges[axis], values, estimates)


def name_of_line(sweep: Sweep, line: Line) -> str:
    """What tells it from the others: `microservices, power_of_two`; of the only one, the class of traffic."""
    variant = [line.variant] if len(sweep.variants) > 1 else []
    parts = [*variant, *line.held, *([line.source] if len(sweep.sources) > 1 else [])]
    return ", ".join(parts) or line.source


def heading(sweep: Sweep) -> str:
    """`Checkout: nodes.app.count from 2 to 10, traffic.users.balance random or power_of_two`."""
    parts = [
        f"{of.key} from {of.values[0]} to {of.values[-1]}" if of.numbers else f"{of.key} {listed(of.values, 'or')}"
        for of in sweep.ranges
    ]
    return f"{sweep.title}{'' if sweep.title.endswith('?') else ':'} {', '.join(parts)}"


def sweep_sentences(sweep: Sweep) -> list[str]:
    """The answer, line by line; then why points are missing or incomplete."""
    sentences = [*(_worst_hit(sweep, minority) for minority in sweep.worst_hit[:MOST_NAMED]), *_best(sweep)]
    for line in lines_of(sweep):
        changes = "; ".join(filter(None, (_change(line, metric) for metric in told(sweep))))
        sentences.append(f"{name_of_line(sweep, line)}: {changes}.")
        if line.source in sweep.objectives:
            sentences.append(f"  {_objective(line, sweep.objectives[line.source])}{_hidden(sweep, line)}")
    troubles = [(point.invalid, "Not run", point) for point in sweep.points if point.invalid]
    troubles += [(point.stopped, "Unstable", point) for point in sweep.points if point.stopped]
    for (reason, what), found in groupby(sorted(troubles, key=lambda of: of[:2]), key=lambda of: of[:2]):
        places = [_place(sweep, point) for *_, point in found]
        sentences.append(f"{what} at {words.short_list(places)}: {reason}")
    return sentences


def _worst_hit(sweep: Sweep, minority: OutlierGroup) -> str:
    """Return how a suffering class or endpoint fares at its worst point and at its best."""
    rows = [(point, row) for point in sweep.points if (row := _rows_of(point).get(minority.name))]
    figures: dict[str, Callable[[Mapping[str, Estimate]], float]] = {"failed": failed_share, "late": late_share}
    if minority.slow_p50_s is not None:
        figures = {"p50": lambda row: row["latency_p50_ok_s"].value}
    parts = []
    for label, figure in figures.items():
        known = sorted((figure(row), _place(sweep, point)) for point, row in rows if not math.isnan(figure(row)))
        if known and known[-1][0] > 0.0:
            kind: Kind = "time" if label == "p50" else "share"
            low, high = (write(value, kind, 2) for value, _ in (known[0], known[-1]))
            extent = f"{high} at every point" if low == high else f"{high} at {known[-1][1]}, {low} at {known[0][1]}"
            parts.append(f"{label} {extent}")
    return f"{WORST_HIT}: {subject(minority)}: {'; '.join(parts) or outcome(minority)}."


def _hidden(sweep: Sweep, line: Line) -> str:
    """Return a sentence on the suffering endpoints that miss the objective where their class as a whole meets it."""
    objective = sweep.objectives[line.source]
    if objective.metric == "latency_p99_s":  # a rare endpoint has no p99, but its share within the limit says the same
        objective = Objective("availability", 0.99, at_least=True)
    points = [point for point in sweep.points if any(point.estimates.get(line.source) is row for row in line.estimates)]
    missing = {
        minority.name: None
        for point in points
        for minority in point.minorities
        if minority.source == line.source
        and minority.name in point.endpoints
        and _is_met(point.estimates[line.source][objective.metric], objective) is not False
        and _is_met(point.endpoints[minority.name][objective.metric], objective) is False
    }
    return (
        f" That is for all of {line.source} together; by itself, {listed(missing, 'or')} misses it." if missing else ""
    )


def _rows_of(point: SweepPoint) -> dict[str, Mapping[str, Estimate]]:
    return {**point.estimates, **point.endpoints}


def _place(sweep: Sweep, point: SweepPoint) -> str:
    return " with ".join([*point.values, *([point.variant] if len(sweep.variants) > 1 else [])])


def _best(sweep: Sweep) -> Iterator[str]:
    """Of a grid of settings: the point with the best availability; of equals, with most answers, then the lowest p99.
    It is judged on the class of traffic whose points differ most."""
    points = [point for point in sweep.points if point.estimates and not point.stopped]
    if (
        len(sweep.ranges) < 2
        or len(points) < 2
        or any(of.key == "run.load" or "arrivals" in of.key for of in sweep.ranges)
    ):
        return
    sources = [source for source in sweep.sources if all(source in point.estimates for point in points)]
    ranked = {source: _ahead(points, source) for source in sources}
    source, ahead = min(ranked.items(), key=lambda item: len(item[1]), default=("", points))
    if len(ahead) == len(points):
        yield "No point is surely better than another."
        return
    best = ahead[0]
    values = [f"{key} {value}" for key, value in zip(_short_keys(sweep), best.values, strict=True)]
    which = listed(values) + (f" in {best.variant}" if len(sweep.variants) > 1 else "")
    row = best.estimates[source]
    metrics = [
        "latency_p99_ok_s" if math.isinf(row[metric].value) and "latency_p99_ok_s" in row else metric
        for metric in PRIMARY
    ]
    figures = [f"{MEASURES[metric].label} {MEASURES[metric].text(row[metric], spread=False)}" for metric in metrics]
    whose = f" for {source}" if len(sweep.sources) > 1 else ""
    ties = f" {len(ahead) - 1} more of the {len(points)} points may be as good." if len(ahead) > 1 else ""
    yield f"Best{whose}: {which}, with {listed(figures)}.{ties}"


def _ahead(points: list[SweepPoint], source: str) -> list[SweepPoint]:
    """Those that no other is surely better than, the best first."""
    for metric, sign in RANKING.items():
        if not any(math.isnan(point.estimates[source].get(metric, UNKNOWN).value) for point in points):
            points = sorted(points, key=lambda point: sign * point.estimates[source][metric].value)
            best = points[0].estimates[source][metric]
            points = [p for p in points if (of := p.estimates[source][metric]).value == best.value or _alike(of, best)]
    return points


def _change(line: Line, metric: str) -> str:
    """`p99 falls from 545 ms to 61 ms`; of values without an order, the lowest and the highest."""
    found, name = line.of(metric), MEASURES[metric].label
    is_infinite = metric == "latency_p99_s" and any(math.isinf(estimate.value) for estimate in found.values())
    if is_infinite and "latency_p99_ok_s" in line.estimates[0] and (successful := line.of("latency_p99_ok_s")):
        found, name = successful, "p99 of successful requests"
    if not found:
        return ""

    def show(value: str) -> str:
        return MEASURES[metric].text(found[value], spread=False)

    lowest, highest = (choose(found, key=lambda value: found[value].value) for choose in (min, max))
    if math.isinf(found[lowest].value):
        return f"{name} is infinite, since more requests failed than it leaves out"
    if _alike(found[lowest], found[highest]):
        level = show(lowest)
        return f"{name} stays {'' if level[0] in '<>' else 'near '}{level}"
    if not line.along.numbers:
        return f"{name} from {show(lowest)} ({lowest}) to {show(highest)} ({highest})"
    first, *_, last = found
    start, end = found[first], found[last]
    way = "rises" if end.value > start.value else "falls"
    between = [
        f"{extreme} {show(value)} at {value}"
        for extreme, value in (("lowest", lowest), ("highest", highest))
        if value not in (first, last) and not _alike(found[value], start) and not _alike(found[value], end)
    ]
    text = f"{name} {way} from {show(first)} to {show(last)}"
    if _alike(start, end):
        text = f"{name} is near {show(first)} at both ends"
    return f"{text} ({', '.join(between)})" if between else text


def _alike(one: Estimate, other: Estimate) -> bool:
    if one.has_interval and other.has_interval:
        return one.low <= other.high and other.low <= one.high
    return math.isclose(one.value, other.value, rel_tol=ALIKE)


def _objective(line: Line, objective: Objective) -> str:
    """Where it is met: `The objective (p99 at most 300 ms) is met from 2 to 7, and not from 8 to 10`."""
    limit = write(objective.limit, MEASURES[objective.metric].unit)
    goal = f"{MEASURES[objective.metric].label} at {'least' if objective.at_least else 'most'} {limit}"
    found = {value: _is_met(estimate, objective) for value, estimate in line.of(objective.metric).items()}
    if len(set(found.values())) == 1:
        where = {True: "met at every point", False: "met at no point", None: "too close to tell at every point"}
        return f"The objective ({goal}) is {where[next(iter(found.values()))]}."
    parts = []
    for verdict, text in ((True, "met"), (False, "not met"), (None, "too close to tell")):
        spans = [
            [value for value, _ in group] for it, group in groupby(found.items(), lambda of: of[1]) if it is verdict
        ]
        if spans:
            parts.append(f"{text} at {listed([s[0] if len(s) == 1 else f'{s[0]} to {s[-1]}' for s in spans])}")
    return f"The objective ({goal}) is {', '.join(parts)}."


def _is_met(estimate: Estimate, objective: Objective) -> bool | None:
    """None where the interval holds the limit."""
    ends = (estimate.low, estimate.high) if estimate.has_interval else (estimate.value,)
    met = {end >= objective.limit if objective.at_least else end <= objective.limit for end in ends}
    return met.pop() if len(met) == 1 else None


def sweep_grid(sweep: Sweep) -> Grid:
    """Return a row for each point and traffic class, and for each endpoint that suffers at any point."""
    suffering = [minority.name for minority in sweep.worst_hit]
    rows = [
        (point, name)
        for point in sweep.points
        for name in [*point.estimates, *(name for name in suffering if name in point.endpoints)] or [""]
    ]
    known = [_rows_of(point)[name] for point, name in rows if name]
    figures = latency_columns(known, ["p99"], spread=True) | {"availability": partial(_figure, "availability")}
    figures |= outcome_columns(known)
    figures |= {MEASURES[metric].label: partial(_figure, metric) for metric in ("throughput_per_s", *sweep.extras)}
    columns: dict[str, Callable[[tuple[SweepPoint, str]], str] | None] = {
        "variant": (lambda row: row[0].variant) if len(sweep.variants) > 1 else None,
        **{key: lambda row, place=place: row[0].values[place] for place, key in enumerate(_short_keys(sweep))},
        "source": (lambda row: row[1]) if len({name for _, name in rows if name}) > 1 else None,
        **{header: partial(_cell, figure) for header, figure in figures.items()},
        "": (lambda row: "not run" if row[0].invalid else "stopped" if row[0].stopped else "")
        if any(point.invalid or point.stopped for point in sweep.points)
        else None,
    }
    names = sum(columns[name] is not None for name in ("variant", "source")) + len(sweep.ranges)
    grid = Grid.of("Every point, with 95 % intervals", rows, columns, names=names, most=ROWS_SHOWN, more="rows")
    return replace(grid, caption="; ".join(filter(None, (grid.caption, latency_caption(figures)))))


def _short_keys(sweep: Sweep) -> list[str]:
    """`instances` instead of `services.api.instances`, where that is clear; the heading has the whole keys."""
    keys = [of.key for of in sweep.ranges]
    short = [key.rpartition(".")[2] for key in keys]
    return short if len({*short, "variant", "source"}) == len(short) + 2 else keys


def _figure(metric: str, estimates: Mapping[str, Estimate]) -> str:
    return MEASURES[metric].text(estimates[metric]) if metric in estimates else ""


def _cell(figure: Callable[[Mapping[str, Estimate]], str], row: tuple[SweepPoint, str]) -> str:
    point, name = row
    return figure(_rows_of(point)[name]) if name else ""


def sweep_html(sweep: Sweep) -> str:
    """For a notebook."""
    return f"<h4>{escape(heading(sweep))}</h4>{paragraph(sweep_sentences(sweep))}{to_html(sweep_grid(sweep))}"
