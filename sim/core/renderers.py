"""The functions with which results and scenarios draw themselves. Each is imported when it is first used.

This is the only way from a lower package up to `sim.ui`, and it keeps Matplotlib out of a run that draws nothing.
"""

from importlib import import_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from sim.ui._notebook.diagram import diagram_bundle as diagram_bundle
    from sim.ui.report._breakdown_plot import plot_breakdown as plot_breakdown
    from sim.ui.report._budget_plots import plot_downtime as plot_downtime
    from sim.ui.report._budget_plots import plot_periods as plot_periods
    from sim.ui.report._heat_map import heat_map as heat_map
    from sim.ui.report._network_loads import simulated_loads as simulated_loads
    from sim.ui.report._plain_text import result_text as result_text
    from sim.ui.report._selection_plot import plot_selection as plot_selection
    from sim.ui.report._waterfall import plot_waterfall as plot_waterfall
    from sim.ui.report.notebook import plot_result as plot_result
    from sim.ui.report.notebook import render_result_html as render_result_html
    from sim.ui.report.plots import plots_of as plots_of
    from sim.ui.report.sweep_lines import plot_sweep as plot_sweep

MODULES = {
    "diagram_bundle": "sim.ui._notebook.diagram",
    "heat_map": "sim.ui.report._heat_map",
    "plot_breakdown": "sim.ui.report._breakdown_plot",
    "plot_downtime": "sim.ui.report._budget_plots",
    "plot_periods": "sim.ui.report._budget_plots",
    "plot_result": "sim.ui.report.notebook",
    "plot_selection": "sim.ui.report._selection_plot",
    "plot_sweep": "sim.ui.report.sweep_lines",
    "plot_waterfall": "sim.ui.report._waterfall",
    "plots_of": "sim.ui.report.plots",
    "render_result_html": "sim.ui.report.notebook",
    "result_text": "sim.ui.report._plain_text",
    "simulated_loads": "sim.ui.report._network_loads",
}

if not TYPE_CHECKING:

    def __getattr__(name: str) -> object:
        if name not in MODULES:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return getattr(import_module(MODULES[name]), name)
