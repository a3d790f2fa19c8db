"""A network fault with an open end affects clients alike, with and without `from`."""

import pytest

import sim
from sim.engine import simulate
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
GROUPS += ("{node: app-1}", "{nodes: app}", "{source: users}")
OPEN_FAULTS = [
    *IMPAIRMENTS.values(),
    *(f"partition: {role}" for role in ROLES),
    *(f"{harm}, {end}: {group}" for harm in IMPAIRMENTS.values() for end in ("from", "to") for group in GROUPS),
]
CLOSED_FAULTS = [
    "partition: [{source: users}, {nodes: app}]",
    "partition: {from: {node: app-1}, to: {source: users}}",
    *(f"{harm}, between: [{{source: users}}, {{service: api}}]" for harm in IMPAIRMENTS.values()),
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


def measured(scenario: sim.Scenario, measure: str) -> float:
    results = sim.run(scenario, replications=1, workers=1)
    return float(results.select(source="users").table(measure).value.item())


def test_every_impairment_is_covered_here() -> None:
    built_in = {kind: form for kind, form in FAULT_FORMS.items() if form.__module__.startswith("sim.")}
    assert set(IMPAIRMENTS) == {kind for kind, form in built_in.items() if issubclass(form, ImpairmentForm)}


@pytest.mark.parametrize("fault", [*OPEN_FAULTS, *CLOSED_FAULTS])
def test_adding_from_changes_nothing(fault: str) -> None:
    assert outcome(load(fault)) == outcome(load(fault, PLACED))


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


ONE_SERVICE = """
run: {duration: 10s}
services: {api: {io: 10ms}}
traffic: {users: {to: api, arrivals: poisson(50/s), timeout: 1s}}
"""
NETWORKS = {
    "none": (),
    "zones": ("services.api.zone=a", "services.idle={zone: b, io: 1ms}", "network.across_zones.latency=5ms"),
    "graph": ("network.topology={star: {leaves: 2, latency: 1ms}}",),
}


@pytest.mark.parametrize("network", NETWORKS)
def test_a_fault_of_all_messages_reaches_users_without_from(network: str) -> None:
    slow = sim.load_text(ONE_SERVICE, "s.yaml", [*NETWORKS[network], "failures.x={at: 0s, latency: 50ms}"])
    dead = sim.load_text(ONE_SERVICE, "s.yaml", [*NETWORKS[network], "failures.x={at: 0s, loss: 100%}"])
    assert measured(slow, "mean") == pytest.approx(0.11)
    assert measured(dead, "errors") == 1.0


@pytest.mark.parametrize("end", ["from", "to"])
def test_a_fault_of_a_zone_reaches_the_users_who_call_it(end: str) -> None:
    fault = f"failures.x={{at: 0s, latency: 50ms, {end}: {{zone: a}}}}"
    assert measured(sim.load_text(ONE_SERVICE, "s.yaml", [*NETWORKS["zones"], fault]), "mean") == pytest.approx(0.06)


@pytest.mark.parametrize("harm", IMPAIRMENTS)
def test_the_faults_of_chaos_reach_users_without_from(harm: str) -> None:
    chaos = f"chaos={{mix: {{{harm}: 1}}, every: 1s, lasting: 1s}}"
    assert measured(sim.load_text(ONE_SERVICE, "s.yaml", [chaos]), "mean") > 0.011


def test_in_a_graph_the_clients_are_no_shortcut_between_nodes() -> None:
    harmless = load("latency: 100ms, to: {service: idle}", "services.idle={cpu: 1ms}", file=GRAPH)
    assert outcome(harmless) == outcome(sim.load_text(GRAPH, "s.yaml", ["services.idle={cpu: 1ms}"]))


def test_a_fault_does_not_confine_the_clients_to_one_region() -> None:
    file = """
run: {duration: 12s, warmup: 0s}
network: {regions: {us: [us-a], eu: [eu-a]}, across_regions: {latency: 40ms}}
services: {api: {instances: {us: 1, eu: 1}, steps: [{call: db}]}, db: {region: us, io: 1ms}, idle: {io: 1ms}}
traffic:
  users: {to: api, arrivals: poisson(50/s)}
  locals: {to: api, from: {region: us}, arrivals: poisson(1/s)}
"""
    assert measured(load("latency: 1ms, to: {service: idle}", file=file), "mean") == pytest.approx(0.041, rel=0.1)
