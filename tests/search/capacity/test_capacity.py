"""What a capacity search reports in addition to the load."""

from dataclasses import replace

import pytest

from sim.scenario import load_text
from sim.search.capacity import highest_load
from sim.search.capacity.goals import CapacityGoal
from sim.search.capacity.highest_load import find_capacity
from sim.search.capacity.results import Capacity
from sim.search.stability import NoBacklogGrowthGoal
from sim.ui.report.commands.capacity import curve_grid

pytestmark = pytest.mark.slow

SERVICE = """\
scenario: service
run: {duration: 20s, warmup: 2s, replications: 5}
services: {api: {cores: 8, concurrency: {threads: {workers: 2}}, io: exponential(10ms)}}
traffic: {users: {to: api, arrivals: poisson(100/s)}}
"""


def capacity_of(claim: str) -> Capacity:
    return find_capacity(load_text(SERVICE, "service.yaml"), claim).found[0]


def test_waiting_threads_saturate_while_the_cores_idle() -> None:
    busiest = capacity_of("p99 < 100ms").at.busiest
    assert busiest is not None
    assert (busiest.kind, busiest.name) == ("workers", "workers of api")
    assert 0.6 < busiest.utilization < 1.0


def test_a_load_with_unbounded_queue_growth_exceeds_the_capacity() -> None:
    """In a run of 20 s, half as many requests again as can be served keep p99 below 10 s."""
    found = capacity_of("p99 < 10s")
    assert isinstance(found.binding, NoBacklogGrowthGoal)
    assert 190.0 < found.rate_per_s.value < 215.0


def test_the_part_that_fails_first_is_named() -> None:
    binding = capacity_of("mean < 1s and p99 < 100ms").binding
    assert isinstance(binding, CapacityGoal) and binding.claim.text == "p99 < 100ms"


def test_refused_attempts_to_connect_are_no_load_that_is_carried() -> None:
    overrides = {
        "services.gateway": "{max_connections: 50, cpu: 1ms}",
        "traffic.sockets": "{to: gateway, arrivals: {closed: {users: 500, think: 2h}}, long_lived: {}}",
    }
    (found,) = find_capacity(load_text(SERVICE, "service.yaml", overrides), "users.p99 < 100ms").found
    assert found.total_per_s.value == pytest.approx(found.rate_per_s.value, rel=0.03)


def test_the_table_and_the_progress_do_not_contradict_the_answer(monkeypatch: pytest.MonkeyPatch) -> None:
    interim: list[str] = []
    monkeypatch.setattr(highest_load, "report_interim", lambda text, variant: interim.append(text))
    found = find_capacity(load_text(SERVICE, "service.yaml"), "p99 < 100s")
    assert any("the system is unstable at" in text for text in interim)
    assert not any("fails at" in text for text in interim)
    (capacity,) = found.found
    failed = next(point for point in capacity.curve if not point.holds)
    rounding_to_it = replace(capacity, load=replace(capacity.load, value=0.9999 * failed.load))
    outcomes = [row[-1] for row in curve_grid(replace(found, found=(rounding_to_it,))).rows]
    assert outcomes.count("at the limit") >= 1 and outcomes[0] == "yes"


@pytest.mark.parametrize("claim, value", [("p99 < 100ms", 0.107), ("availability >= 99%", 0.989)])
def test_a_confirmed_load_whose_value_misses_the_limit_is_at_the_limit(claim: str, value: float) -> None:
    changes = {"traffic.users.timeout": "100ms"} if "availability" in claim else {}
    found = find_capacity(load_text(SERVICE, "service.yaml", changes), claim, workers=1, budget="30runs")
    (capacity,) = found.found
    lowest, *others = capacity.curve
    assert curve_grid(found).rows[0][-1] == "yes"
    missed = replace(lowest, values=(replace(lowest.values[0], value=value),))
    changed = replace(found, found=(replace(capacity, curve=(missed, *others)),))
    assert curve_grid(changed).rows[0][-1] == "at the limit"
