"""Plot the measures of a selection over time."""

import math
from collections.abc import Iterator, Mapping, Sequence
from typing import cast

import numpy as np
from matplotlib.axes import Axes

from sim.core.errors import DsimError
from sim.core.numbers import choose_display_unit
from sim.core.statistics.quantiles import TAIL_OBSERVATIONS_MIN
from sim.core.words import listed
from sim.engine.measures.latency import LatencyQuantile
from sim.experiment import Results
from sim.experiment.selection.criteria import Names, Time
from sim.experiment.selection.periods import SLACK_S
from sim.experiment.selection.readers import percentile
from sim.experiment.selection.selection import TOO_SHORT, Row, Selection
from sim.ui.report import style
from sim.ui.report.charts.time_panels import DEFAULT_PANELS, mark_faults, set_value_axis, time_panels
from sim.ui.report.charts.totals import infinity_note, plot_totals
from sim.ui.report.drawing.groups import plot_groups
from sim.ui.report.terminal.faults import has_random_faults

FEWEST_POINTS, MOST_POINTS = 24, 75
MOST_PANELS, MOST_LINES = 12, 24
NO_REPLY = 1.25
"""An infinite percentile is drawn at this multiple of the highest finite value."""
Lines = dict[str, list[Row]]


@style.styled
def plot_selection(selection: Selection, measures: Names | None, every: Time | None) -> style.Picture:
    """Implement `Selection.plot`. Raises: DsimError."""
    names = selection._measure_names(measures)[: DEFAULT_PANELS if measures is None else None]
    if every is None and not all(map(selection._has_over_time, names)):
        return plot_totals(selection, names)
    notes = [f"{note[0].upper()}{note[1:]}." for note in selection.notes]
    replications = selection._replications()
    if not replications:
        raise DsimError(f"plot: {TOO_SHORT}")
    if has_random_faults(_results_of(selection)) and len(replications) > 1:
        selection = selection.select(replication=min(replications))
        notes.append("Faults occur at different times in each run, so one run of each variant is shown.")
    panels = _arrange(selection, names, _default_step_s(selection, names) if every is None else every)

    figure, all_axes = time_panels(len(panels))
    labels = list(dict.fromkeys(label for lines in panels.values() for label in lines))
    looks = style.line_styles(labels, selection._all_results._variant_order)
    is_by_variant = _has_variant_panels(selection)
    for axes, ((name, heading), lines) in zip(all_axes, panels.items(), strict=True):
        alike = [other for key, other in panels.items() if key[0] == name] if is_by_variant else [lines]
        _draw_panel(axes, lines, looks, alike)
        if heading:
            axes.set_ylabel(f"{style.wrap_name(heading, 22)}\n{axes.get_ylabel()}")
    mark_faults(all_axes, _results_of(selection), selection._span)
    has_legend = len(labels) > 1 or len(selection._all_results.variants) > 1
    style.draw_legend(figure, _title(selection), style.look_handles(looks) if has_legend else [])
    rows = [row for lines in panels.values() for line in lines.values() for row in line]
    style.footnote(figure, *notes, " ".join(_reading_aids(rows)))
    return figure


def _results_of(selection: Selection) -> Results:
    return cast(Results, selection._results)


def _title(selection: Selection) -> str:
    names = list(dict.fromkeys(reader.name for reader in selection._readers))
    subject = listed(names) if len(names) <= 2 else f"{names[0]} and {len(names) - 1} more"
    is_traffic = all(reader.subject.keyword == "source" for reader in selection._readers)
    return f"Requests from {subject} over time" if is_traffic else f"{subject} over time"


def _default_step_s(selection: Selection, names: Sequence[str]) -> float:
    """Return a round multiple of the time window in which the percentiles have enough items, if the run allows it."""
    length_s, points = selection._span[1] - selection._span[0], float(MOST_POINTS)
    levels = [measure.q for measure in map(percentile, names) if isinstance(measure, LatencyQuantile)]
    if levels and "requests" in selection.measures:
        items = np.median([row.estimate.value * len(row.reader.runs) for row in selection._rows("requests", None)])
        points = float(np.clip(items * (1.0 - max(levels)) / TAIL_OBSERVATIONS_MIN, FEWEST_POINTS, MOST_POINTS))
    window_s = max(model.run.window_s for model in selection._results.models.values())
    steps_s = (window_s * digit * 10.0**power for power in range(5) for digit in (1, 2, 5))
    return next(step_s for step_s in steps_s if length_s / step_s <= points * 1.25)


def _run_groups(selection: Selection) -> Iterator[tuple[str | None, Selection]]:
    """Yield the whole selection, or its labelled groups of runs if a variant has a bimodal outcome."""
    results = _results_of(selection)
    groups = plot_groups(results, results.sources[0]) if results.sources else []
    if all(group.label == group.variant for group in groups):
        yield None, selection
        return
    for variant in dict.fromkeys(reader.variant for reader in selection._readers):
        own = {group.label: group.runs for group in groups if group.variant == variant}
        for label, runs in (own or {variant: results.of(variant)}).items():
            yield label, selection._of_runs(runs)


def _has_variant_panels(selection: Selection) -> bool:
    """Return whether each variant gets its own panels, in which the lines are subjects."""
    return len({reader.name for reader in selection._readers}) > len({reader.variant for reader in selection._readers})


def _arrange(selection: Selection, names: Sequence[str], every: Time) -> dict[tuple[str, str], Lines]:
    """Return the lines of each panel, by measure and heading. Lines are variants, unless there are more subjects."""
    subjects = len({reader.name for reader in selection._readers})
    variants = len({reader.variant for reader in selection._readers})
    if len(names) * min(subjects, variants) > MOST_PANELS or subjects > MOST_LINES:
        raise DsimError(
            f"plot: got {len(names)} measures of {subjects} subjects in {variants} variants, which need more than "
            f"{MOST_PANELS} panels or {MOST_LINES} lines; select fewer, or use table()"
        )
    panels: dict[tuple[str, str], Lines] = {}
    is_by_variant = _has_variant_panels(selection)
    for label, group in _run_groups(selection):
        for row in group._rows(names, every):
            variant, subject = label or row.reader.variant, row.reader.name
            heading, line = (variant, subject) if is_by_variant else (subject if subjects > 1 else "", variant)
            panels.setdefault((row.name, heading), {}).setdefault(line, []).append(row)
    return dict(sorted(panels.items(), key=lambda panel: names.index(panel[0][0])))


def _points(rows: Sequence[Row]) -> np.ndarray:
    """Return the times, values, lows and highs of a line, with a gap wherever time was not selected."""
    points, end_s = [], math.inf
    for row in rows:
        if row.span[0] > end_s + SLACK_S:
            points.append((end_s, math.nan, math.nan, math.nan))
        points.append((sum(row.span) / 2, row.estimate.value, row.estimate.low, row.estimate.high))
        end_s = row.span[1]
    return np.array(points).T


def _draw_panel(axes: Axes, lines: Lines, looks: Mapping[str, Mapping[str, object]], alike: Sequence[Lines]) -> None:
    """Draw a panel on the scale that fits all the panels in `alike`, so that variants can be compared by eye."""
    measure = next(iter(lines.values()))[0].measure
    all_values = np.array([row.estimate.value for panel in alike for rows in panel.values() for row in rows])
    highest = float(all_values[np.isfinite(all_values)].max(initial=0.0))
    unit = choose_display_unit(measure.unit, highest)
    finite_top = highest / unit.scale or 1.0
    top = NO_REPLY * finite_top if np.isinf(all_values).any() else finite_top
    for label, rows in lines.items():
        points = _points(rows)
        times_s, (values, lows, highs) = points[0], points[1:] / unit.scale
        is_known = np.pad(~np.isnan(values), 1)
        is_marked = (is_known[1:-1] & ~is_known[:-2] & ~is_known[2:]) | np.isinf(values)
        (line,) = axes.plot(times_s, np.minimum(values, top), label=label, marker=".", markevery=is_marked.tolist())
        line.set(**looks[label])
        axes.fill_between(times_s, lows, highs, color=line.get_color(), alpha=0.15, linewidth=0)
    set_value_axis(axes, measure.title, unit, top)
    if top > finite_top:
        ticks = [tick for tick in axes.get_yticks() if 0.0 <= tick <= 1.1 * finite_top]
        axes.set_yticks([*ticks, top], [*(f"{tick:g}" for tick in ticks), measure.infinite_word])


def _reading_aids(rows: Sequence[Row]) -> Iterator[str]:
    yield f"Each point stands for {max(row.span[1] - row.span[0] for row in rows):g} s."
    if any(row.estimate.has_interval for row in rows):
        yield "Bands are 95 % intervals."
    if any(math.isfinite(row.estimate.value) and not row.estimate.has_interval for row in rows):
        yield "A point without a band has too little data for an interval."
    if infinite := next((row for row in rows if row.estimate.value == math.inf), None):
        yield infinity_note(infinite.measure)
    if any(math.isnan(row.estimate.value) for row in rows):
        yield "A line has a gap where nothing was measured."
