"""On generated topologies, no link carries more than its bandwidth, bytes are conserved, and rates are max-min fair."""

from collections import Counter
from typing import NamedTuple

import numpy as np
import pytest

import sim
from sim.engine import Simulation
from sim.engine.observed.link_usage import link_users
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import annex
from tests.validation.links import runs
from tests.validation.links.systems import REGISTRY_NAMES, REPLICATING, STORE_NAMES, STORE_USES, system

SEEDS = range(2 * max(len(STORE_NAMES), len(REGISTRY_NAMES)))


class Flow(NamedTuple):
    resources: frozenset[int]
    limit: float


def max_min_rates(flows, capacities):
    """The reference: raise all rates together, and freeze each flow when it reaches its limit or fills a resource."""
    rates, free, rising = {}, dict(capacities), dict(flows)
    while rising:
        users = Counter(resource for flow in rising.values() for resource in flow.resources)
        shares = {resource: free[resource] / count for resource, count in users.items()}
        bounds = {name: min([flow.limit, *map(shares.get, flow.resources)]) for name, flow in rising.items()}
        name = min(bounds, key=bounds.get)
        rates[name] = bounds[name]
        for resource in rising.pop(name).resources:
            free[resource] -= rates[name]
    return rates


def check_rates(state):
    """Compare the rates of the kernel's transfers with the reference. Return how many share their bottleneck."""
    tables, flows = annex(state), {}
    for row in tables["transfer_heap"][: state["transfers"]["used"]].tolist():
        resources, crossing = set(), int(tables["transfer"][row]["crossings"])
        while crossing != NONE:
            resources.add(int(tables["crossing"][crossing]["resource"]))
            crossing = int(tables["crossing"][crossing]["sibling"])
        flows[row] = Flow(frozenset(resources), float(tables["transfer"][row]["limit"]))
    rows = tables["resource"][: state["resources"]["length"]]
    capacities = dict(enumerate((rows["capacity"] * (1.0 - rows["yielded"])).tolist()))
    expected = max_min_rates(flows, capacities)
    assert {row: float(tables["transfer"][row]["rate"]) for row in flows} == pytest.approx(expected, rel=1e-6, abs=1.0)
    return sum(
        0.0 < rate < min([flows[row].limit, *map(capacities.get, flows[row].resources)])
        for row, rate in expected.items()
    )


def test_the_generator_has_every_store_and_registry():
    assert set(STORE_USES) == set(STORE_NAMES)
    assert len(SEEDS) >= max(len(STORE_NAMES), len(REGISTRY_NAMES))


@pytest.mark.parametrize("seed", SEEDS)
def test_a_generated_system_respects_its_bandwidths(seed):
    scenario, store = system(seed)
    simulation, shared = Simulation(scenario.resolve(scenario.baseline)), 0
    for time_s in np.linspace(0.5, 11.9, 25):
        simulation.env.run(time_s)
        shared += check_rates(simulation.tables.state)
    assert shared >= 25
    names = [" → ".join(ends) for ends in simulation.tables.wires.stations]
    simulation.env.run(12.0)
    resources = annex(simulation.tables.state)["resource"][: len(names)].copy()
    finished = simulation.run()
    users, utilizations = link_users(finished), runs.utilizations(finished)
    sent = {name: sum(user.size_bytes for user in users.get(name, ())) for name in names}
    for name, resource in zip(names, resources, strict=True):
        unsent_bytes = sent[name] - utilizations[name] * 12.0 * resource["capacity"]
        assert utilizations[name] <= 1.0 + 1e-9 and -20.0 < unsent_bytes < resource["buffer"] + runs.FIRST_WINDOW_BYTES
    for switch in {end for name in names for end in name.split(" → ") if end.startswith("switch")}:
        arriving = sum(size for name, size in sent.items() if name.endswith(f"→ {switch}"))
        leaving = sum(size for name, size in sent.items() if name.startswith(f"{switch} →"))
        assert arriving == pytest.approx(leaving, abs=100.0)
    assert any(" → s." in user.name for own in users.values() for user in own) or store == "redlock"


@pytest.mark.parametrize("seed", SEEDS)
def test_the_time_charged_to_bandwidth_shrinks_with_more_of_it(seed):
    def bandwidth_s(factor):
        results = sim.run(system(seed, factor)[0], replications=1, workers=1)
        rows = results.select(source="users").breakdown("successful", replay=False).table()
        return rows.value[rows.detail.str.match("bandwidth|upload|download")].sum()

    # Fewer messages wait behind each other too. But larger ones succeed in time, and the closed loop sends more.
    assert bandwidth_s(10_000) < bandwidth_s(1) / 1000.0


def test_the_bytes_on_a_link_are_those_of_the_messages():
    sizes = {"services.api.request": "40kB", "services.api.response": "3kB", "run.duration": "40s"}
    for transport in ("ideal", "tcp", "udp"):
        arrivals = {"steps": [{"at": "0s", "rate": "50/s"}, {"at": "35s", "rate": "0/s"}]}
        finished = runs.run(changes=sizes | {"network.transport": transport, "traffic.users.arrivals": arrivals})
        calls = finished.scope("source", "users").cohort.outcomes["ok"]
        sent = {link: sum(user.size_bytes for user in users) for link, users in link_users(finished).items()}
        assert sent == pytest.approx({"a → b": 200e6 + 40e3 * calls, "b → a": 1 + 3e3 * calls}, abs=2.0)


def test_rates_on_a_busy_fat_tree_agree_with_the_reference():
    text = """
    run: {duration: 3s, warmup: 0s}
    network: {topology: {fat_tree: {k: 6, latency: 10us, bandwidth: 1Gbps}}}
    nodes: {hosts: {count: 54, cores: 2}}
    services:
      reader: {nodes: hosts, instances: 54, cores: 1, steps: [{call: files, balance: random}]}
      files: {nodes: hosts, instances: 54, cores: 1, io: 0s, response: exponential(5MB)}
    traffic: {users: {to: reader, balance: random, arrivals: {closed: {users: 120, think: 0s}}}}
    """
    simulation, shared = runs.simulation(text), 0
    for time_s in (0.01, 0.5, 1.0, 2.0):
        simulation.env.run(time_s)
        shared += check_rates(simulation.tables.state)
    assert shared > 400


THIN_LINKS = """
run: {duration: 8s, warmup: 5s}
nodes: {db: {count: 3, zones: [a, b, c], cores: 8}, app: {zones: [x], cores: 8}}
network:
  across_zones: {latency: 1ms}
  between:
    - {zones: [a, b], latency: 1ms, bandwidth: 1Mbps}
    - {zones: [a, c], latency: 1ms, bandwidth: 1Mbps}
    - {zones: [b, c], latency: 1ms, bandwidth: 1Mbps}
services: {api: {nodes: app, io: 0s}}
traffic: {users: {to: api, arrivals: {closed: {users: 32, think: 1ms}}, key: uniform(10000)}}
"""


WAITS_FOR_REPLICAS = {
    "postgres": {"synchronous": "on"},
    "redis": {"replicas": 2, "wait": {"replicas": 1}},
    "kafka": {"topics": {"q": {}}},
}


def on_thin_links(store, settings):
    changes = {"stores.s": {store: settings | {"nodes": "db"}}, "services.api.io": None}
    changes |= {"services.worker": {"nodes": "app", "io": "1ms", "consume": {"s.q": {}}}} if store == "kafka" else {}
    return changes | {"services.api.steps": STORE_USES[store][1][:1]}


@pytest.mark.parametrize("store", sorted(REPLICATING))
def test_replication_is_limited_by_its_links(store):
    """Each write of 1 kB must cross one of six links of 125 kB/s. Real etcd confirmed 99 a second."""
    finished = runs.run(THIN_LINKS, on_thin_links(store, WAITS_FOR_REPLICAS.get(store, {})))
    per_s = finished.scope("source", "users").throughput_per_s
    assert max(runs.utilizations(finished).values()) > 0.8
    assert 50.0 < per_s < 6 * 125.0
    assert store != "etcd" or per_s == pytest.approx(99.2, rel=0.2)


@pytest.mark.parametrize("store, settings", [("postgres", {}), ("redis", {"replicas": 1})])
def test_a_replica_that_lags_is_one_transfer(store, settings):
    simulation = runs.simulation(THIN_LINKS, on_thin_links(store, settings))
    simulation.env.run(7.0)
    assert simulation.tables.state["transfers"]["length"] == 1
    assert runs.utilizations(simulation.run())["a → b"] > 0.99


@pytest.mark.parametrize("registry", REGISTRY_NAMES)
def test_a_bandwidth_adds_no_work_to_an_idle_registry(registry):
    """Each message that is simulated takes one more event. Those that are skipped take none."""

    def control_events(bandwidth):
        changes = {"registry": registry, "run.duration": "10min", "traffic.users.arrivals": "poisson(1/min)"}
        changes |= {"traffic.backup": None, "services.blob": None, "services.api.response": None}
        link = {"zones": ["a", "b"], "latency": "1ms"} | ({"bandwidth": bandwidth} if bandwidth else {})
        return runs.run(changes=changes | {"network.between": [link]}).control_events

    assert control_events("100Mbps") <= 1.5 * control_events(None)


def test_etcd_keeps_its_leader_beside_bulk_copies():
    """With 20 MB in each direction, real etcd had a median of 61 ms, a slowest put of 0.21 s and no election."""
    changes = on_thin_links("etcd", {}) | {"run.duration": "18s", "run.warmup": "10s"}
    for number, (one, other) in enumerate(("ab", "ac", "bc")):
        changes |= {f"network.between.{number}.bandwidth": "20Mbps", f"network.between.{number}.buffer": "100kB"}
        for sender, receiver in (one, other), (other, one):
            changes[f"services.blob{receiver}"] = {"zone": receiver, "io": "1ms", "request": "20MB"}
            copy = {"to": f"blob{receiver}", "from": {"zone": sender}, "arrivals": {"once": "10s"}}
            changes[f"traffic.{sender}{receiver}"] = copy
    finished = runs.run(THIN_LINKS, changes | {"traffic.users.arrivals.closed": {"users": 4, "think": "100ms"}})
    latency = finished.scope("source", "users").latency
    assert 0.061 / 2 < latency.quantile_s(0.5) < 2 * 0.061 and latency.max_s < 0.25
    assert not [line for line in finished.journal if line.time_s > 10.0 and "elect" in line.event]


READS = {"postgres": "read", "redis": "get", "etcd": "get_stale", "consul": "get_stale"}


@pytest.mark.parametrize("store", READS)
def test_replication_is_charged_to_the_flow_that_writes(store):
    changes = on_thin_links(store, WAITS_FOR_REPLICAS.get(store, {})) | {"traffic.users.arrivals": "poisson(20/s)"}
    changes["services.viewer"] = {"nodes": "app", "steps": [{"call": f"s.{READS[store]}"}]}
    changes["traffic.readers"] = {"to": "viewer", "arrivals": "poisson(200/s)", "key": "uniform(100)"}
    rows = runs.results(THIN_LINKS, changes).resources().reset_index().query("kind == 'link'")
    busiest = rows[rows.resource == rows.resource.iloc[0]].set_index("flow").held_share
    assert busiest["users → api.main"] > 0.9 and "readers → viewer.main" not in busiest


@pytest.mark.parametrize("broker", ["kafka", "rabbitmq", "sqs"])
def test_deliveries_are_charged_to_their_consumer(broker):
    settings = STORE_USES[broker][0] | ({} if broker == "sqs" else {"nodes": "db"})
    changes = {"stores.s": {broker: settings}, "services.api.io": None, "services.api.steps": [{"publish": "s.q"}]}
    changes["services.worker"] = {"bandwidth": "10Mbps", "io": "1ms", "consume": {"s.q": {}}}
    changes |= {"network": None, "traffic.users.arrivals": "poisson(20/s)"} | (
        {"nodes.db": None} if broker == "sqs" else {}
    )
    rows = runs.results(THIN_LINKS, changes).resources().reset_index()
    assert list(rows[rows.resource == "link network → instance worker-1"].flow) == ["s.q → worker.main"]


def test_the_upload_to_kafka_is_in_the_breakdown():
    """The interface also carries the user's request and its response, of 1 kB each."""
    changes = on_thin_links("kafka", {"topics": {"q": {"size": "100kB"}}}) | {"network": None}
    changes |= {"services.api.bandwidth": "8Mbps", "traffic.users.arrivals": "constant(2/s)"}
    parts = runs.results(THIN_LINKS, changes).select(source="users").breakdown().table()
    assert parts.reset_index().query("activity == 'network'").value.sum() == pytest.approx(0.1 + 2e3 / 1e6)


def test_the_graph_of_results_describes_the_same_network():
    scenario, _ = system(0)
    graph = sim.run(scenario, workers=1, replications=1).network_graph()
    again = scenario.changed({"network.topology": sim.network.from_graph(graph)})
    assert again.resolve(again.baseline).network.links == scenario.resolve(scenario.baseline).network.links
