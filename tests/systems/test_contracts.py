"""Properties of every registered store and registry. A new kind inherits these tests."""

from collections import Counter, defaultdict
from itertools import product
from zlib import crc32

import numpy as np
import pytest

from sim.engine import Simulation, simulate
from sim.scenario import load_text
from sim.systems.base import REGISTRIES, STORES
from tests.marks import slow_except, slow_for
from tests.systems.contracts import REGISTRY_SUBJECTS, STORE_SUBJECTS, SUBJECTS

FAULTS = {
    "one zone": {"outage": {"zone": "a"}},
    "two zones": {"outage": {"zone": ["a", "b"]}},
    "all zones": {"outage": {"zone": ["a", "b", "c"]}},
    "partition": {"partition": [{"zone": "a"}, {"zone": ["b", "c", "x"]}]},
    "pause": {"pause": ["data-1", "data-2"]},
}
LENGTHS_S = (0.1, 5), (5, 18), (18, 32), (32, 100), (100, 400)
"""Ranges of fault lengths, below, around and above the usual timeouts."""
ALONE = {
    "consul": {"get_stale"},
    "etcd": {"get_stale"},
    "postgres async": {"read", "write", "read_stale", "read_nearest"},
    "postgres sharded": {"read", "write", "read_stale", "read_nearest"},
    "postgres sync": {"read", "write", "read_stale", "read_nearest"},
    "redis sentinel": {"get", "set", "delete", "lock"},
}
"""The operations that the first server can do without the others. All others need a quorum. Patroni's lock and the
sentinels are separate processes, which stay up."""


def each(subjects):
    return pytest.mark.parametrize("subject", subjects, ids=lambda subject: subject.name)


def crashes(instances):
    return [{"crash": instance.name, "at": "5s"} for instance in instances]


def test_every_kind_with_servers_is_a_subject():
    assert {subject.name.split()[0] for subject in STORE_SUBJECTS} == set(STORES)
    assert {subject.name.split()[0] for subject in REGISTRY_SUBJECTS} == set(REGISTRIES) - {"static"}


@each(SUBJECTS)
def test_it_serves_from_the_start_without_elections_or_changes_of_view(subject):
    assert set(subject.success_shares(end_s=10).values()) == {1.0}
    changes = {"elected", "view", "unwritable", "rebalancing", "registered", "expired", "unhealthy", "promoted"}
    assert not [entry for entry in simulate(subject.model()).journal if entry.time_s > 0 and entry.event in changes]


@pytest.mark.parametrize("lengths_s", slow_except(LENGTHS_S, [(0.1, 5), (18, 32)]), ids=str)
@pytest.mark.parametrize("fault", FAULTS, ids=str)
@each(SUBJECTS)
def test_it_heals_after_a_fault_of_any_length(subject, fault, lengths_s):
    """The longest back-off of any client is Consul's, at 180 s. Eureka takes 5 minutes to open after a restart."""
    length_s = round(np.random.default_rng(crc32(f"{subject.name}{fault}".encode())).uniform(*lengths_s), 2)
    healed_s = round(20 + length_s + (420 if subject in REGISTRY_SUBJECTS else 200))
    faults = [FAULTS[fault] | {"at": "20s", "for": f"{length_s}s"}]
    simulation = Simulation(subject.model(faults, start_s=healed_s, end_s=healed_s + 20))
    run = simulation.run()
    for name in subject.operations:
        assert run.scope("source", name).cohort.outcomes["ok"] > 5 and not run.scope("source", name).unsuccessful_count
    for name in subject.services:
        assert run.scope("service", name).cohort.outcomes["ok"] > 5
    if subject in REGISTRY_SUBJECTS:
        running = [pod.instance.name for pod in simulation.cluster.pods.pods_of("back")]  # a lost one may be replaced
        assert sorted(simulation.cluster.view("api-1", "back")) == sorted(running) and len(running) == 3


@each(SUBJECTS)
@pytest.mark.parametrize("position", [0, -1])
def test_clients_fail_over_if_there_is_another_server(subject, position):
    servers = subject.servers
    shares = subject.success_shares(crashes([servers[position]]), start_s=70, end_s=85)
    keeps_last_view = subject in REGISTRY_SUBJECTS and not REGISTRIES[subject.name.split()[0]].looks_up_names
    assert set(shares.values()) == {float(len(servers) > 1 or keeps_last_view)}


@each(STORE_SUBJECTS)
def test_only_what_needs_no_quorum_works_without_one(subject):
    others = subject.servers[1:]
    working = ALONE.get(subject.name, ()) if others else subject.operations
    shares = subject.success_shares(crashes(others), start_s=70, end_s=85)
    assert shares == {name: float(name in working) for name in subject.operations}


@each([subject for subject in REGISTRY_SUBJECTS if "raft" in REGISTRIES[subject.name.split()[0]].checks])
def test_a_registry_without_a_quorum_freezes_its_views(subject):
    simulation = Simulation(subject.model([*crashes(subject.servers[1:]), {"crash": "back-1", "at": "30s"}], end_s=120))
    simulation.run()
    assert sorted(simulation.cluster.view("api-1", "back")) == ["back-1", "back-2", "back-3"]


@pytest.mark.parametrize("zone", "abc")
@each(slow_for(STORE_SUBJECTS, [store for store in STORE_SUBJECTS if store.name in ("etcd", "redis sentinel")]))
def test_a_replicated_store_survives_the_loss_of_any_zone(subject, zone):
    """TCP's keep-alives take 150 s. An etcd client without pings keeps a connection with unacknowledged data for 925 s.
    Redlock waits for its dead servers, so that some clients time out in the queue."""
    start_s = 960 if subject.name == "etcd" else 180
    shares = subject.success_shares([{"outage": {"zone": zone}, "at": "5s"}], start_s=start_s, end_s=start_s + 20)
    if len(subject.servers) == 1:
        assert set(shares.values()) == {float(zone != "a")}
    else:
        assert min(shares.values()) >= (0.5 if subject.name == "redlock" else 1.0)


@each(SUBJECTS)
def test_independent_processes_have_independent_phases(subject):
    """Messages take no time here, so processes with the same phase send their first request at the same time."""
    first_s = defaultdict(dict)
    answered = set()
    for message in subject.messages(end_s=40):
        host, _, daemon = message.sender.partition("/")
        if message.sent_s > 0 and (host, message.sent_s) not in answered:
            first_s[daemon, type(message.message)].setdefault(host, message.sent_s)
        answered.add((message.receiver.partition("/")[0], message.arrived_s))
    assert not {kind: times for kind, times in first_s.items() if len(set(times.values())) < len(times)}


@pytest.mark.parametrize("zones, shards, replicas", list(product((2, 3, 4), (3, 4, 6), (1, 2, 3))))
def test_the_copies_of_a_redis_shard_spread_evenly_over_zones(zones, shards, replicas):
    text = f"""
nodes: {{data: {{count: 24, zones: {list("abcd"[:zones])}}}}}
stores: {{s: {{redis: {{nodes: data, shards: {shards}, replicas: {replicas}}}}}}}
traffic: {{users: {{to: s.set, arrivals: poisson(1/s)}}}}
"""
    model = load_text(text, "s.yaml").resolve("baseline")
    zone_of = {node.name: node.zone for node in model.nodes}
    for shard in range(shards):
        copies = Counter(zone_of[instance.node] for instance in model.services[0].instances[shard::shards])
        assert max(copies.values()) == -(-(1 + replicas) // zones)


def by_name(name):
    return next(subject for subject in SUBJECTS if subject.name == name)


@pytest.mark.parametrize("length_s", [20, 25, 30])
def test_a_restarted_redis_server_ignores_the_news_of_its_own_failure(length_s):
    cluster = by_name("redis cluster")
    faults = [{"crash": {"node": one.node}, "at": "20s", "for": f"{length_s}s"} for one in cluster.servers[1::3]]
    assert set(cluster.success_shares(faults, start_s=90, end_s=100).values()) == {1.0}


def test_a_restarted_consul_leader_serves_no_default_reads_without_a_quorum():
    consul = by_name("consul")
    faults = [*crashes(consul.servers[1:]), {"crash": "s-1", "at": "5s", "for": "1s"}]
    shares = consul.success_shares(faults, start_s=10, end_s=30)
    assert (shares["get"], shares["get_stale"]) == (0.0, 1.0)


def test_etcd_clients_redial_a_member_with_exponential_backoff():
    """Without jitter, the dials are at 0, 1, 2.6, 5.2, 9.3, 15.8, 26.3, 43.1 and 69.9 s; each wait varies by 20 %."""
    run = simulate(by_name("etcd").model([{"crash": "s-3", "at": "10s", "for": "53s"}], end_s=100))
    dropped, added = (entry.time_s for entry in run.journal if (entry.event, entry.subject) == ("view", "api-1"))
    assert dropped == pytest.approx(10.0) and added - 10.0 == pytest.approx(69.9, rel=0.2)
