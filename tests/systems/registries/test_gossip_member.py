"""Gossip over the simulated network: crashes, graceful leaves, restarts, partitions and pauses of hosts."""

from collections.abc import Callable
from typing import Any

import pytest

from sim.engine.cluster import Cluster
from sim.engine.control import quiescence
from sim.model.checks.events import MembershipState, ObserverRestarted
from sim.model.checks.swim import SwimCheck
from sim.systems.protocols.swim import SERF, Record
from sim.systems.registries.gossip_member import TCP_TIMEOUT_S, GossipMember, GossipPool
from tests.engine.small import run_with

FILE = """
scenario: gossip
run: {duration: 200s, warmup: 0s, seed: 3}
nodes: {n: {count: 8, zones: [a, b]}}
network:
  same_zone: {latency: 1ms}
  across_zones: {latency: 5ms}
services:
  web: {nodes: n, instances: 8, cpu: 1ms}
traffic:
  users: {to: web, from: {zone: a}, arrivals: constant(1/s), timeout: 1s}
"""

Script = dict[float, Callable[[Cluster], Any]]


class Log:
    """What every member learned, and when."""

    def __init__(self, cluster: Cluster, script: Script) -> None:
        self.cluster, self.check = cluster, SwimCheck()
        self.learned: list[tuple[float, str, Record]] = []
        hosts = cluster.instances_of("web")
        pool = GossipPool(cluster, "gossip", hosts, SERF)
        for member in hosts:
            for observer in (member, *hosts):
                self.check.observe(MembershipState(0.0, "gossip", observer, member, "alive", 1))
        self.members = {host: GossipMember(cluster, host, pool, hosts[:3], self._note(host)) for host in hosts}

        def play() -> Any:
            for time_s in sorted(script):
                yield cluster.env.at(time_s)
                script[time_s](cluster)

        cluster.env.process(play())

    def _note(self, host: str) -> Callable[[Record], None]:
        def note(record: Record) -> None:
            now = self.cluster.env.now
            self.learned.append((now, host, record))
            if record.name == host and record.incarnation == 1 and record.status == "alive":
                self.check.observe(ObserverRestarted(now, "gossip", host))
            self.check.observe(MembershipState(now, "gossip", host, record.name, record.status, record.incarnation))

        return note

    def times(self, name: str, status: str) -> list[float]:
        return [at_s for at_s, who, record in self.learned if (record.name, record.status) == (name, status) != who]

    def views(self) -> set[tuple[str, ...]]:
        """What the living believe to be alive."""
        return {
            tuple(
                name for name in self.members if (known := daemon.member.roster.get(name)) and known.status == "alive"
            )
            for daemon in self.members.values()
            if daemon.is_up
        }


def played(script: Script, text: str = FILE) -> Log:
    log, _ = run_with(lambda cluster: Log(cluster, script), text)
    assert not log.check.violations()
    return log


ALL = tuple(f"web-{number}" for number in range(1, 9))


def test_a_healthy_group_reports_no_changes():
    log = played({})
    assert not log.learned and log.views() == {ALL}


def test_a_host_that_dies_is_suspected_then_dead_at_all():
    log = played({50.0: lambda cluster: cluster.crash_node("n-3")})
    suspected, dead = log.times("web-3", "suspect"), log.times("web-3", "dead")
    assert len(dead) == 7 and 51.0 < suspected[0] < 53.0
    assert 4.0 <= dead[0] - suspected[0] <= 24.0 and dead[-1] - dead[0] < 2.0
    assert log.views() == {tuple(name for name in ALL if name != "web-3")}


def test_a_member_that_leaves_gracefully_is_never_suspected():
    def stop(cluster: Cluster) -> None:
        cluster.terminate_instance("web-3")

    log = played({50.0: stop, 55.0: lambda cluster: cluster.crash_instance("web-3")})
    assert len(log.times("web-3", "left")) >= 7 and not log.times("web-3", "suspect")
    assert max(log.times("web-3", "left")) < 52.0


def test_a_restarted_member_rejoins_with_a_higher_incarnation():
    log = played({50.0: lambda cluster: cluster.crash_node("n-3"), 70.0: lambda cluster: cluster.restore_node("n-3")})
    assert log.views() == {ALL} and log.members["web-3"].member.incarnation >= 2
    assert max(log.times("web-3", "alive")) < 72.0


def test_a_restarted_member_rejoins_through_its_snapshot_if_all_seeds_are_down():
    """The others have declared it dead, and would try it again only by chance, every 30 s."""

    def crash(cluster: Cluster) -> None:
        for node in ("n-1", "n-2", "n-3"):
            cluster.crash_node(node)

    log = played({20.0: crash, 100.0: lambda cluster: cluster.restore_node("n-3")})
    learned_s = [at_s for at_s, member, record in log.learned if member == "web-3" != record.name and at_s >= 100.0]
    dead_seeds_s = 2 * TCP_TIMEOUT_S
    assert min(learned_s) - 100.0 in [pytest.approx(s, abs=0.1) for s in (0.0, TCP_TIMEOUT_S, dead_seeds_s)]
    assert log.views() == {ALL[2:]}


def test_the_halves_of_a_partition_declare_each_other_dead_and_merge_again():
    left, right = frozenset({"n-1", "n-3"}), frozenset({"n-2", "n-4", "n-5", "n-6", "n-7", "n-8"})

    def cut(cluster: Cluster) -> None:
        for ends in ((left, right), (right, left)):
            cluster.env.call_later(60.0, cluster.impair(*ends, loss=1.0))

    log = played({20.0: cut})
    assert log.times("web-1", "dead") and log.times("web-2", "dead")
    assert log.views() == {ALL}, "Serf tries the failed again"


def test_a_short_pause_is_refuted():
    log = played({50.0: lambda cluster: cluster.pause_node("n-3"), 53.0: lambda cluster: cluster.resume_node("n-3")})
    assert log.times("web-3", "suspect") and not log.times("web-3", "dead")
    assert log.views() == {ALL} and log.members["web-3"].member.incarnation > 1


def test_a_member_that_starts_paused_does_not_prevent_fast_forwarding():
    """It knows nobody yet. The others look ahead for their next late message, because latencies are random."""
    script: Script = {
        50.0: lambda cluster: cluster.crash_instance("web-3"),
        60.0: lambda cluster: cluster.pause_instance("web-3"),
        61.0: lambda cluster: cluster.restore_instance("web-3"),
    }
    log = played(script, FILE.replace("latency: 5ms", "latency: exponential(5ms)"))
    assert len(log.cluster.quiescence.skipped) == 7


@pytest.mark.parametrize("seed", [4, 6])
def test_fast_forwarded_members_learn_the_same_at_the_same_times(seed: int, monkeypatch: pytest.MonkeyPatch):
    """A death; pauses, while all still remember it; and Serf tries the dead member again. Much is under way."""
    slow = FILE.replace("latency: 1ms", "latency: 80ms").replace("latency: 5ms", "latency: 240ms")
    slow = slow.replace("seed: 3", f"seed: {seed}")
    script: Script = {50.0: lambda cluster: cluster.crash_node("n-3")}
    for begin_s in (90.0, 110.0, 130.0, 150.0, 170.0):
        script[begin_s] = lambda cluster: cluster.pause_node("n-5")
        script[begin_s + 2.5] = lambda cluster: cluster.resume_node("n-5")
    rested = played(script, slow)
    assert len(rested.cluster.quiescence.skipped) == 7
    monkeypatch.setattr(quiescence, "ENABLED", False)
    awake = played(script, slow)
    assert rested.learned == awake.learned and len(awake.learned) > 20
    for host, daemon in awake.members.items():
        if host != "web-3":
            assert daemon.member.roster.records() == rested.members[host].member.roster.records()
