"""The answer names connection hazards, whether the runs hit them, and a fix that works."""

import sim
from sim.answer.causes.failures import summarize_failures
from sim.answer.findings.remarks import Remarks, remarks_on
from sim.scenario import Scenario
from sim.scenario.analysis import explain
from sim.scenario.analysis.connections import connection_hazards
from tests.answer.printed import lines_of
from tests.engine.test_connections import system
from tests.search.causes.candidates import known_cause

PINNED = "transport: grpc-go, balance_by: connection, balance: "


def told(scenario: Scenario, replications: int = 1) -> Remarks:
    return remarks_on(sim.run(scenario, replications=replications, workers=1), "baseline")


def hazard_line(scenario: Scenario) -> str:
    return lines_of(sim.run(scenario, replications=1, workers=1))["Connections"]


def kinds(scenario: Scenario) -> list[str]:
    return [hazard.kind for hazard in connection_hazards(scenario.resolve("baseline"))]


def lint_notes(scenario: Scenario) -> str:
    """Return the notes of a lint whose budget confirms nothing."""
    return " ".join(sim.lint(scenario, rules=["connections"], work=1e-9, workers=1).notes)


def pools(keys: str) -> Scenario:
    return system(f"transport: {{tcp: {{{keys}}}}}", "io: 1ms, max_connections: 8", "3s", webs=3)


def test_pools_that_did_not_fill_are_still_reported_as_a_hazard() -> None:
    scenario = pools("max_connections: 4")
    fact = "An instance of api serves 8 connections, and 3 clients (web) may open 12"
    line = hazard_line(scenario)
    assert line.startswith(f"{fact}. At most 3 connections were open") and "min_connections" in line
    assert f"{fact}. Pools with max_connections: 2 would fit." in explain(scenario.resolve("baseline")).verdict


def test_pools_that_fill_raise_an_alert_and_the_fix_removes_it() -> None:
    full = pools("max_connections: 4, min_connections: 4")
    assert any("attempts from web found all connections of api taken" in alert for alert in told(full).alerts)
    assert "max_connections: 2 would fit" in lint_notes(full)
    results = sim.run(pools("max_connections: 2, min_connections: 2"), replications=1, workers=1)
    cured = remarks_on(results, "baseline")
    assert not (cured.alerts or cured.hazards or summarize_failures(results, "baseline").failed_count)


def test_a_race_that_affected_no_request_is_still_reported() -> None:
    policy = "transport: {tcp: {idle_timeout: 60s}}"
    line = hazard_line(system(policy, "io: 1ms, keep_alive: 5s", "2s"))
    assert "This race did not occur in these runs" in line and "keep_alive above" in line
    assert kinds(system(policy, "io: 1ms, keep_alive: 61s")) == []


def test_one_connection_and_four_servers() -> None:
    line = hazard_line(system(PINNED + "random", "instances: 4, io: 1ms", "2s"))
    assert line.startswith("One connection sends all requests to one of the 4 instances of api")
    assert "few" not in kinds(system("transport: grpc-go", "instances: 4, io: 1ms"))


def test_connections_that_meet_lead_to_the_policy_that_counts_them() -> None:
    def alerts(balance: str) -> str:
        scenario = system(PINNED + balance, "instances: 2, io: 1ms", "2s", "constant(200/s)", webs=2)
        return " ".join(told(scenario, 6).alerts)

    assert "one instance of api got far more than its share" in alerts("random")
    assert "balance: fewest_connections" in lint_notes(system(PINNED + "random", "instances: 2, io: 1ms", webs=2))
    assert alerts("fewest_connections") == ""


def test_keep_alive_is_said_not_to_find_a_dead_host() -> None:
    def scenario(key: str) -> Scenario:
        dies = "failures: {dies: {at: 1s, crash: api-host-1}}"
        return system(f"timeout: 1s, transport: {{tcp: {{streams: 9, {key}: 1s}}}}", "io: 1ms", "4s", more=dies)

    assert (
        "stay on a connection to a dead host"
        in known_cause(sim.run(scenario("keep_alive"), replications=1, workers=1)).sentence
    )
    notes = lint_notes(scenario("keep_alive"))
    assert "keep_alive does not help" in notes and "ping: 15s" in notes
    for key in ("ping", "ReadIdleTimeout", "keepalive_time", "http2_keep_alive_interval", "TCP_USER_TIMEOUT"):
        assert kinds(scenario(key)) == []
