"""`explain` says where long-lived connections end, and which probes are defaults."""

import pytest

import sim
from tests.answer.printed import lines_of

ARENA = """
scenario: arena
run: {duration: 6s, warmup: 1s, replications: 1}
services:
  proxy: {endpoints: {connect: [{call: game.connect}], find: [{call: match}]}}
  game: {instances: 2, endpoints: {connect: [{io: 30ms}]}}
  match: {io: 5ms}
traffic:
  players: {to: proxy.connect, arrivals: {closed: {users: 20, think: exponential(1min)}}, long_lived: {}}
  matchmaking: {to: proxy.find, arrivals: poisson(10/s)}
failures: {match restarts: {at: 3s, restart: match, for: 1s}}
"""
WEB = """
scenario: web
network: {regions: {eu: [a], us: [b]}}
services: {web: {instances: {eu: 1, us: 1}, cpu: 1ms}}
traffic: {users: {to: web, arrivals: poisson(10/s)}}
"""
IN_REGIONS = "traffic.users.from={region: eu}"


def text_of(found: object) -> str:
    return " ".join(str(found).split())


@pytest.mark.parametrize(
    "backend, sentence",
    [
        (None, "of players end at proxy. Its calls to game and match do not follow these connections."),
        ("proxy", "of players end at proxy."),
        ("game", "of players pass through proxy, and end at game."),
    ],
)
def test_the_end_of_connections_is_named_and_only_a_missing_key_is_advised(backend: str | None, sentence: str) -> None:
    scenario = sim.load_text(ARENA, "arena.yaml", {"traffic.players.long_lived.backend": backend} if backend else {})
    assert sentence in text_of(sim.explain(scenario))
    results = sim.run(scenario, workers=1)
    summary = text_of(results)
    assert f"They end at {backend or 'proxy'}" in lines_of(results)["Disconnected"]
    assert ("They end at proxy" in summary) == (backend is None)
    assert ("set `long_lived.backend`" in summary) == (backend is None)


def test_a_service_that_calls_nothing_is_not_taken_for_a_proxy() -> None:
    scenario = sim.load_text(ARENA, "arena.yaml", {"traffic.players.to": "game.connect"})
    assert "long_lived.backend" not in text_of(sim.run(scenario, workers=1))


@pytest.mark.parametrize(
    "changes, probes",
    [
        ([], []),
        (["registry=kubernetes"], [("readiness", "", 10.0)]),
        (["registry={kubernetes: {period: 2s}}"], [("readiness", "registry", 2.0)]),
        (["registry=kubernetes", "services.web.readiness_probe=none"], []),
        (["registry=kubernetes", "services.web.readiness_probe={period: 3s}"], [("readiness", "readiness_probe", 3.0)]),
        (["services.web.liveness_probe={}"], [("liveness", "liveness_probe", 10.0)]),
        (["registry=consul"], [("health check", "", 10.0)]),
        (["services.web.registry={consul: {interval: 1s}}"], [("health check", "registry", 1.0)]),
        (["registry={consul: {check: false}}"], []),
        (["registry=etcd"], []),
        ([IN_REGIONS], [("health check", "", 30.0)]),
        ([IN_REGIONS, "services.web.registry={dns: {ttl: 5s}}"], [("health check", "", 30.0)]),
        (["registry={dns: {health: haproxy}}"], [("health check", "registry", 2.0)]),
    ],
)
def test_each_probe_says_who_set_it(changes: list[str], probes: list[tuple[str, str, float]]) -> None:
    found = sim.explain(sim.load_text(WEB, "web.yaml", changes))
    assert found.system is not None
    assert [(one.kind, one.origin.partition(",")[0], one.period_s) for one in found.system.probes] == probes
    table = text_of(found).partition("Probes")[2].partition("Load, calculated")[0].partition("Timers that")[0]
    assert ("dsim's default" in table) == any(not origin for _, origin, _ in probes)


def test_a_probe_says_whether_it_runs_steps_of_the_service() -> None:
    own = "services.web.endpoints={main: [{cpu: 1ms}], health: [{io: 1ms}]}"
    assert "none of its steps" in text_of(sim.explain(sim.load_text(WEB, "web.yaml", ["registry=consul"])))
    assert "endpoint health" in text_of(sim.explain(sim.load_text(WEB, "web.yaml", ["registry=consul", own])))


def test_a_fault_of_a_whole_service_takes_one_line() -> None:
    changes = ["services.web.instances=24", "failures.down={at: 20s, crash: web}"]
    assert text_of(sim.explain(sim.load_text(WEB, "web.yaml", changes))).count(" is down ") == 1
