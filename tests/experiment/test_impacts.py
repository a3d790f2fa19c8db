"""What a fault costs a traffic class, from synthetic series and from simulations with and without the fault."""

import math
from dataclasses import replace

import numpy as np
import pandas as pd
import pytest

from sim.engine import Run
from sim.engine.observed.impacts import Impact, flow_impacts
from sim.engine.observed.incidents import incidents_of
from sim.engine.observed.outcomes import traffic_outcomes
from sim.engine.observed.outline import FaultOutline
from sim.engine.observed.series import series_from_frame
from sim.experiment import run_scenario
from sim.scenario import load_text
from tests.experiment import fakes

WINDOWS = 60
Faults = list[tuple[str, float, float]]


def run(bad: dict[int, int], faults: Faults) -> Run:
    """60 windows of 1 s with 100 requests each, the first two in the warm-up; so many `bad` ones by window."""
    lost = np.array([bad.get(window, 0) for window in range(WINDOWS)])
    series = pd.DataFrame(
        {
            "window_start_s": np.arange(float(WINDOWS)),
            "kind": "source",
            "name": "users",
            "offered": 100,
            "ok": 100 - lost,
            "good": 100 - lost,
            "failed": lost,
            "cancelled": 0,
        }
    )
    template = fakes.run("base", 0)
    return replace(
        template,
        windows=series_from_frame(series),
        faults=faults,
        duration_s=float(WINDOWS),
        stopped_at_s=float(WINDOWS),
    )


def impacts(bad: dict[int, int], faults: Faults) -> list[Impact]:
    declared = (FaultOutline(name, name.partition(" (")[0], "down", ("node", "n"), (), True) for name, _, _ in faults)
    measured, outline = run(bad, faults), replace(fakes.outlined(), faults=tuple(declared))
    return flow_impacts(traffic_outcomes(measured, ["users"]), incidents_of(measured, outline))


def harmed(impact: Impact) -> float:
    return sum(impact.excess.values())


def test_failures_count_from_the_start_of_a_fault_until_recovery() -> None:
    """Struck from 20 to 25 s; the class is back at 28 s. A single later failure is no relapse."""
    [impact] = impacts({**dict.fromkeys(range(20, 28), 40), 45: 1}, [("f", 20.0, 25.0)])
    assert (harmed(impact), impact.items, impact.normal_from_s) == (320.0, 800, 28.0)


def test_the_baseline_failure_rate_is_subtracted() -> None:
    """2 % fail at any time: 8 windows with 42 each lost 40 more."""
    [impact] = impacts(dict.fromkeys(range(WINDOWS), 2) | dict.fromkeys(range(20, 28), 42), [("f", 20.0, 25.0)])
    assert harmed(impact) == pytest.approx(320.0)
    assert impact.normal_from_s == 28.0


def test_failures_that_come_after_a_lull_belong_to_the_incident() -> None:
    """Silence: what was sent at 20 s ends at 29 s, when all others are fine again."""
    [impact] = impacts({20: 5, 29: 30, 30: 30}, [("f", 20.0, 21.0)])
    assert (impact.normal_from_s, harmed(impact)) == (31.0, 65.0)


@pytest.mark.parametrize("repair_s", [25.0, math.inf])
def test_a_class_that_does_not_recover(repair_s: float) -> None:
    [impact] = impacts(dict.fromkeys(range(20, WINDOWS), 60), [("f", 20.0, repair_s)])
    assert not impact.has_recovered and harmed(impact) == 40 * 60


def test_faults_that_overlap_share_one_impact() -> None:
    alone, together = impacts({30: 50}, [("f (b)", 10.0, 11.0), ("f (a)", 30.0, 31.0), ("g", 30.5, 30.9)])
    assert (harmed(alone), harmed(together)) == (0.0, 50.0)
    assert [part.name for part in together.incident.parts] == ["f", "g"]


def test_faults_before_the_measured_time_are_left_out() -> None:
    assert impacts({1: 50}, [("f", 0.5, 1.5)]) == []


CRASH = """
scenario: crash
run: {duration: 60s, warmup: 10s, window: 1s, replications: 4}
services:
  api: {instances: 2, cpu: exponential(2ms), fail: 5%}
traffic:
  users: {to: api, arrivals: poisson(100/s), timeout: 200ms}
failures:
  dies: {at: 30s, crash: api-1, for: 10s}
"""


def test_the_cost_is_the_difference_from_the_same_runs_without_the_fault() -> None:
    """Half of 1000 requests are lost, of which 5 % would have failed anyway."""
    struck = run_scenario(load_text(CRASH, "crash.yaml"))
    calm = run_scenario(load_text(CRASH, "crash.yaml", {"failures": None}))
    paired = struck.select().table("failed").value.item() - calm.select().table("failed").value.item()
    cost, end_s = struck.select(fault="dies").table(["incident_failed", "harm_end"]).value
    assert paired == pytest.approx(475.0, rel=0.1)
    assert cost == pytest.approx(paired, rel=0.05)
    assert end_s <= 41.0
