"""The table, plot and JSON for the result of `dsim break`."""

from dataclasses import asdict
from textwrap import wrap
from typing import TYPE_CHECKING, Any

import numpy as np

from sim.core.grid import TextTable, html_paragraph, to_html
from sim.engine.observed.collapse import source_names
from sim.engine.observed.run import Run
from sim.engine.observed.windows import scope_outcome_windows
from sim.search.decisions.breaking_points import BreakingPoint, BreakingPoints

if TYPE_CHECKING:
    from matplotlib.axes import Axes

    from sim.ui.report.style import Picture

MAX_PLOTTED_FINDINGS, MAX_PLOTTED_RUNS, MAX_PLOTTED_FAULTS = 4, 10, 12


def breaking_point_grids(found: BreakingPoints) -> list[TextTable]:
    """Return the table of the findings, or no table if there are none."""
    grid = TextTable.of(
        "",
        found.findings,
        {
            "smallest fault found": lambda finding: finding.text,
            "runs that fail": lambda finding: f"{finding.violated_runs} of {finding.runs}",
            "time to recover": lambda finding: finding.recovery_text,
        },
    )
    return [grid] if grid.rows else []


def breaking_points_html(found: BreakingPoints) -> str:
    return html_paragraph(found.sentences) + "".join(map(to_html, breaking_point_grids(found)))


def breaking_points_document(found: BreakingPoints) -> dict[str, Any]:
    """Return the result as plain data for `--json`."""
    rows = zip(found.finding_rows(), found.findings, strict=True)
    return {
        "scenario": found.system.scenario.name,
        "claim": found.claim,
        "answer": found.sentences,
        "findings": [row | {"changes": dict(finding.changes)} for row, finding in rows],
        "screened": [asdict(fault) for fault in found.screened],
        "not_tried": list(found.not_tried),
        "is_complete": found.is_complete,
        "runs": found.runs,
    }


def plot_breaking_points(found: BreakingPoints) -> Picture:
    """Plot success and latency over time for each finding, or the harm of the screened faults if there is none."""
    from sim.ui.report import style

    return style.styled(_plot_findings if found.findings else _plot_screening)(found)


def _plot_findings(found: BreakingPoints) -> Picture:
    from sim.ui.report import style

    findings = found.findings[:MAX_PLOTTED_FINDINGS]
    figure, rows = style.make_axes_grid(len(findings), 2, height_in=2.1)
    for finding, (success, latency) in zip(findings, rows, strict=True):
        _plot_finding(finding, success, latency)
    title = findings[0].describe_harm(found.claim).partition(": ")[0].partition(", in ")[0]
    style.draw_legend(figure, title, style.legend_patches({"fault": style.FAULT, "one line per run": style.BLUE}))
    return figure


def _plot_finding(finding: BreakingPoint, success: Axes, latency: Axes) -> None:
    from sim.ui.report import style

    timeline = finding.timeline
    for run in finding.results.runs[:MAX_PLOTTED_RUNS]:
        shown = (run.windows.start_s >= timeline.warmup_s) & (run.windows.start_s < run.end_s)
        for axes, values in zip((success, latency), _success_and_latency(run), strict=True):
            axes.plot(run.windows.start_s[shown], values[shown], color=style.BLUE, linewidth=1.0, alpha=0.6)
    for axes in (success, latency):
        for disturbance, start_s in timeline.start_times(finding.plan):
            axes.axvspan(start_s, min(start_s + disturbance.for_s, timeline.duration_s), color=style.FAULT, zorder=0)
        style.set_time_axis(axes, timeline.duration_s)
        axes.set_xlim(timeline.warmup_s, timeline.duration_s)
    success.set(ylim=(-4, 104), ylabel="good requests (%)")
    latency.set(ylim=(0, None), ylabel="mean latency (ms)")
    success.set_title(finding.text, loc="left", fontsize=style.SMALL + 1)


def _success_and_latency(run: Run) -> tuple[np.ndarray, np.ndarray]:
    """Return the percentage of good requests and the mean latency of successful ones in ms, for each window."""
    windows = {name: scope_outcome_windows(run, "source", name) for name in source_names(run)}
    good, ended, ok = (np.sum([getattr(one, c) for one in windows.values()], axis=0) for c in ("good", "ended", "ok"))
    sources = run.windows.columns_of_kind("source")
    total_s = np.nansum([columns["latency_mean_s"] * windows[name].ok for name, columns in sources], axis=0)
    with np.errstate(invalid="ignore", divide="ignore"):
        return 100.0 * good / ended, 1000.0 * total_s / ok


def _plot_screening(found: BreakingPoints) -> Picture:
    from sim.ui.report import style

    faults = sorted(found.screened, key=lambda fault: fault.excess)[-MAX_PLOTTED_FAULTS:]
    figure, (axes,) = style.make_panels(1, columns=1, height_in=1.2 + 0.4 * len(faults))
    labels = ["\n".join(wrap(fault.text, 55)) for fault in faults]
    axes.barh(labels, [100.0 * fault.excess for fault in faults], color=style.BLUE)
    axes.axvline(100.0, color=style.VERMILLION, linewidth=1.0)
    axes.set_xlabel("claim's allowance used (%), in one run")
    style.draw_legend(figure, found.sentences[0].partition("; ")[0], [])
    return figure
