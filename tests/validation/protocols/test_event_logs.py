"""Nothing is learned without a message: the event logs of the built-in protocols under random faults."""

import re
from collections import Counter

import numpy as np
import pytest

import sim
from sim.engine import Simulation
from sim.engine.inspection.event_log import record_events
from sim.scenario.gallery import gallery_scenarios
from sim.systems.sharding.router import ROUTER
from sim.ui.page.content.inside import LogWindow, event_log_json
from tests.marks import slow_except
from tests.validation.protocols import event_rules as rules
from tests.validation.swarm.rest import resting

COMMON = """
run: {duration: 30s, warmup: 0s, replications: 1}
nodes: {app: {count: 3, zones: [a, b, c]}, data: {count: 3, zones: [a, b, c]}}
network: {same_node: {latency: 20ms}, same_zone: {latency: 23ms}, across_zones: {latency: 31ms}}
traffic: {users: {to: api, from: {zone: a}, arrivals: poisson(2/s), key: uniform(2), timeout: 2s}}
"""
LOCK = "{lock: {store: db, key: orders, lease: 10s, wait: 1s, steps: [{call: ledger}]}}"
LEDGER = "ledger: {nodes: app, steps: [{guard: {resource: ledger, fencing: true}}]}"
WRITES = ", ".join(f"{{transaction: {{store: {name}, steps: [{{effect: in_{name}}}]}}}}" for name in ("db", "other"))
CONSUMER = "worker: {nodes: app, instances: 2, io: 1ms, consume: {db.orders: {}}}"
POSTGRES = "{postgres: {replicas: 0, nodes: data}}"
EUREKA = ", lease: 1s, renew: 500ms, fetch: 1s, evict: 1s, balancer_refresh: 1s,"
EUREKA += " response_cache: 1s, self_preservation: false"
RAFT = (
    rules.a_term_has_one_leader_with_a_majority,
    rules.commits_are_told_and_never_differ,
    rules.heartbeats_carry_the_term_and_the_commit_index,
)


def with_store(store, steps, more=""):
    return f"stores: {{db: {store}}}\nservices: {{api: {{nodes: app, instances: 3, steps: [{steps}]}}, {more}}}"


def with_registry(kind, settings=""):
    return f"registry: {{{kind}: {{nodes: data{settings}}}}}\nservices: {{api: {{nodes: app, instances: 3, cpu: 1ms}}}}"


PROTOCOLS = {
    "raft": (with_store("{etcd: {nodes: data, leader: data-1}}", "{call: db.put}, {call: db.get}"), *RAFT),
    "lease": (with_store("{etcd: {nodes: data, leader: data-1}}", LOCK, LEDGER), *RAFT, rules.tokens_increase),
    "redlock": (with_store("{redlock: {nodes: data}}", LOCK, LEDGER), rules.tokens_increase),
    "registry": (with_registry("etcd", ", leader: data-1"), *RAFT),
    "gossip": (with_registry("consul"), *RAFT[1:]),
    "dns": (with_registry("dns", ", ttl: 2s, health: {haproxy: {interval: 1s}}"),),
    "eureka": (with_registry("eureka", EUREKA),),
    "kubernetes": (with_registry("kubernetes", ", leader: data-1"), *RAFT),
    "wal": (with_store("{postgres: {replicas: 2, nodes: data}}", "{call: db.write}"),),
    "sentinel": (
        with_store("{redis: {nodes: data, replicas: 2, down_after: 2s}}", "{call: db.set}"),
        rules.a_role_changes_only_when_told,
    ),
    "redis cluster": (
        with_store("{redis: {nodes: data, shards: 3, replicas: 1, node_timeout: 2s}}", "{call: db.set}"),
        rules.a_role_changes_only_when_told,
    ),
    "redis registry": (with_registry("redis"),),
    "kafka": (
        with_store("{kafka: {nodes: data, topics: {orders: {partitions: 2}}}}", "{publish: db.orders}", CONSUMER),
    ),
    "quorum": (
        with_store("{cassandra: {members: 3, nodes: data}}", "{call: db.write}, {call: db.read}"),
        rules.a_replica_has_only_versions_that_it_was_sent,
    ),
    "commit": (
        with_store(
            f"{POSTGRES}, other: {POSTGRES}", f"{{two_phase_commit: {{stores: [db, other], steps: [{WRITES}]}}}}"
        ),
        rules.prepared_transactions_wait_for_the_decision,
        rules.a_commit_needs_all_votes,
    ),
}


def random_faults(seed):
    rng, faults = np.random.default_rng(seed), []
    for number in range(6):
        node, (alone, *others) = f"{rng.choice(['app', 'data'])}-{rng.integers(1, 4)}", rng.permutation(list("abc"))
        cut = f"partition: [{{zone: {alone}}}, {{zone: [{', '.join(others)}]}}]"
        fault = rng.choice([f"crash: {node}", f"pause: {node}", cut])
        faults.append(f"f{number}: {{at: {rng.uniform(2, 20):.3f}s, for: {rng.uniform(0.2, 9):.3f}s, {fault}}}")
    return f"failures: {{{', '.join(faults)}}}"


def history(scenario, until_s, variant=None):
    model = scenario.resolve(variant or scenario.baseline)
    return rules.History(record_events(model, 0, [(0, until_s)], detailed=True), from_s=1)


@pytest.mark.parametrize(
    "protocol", slow_except(PROTOCOLS, ["redlock", "dns", "eureka", "kubernetes", "wal", "kafka", "commit"])
)
def test_the_event_log_obeys_the_rules_under_random_faults(protocol):
    system, *own_rules = PROTOCOLS[protocol]
    counts, broken = Counter(), []
    for seed in range(4):
        log = history(sim.load_text(f"{COMMON}{system}\n{random_faults(seed)}", protocol), 33)
        for rule in (rules.every_change_has_a_cause, *own_rules):
            checks = list(rule(log))
            counts[rule.__name__] += len(checks)
            broken += [(seed, rule.__name__, subject[:6]) for subject, holds in checks if not holds]
    assert not broken
    assert len(counts) == 1 + len(own_rules) and min(counts.values()) >= 5, counts


def test_followers_learn_the_commit_index_from_one_heartbeat_and_a_crash_keeps_the_log():
    log = history(sim.load("watch-raft"), 6)
    assert [log.value(f"etcd-{number}", rules.COMMIT, 4.95) for number in (1, 2, 3)] == [20, 20, 20]
    beats = [one.time_s for one in log.messages if one.to == "etcd-2" and "heartbeat" in one.text and one.time_s < 5]
    assert len(beats) >= 49 and np.diff(beats) == pytest.approx(0.1)
    assert log.value("etcd-1", rules.LOG, 5.5)[-1] == "20:1" and log.value("etcd-1", "term", 5.5) == 1


def test_a_partition_blocks_the_decision_of_a_recovered_coordinator():
    cut = "  cut: {at: 10s, for: 3s, partition: [{node: orders-host-1}, {node: ledger-host-1}]}\neffects:"
    text = gallery_scenarios()["watch-commit"].read_text("utf-8").replace("\neffects:", f"\n{cut}")
    log = history(sim.load_text(text, "blocked"), 16)
    released = {one.place: one for one in log.changes(rules.PREPARED) if "T4 of orders-1" in one.removed}
    assert 10.18 < released["stock-1"].time_s < 13 < released["ledger-1"].time_s
    assert all(log.received(one, "^abort T4$", rules.HANDLING_S) for one in released.values())


def test_a_database_that_misses_the_decision_stays_prepared():
    log = history(sim.load("watch-commit"), 12, "after_the_decision")
    assert log.value("orders-1", "votes", 5.205) == ("stock-1 yes", "ledger-1 yes")
    assert [log.value("orders-1", field, 8) for field in ("votes", "decision")] == [None, "commit"]
    assert [log.value(name, rules.PREPARED, 8) for name in ("stock-1", "ledger-1")] == [("T4 of orders-1",), None]


@pytest.mark.parametrize("seed", range(4))
def test_skipping_heartbeats_changes_no_write_even_if_they_overtake_entries(seed):
    common = COMMON.replace("31ms", "exponential(8ms)").replace("2/s", "20/s")
    scenario, results = sim.load_text(f"{common}{PROTOCOLS['raft'][0]}\n{random_faults(seed)}", "raft"), []
    for may_skip in (False, True):
        simulation = Simulation(scenario.resolve(scenario.baseline))
        with resting(may_skip):
            simulation.env.run(until=30)
        results.append(simulation.tables.state["stat"][:20].tobytes())
    assert results[0] == results[1]


@pytest.mark.parametrize("by", ["range", "ring", "modulo", "directory"])
def test_a_shard_shows_the_keys_that_are_routed_to_it(by):
    text = f"""
    run: {{duration: 10s, warmup: 0s}}
    services: {{db: {{cpu: 1ms, shards: {{count: 2, by: {by}}}}}}}
    traffic: {{users: {{to: db, arrivals: poisson(2/s), key: uniform(90)}}}}
    rollouts: {{grow: {{at: 2s, service: db, reshard: {{shards: 3, data: 1MB}}}}}}"""
    scenario = sim.load_text(text, "shards")
    log, simulation = history(scenario, 30), Simulation(scenario.resolve(scenario.baseline))
    for time_s, shards in ((1, 2), (30, 3)):
        simulation.env.run(until=time_s)
        router = simulation.cluster.components[ROUTER]["db"]
        shown = {name: re.findall(r"\d+", str(log.value(f"{name}-1", "keys", time_s))) for name in router.shards}
        assert sum(map(bool, shown.values())) == shards
        assert all(router.shard_of(int(key)) == name for name, keys in shown.items() for key in keys)


@pytest.mark.parametrize("step", ["{call: db.get}", "{call: origin, cache: {shared: {in: db, ttl: 1s}}}"])
def test_a_redis_shard_shows_the_keys_that_reach_it(step):
    text = f"""
    run: {{duration: 30s, warmup: 0s}}
    stores: {{db: {{redis: {{shards: 4, replicas: 1}}}}}}
    services: {{api: {{steps: [{step}]}}, origin: {{cpu: 1ms}}}}
    traffic: {{users: {{to: api, arrivals: constant(1/s), key: sequential(1)}}}}"""
    log = history(sim.load_text(text, "shards"), 30)
    server_of = dict(enumerate((message.to for message in log.messages if message.text == "db.get"), start=1))
    for number in range(8):
        shown = set(log.value(f"db-{number + 1}", "keys", 1)) - {"0", "…"}  # no request has the initial key
        assert {server_of[int(key)] for key in shown} == {f"db-{number % 4 + 1}"}


def test_a_crashed_raft_member_shows_the_vote_on_its_disk():
    crash = {"failures.all": "{at: 8s, crash: [etcd-2, etcd-3]}"}
    log = history(sim.load("watch-raft", crash), 9)
    (leader,) = (change.place for change in log.changes("role") if change.new == "leader")
    assert [log.value(name, "voted for", 8.5) for name in ("etcd-2", "etcd-3")] == [leader, leader]


@pytest.mark.parametrize("name", [name for name in gallery_scenarios() if name.startswith("watch-")])
def test_the_statistics_of_a_run_are_not_shown_as_events(name):
    scenario = sim.load(name)
    model = scenario.resolve(scenario.baseline)
    end_s = model.run.duration_s + model.run.drain_s
    texts = [row[3] for row in event_log_json(model, 0, LogWindow(0.0, end_s, 10**6, end_s))["events"]]
    assert texts and not [text for text in texts if '{"' in text]
