"""`consul`: an agent on each node checks its instances, agents gossip about dead nodes, and servers agree by Raft.

The agent of a node probes the instances there and tells the servers what changed; a node whose agent gossip takes for
dead is critical as a whole, by the leader's verdict. Clients ask by blocking queries, and keep what they found last.
Sessions hold locks: with a time to live, which the servers double, and a delay after an owner's death.
Without a quorum stale reads go on, with what was known; default and consistent ones fail, and so do writes.

Consul 1.17 with Serf 0.10, memberlist 0.5 and hashicorp/raft 1.5 (no PreVote); the modules of this folder name their
sources. Consul itself checks nothing unless told how: here every 10 s with a timeout of 10 s, as its documentation's
examples and its default for HTTP checks. Departures: a server that shares its node with a client agent gossips for
itself; all is one datacenter, without ACLs, DNS, caches of agents, autopilot and snapshots of agents; TTL and script
checks are left out; clients outside all nodes ask the servers themselves.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, ClassVar

from sim.core.parameters import NEVER, choice, setting
from sim.core.units import format_duration
from sim.model import Probe, ReplicatedLog, Service
from sim.model.forms.base import InputProblem
from sim.systems.registries.consul.consistency import Consistency
from sim.systems.registries.form import MAX_SERVERS, Registry, RegistryScope

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster
SESSION_TTL_LEAST_S = 10.0
DEREGISTER_LEAST_S = 60.0
HEARTBEAT_S = 0.15
"""Of a leader to its followers, times `raft_multiplier`."""
WAIT_MOST_S = 600.0
"""A server holds no query for longer (`agent/consul/rpc.go`: `maxQueryTime`)."""
OF_CHECKS = ("interval", "timeout", "success_before_passing", "failures_before_critical", "deregister_critical_after")
"""Keys that say how instances are checked."""


@dataclass(frozen=True)
class Consul(Registry):
    """A server's first result of a check counts at once; later ones when there are as many in a row as is said."""

    kind = "consul"
    versions: ClassVar = {"1.17": {}}
    is_store = True
    of_discovery = ("check", *OF_CHECKS, "consistency", "wait", "sync_interval", "reap_interval")
    has_locks = True
    keeps_alive = True
    shortest_lease_s = SESSION_TTL_LEAST_S
    checks = ("raft", "linearizable", "swim", "fencing", "views")
    has_leader = True
    uses_disk = True
    probed_as = "check of "

    servers: int = setting("integer", "members of the Raft group", 3, at_least=1, at_most=MAX_SERVERS)
    nodes: tuple[str, ...] | None = setting("names", "groups of nodes that they run on", None)
    check: bool = setting("flag", "agents check the instances on their nodes", True)
    interval_s: float = setting("duration", "from the end of one check to the next", 10.0, above=0)
    timeout_s: float = setting("duration", "how long a check waits for an answer", 10.0, above=0)
    success_before_passing: int = setting(
        "integer", "successes in a row that make an instance healthy", 0, at_least=1, example="2"
    )
    failures_before_critical: int = setting(
        "integer", "failures in a row that make it unhealthy", 0, at_least=1, example="3"
    )
    deregister_critical_after_s: float | None = setting(
        "duration", "how long an unhealthy instance stays registered", None, above=0, words=NEVER, example="90s"
    )
    consistency: Consistency = choice("how clients read", "default", "stale", "consistent")
    wait_s: float = setting("duration", "how long a query waits for news", 300.0, above=0)
    raft_multiplier: int = setting("integer", "factor of all times of Raft", 5, at_least=1, at_most=10)
    sync_interval_s: float = setting("duration", "how often agents compare their state with the servers", 60.0, above=0)
    reap_interval_s: float = setting("duration", "how often agents look for instances to remove", 30.0, above=0)

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        after_s = self.deregister_critical_after_s
        if after_s is not None and after_s < DEREGISTER_LEAST_S:
            text = f"got {format_duration(after_s)}; must be at least 1min, as Consul demands"
            yield InputProblem(("deregister_critical_after",), text)
        if self.wait_s > WAIT_MOST_S:
            text = f"got {format_duration(self.wait_s)}; must be at most {format_duration(WAIT_MOST_S)}, as in Consul"
            yield InputProblem(("wait",), text)
        for key in OF_CHECKS if not self.check else ():
            if key in given:
                yield InputProblem((key,), "check: false switches its checks off; remove one of the two", is_idle=True)

    def services(self, scope: RegistryScope) -> tuple[Service, ...]:
        log = ReplicatedLog(HEARTBEAT_S * self.raft_multiplier, broken_after_s=10.0, asks_again=False)
        return replace(scope.servers(self.servers, self.nodes), log=log), scope.agents("agent")

    def probes(self, scope: RegistryScope, services: tuple[Service, ...]) -> tuple[Probe, ...]:
        return self.probes_from(scope, services[1], self.timeout_s) if self.check else ()

    def start(self, cluster: Cluster) -> None:
        from sim.systems.registries.consul.datacenter import Datacenter

        cluster.components[self.name] = Datacenter(cluster, self)
