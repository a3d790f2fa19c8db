"""Each replication draws its elected leaders and the phases of its timers. Variants share the draws."""

from collections import Counter, defaultdict
from collections.abc import Callable, Mapping
from functools import partial

import pytest
from scipy import stats

import sim
from sim.core.errors import DsimError
from sim.engine import Simulation
from sim.engine.control.timers import PeriodicTimer
from sim.engine.daemons import Daemon
from sim.model import Model
from sim.scenario import load_text
from sim.search.disturbances import KINDS
from sim.search.system import LintedSystem
from sim.systems.base import REGISTRIES, STORES
from sim.systems.registries.kubernetes.api import ControllerManager
from sim.systems.stores.kafka import Kafka

SYSTEM = """
scenario: s
run: {duration: 300ms, warmup: 0s, drain: 0s}
nodes: {app: {count: 3}, control: {count: 3, zones: [a, b]}}
services:
  web: {nodes: app, instances: 2, steps: [{call: api}]}
  api: {nodes: app, instances: 3, cpu: 1ms}
traffic: {users: {to: web, arrivals: constant(5/s)}}
"""
OTHER_VARIANT = {"services.api.cpu": "2ms", "traffic.users.arrivals": "poisson(50/s)"}
REPLICATIONS = 24
"""One of three candidates wins none of these with a probability of 3 · (2/3)^24 = 0.02 %."""
Changes = Mapping[str, str]

QUEUE = {"services.api.consume": "{data.orders: {}}", "traffic.jobs": "{to: data.orders, arrivals: constant(5/s)}"}
READS = {"traffic.reads": "{to: data.read, arrivals: constant(5/s)}"}
KAFKA = {"stores.data": "{kafka: {topics: {orders: {}}}}", **QUEUE}
STORES_WITH_SETTINGS = {
    "kafka": KAFKA,
    "rabbitmq": {"stores.data": "{rabbitmq: {queues: {orders: {}}}}", **QUEUE},
    "sqs": {"stores.data": "{sqs: {queues: {orders: {}}}}", **QUEUE},
    "postgres": {"stores.data": "{postgres: {replicas: 2}}", **READS},
    "redis": {"stores.data": "{redis: {replicas: 2}}"},
}
SYSTEMS: dict[str, Changes] = {
    **{f"registry {kind}": {"registry": kind} for kind in REGISTRIES},
    **{f"store {kind}": STORES_WITH_SETTINGS.get(kind, {"stores.data": kind}) for kind in STORES},
    **{
        f"election in {kind}": {"stores.data": kind, "services.api.leader_elected": "data"}
        for kind, store in STORES.items()
        if store.keeps_alive
    },
}
CONFIGURED = {"registry redis": "redis", "store redis": "data", "store postgres": "data", "store kafka": "data"}
"""The components whose leader is configured: primaries, and the preferred leader of a Kafka partition."""
FIXED_DELAYS = {"_start_campaign", "_join_queue", "ask", "_expire", "_check_lock"}
"""Timers that are no periodic work of a real process: the start of an election, the opening of go-micro's watch, and
the expiry of a key or of Patroni's lock, whose renewals have their own phase."""


def model(changes: Changes) -> Model:
    return load_text(SYSTEM, "s.yaml", dict(changes)).resolve("baseline")


def leaders(system: Model, replication: int) -> dict[str, str]:
    """Return the leader of every election in a short run, by the election's name."""
    simulation = Simulation(system, replication)
    simulation.run()
    cluster, found = simulation.cluster, {}
    for name, component in cluster.components.items():
        if hasattr(component, "leader") and (leader := component.leader()):
            found[name] = leader
    for daemon in cluster.daemons.values():
        if isinstance(daemon, ControllerManager) and daemon.acts:
            found["controller manager"] = daemon.host
    instances = {row: name for name, row in simulation.tables.instance_row.items()}
    for name in (one.name for one in system.components if isinstance(one, Kafka)):
        found[f"{name} controller"] = instances[int(simulation.tables.broker_tables[name]["controller"])]
    return found


@pytest.mark.parametrize("name", sorted(SYSTEMS))
def test_elected_leaders_differ_among_replications_and_agree_among_variants(name: str) -> None:
    system, variant = model(SYSTEMS[name]), model({**SYSTEMS[name], **OTHER_VARIANT})
    elections = leaders(system, 0)
    assert elections or not any(getattr(one, "has_leader", False) for one in system.components)
    drawn = [leaders(system, replication) for replication in range(REPLICATIONS if elections else 0)]
    for election in elections:
        assert len({one[election] for one in drawn}) == (1 if CONFIGURED.get(name) == election else 3), election
    assert [leaders(variant, replication) for replication in range(len(drawn[:6]))] == drawn[:6]


def first_delays_s(system: Model, replication: int) -> dict[tuple[str, str], list[float]]:
    """Return the delays of the timers that are set at time 0, by daemon and function."""
    delays_s = defaultdict(list)

    def record(daemon: Daemon, function: Callable[..., object], delay_s: float) -> None:
        function = function.func if isinstance(function, partial) else function
        if daemon.now == 0.0 and hasattr(function, "__self__"):  # the closures are timeouts of single requests
            delays_s[daemon.address, function.__name__].append(delay_s)

    every, exchange, after = Daemon.every, Daemon.exchange, Daemon.after

    def recorded_every(daemon: Daemon, period_s: float, function, first_s=None, *rest, **named) -> PeriodicTimer:
        record(daemon, function, period_s if first_s is None else first_s)
        return every(daemon, period_s, function, first_s, *rest, **named)

    def recorded_exchange(daemon: Daemon, period_s: float, function, first_s, *rest, **named) -> PeriodicTimer:
        record(daemon, function, first_s)
        return exchange(daemon, period_s, function, first_s, *rest, **named)

    def recorded_after(daemon: Daemon, delay_s: float, function, *rest) -> object:
        record(daemon, function, delay_s)
        return after(daemon, delay_s, function, *rest)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Daemon, "every", recorded_every)
        patch.setattr(Daemon, "exchange", recorded_exchange)
        patch.setattr(Daemon, "after", recorded_after)
        Simulation(system, replication).run()
    return delays_s


@pytest.mark.parametrize("name", sorted(SYSTEMS))
def test_phases_differ_among_replications_and_agree_among_variants(name: str) -> None:
    changes = {**SYSTEMS[name], "services.api.liveness_probe": "{period: 10s}"}
    first, second = (first_delays_s(model(changes), replication) for replication in (0, 1))
    assert first
    assert {
        function for (_, function), delays_s in first.items() if second.get((_, function)) == delays_s
    } <= FIXED_DELAYS
    assert first_delays_s(model({**changes, **OTHER_VARIANT}), 0) == first


def test_variants_with_different_registries_share_the_node_of_the_leader() -> None:
    kinds = "etcd", "consul", "kubernetes"
    systems = {kind: model({"registry": f"{{{kind}: {{nodes: control}}}}"}) for kind in kinds}
    for replication in range(6):
        assert len({leaders(systems[kind], replication)[kind].removeprefix(kind) for kind in kinds}) == 1


@pytest.mark.slow
def test_the_leader_that_precedes_a_fault_is_any_member() -> None:
    changes = {"registry": "{etcd@3.4: {nodes: control}}", "failures.dies": "{at: 200ms, crash: control-1}"}
    log = sim.run(load_text(SYSTEM, "s.yaml", changes), replications=90, workers=1).control()
    counts = Counter(log[(log.event == "elected") & (log.time_s < 0.2)].subject)
    assert len(counts) == 3
    assert stats.chisquare(list(counts.values())).pvalue > 0.001


@pytest.mark.parametrize(
    "changes, election, expected",
    [
        ({"registry": "{etcd: {leader: etcd-2}}"}, "etcd", {"etcd-2"}),
        ({"registry": "{consul: {nodes: control, leader: control-3}}"}, "consul", {"consul-3"}),
        ({"registry": "{etcd: {nodes: control, leader_zone: a}}"}, "etcd", {"etcd-1", "etcd-3"}),
        ({"registry": "{kubernetes: {leader: kubernetes-3}}"}, "kubernetes", {"kubernetes-3"}),
        ({"registry": "{kubernetes: {leader: kubernetes-3}}"}, "controller manager", {"kubernetes-3"}),
        (
            {"stores.data": "etcd", "services.api.leader_elected": "{store: data, leader: api-3}"},
            "election api",
            {"api-3"},
        ),
        (
            {**KAFKA, "stores.data.kafka.active_controller": "data-controller-2"},
            "data controller",
            {"data-controller-2"},
        ),
    ],
)
def test_a_file_can_pin_the_leader(changes: Changes, election: str, expected: set[str]) -> None:
    system = model(changes)
    assert {leaders(system, replication)[election] for replication in range(10)} == expected


@pytest.mark.parametrize(
    "changes, message",
    [
        ({"registry": "{etcd: {leader: etcd-4}}"}, r"leader: .*etcd-4"),
        ({"registry": "{etcd: {nodes: control, leader: control-1, leader_zone: b}}"}, "outside leader_zone"),
        ({"stores.data": "etcd", "services.api.leader_elected": "{store: data, leader: web-1}"}, r"leader: .*web-1"),
        ({**KAFKA, "stores.data.kafka.active_controller": "data-1"}, r"active_controller: .*data-1"),
    ],
)
def test_a_pinned_leader_must_be_a_candidate(changes: Changes, message: str) -> None:
    with pytest.raises(DsimError, match=message):
        model(changes)


def test_a_pin_applies_only_to_the_shard_of_its_instance() -> None:
    sharded = {"stores.data": "etcd", "services.api.shards": "2", "traffic.users.key": "uniform(10)"}
    system = model({**sharded, "services.api.leader_elected": "{store: data, leader: api-s1-2}"})
    drawn = [leaders(system, replication) for replication in range(10)]
    assert {one["election api-s1"] for one in drawn} == {"api-s1-2"}
    assert len({one["election api-s2"] for one in drawn}) > 1


def takeovers_s(changes: Changes, at_s: float, replications: int) -> list[float]:
    """Return the time from `at_s` until the next election of `api`, in each replication."""
    log = sim.run(load_text(SYSTEM, "s.yaml", dict(changes)), replications=replications, workers=1).control()
    elected = log[(log.component == "api") & (log.event == "elected") & (log.time_s > at_s)]
    return (elected.groupby("replication").time_s.min() - at_s).tolist()


@pytest.mark.slow
@pytest.mark.parametrize(
    "store, lease_s, renewal_s, earliest_s, latest_s",
    [
        ("etcd", 5, 2.0, 3.0, 5.6),  # the lease, less up to one renewal interval, plus up to one check for expiry
        ("consul", 10, 5.0, 30.0, 35.1),  # twice the TTL, less up to one renewal interval, plus the lock delay
    ],
)
def test_an_elected_instance_renews_its_lease_with_a_random_phase(
    store: str, lease_s: int, renewal_s: float, earliest_s: float, latest_s: float
) -> None:
    changes = {
        "run.duration": f"{10 + latest_s + 1}s",
        "stores.data": store,
        "services.api.leader_elected": f"{{store: data, lease: {lease_s}s}}",
        "failures.gc": "{at: 10s, pause: {leader: api}}",
    }
    found_s = takeovers_s(changes, 10.0, 20)
    assert len(found_s) == 20
    assert earliest_s <= min(found_s) <= max(found_s) <= latest_s
    assert max(found_s) - min(found_s) > 0.6 * renewal_s  # 20 uniform draws span less in 0.05 % of the cases


@pytest.mark.parametrize("fault", ["pause", "crash"])
def test_a_standby_leads_if_the_drawn_leader_fails_before_its_campaign_ends(fault: str) -> None:
    changes = {
        "run.duration": "12s",
        "stores.data": "etcd",
        "services.api.leader_elected": "{store: data, lease: 5s, leader: api-1}",
        "failures.early": f"{{at: 0s, {fault}: api-1}}",
    }
    assert len(takeovers_s(changes, 0.0, 3)) == 3


def test_explain_says_whether_the_leader_is_drawn() -> None:
    def explained(registry: str) -> str:
        return " ".join(str(sim.explain(load_text(SYSTEM, "s.yaml", {"registry": registry}))).split())

    assert "each replication draws the leader from etcd-1" in explained("etcd")
    assert "at the start, the leader is etcd-2" in explained("{etcd: {leader: etcd-2}}")


@pytest.mark.parametrize(
    "registry, target", [("etcd", "{leader: etcd}"), ("{etcd: {leader: etcd-2}}", "{instance: etcd-2}")]
)
def test_the_fault_search_crashes_the_leader_of_a_raft_group(registry: str, target: str) -> None:
    system = LintedSystem(load_text(SYSTEM, "s.yaml", {"registry": registry}), "baseline", "s.yaml")
    fault = KINDS["crash"].spec(system, "etcd", 1.0)
    assert fault == f"crash: {target}"
    assert model({"registry": registry, "failures.found": f"{{at: 100ms, {fault}}}"}).faults


@pytest.mark.slow
def test_the_time_of_a_commit_is_the_mean_over_the_possible_leaders() -> None:
    def commit_s(keys: str) -> float:
        changes = {"registry": f"{{etcd: {{nodes: control{keys}}}}}", "network.across_zones.latency": "15ms"}
        parts = sim.explain(load_text(SYSTEM, "s.yaml", changes)).system.parts
        return next(part.commit_s for part in parts if part.name == "etcd")

    pinned_s = [commit_s(f", leader: control-{number}") for number in (1, 2, 3)]
    assert max(pinned_s) == pytest.approx(0.030)  # the member that is alone in its zone
    assert commit_s("") == pytest.approx(sum(pinned_s) / 3)
