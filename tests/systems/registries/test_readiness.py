"""Each service's own readiness probe, by the kubelet's rules. Times are worked out by hand."""

import pytest

from sim.engine import Simulation
from sim.scenario import load_text
from sim.systems.registries.kubernetes import Kubernetes

pytestmark = pytest.mark.quick

SYSTEM = """
run: {duration: 60s, warmup: 0s, drain: 1s, window: 60s}
registry: {kubernetes: {servers: 1}}
services: {api: {steps: [{call: db}]}, db: {io: 1ms}}
traffic: {users: {to: api, arrivals: poisson(1/s)}}
"""
HANGS, RESTARTS = "failures.x={at: 10s, pause: db-1}", "failures.x={at: 10s, restart: db-1, for: 5s}"


def times(probe: str, fault: str, event: str, pod: str = "db-1") -> list[float]:
    model = load_text(SYSTEM, "s.yaml", [f"services.db.readiness_probe={probe}", fault]).resolve("baseline")
    return [line.time_s for line in Simulation(model).run().logged(event) if line.subject == pod]


def check_own_times() -> None:
    """Two probes, 1 s apart, of which the first comes within 1 s and the second waits 0.5 s. api has the usual."""
    probe = "{period: 1s, timeout: 500ms, failures: 2}"
    assert 11.49 <= times(probe, HANGS, "unhealthy")[0] <= 12.5
    assert 30.9 <= times(probe, "failures.x={at: 10s, pause: api-1}", "unhealthy", "api-1")[0] <= 41.0


def test_each_service_has_its_own_times() -> None:
    check_own_times()


def test_a_probe_that_is_ignored_is_noticed(monkeypatch) -> None:
    usual = Kubernetes.readiness_of
    monkeypatch.setattr(Kubernetes, "readiness_of", lambda self, own: usual(self, None))
    with pytest.raises(AssertionError):
        check_own_times()


def test_a_new_instance_waits_for_the_delay_and_all_successes() -> None:
    [ready_s] = times("{period: 1s, initial_delay: 20s, successes: 3}", RESTARTS, "healthy")
    assert 37.0 <= ready_s <= 38.1


@pytest.mark.parametrize("probe", ["none", "{endpoint: none, period: 1s}"])
def test_without_requests_only_a_death_is_noticed(probe: str) -> None:
    assert not times(probe, HANGS, "unhealthy")
    [ready_s] = times(probe, RESTARTS, "healthy")
    assert 15.0 <= ready_s <= 16.1


def test_readiness_has_no_effect_without_kubernetes() -> None:
    [note] = load_text(SYSTEM, "s.yaml", ["registry=null", "services.db.readiness_probe={}"]).notes
    assert "readiness_probe of db" in str(note)
