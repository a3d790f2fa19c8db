"""The text summary and the plots of a sweep."""

import math

import pytest

import sim
from sim.core.statistics import Estimate
from sim.engine.measures import CLAIMED
from sim.experiment.sweeps.sweep import Objective, Sweep, SweepPoint
from sim.scenario.variants.ranges import read_ranges
from sim.ui.report.commands.sweep import sweep_sentences
from sim.ui.report.commands.sweep_lines import plot_sweep


def sweep(p99_ms: list[float], over: str = "1..4", limit_ms: float = 100.0) -> Sweep:
    """With intervals of ±10 %."""
    ranges = read_ranges({"size": over})
    same = Estimate(1.0, 0.999, 1.0)
    points = [
        SweepPoint("plain", (value,), {"users": {
            "latency_p99_s": Estimate(ms / 1e3, 0.9 * ms / 1e3, 1.1 * ms / 1e3) if ms < math.inf else Estimate(ms),
            "availability": same, "throughput_per_s": Estimate(100.0, 99.0, 101.0),
        }})
        for value, ms in zip(ranges[0].values, p99_ms, strict=True)
    ]  # fmt: skip
    objectives = {"users": Objective("latency_p99_s", limit_ms / 1e3, at_least=False)}
    return Sweep("Shop", ranges, ("plain",), objectives, tuple(points), 4, 0)


@pytest.mark.parametrize(
    "p99_ms, change, objective",
    [
        (
            [400, 200, 105, 50],
            "p99 falls from 400 ms to 50 ms;",
            "met at 4, not met at 1 to 2, too close to tell at 3.",
        ),
        ([10, 10, 10, 10], "p99 stays near 10 ms;", "met at every point."),
        ([300, 150, 200, 400], "p99 rises from 300 ms to 400 ms (lowest 150 ms at 2);", "met at no point."),
        ([50, 50, 55, 60], "p99 may rise from 50 ms to 60 ms;", "met at every point."),
        ([math.inf] * 4, "p99 is infinite", "met at no point."),
        ([math.inf, math.inf, 50, 50], "p99 falls from no reply to 50 ms;", "met at 3 to 4, not met at 1 to 2."),
    ],
)
def test_the_sweep_summary_states_the_answer(p99_ms: list[float], change: str, objective: str) -> None:
    first, second = sweep_sentences(sweep(p99_ms))
    assert first.startswith(f"users: {change}")
    assert first.endswith("availability stays > 99.9 %; throughput stays near 100/s.")
    assert second == f"  The objective (p99 at most 100 ms) is {objective}"


def test_values_without_an_order_are_named() -> None:
    first, _ = sweep_sentences(sweep([30, 10], "[random, power_of_two]"))
    assert first.startswith("users: p99 from 10 ms (power_of_two) to 30 ms (random);")


@pytest.mark.parametrize("over", ["1..4", "{log: 1ms..1s:4}", "[a, b, c, d]"])
def test_a_picture_shows_every_point(over: str) -> None:
    axes = plot_sweep(sweep([400, 200, 100, 50], over), CLAIMED["p99"]).axes[0]
    assert len(axes.get_xticks()) == 4
    assert list(axes.lines[0].get_ydata()) == [400, 200, 100, 50]


def grid(over: dict[str, list[object]]) -> list[str]:
    text = """
run: {duration: 5s, warmup: 1s, replications: 3}
services: {api: {io: 10ms}, idle: {io: 1ms}}
traffic: {users: {to: api, arrivals: poisson(50/s), timeout: 1s}}
"""
    prices = ["prices={core: 1/h}"] if "services.api.instances" in over else []
    return sweep_sentences(sim.sweep(sim.load_text(text, "s.yaml", prices), over, workers=1))


@pytest.mark.slow
def test_a_sweep_of_settings_begins_with_its_best_point() -> None:
    best, equal, worse, *_ = grid({"traffic.users.timeout": ["5ms", "1s", "5s"]})
    assert (best, equal) == ("Best: timeout 1s.", "  As good: 5s.")
    assert worse == "  Worse: 5ms (availability falls from 100 % to 0 %)."
    assert grid({"traffic.users.timeout": ["1s", "5s"]})[0] == "No point is significantly better than another."
    assert not grid({"run.load": ["50%", "99%"]})[0].startswith("Best")


def test_an_objective_that_no_point_can_measure_is_undecided():
    system = sim.System(run={"duration": "2s", "replications": 2})
    system.traffic("users", to=system.service("web", cpu="1ms"), arrivals="poisson(20/s)", slo={"latency": "40ms"})
    sweep = sim.sweep(system, {"services.web.instances": [1, 2]}, workers=1)
    assert "is undecided: no point has enough requests" in sweep._repr_html_()
