"""The functions with which results and scenarios draw themselves. Each is imported when it is first used.

This is the only way from a lower package up to `sim.ui`, and it keeps Matplotlib out of a run that draws nothing.
"""

from importlib import import_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from sim.ui.notebook.diagram import diagram_bundle as diagram_bundle
    from sim.ui.report.charts.breakdown import plot_breakdown as plot_breakdown
    from sim.ui.report.charts.budget import plot_downtime as plot_downtime
    from sim.ui.report.charts.budget import plot_periods as plot_periods
    from sim.ui.report.charts.selection import plot_selection as plot_selection
    from sim.ui.report.charts.waterfall import plot_waterfall as plot_waterfall
    from sim.ui.report.commands.sweep_heat_map import heat_map as heat_map
    from sim.ui.report.commands.sweep_lines import plot_sweep as plot_sweep
    from sim.ui.report.networks.loads import simulated_loads as simulated_loads
    from sim.ui.report.notebook import plot_result as plot_result
    from sim.ui.report.notebook import render_result_html as render_result_html
    from sim.ui.report.plain_text import result_text as result_text
    from sim.ui.report.plots import plots_of as plots_of

MODULES = {
    "diagram_bundle": "sim.ui.notebook.diagram",
    "heat_map": "sim.ui.report.commands.sweep_heat_map",
    "plot_breakdown": "sim.ui.report.charts.breakdown",
    "plot_downtime": "sim.ui.report.charts.budget",
    "plot_periods": "sim.ui.report.charts.budget",
    "plot_result": "sim.ui.report.notebook",
    "plot_selection": "sim.ui.report.charts.selection",
    "plot_sweep": "sim.ui.report.commands.sweep_lines",
    "plot_waterfall": "sim.ui.report.charts.waterfall",
    "plots_of": "sim.ui.report.plots",
    "render_result_html": "sim.ui.report.notebook",
    "result_text": "sim.ui.report.plain_text",
    "simulated_loads": "sim.ui.report.networks.loads",
}

if not TYPE_CHECKING:

    def __getattr__(name: str) -> object:
        if name not in MODULES:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return getattr(import_module(MODULES[name]), name)
