"""Envoy's active health checks, rule by rule (health_checker_base_impl.cc), and their fast-forwarding."""

import numpy as np
import pytest

from sim.core.errors import DsimError
from sim.engine import Run, simulate
from sim.engine.control import quiescence
from sim.scenario import load_text
from sim.systems.registries import health_watch
from sim.systems.registries.envoy_checks import EnvoyHealthChecker

pytestmark = pytest.mark.quick

FILE = """
scenario: s
run: {duration: 60s, warmup: 0s, drain: 1s}
network: {same_zone: {latency: 1ms}}
nodes: {front: {}, back: {count: 4}}
services:
  proxy:
    nodes: front
    steps: [{call: api.main}]
    calls: {api: {timeout: 1s, health: {envoy: {interval: 2s, unhealthy_threshold: 3, healthy_threshold: 2}}}}
  api: {nodes: back, instances: 4, endpoints: {main: [{io: 1ms}], live: []}}
traffic: {users: {to: proxy, arrivals: constant(20/s)}}
"""
HEALTH = "services.proxy.calls.api.health"
CRASH = "{at: 10s, crash: api-1, for: 20s}"


def run_with(fault: str | None, changes: dict[str, str] | None = None, **keys: str) -> Run:
    overrides = {f"{HEALTH}.envoy.{key}": value for key, value in keys.items()} | (changes or {})
    return simulate(load_text(FILE, "s.yaml", overrides | ({"failures.x": fault} if fault else {})).resolve("baseline"))


def change_times_s(run: Run, server: str = "api-1") -> list[float]:
    log = run.control
    return list(log[(log["component"] == health_watch.NAME) & (log["subject"] == server)]["time_s"])


@pytest.fixture
def checks(monkeypatch: pytest.MonkeyPatch) -> list[tuple[float, str]]:
    """The end and the outcome of each simulated check of api-1."""
    found, end_check = list[tuple[float, str]](), EnvoyHealthChecker._end_check

    def spy(checker, session, outcome):  # type: ignore[no-untyped-def]
        if session.server == "api-1":
            found.append((checker.now, outcome))
        end_check(checker, session, outcome)

    monkeypatch.setattr(EnvoyHealthChecker, "_end_check", spy)
    return found


@pytest.mark.parametrize("endpoint", [{}, {"endpoint": "live"}])
def test_thresholds_and_the_four_intervals(
    checks: list[tuple[float, str]], endpoint: dict[str, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(quiescence, "ENABLED", False)
    intervals = {"unhealthy_edge_interval": "500ms", "unhealthy_interval": "7s", "healthy_edge_interval": "250ms"}
    run = run_with(CRASH, None, **intervals, **endpoint)
    after_crash = [(time_s, outcome) for time_s, outcome in checks if time_s > 10.0][:8]
    times_s = [time_s for time_s, _ in after_crash]
    assert [outcome for _, outcome in after_crash] == ["refused"] * 5 + ["ok"] * 3
    assert np.diff(times_s) == pytest.approx([0.5, 0.5, 7.0, 7.0, 7.0, 0.25, 2.0], abs=0.01)
    assert change_times_s(run) == [times_s[2], times_s[6]]


def test_the_interval_follows_a_timeout(checks: list[tuple[float, str]]) -> None:
    run_with("{at: 10s, crash: back-1}", timeout="3s")
    assert np.diff([time_s for time_s, outcome in checks if outcome == "timeout"]) == pytest.approx(5.0)


def test_one_error_response_is_enough() -> None:
    (down_s, _) = change_times_s(run_with("{at: 10s, errors: api-1, share: 100%, for: 20s}", endpoint="live"))
    assert 10.0 < down_s < 12.01


def test_jitter_only_lengthens_an_interval(checks: list[tuple[float, str]]) -> None:
    run_with(None, endpoint="live", interval_jitter="1s")
    gaps_s = np.diff([time_s for time_s, _ in checks])
    assert 2.0 < gaps_s.min() < 2.5 < gaps_s.max() < 3.01


def test_the_first_success_makes_a_new_server_healthy() -> None:
    (up_s,) = change_times_s(run_with("{at: 10s, crash: proxy-1, for: 1s}"))
    assert up_s == pytest.approx(11.0, abs=0.01)


def test_a_discovered_server_is_checked_at_once() -> None:
    run = run_with("{at: 10s, restart: api-1, graceful: true, for: 20s}", {"registry": "etcd"}, interval="50s")
    assert change_times_s(run)[-1] == pytest.approx(30.0, abs=1.0)


@pytest.mark.parametrize(
    "dead, threshold, failing_share",
    [("api-1, api-2", "50%", 0.0), ("api-1, api-2, api-3", "50%", 0.75), ("api-1, api-2, api-3", "0%", 0.0)],
)
def test_panic_sends_calls_to_all_servers(dead: str, threshold: str, failing_share: float) -> None:
    run = run_with(f"{{at: 1s, crash: [{dead}]}}", {"run.warmup": "10s"}, healthy_panic_threshold=threshold)
    users = run.scope("source", "users").cohort
    assert 1.0 - users.outcomes["ok"] / users.offered == pytest.approx(failing_share, abs=0.01)


def test_idle_checks_are_skipped(checks: list[tuple[float, str]]) -> None:
    run_with(None, {"run.duration": "24h", "traffic.users.arrivals": "constant(1/h)"}, interval_jitter="1s")
    assert len(checks) <= 2


@pytest.mark.parametrize("network", ["{latency: 1ms}", "{latency: exponential(100ms), loss: 10%}"])
@pytest.mark.parametrize(
    "fault",
    [
        CRASH,
        "{at: 10s, crash: back-1, for: 20s}",
        "{at: 10s, pause: proxy-1, for: 20s}",
        "{at: 10s, partition: [{node: front-1}, {node: back-1}], for: 20s}",
    ],
)
def test_skipping_changes_nothing(fault: str, network: str, monkeypatch: pytest.MonkeyPatch) -> None:
    skipping = run_with(fault, {"network.same_zone": network})
    monkeypatch.setattr(quiescence, "ENABLED", False)
    complete = run_with(fault, {"network.same_zone": network})
    assert skipping.control.equals(complete.control)
    assert skipping.scope("source", "users").total.outcomes == complete.scope("source", "users").total.outcomes


@pytest.mark.parametrize(
    "key, value, advice",
    [
        (f"{HEALTH}.envoy.fast_interval", "1s", "write unhealthy_edge_interval"),
        ("traffic.users.health", "{haproxy: {panic: 50%}}", "select envoy"),
        ("registry", "{dns: {health: envoy}}", "in a call policy"),
    ],
)
def test_settings_of_another_system_are_refused(key: str, value: str, advice: str) -> None:
    with pytest.raises(DsimError, match=advice):
        run_with(None, {key: value})
