"""The default CPU sharing has no cliff where bursts become longer than a time slice."""

import numpy as np
import pytest

import sim
from sim.engine import simulate

CONVOY = """
run: {duration: 1min}
services:
  web: {cores: 1, concurrency: {threads: {workers: 10}}, cpu: BURST, io: 200ms}
traffic:
  load: {to: web, arrivals: {closed: {users: 10, think: 0s}}}
"""


@pytest.mark.parametrize("burst_ms", [2.9, 3.0, 3.1, 5.0, 10.0, 30.0])
def test_users_who_start_together_do_not_stay_in_a_convoy(burst_ms: float) -> None:
    """Each cycle takes the burst and 200 ms, unless the core is saturated. A convoy loses 12 to 39 %."""
    run = simulate(sim.load_text(CONVOY.replace("BURST", f"{burst_ms}ms"), "convoy.yaml").resolve("baseline"))
    expected_per_s = min(10_000.0 / (200.0 + burst_ms), 1000.0 / burst_ms)
    assert run.scope("source", "load").throughput_per_s == pytest.approx(expected_per_s, rel=0.01)


def slowdown(burst_ms: float) -> float:
    """Return the mean latency over the burst, on one core at 80 % utilization and with the same random numbers."""
    text = f"""
run: {{duration: {50 * burst_ms:.0f}s}}
services: {{web: {{cores: 1, cpu: {burst_ms}ms}}}}
traffic: {{users: {{to: web, arrivals: poisson({800 / burst_ms:.4f}/s)}}}}
"""
    run = simulate(sim.load_text(text, "open.yaml").resolve("baseline"))
    return run.scope("source", "users").latency.mean_s / burst_ms * 1000.0


def test_latency_goes_from_first_come_first_served_to_ideal_sharing_in_small_steps() -> None:
    """Pollaczek and Khinchine give 3 times the burst, ideal sharing 5 times."""
    slowdowns = np.array([slowdown(ms) for ms in (2.9, 3.0, 3.1, 3.5, 4.0, 4.1, 5.0, 7.0, 10.0, 16.0, 16.1)])
    assert slowdowns[[0, -1]] == pytest.approx([3.0, 5.0], rel=0.1)
    assert slowdowns[2] < 1.03 * slowdowns[0]
    assert np.abs(np.diff(np.log(slowdowns))).max() < 0.15
