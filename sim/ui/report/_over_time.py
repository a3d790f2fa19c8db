"""Plot any flow or resource over time, with one line per variant and the faults marked."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

import numpy as np
from matplotlib.axes import Axes

from sim.core.errors import DsimError
from sim.core.numbers import choose_display_unit
from sim.engine.measures._names import claim_name
from sim.experiment import Results
from sim.experiment._over_time import TimeSeries, flow_names, flow_series, resource_names, resource_series
from sim.experiment._selection.readers import percentile
from sim.experiment._selection.selection import Selection
from sim.ui.report import style
from sim.ui.report._selection_plot import plot_selection
from sim.ui.report._time_panels import DEFAULT_PANELS, mark_faults, set_value_axis, time_panels
from sim.ui.report.faults import has_random_faults
from sim.ui.report.groups import PlotGroup, plot_groups


@style.styled
def over_time(
    results: Results, measure: str | Sequence[str] = (), *, flow: str | None = None, resource: str | None = None
) -> style.Picture:
    """Plot measures of a flow or a resource after the warm-up. `Results.select(…).plot(…)` replaces this method.

    Args:
        measure: one name or several, each of which gets a panel; by default the first two that apply.
        flow: a traffic class, by default the first, or a flow as claims name it, such as `worker.mail`.
        resource: a name from `Results.resources`, or some words of it, such as `workers of db`.

    Raises: DsimError if a name is unknown or ambiguous; the message lists the valid ones.
    """
    if flow is not None and resource is not None:
        raise DsimError("over_time: got both flow and resource; draw a plot for each")
    names = list(map(claim_name, [measure] if isinstance(measure, str) else measure))
    if selection := _equivalent_selection(results, names, flow, resource):
        return plot_selection(selection, names or None, None)
    notes = []
    if has_random_faults(results):
        results = replace(results, runs=[results.of(variant)[0] for variant in results.variants])
        notes.append("Faults occur at different times in each run, so one run of each variant is shown.")
    lines = series_by_line(results, flow, resource)
    measures = _chosen_measures(lines, names)
    figure, panels = time_panels(len(measures))
    for axes, name in zip(panels, measures, strict=True):
        draw_curves(axes, lines, name)
    mark_faults(panels, results)
    subjects = {series.subject for series in lines.values()}
    if len(subjects) > 1 and resource is not None:
        raise DsimError(f"resource: {resource!r} fits several; choose one of {', '.join(map(repr, sorted(subjects)))}")
    if len(subjects) > 1:
        notes.append("; ".join(f"{line}: {series.subject}" for line, series in lines.items()) + ".")
    drawn = {series.variant for series in lines.values()}
    if missing := [variant for variant in results.variants if variant not in drawn]:
        notes.append(f"Nothing of this name was in use in {', '.join(missing)}.")
    handles = style.line_handles(list(lines)) if len(lines) > 1 or missing else []
    subject = subjects.pop() if len(subjects) == 1 else flow or resource
    title = f"Requests from {subject}" if subject in results.sources else subject
    style.draw_legend(figure, f"{title} over time", handles)
    if any(np.isnan(one.curves[name].values).any() for one in lines.values() for name in one.curves.keys() & measures):
        notes.append("A line has a gap where too few requests succeeded to give a value.")
    if notes:
        style.footnote(figure, *notes)
    return figure


def _equivalent_selection(
    results: Results, names: Sequence[str], flow: str | None, resource: str | None
) -> Selection | None:
    """Return the selection that has these measures of one subject, if there is one.

    Time windows remain for runs without periods, for the items `waiting` in a flow's queue, and for the names of
    resources that only `Results.resources` has.
    """
    try:
        if resource is not None:
            selection = results.select(resource=resource)
        else:
            selection = results.select(flow=flow or results.sources[:1])
    except DsimError:
        return None
    has_periods = resource is not None or all(run._flow_periods for run in results.runs)
    has_measures = all(name in selection.measures or percentile(name) for name in names)
    return selection if has_periods and has_measures and len(selection.subjects) == 1 else None


def series_by_line(results: Results, flow: str | None, resource: str | None) -> dict[str, TimeSeries]:
    """Return the series of each variant that has the flow or resource. A bimodal variant has two."""
    argument, names = ("flow", flow_names) if resource is None else ("resource", resource_names)
    read = flow_series if resource is None else resource_series
    given = next((name for name in (resource, flow, *results.sources) if name is not None), "")
    split = plot_groups(results, results.sources[0]) if results.sources else []
    lines = {}
    for variant in results.variants:
        whole = PlotGroup(variant, variant, results.of(variant))
        for group in [group for group in split if group.variant == variant] or [whole]:
            if series := read(group.own_results(results), variant, given):
                lines[group.label] = series
    if not lines:
        known = dict.fromkeys(name for variant in results.variants for name in names(results, variant))
        raise DsimError(f"{argument}: got {given!r}; these results have {', '.join(map(repr, known)) or 'none'}")
    return lines


def _chosen_measures(lines: Mapping[str, TimeSeries], given: Sequence[str]) -> list[str]:
    subject = next(iter(lines.values())).subject
    curves = [(name, curve) for series in lines.values() for name, curve in series.curves.items()]
    available = list(dict.fromkeys(name for name, curve in curves if np.isfinite(curve.values).any()))
    if not available:
        raise DsimError(f"{subject}: nothing was measured after the warm-up, so there is nothing to plot")
    for name in given:
        if claim_name(name) not in available:
            is_sparse = claim_name(name) in dict(curves)
            advice = "; no time window has enough successful requests for it, so raise run.window" if is_sparse else ""
            raise DsimError(f"measure: got {name!r}; over time, {subject} has {', '.join(available)}{advice}")
    return list(map(claim_name, given)) or available[:DEFAULT_PANELS]


def draw_curves(axes: Axes, lines: Mapping[str, TimeSeries], measure: str) -> None:
    """Draw one measure on a linear axis that starts at 0."""
    curves = {name: series.curves[measure] for name, series in lines.items() if measure in series.curves}
    highest = max(float(np.nanmax(curve.values, initial=0.0)) for curve in curves.values())
    first, looks = next(iter(curves.values())), style.line_styles(list(lines))
    unit = choose_display_unit(first.unit, highest)
    for name, curve in curves.items():
        is_known = np.pad(np.isfinite(curve.values), 1)
        is_alone = is_known[1:-1] & ~is_known[:-2] & ~is_known[2:]
        dots = {"marker": ".", "markevery": is_alone.tolist()}
        axes.plot(lines[name].times_s, curve.values / unit.scale, label=name, **looks[name], **dots)
    set_value_axis(axes, first.label, unit, highest / unit.scale or 1.0)
