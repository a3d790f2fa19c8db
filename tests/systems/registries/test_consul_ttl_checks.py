"""Consul's TTL checks. Expected values are derived from `CheckTTL` in `agent/checks/check.go`."""

import numpy as np
import pytest

from sim.core.errors import DsimError
from sim.engine.control import quiescence
from sim.scenario import load_text
from sim.systems.registries.consul.ttl_checks import TtlCheckAgent, TtlReporter
from tests.systems.registries.story import SYSTEM, Story, model_of, stories

AT_S = 60.0
SOON_S = 0.02
TTL_15S = "{consul: {nodes: control, check_ttl: 15s}}"


@pytest.mark.parametrize("fault", ["crash", "pause"])
@pytest.mark.parametrize("at_s", [0.001, AT_S])
@pytest.mark.parametrize("keys, heartbeat_s", [("", 10.0), (", check_heartbeat: 3s", 3.0)])
def test_a_silent_instance_is_dropped_one_ttl_after_its_last_report(
    fault: str, at_s: float, keys: str, heartbeat_s: float
) -> None:
    registry = f"{{consul: {{nodes: control, check_ttl: 15s{keys}}}}}"
    model = model_of(registry, f"{{at: {at_s}s, {fault}: api}}", duration=f"{at_s + 20}s")
    delays_s = [
        story.without(f"api-{number}", at_s)["web-1"] - at_s for story in stories(model, 3) for number in range(1, 11)
    ]
    assert 15.0 - heartbeat_s < min(delays_s) <= max(delays_s) < 15.0 + SOON_S
    assert abs(np.mean(delays_s) - (15.0 - heartbeat_s / 2)) < 3.29 * heartbeat_s / np.sqrt(12 * 30)  # at 99.9 %


def test_a_pause_that_the_ttl_covers_goes_unnoticed() -> None:
    assert not Story(model_of(TTL_15S, "{at: 60s, pause: api, for: 4.9s}", duration="100s")).times("unhealthy")


@pytest.mark.parametrize("fault, first_report_s", [("pause", 0.0), ("crash", 0.1)])
def test_the_first_report_makes_an_instance_healthy_again(fault: str, first_report_s: float) -> None:
    story = Story(model_of(TTL_15S, f"{{at: 60s, {fault}: api-1, for: 30s}}", duration="130s"))
    assert story.times("healthy", "api-1") == [pytest.approx(90.0 + first_report_s, abs=SOON_S)]
    assert len(story.times("unhealthy")) == 1


def test_an_instance_that_reports_stays_healthy_although_its_requests_fail() -> None:
    model = model_of(TTL_15S, "{at: 10s, errors: api-1, share: 100%}", duration="60s")
    assert not model.probes
    assert not Story(model).times("unhealthy")


@pytest.mark.parametrize("down_s, is_restored", [(1, True), (20, False)])
def test_a_restarted_agent_restores_a_status_that_has_not_expired(down_s: int, is_restored: bool) -> None:
    story = Story(model_of(TTL_15S, f"{{at: 60s, crash: consul-agent-app-1, for: {down_s}s}}", duration="120s"))
    by_check = [entry for entry in story.run.logged("healthy") if entry.detail == "check"]
    assert len(by_check) == (0 if is_restored else 1)
    assert bool(story.without("api-1", AT_S)) != is_restored
    assert "api-1" in story.cluster.view("web-1", "api")


def test_an_instance_that_stays_critical_is_deregistered() -> None:
    registry = "{consul: {nodes: control, check_ttl: 15s, deregister_critical_after: 1min}}"
    story = Story(model_of(registry, "{at: 60s, crash: api-1}", duration="200s"))
    assert 60.0 < story.times("deregistered", "api-1")[0] - story.times("unhealthy", "api-1")[0] < 90.0 + SOON_S


def test_idle_reports_are_skipped(monkeypatch: pytest.MonkeyPatch) -> None:
    reports: list[str] = []
    send = TtlReporter._send_report
    monkeypatch.setattr(TtlReporter, "_send_report", lambda reporter: reports.append(reporter.host) or send(reporter))
    assert not Story(model_of(TTL_15S, duration="30min")).times("unhealthy")
    assert 10 <= len(reports) <= 3 * 10


def test_skipping_reports_changes_no_event(monkeypatch: pytest.MonkeyPatch) -> None:
    faults = (
        "{at: 50s, crash: api-1, for: 30s}",
        "{at: 120s, pause: [api-2, api-3, api-4], for: 11s}",
        "{at: 170s, pause: consul-agent-app-5, for: 20s}",
        "{at: 240s, crash: consul-agent-app-6, for: 9s}",
        "{at: 300s, restart: api-7, for: 5s, graceful: true}",
    )
    model = model_of(TTL_15S, *faults, duration="360s")
    skipped = Story(model).log
    monkeypatch.setattr(quiescence, "ENABLED", False)
    assert Story(model).log.equals(skipped)


@pytest.mark.parametrize(
    "keys, reason",
    [
        ("check_ttl: 5s, interval: 1s", "with check_ttl, agents send no probes"),
        ("check_ttl: 5s, check: false", "check: false disables the health checks"),
        ("check_heartbeat: 5s", "there is no check_ttl"),
    ],
)
def test_keys_without_effect_are_reported(keys: str, reason: str) -> None:
    text = SYSTEM.format(registry=f"{{consul: {{{keys}}}}}", failures="  {}", duration="1s", seed=1, clients=1)
    assert reason in [note.reason for note in load_text(text, "s.yaml").notes]


def test_a_ttl_must_outlast_the_interval_of_the_reports() -> None:
    with pytest.raises(DsimError, match=r"check_ttl: got 5 ?s; must be above check_heartbeat"):
        model_of("{consul: {check_ttl: 5s, check_heartbeat: 5s}}")


def test_mutant_whose_agent_waits_for_twice_the_ttl(monkeypatch: pytest.MonkeyPatch) -> None:
    """Consul doubles the TTL of a session, but not that of a check."""
    monkeypatch.setattr(TtlCheckAgent, "ttl_s", 30.0)
    with pytest.raises((AssertionError, KeyError)):
        test_a_silent_instance_is_dropped_one_ttl_after_its_last_report("crash", AT_S, "", 10.0)
