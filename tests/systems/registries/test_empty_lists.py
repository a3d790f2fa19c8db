"""`ignore_empty`: clients keep their last instances when a registry lists none."""

import pytest

import sim
from sim.systems.registries import REGISTRIES as KINDS

REGISTRIES = {
    "consul": "servers: 1, interval: 1s",
    "dns": "ttl: 1s",
    "etcd": "members: 1, lease: 2s",
    "eureka": "servers: 1, renew: 1s, lease: 2s, fetch: 1s, balancer_refresh: 1s, evict: 1s, response_cache: 1s, "
    "self_preservation: false",
    "go_micro": "ttl: 2s, interval: 1s, cache: 1s",
    "kubernetes": "servers: 1, grace: 2s, lease: 1s, monitor: 1s",
    "redis": "ttl: 2s, refresh: 1s, poll: 1s",
}
"""Short timers for each kind."""


def scenario_text(kind: str) -> str:
    """Return a system whose healthy service is cut off from its registry.

    With DNS, the client is cut off. Consul's gossip would find a way around, so its health check fails instead.
    """
    health = "[{fail: 100%}]" if kind == "consul" else "[]"
    return f"""
scenario: s
run: {{duration: 20s, warmup: 0s, drain: 1s, window: 1s, replications: 1}}
nodes: {{front: {{}}, back: {{}}, infra: {{}}}}
registry: {{{kind}: {{nodes: infra, {REGISTRIES[kind]}}}}}
services:
  web: {{nodes: front, registry: static, steps: [{{call: api.main}}]}}
  api: {{nodes: back, endpoints: {{main: [{{io: 1ms}}], health: {health}}}}}
traffic: {{users: {{to: web, arrivals: constant(5/s)}}}}
failures:
  cut: {{at: 1s, partition: [{{nodes: infra}}, {{nodes: {"front" if kind == "dns" else "back"}}}]}}
"""


def unavailable(kind: str, overrides: dict) -> int:
    [run] = sim.run(sim.load_text(scenario_text(kind), "s.yaml", overrides), workers=1).runs
    return sum(scope.total.outcomes.get("unavailable", 0) for scope in run.scopes if scope.kind == "call")


def test_every_kind_with_servers_is_covered() -> None:
    assert {*REGISTRIES, "static"} == {name for name, kind in KINDS.items() if kind.__module__.startswith("sim.")}


@pytest.mark.parametrize("kind", REGISTRIES)
def test_a_client_keeps_calling_a_service_that_its_registry_has_lost(kind: str) -> None:
    assert unavailable(kind, {}) > 0
    assert unavailable(kind, {f"registry.{kind}.ignore_empty": True}) == 0


def test_a_client_that_restarts_remembers_no_list() -> None:
    restart = {"failures.again": {"at": "10s", "restart": "web-1", "for": "1s"}}
    assert unavailable("etcd", {"registry.etcd.ignore_empty": True} | restart) >= 5 * (20 - 11) - 1


@pytest.mark.parametrize(
    "keys, text",
    [
        ({"registry": {"static": {"ignore_empty": True}}}, "never empty"),
        ({"stores.s": {"etcd": {"ignore_empty": True}}}, "only keeps locks"),
    ],
)
def test_the_key_gets_a_note_where_nothing_is_listed(keys: dict, text: str) -> None:
    plain = "{scenario: s, services: {api: {io: 1ms}}, traffic: {users: {to: api, arrivals: constant(5/s)}}}"
    assert text in " ".join(map(str, sim.load_text(plain, "s.yaml", keys).notes))
