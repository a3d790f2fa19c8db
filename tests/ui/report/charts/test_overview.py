"""The overview plot of a comparison shows the measured values, and its title states the result."""

import math
from dataclasses import replace
from typing import Any

import numpy as np
import pytest

from sim.answer.traffic import display_order
from sim.core.numbers import format_estimate, format_share_estimate
from sim.core.statistics import Estimate
from sim.core.traffic.simple import Poisson
from sim.experiment import Results
from sim.experiment.running.origin import ResultProvenance
from sim.scenario.description import describe_with_digests
from sim.ui.report.charts.overview import overview
from tests.experiment import fakes


def results(**changes: Any) -> Results:
    runs = [fakes.run("base", r) for r in range(4)] + [fakes.run("other", r, **changes) for r in range(4)]
    return Results({v: fakes.outlined(v) for v in ("base", "other")}, runs, wall_s=0.1)


def title(figure: Any) -> str:
    return str(figure.legends[0].get_title().get_text()).replace("\n", " ")


def values(axes: Any) -> list[str]:
    return [text.get_text() for text in axes.texts]


def test_bars_are_as_long_as_the_values_beside_them() -> None:
    found = results()
    _, p99, shares = overview(found, "users").axes
    expected = [found._estimates(variant, "users")["latency_p99_s"] for variant in ("base", "other")]
    assert [bar.get_width() for bar in p99.patches] == [estimate.value for estimate in expected]
    assert values(p99) == [format_estimate(estimate, "time", spread=False) for estimate in expected]
    assert values(shares) == ["100 %", "100 %"]


def test_late_and_failed_requests_are_distinguished() -> None:
    _, p99, shares = overview(results(failed=500, late=250), "users").axes
    assert [bar.get_width() for bar in shares.patches[3:]] == pytest.approx([70.0, 10.0, 20.0])
    assert values(shares) == ["100 %", "70.0 %"]
    assert values(p99)[1] == "∞: over 1 % failed\n46 ms if successful"


def test_the_title_names_the_worst_and_the_best() -> None:
    assert title(overview(results(failed=500), "users")) == "Availability is 80.0 % with “other” and 100 % with “base”"
    found = results()
    for run in found.of("other"):
        run.scopes[1] = fakes.scope("source", "robots", np.full(1000, 0.04))
    assert title(overview(found, "robots")) == "p99 is 40.01 ms with “other” and 20.00 ms with “base”"
    assert title(overview(found)) == "p99 of robots is 40.01 ms with “other” and 20.00 ms with “base”"


def test_bimodal_runs_are_drawn_individually() -> None:
    found = results()
    for run in found.of("other")[:2]:
        run.scopes[0] = fakes.scope("source", "users", np.full(500, 0.01), failed=1500)
    figure = overview(found, "users")
    assert title(figure) == "With “other”, 2 of 4 runs had lower availability"
    _, p99, shares = figure.axes
    assert values(p99)[1] == "∞ in 2 of 4 runs"
    assert [bar.get_width() for bar in shares.patches[3::3]] == [25.0, 25.0, 100.0, 100.0]


def loads(**changes: Any) -> Results:
    """Three variants in which one, two and three thousand requests come."""
    names = [f"v{n}" for n in (3, 1, 2)]
    runs = [fakes.run(name, r, n=1000 * int(name[1])) for name in names for r in range(3)]
    models = {}
    for name in names:
        model = replace(fakes.model(name), **(changes if name == "v3" else {}))
        sources = tuple(replace(source, arrivals=Poisson(100.0 * int(name[1]))) for source in model.sources)
        models[name] = describe_with_digests(replace(model, sources=sources))
    outlines = {name: fakes.outlined(name) for name in names}
    return Results(outlines, runs, wall_s=0.1, origin=ResultProvenance(models=models))


def test_variants_that_differ_in_load_alone_are_a_curve() -> None:
    (axes,) = overview(loads(), "users").axes
    p99, p50 = axes.lines
    assert list(p99.get_xdata()) == [100.0, 200.0, 300.0]
    assert p50.get_ydata()[2] == loads()._estimates("v3", "users")["latency_p50_s"].value
    assert len(overview(loads(checks=("raft",)), "users").axes) == 3


@pytest.mark.parametrize(
    "share, text",
    [
        (Estimate(1.0, 0.9997, 1.0), "100 %"),
        (Estimate(0.95784, 0.955, 0.961), "95.8 %"),
        (Estimate(0.9957, 0.984, 1.0), "99.6 %"),
        (Estimate(math.nan), "–"),
    ],
)
def test_only_all_requests_are_100_percent(share: Estimate, text: str) -> None:
    assert format_share_estimate(share) == text


def many(slowness: float) -> Results:
    """Twelve variants, of which one is so many times as slow as the first, and the others about as fast."""
    names = [f"v{n}" for n in range(12)]
    factor = dict.fromkeys(names, 1.0) | {"v0": 1.1, "v3": slowness}
    runs = [fakes.run(name, r) for name in names for r in range(3)]
    for run in runs:
        run.scopes[0] = fakes.scope("source", "users", np.full(1000, 0.02 * factor[run.variant]))
    return Results({name: fakes.outlined(name) for name in names}, runs, wall_s=0.1)


@pytest.mark.slow
def test_a_bar_that_is_far_too_long_is_broken() -> None:
    """Else nobody would see how the others differ."""
    for slowness, is_broken in ((3.0, False), (500.0, True)):
        _, p99, _ = overview(many(slowness), "users").axes
        widths = [bar.get_width() for bar in p99.patches]
        assert widths[-1] / widths[0] == pytest.approx(1.25 if is_broken else slowness, rel=0.1)
        assert bool(p99.lines) is is_broken
        assert values(p99)[-1].startswith("10" if is_broken else "60")


def test_many_variants_are_ordered_from_best_to_worst() -> None:
    found = many(500.0)
    assert display_order(found)[-2:] == ["v0", "v3"]
    assert [text.get_text() for text in overview(found, "users").axes[0].get_yticklabels()] == display_order(found)
    assert display_order(found.only(["v3", "v0"])) == ["v3", "v0"]
