"""Contract of all registered stores and registries: adding one changes neither where users enter nor other traffic."""

from functools import cache

import pytest

from sim.engine import Run, simulate
from sim.scenario import load_text
from sim.systems.registries import REGISTRIES
from sim.systems.roles import Broker
from sim.systems.stores import STORES

SYSTEM = """
run: {duration: 20s, warmup: 0s}
network: {regions: {us: [us-a], eu: [eu-a]}, across_regions: {latency: 40ms}}
nodes: {app: {count: 2, zones: [us-a, eu-a], cores: 4}}
services:
  api: {nodes: app, instances: 2, io: exponential(1ms)}
  reports: {zone: us-a, instances: 3, cpu: exponential(10ms), registry: static}
traffic:
  users: {to: api, from: {region: {us: 60%, eu: 40%}}, arrivals: poisson(100/s), timeout: 1s}
  sockets:
    to: api
    from: {region: {us: 90%, eu: 10%}}
    arrivals: {closed: {users: 100, think: exponential(1min)}}
    long_lived: {}
  messages: {to: api, from: {region: {us: 50%, eu: 50%}}, arrivals: poisson(20/s), over: sockets}
  staff: {to: reports, from: {zone: eu-a}, arrivals: poisson(100/s), balance: random}
"""


def run_with(section: str, **changes: str) -> Run:
    return simulate(load_text(SYSTEM + section, "s.yaml", changes).resolve("baseline"))


@cache
def results(section: str) -> dict[str, tuple[int, float, float]]:
    """Return the successes and the mean and longest latency of each traffic class, in total and by region."""
    scopes = (scope for scope in run_with(section).scopes if scope.kind in ("source", "request"))
    return {scope.name: (scope.total.outcomes["ok"], scope.latency.mean_s, scope.latency.max_s) for scope in scopes}


def test_users_sockets_and_their_messages_stay_in_their_regions() -> None:
    assert max(results("")[name][2] for name in ("users", "sockets", "messages")) < 0.04


@pytest.mark.parametrize("kind", sorted(REGISTRIES))
def test_a_registry_changes_no_result_without_faults(kind: str) -> None:
    assert results(f"registry: {kind}") == results("")


@pytest.mark.parametrize("kind", sorted(STORES))
def test_an_unrelated_store_changes_no_result(kind: str) -> None:
    store = STORES[kind]
    keys = {key: {"jobs": {}} for key in ("queues", "topics") if store.has_role(Broker) and key in store.parameters}
    assert results(f"stores: {{other: {{{kind}: {keys}}}}}") == results("")


@pytest.mark.parametrize("kind", sorted(REGISTRIES.keys() - {"dns", "static"}))  # these two detect no failures
def test_users_leave_a_region_without_instances_and_return(kind: str) -> None:
    section = f"registry: {kind}\nfailures: {{down: {{crash: api-2, at: 10s, for: 400s}}}}"
    if kind == "eureka":  # with one of two instances gone, it would stop evicting
        section = section.replace(kind, "{eureka: {self_preservation: false}}")
    away = run_with(section, **{"run.warmup": "390s", "run.duration": "400s"}).scope("source", "users")
    back = run_with(section, **{"run.warmup": "590s", "run.duration": "600s"}).scope("source", "users")
    assert away.unsuccessful_count == back.unsuccessful_count == 0
    assert back.latency.max_s < 0.04 < away.latency.max_s
