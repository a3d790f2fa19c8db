"""The default plots show the values that the terminal states, on axes from which they can be read."""

import numpy as np
import pytest

import sim

BACKUP = """
run: {duration: 30s, warmup: 2s, replications: 2}
services: {archive: {io: 16s}}
traffic: {backup: {to: archive, arrivals: once(5s)}}
"""
SLOWER = """
run: {duration: 20s, warmup: 0s, replications: 5}
services: {api: {instances: 2, steps: [{io: 10ms}, {io: exponential(5ms)}]}}
traffic: {users: {to: api, arrivals: poisson(100/s), timeout: 1s}}
failures: {dies: {at: 10s, crash: api-2, for: 3s}}
variants:
  base: {}
  slow: {services.api.steps: [{io: 50ms}, {io: exponential(5ms)}]}
  safe: {services.api.steps: [{io: 5ms}, {io: exponential(5ms)}], failures.dies.for: 100ms}
"""


@pytest.fixture(scope="module")
def results() -> sim.Results:
    return sim.run(sim.load_text(SLOWER, "slower"), workers=1)


def test_a_single_long_request_is_drawn_at_its_duration() -> None:
    latencies = sim.run(sim.load_text(BACKUP, "backup"), workers=1).plot.time_series().axes[1]
    drawn_s = np.concatenate([line.get_ydata() for line in latencies.lines])
    assert drawn_s[~np.isnan(drawn_s)] == pytest.approx([16.0], rel=0.02)
    assert [label.get_text() for label in latencies.get_yticklabels()] == ["15 s", "20 s"]


@pytest.mark.slow
def test_the_differences_have_every_decided_median(results: sim.Results) -> None:
    cells = results.compare().scorecard().query("metric == 'latency_p50_s' and flow == 'users'")
    assert dict(zip(cells["variant"], cells["state"], strict=True)) == {"slow": "worse", "safe": "better"}
    (panel,) = (axes for axes in results.plot.forest().axes if axes.get_title("left") == "p50")
    assert {line.get_label() for line in panel.lines} >= {"slow", "safe"}


@pytest.mark.slow
def test_each_timeline_of_the_answer_has_its_scale(results: sim.Results) -> None:
    timeline = next(axes for axes in results.plot.answer().axes if axes.get_xlabel().startswith("simulated time"))
    (scale,) = timeline.child_axes
    top = timeline.get_title("left").rpartition("0 to ")[2]
    assert [label.get_text() for label in scale.get_yticklabels()] == ["0", top] * len(results.variants)
