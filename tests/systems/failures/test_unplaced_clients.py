"""A fault between a role or a service and everyone else affects clients alike, with and without `from`."""

from __future__ import annotations

import pytest

import sim
from sim.core.errors import ScenarioErrors
from sim.engine import simulate
from sim.scenario.diagnostics import scenario_notes
from sim.systems.failures import FAULT_FORMS
from sim.systems.failures.impairment import ImpairmentForm

FILE = """
scenario: s
run: {duration: 12s, warmup: 0s, drain: 1s}
nodes: {app: {count: 3, zones: [a]}, control: {count: 3, zones: [a]}}
stores: {locks: {etcd: {nodes: control}}}
services:
  api: {nodes: app, instances: 2, cpu: 1ms}
  cron: {nodes: app, instances: 3, cpu: 1ms, leader_elected: {store: locks, lease: 3s}}
traffic: {users: {to: {api: 1, cron: 1}, arrivals: poisson(40/s), timeout: 300ms}}
"""
GRAPH = """
scenario: s
network: {topology: {star: {leaves: 2, latency: 1ms}}}
nodes: {app: {count: 2, at: [leaf-1]}, data: {count: 1, at: [leaf-2]}}
services: {api: {nodes: app, instances: 2, steps: [{call: db}]}, db: {nodes: data, cpu: 1ms}}
traffic: {users: {to: api, arrivals: poisson(40/s), timeout: 300ms}}
"""
IMPAIRMENTS = {"loss": "loss: 50%", "latency": "latency: 100ms"}
ROLES = ("{leader: cron}", "{follower: cron}", "{followers: cron}", "{node: {leader: cron}}")
GROUPS = (*ROLES, "{service: api}", "{instance: api-1}", "[{instance: api-1}, {node: app-3}]")
OPEN_FAULTS = [
    *(f"partition: {role}" for role in ROLES),
    *(f"{harm}, {end}: {group}" for harm in IMPAIRMENTS.values() for end in ("from", "to") for group in GROUPS),
]
CLOSED_FAULTS = [
    "partition: [{leader: cron}, {nodes: control}]",
    "partition: {from: {service: api}, to: {leader: locks}}",
    *(f"{harm}, between: [{{service: api}}, {{service: locks}}]" for harm in IMPAIRMENTS.values()),
]
PLACED = "traffic.users.from={zone: a}"


def load(fault: str, *overrides: str, file: str = FILE) -> sim.Scenario:
    return sim.load_text(f"{file}failures: {{x: {{at: 5s, for: 5s, {fault}}}}}", "s.yaml", overrides)


def outcome(scenario: sim.Scenario) -> object:
    run = simulate(scenario.resolve("baseline"))
    return [(scope.cohort.outcomes, f"{scope.latency.mean_s:.9f}") for scope in run.scopes]


def warnings(scenario: sim.Scenario) -> list[str]:
    return [str(note) for note in scenario_notes(scenario) if "has no from" in str(note)]


def test_every_impairment_is_covered_here() -> None:
    built_in = {kind: form for kind, form in FAULT_FORMS.items() if form.__module__.startswith("sim.")}
    assert set(IMPAIRMENTS) == {kind for kind, form in built_in.items() if issubclass(form, ImpairmentForm)}


@pytest.mark.parametrize("fault", [*OPEN_FAULTS, *CLOSED_FAULTS])
def test_adding_from_changes_nothing(fault: str) -> None:
    assert outcome(load(fault)) == outcome(load(fault, PLACED))
    assert not warnings(load(fault))


@pytest.mark.parametrize("transport", ["ideal", "tcp"])
def test_a_direct_client_of_a_database_loses_its_isolated_primary(transport: str) -> None:
    file = f"""
run: {{duration: 12s, warmup: 0s}}
nodes: {{data: {{count: 2, zones: [a]}}}}
stores: {{db: {{postgres: {{replicas: 1, nodes: data}}}}}}
traffic: {{users: {{to: db.write, arrivals: poisson(10/s), timeout: 1s, transport: {transport}}}}}
"""
    fault = "partition: {leader: db}"
    assert outcome(load(fault, file=file)) == outcome(load(fault, PLACED, file=file))


@pytest.mark.parametrize(
    "override",
    [
        "network={same_zone: {latency: 5ms, loss: 10%}}",
        "nodes.app.bandwidth=10Mbit/s",
        "traffic.users.transport=tcp",
    ],
)
def test_the_clients_notice_nothing_but_the_fault(override: str) -> None:
    harmless = load("latency: 100ms, to: {service: idle}", "services.idle={cpu: 1ms}", override)
    assert outcome(harmless) == outcome(sim.load_text(FILE, "s.yaml", ["services.idle={cpu: 1ms}", override]))


@pytest.mark.parametrize("ends", ["", ", to: {zone: a}", ", from: {node: app-1}", ", to: {nodes: app}"])
@pytest.mark.parametrize("harm", IMPAIRMENTS.values())
def test_a_fault_of_places_warns_of_the_clients_that_it_misses(harm: str, ends: str) -> None:
    [warning] = warnings(load(harm + ends))
    assert "“x” does not affect the traffic of users" in warning
    assert not load(harm + ends).resolve("baseline").sources[0].sites
    assert not warnings(load(harm + ends, PLACED))


def test_a_fault_far_from_the_clients_has_no_warning() -> None:
    assert not warnings(load("loss: 5%, to: {nodes: control}"))


def test_in_a_graph_the_affected_clients_need_a_vertex() -> None:
    with pytest.raises(ScenarioErrors, match="clients of users, but they are at no vertex"):
        load("loss: 5%, to: {service: api}", file=GRAPH)
    assert not warnings(load("loss: 5%, to: {service: api}", "traffic.users.from={vertex: hub}", file=GRAPH))
    assert not warnings(load("loss: 5%, to: {service: db}", file=GRAPH))
