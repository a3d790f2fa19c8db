"""Plots of results. Each function returns a matplotlib Figure, which a notebook shows and `savefig` writes.

Given `ax`, it draws into those axes and returns them.
"""

from types import MethodType, SimpleNamespace
from typing import Any

from sim.experiment import Results
from sim.ui.report.answer import answer
from sim.ui.report.charts.availability_timeline import availability
from sim.ui.report.charts.elections import elections
from sim.ui.report.charts.forest import forest
from sim.ui.report.charts.lag import lag
from sim.ui.report.charts.latency import latency_ccdf
from sim.ui.report.charts.overview import overview
from sim.ui.report.charts.time_series import time_series
from sim.ui.report.charts.views import views
from sim.ui.report.diagrams.system import system
from sim.ui.report.diagrams.topology import topology
from sim.ui.report.events.sequence import sequence
from sim.ui.report.networks import loads as network_loads
from sim.ui.report.networks.plot import network

__all__ = ["network", "sequence", "topology"]


class ResultPlots(SimpleNamespace):
    """The plots of one `Results`, as attributes. Calling this object draws the default plot, `answer`."""

    def __call__(self, source: str | None = None, *, ax: Any = None) -> Any:
        return self.answer(source, ax=ax)


def plots_of(results: Results) -> ResultPlots:
    """Return `Results.plot`: the functions of this module, bound to these results."""

    def compared(baseline: str | None = None, *, ax: Any = None) -> Any:
        """Plot the paired differences from the baseline with their intervals and verdicts, as in `Results.compare`."""
        return forest(results.compare(baseline, corners=False), ax=ax)

    functions = answer, availability, elections, lag, latency_ccdf, overview, system, time_series, views
    bound = {draw.__name__: MethodType(draw, results) for draw in functions}
    return ResultPlots(forest=compared, network=MethodType(network_loads.network, results), **bound)
