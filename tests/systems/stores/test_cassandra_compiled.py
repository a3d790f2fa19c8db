"""Cassandra's compiled request path: its tables, and its agreement with a reference implementation."""

from collections import Counter
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from sim.core.compiled.draws import draw, name_hash
from sim.engine.sampling.eligibility import sampling_obstacle
from sim.systems.stores.cassandra.compiled import tables
from sim.systems.stores.cassandra.compiled.coordinator import latency_quantile
from sim.systems.stores.cassandra.keyspace import Location
from sim.systems.stores.cassandra.liveness import Driver
from tests.systems.stores.test_cassandra import levels, results_of, run_of, simulation_of
from tests.systems.stores.test_stale_reads import counts_of

ZONES = """
nodes: {data: {count: 5, zones: [a, b, c]}}
network: {across_zones: {latency: exponential(5ms)}, same_zone: {latency: exponential(1ms)}}
"""
FAULTS = """
failures:
  crash: {at: 1s, for: 3s, crash: db-1}
  pause: {at: 3s, for: 3s, pause: db-2}
  cut: {at: 7s, for: 3s, partition: [{zone: a}, {zone: b}]}
"""
READS = "users: {to: db.read, arrivals: constant(100/s)}"
REFERENCE = Path(__file__).with_name("cassandra_reference.csv")
"""The figures of twelve seeds in an independent implementation in Python, which commit a2e0a5e2 has."""


def expected_replicas(locations: dict[str, Location], partition: int, factor: int) -> tuple[str, ...]:
    """Each region takes its first servers in the partition's order, and repeats no zone until it has used all."""
    hashes = {server: int(name_hash(f"server {number}")) for number, server in enumerate(locations)}
    in_zone, in_region, ranked, chosen = Counter(), Counter(), [], []
    for position, server in enumerate(sorted(locations, key=lambda server: draw(hashes[server], partition))):
        in_zone[locations[server]] += 1
        ranked.append((in_zone[locations[server]], position, server))
    for _, _, server in sorted(ranked):
        in_region[locations[server].region] += 1
        if in_region[locations[server].region] <= factor:
            chosen.append(server)
    return tuple(chosen)


def test_replicas_are_placed_as_in_python() -> None:
    system = "nodes: {data: {count: 12, zones: [a, b, c, d, e]}}\nnetwork: {regions: {eu: [a, b], us: [c, d, e]}}"
    simulation = simulation_of("members: 12, nodes: data, partitions: 40", READS, system)
    simulation.run()
    nodes = {node.name: Location(node.region, node.zone) for node in simulation.model.nodes}
    hosts = [f"db-{number}" for number in range(1, 13)]
    locations = {host: nodes[simulation.cluster.node_of(host)] for host in hosts}
    expected = [expected_replicas(locations, partition, factor=3) for partition in range(40)]
    placed = simulation.cluster.component("db").arrays["placement"].reshape(40, 6)
    assert [tuple(hosts[server] for server in row) for row in placed] == expected


@pytest.mark.parametrize("count, share", [(100, 0.99), (137, 0.5), (1000, 0.9), (1000, 1.0)])
def test_the_quantile_for_speculation_is_an_order_statistic(count: int, share: float) -> None:
    server, samples = np.zeros(1, tables.SERVER)[0], np.random.default_rng(count).exponential(size=count).round(2)
    server.reads, server.latencies_s[:count] = count, samples
    assert latency_quantile(server, share) == np.sort(samples)[min(int(share * count), count - 1)]


def test_tables_grow_during_faults_and_are_empty_after_them() -> None:
    traffic = ", ".join(
        f"{name}: {{to: {{db.read: 1, db.write: 2}}, arrivals: {{every: {{period: 1d, at: {at}, requests: 5000}}}}, "
        "key: uniform(9000)}"
        for name, at in (("early", "0.95s"), ("middle", "3.5s"), ("users", "8s"))
    )
    simulation = simulation_of("members: 5, nodes: data, down_after: 2s", traffic, ZONES + FAULTS, "60s")
    counts = counts_of(simulation.run())
    assert counts.reads > 500
    assert counts.stale == 0
    store = simulation.cluster.component("db").store
    assert min(store[name].capacity for name in tables.GROWING) > 4 * store.spare_rows
    assert [store[name].rows.used for name in ("request", "message", "hint")] == [0, 0, 0]
    rows = simulation.cluster.component("db").arrays["row"][: store.row.rows.length]
    assert not rows["references"].any()


def test_runs_are_not_sampled() -> None:
    assert "Cassandra" in sampling_obstacle(simulation_of("", READS).model)


@pytest.mark.slow
@pytest.mark.parametrize("settings", [levels(1, 1), levels(2, 1), f"{levels(2, 2)}, speculative_retry: all"])
def test_results_under_faults_agree_with_the_reference(settings: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """The reference's clients notice a dead process only by their heartbeats, so these do too."""
    monkeypatch.setattr(Driver, "_watch_connection", lambda driver, server: None)

    def figures(seed: int) -> list[float]:
        store = f"members: 5, nodes: data, down_after: 2s, write_io: exponential(20ms), {settings}"
        traffic = "users: {to: {db.read: 2, db.write: 1}, arrivals: poisson(50/s), key: uniform(5)}"
        run = run_of(store, traffic, ZONES + FAULTS, "12s", seed)
        latency, results = run.scope("source", "users").latency, results_of(run)
        return [latency.mean_s, latency.quantile_s(0.5), counts_of(run).stale, results["ok"], results["timeout"]]

    reference = pd.read_csv(REFERENCE, index_col=["settings", "seed"]).loc[settings]
    seeds = reference.index
    differences = np.array([figures(seed) for seed in seeds]) - reference.to_numpy()
    errors = differences.std(axis=0, ddof=1) / np.sqrt(len(seeds))
    assert differences.any()
    assert (abs(differences.mean(axis=0)) <= 4.5 * errors).all()  # Student's t: 0.1 % for each figure
