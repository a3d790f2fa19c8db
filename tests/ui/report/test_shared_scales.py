"""In every plot that has a panel for each variant, the variants share their scale. No legend is clipped."""

import re
from collections import defaultdict
from collections.abc import Callable

import numpy as np
import pytest
from matplotlib.axes import Axes
from matplotlib.backends.backend_agg import FigureCanvasAgg
from matplotlib.figure import Figure

import sim
from sim.ui.report import style

SCENARIO = """
run: {duration: 12s, warmup: 2s, replications: 2}
nodes: {app: {count: 3, zones: [a, b, c]}}
network: {across_zones: {latency: 1ms, bandwidth: 50Mbps}}
stores: {jobs: {rabbitmq: {queues: {mail: {}}}}}
services:
  api: {nodes: app, instances: 3, steps: [{cpu: 1ms}, {publish: jobs.mail}], response: 100kB}
  mailer: {zone: a, cpu: 1ms, consume: {jobs.mail: {}}}
traffic:
  users: {to: api, from: {zone: a}, arrivals: poisson(150/s)}
variants:
  wide: {network.across_zones.bandwidth: 1Gbps}
  thin: {services.mailer.cpu: 8ms}
"""
RARE_FAULTS = """
run: {duration: 10s, warmup: 0s, replications: 2}
services: {api: {cpu: 1ms}}
traffic: {users: {to: api, arrivals: poisson(5/s), timeout: 1s, slo: {availability: 99.9%, per: 30d}}}
failures: {crashes: {crash: api-1, mtbf: 10d, mttr: 1min}}
variants:
  wide: {}
  thin: {failures.crashes.mttr: 3h}
"""
WITH_PANELS: dict[str, Callable[[sim.Results], Figure]] = {
    "time_series": lambda results: results.plot.time_series(),
    "lag": lambda results: results.plot.lag(),
    "plot": lambda results: results.select(resource="link*").plot("utilization"),
    "plot of times": lambda results: results.select(instance="*").plot(["mean", "throughput"]),
    "waterfall": lambda results: results.select().waterfall(),
    "plot_periods": lambda _: sim.run(sim.load_text(RARE_FAULTS, "rare"), workers=1).select().plot_periods(),
}
SHARED_PANELS = {"answer", "availability", "forest", "latency_ccdf", "overview", "plot_downtime"}
"""The plots in which the variants are lines or rows of the same panels."""
ONE_VARIANT = {"elections", "network", "plot_network", "system", "views"}


@pytest.fixture(scope="module")
def results() -> sim.Results:
    return sim.run(sim.load_text(SCENARIO, "links"), workers=1)


def panels_by_variant(figure: Figure) -> dict[str, list[Axes]]:
    """Return the panels that a variant names, and those without a name that follow them."""
    panels, variant = defaultdict(list), ""
    for axes in figure.axes:
        named = re.match("wide|thin", axes.get_title("left") or axes.get_title() or axes.get_ylabel())
        variant = named[0] if named else variant
        panels[variant].append(axes)
    return panels


def legend_overflow_px(figure: Figure) -> float:
    FigureCanvasAgg(figure).draw()
    return max(legend.get_window_extent().x1 for legend in figure.legends) - figure.bbox.x1


def test_every_plot_is_classified(results: sim.Results) -> None:
    of_selections = {name for name in dir(results.select()) if name.startswith("plot")}
    assert {*vars(results.plot), *of_selections} <= {*WITH_PANELS, *SHARED_PANELS, *ONE_VARIANT}


@pytest.mark.slow
@pytest.mark.parametrize("name", WITH_PANELS)
def test_variants_share_a_scale_that_fits_them_all(results: sim.Results, name: str) -> None:
    figure = WITH_PANELS[name](results)
    panels = panels_by_variant(figure)
    assert panels.keys() == {"wide", "thin"}
    for wide, thin in zip(panels["wide"], panels["thin"], strict=True):
        assert (wide.get_xlim(), wide.get_ylim()) == (thin.get_xlim(), thin.get_ylim())
        assert wide.get_ylabel().removeprefix("wide") == thin.get_ylabel().removeprefix("thin")  # the same unit
        for line in (*wide.lines, *thin.lines):
            assert not (np.asarray(line.get_ydata(), float) > max(wide.get_ylim())).any()
    assert legend_overflow_px(figure) <= 0.0


@pytest.mark.parametrize("label", ["link a → b", "W", "WWWWWW", "MEMORY OF WEB", "i" * 30])
def test_a_legend_fits_its_figure(label: str) -> None:
    @style.styled
    def draw() -> Figure:
        figure, _ = style.make_panels(1, columns=1)
        style.draw_legend(figure, "Title", style.legend_patches({label: "red"}) * 12)
        return figure

    assert legend_overflow_px(draw()) <= 0.0
