"""`redis`: each instance renews a key that expires; sentinels replace a dead primary by a replica.

Writes are acknowledged before a replica has them, so that a failover loses some: `lost_writes` in the journal counts
them. A primary that is back in time comes back empty (there is no persistence here), and its replicas follow it in
that.

Redis 7.0 and its Sentinel, read in the sources that the modules of this folder name; defaults of `sentinel.conf` and
`sentinel.c`. Redis says nothing about how services are registered in it: a key for each instance with a TTL of 30 s
that is set again every 10 s, and clients that scan for them every 5 s, are this model's own choices.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING, Any, ClassVar, Literal

from sim.core.errors import InputProblem
from sim.core.parameters import choice_setting, setting
from sim.core.tuning import INTERVAL, LEASE
from sim.model import Service
from sim.model.auxiliaries import AuxiliaryService
from sim.systems.base import RegistryScope
from sim.systems.registries.form import MAX_SERVERS, Registry, check_outlasts_renewal

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster
    from sim.systems.registries.redis.sentinel import Sentinel
    from sim.systems.registries.redis.server import RedisServer


@dataclass(frozen=True)
class Redis(Registry):
    """Redis as a service registry: servers, sentinels and clients. The first server is the primary at time 0."""

    kind = "redis"
    _product_defaults: ClassVar = {"Sentinel": ("down_after", "failover_timeout")}
    _has_only_inside_clients = True
    versions: ClassVar = {"7.0": {}}
    reads_wall_clocks = True
    has_leader = True
    uses_disk = True

    servers: int = setting("integer", "the primary and its replicas", 3, at_least=1, at_most=MAX_SERVERS)
    nodes: tuple[str, ...] | None = setting("names", "groups of nodes that the servers run on", None)
    sentinels: int = setting("integer", "the sentinels that watch them", 3, at_least=1, at_most=MAX_SERVERS)
    sentinel_nodes: tuple[str, ...] | None = setting(
        "names", "node groups that run the sentinels", None, left_out="`nodes`"
    )
    quorum: int = setting("integer", "sentinels that must agree that the primary is down", 2, at_least=1)
    down_after_s: float = setting(
        "duration",
        "time without a reply before a sentinel considers the primary down",
        30.0,
        above=0,
        tuning=LEASE.within(3.0),
    )
    failover_timeout_s: float = setting("duration", "how long a failover may take", 180.0, above=0)
    parallel_syncs: int = setting("integer", "replicas that resync from a new primary in parallel", 1, at_least=1)
    ttl_s: float = setting("duration", "time to live of an instance's key", 30.0, above=0, tuning=LEASE)
    refresh_s: float = setting("duration", "how often it is set again", 10.0, above=0, tuning=INTERVAL)
    poll_s: float = setting("duration", "how often clients scan for keys", 5.0, above=0, tuning=INTERVAL)
    timeout_s: float = setting("duration", "how long clients wait for an answer", 2.0, above=0)
    read_from: Literal["primary", "replica"] = choice_setting("which server clients scan", "primary", "replica")

    @cached_property
    def down_after_ms(self) -> int:
        return round(1000 * self.down_after_s)

    @cached_property
    def failover_timeout_ms(self) -> int:
        return round(1000 * self.failover_timeout_s)

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        if self.quorum > self.sentinels:
            text = f"got {self.quorum} of {self.sentinels} sentinels; must be at most {self.sentinels}"
            yield InputProblem(("quorum",), f"{text}, or the primary can never be declared down")
        alone = "there is one server, so there are no replicas; write servers: 3, or remove it"
        for key in ("read_from", "parallel_syncs") if self.servers == 1 else ():
            if given.get(key, "primary") != "primary":
                yield InputProblem((key,), alone, is_idle=True)
        yield from check_outlasts_renewal("ttl", self.ttl_s, "refresh", self.refresh_s)

    def _auxiliary_services(self) -> tuple[AuxiliaryService, ...]:
        return (AuxiliaryService(self.name, "sentinel", has_internal_elections=True),)

    def services(self, scope: RegistryScope) -> tuple[Service, ...]:
        servers = scope.servers(self.servers, self.nodes)
        nodes, key = (self.nodes, "nodes") if self.sentinel_nodes is None else (self.sentinel_nodes, "sentinel_nodes")
        return servers, scope.servers(self.sentinels, nodes, role="sentinel", key=key)

    def start(self, cluster: Cluster) -> None:
        from sim.systems.registries.redis.client import RedisRegistryClient
        from sim.systems.registries.redis.sentinel import Sentinel
        from sim.systems.registries.redis.server import RedisServer, WriteLedger
        from sim.systems.registries.redis.steady import SentinelGroup

        clients = [RedisRegistryClient(cluster, self, party) for party in self.parties(cluster)]
        last_s = self.ttl_s - self.refresh_s
        keys = {one.key: one.refresh_phase_s + last_s for one in clients if one.key is not None and one.is_up}
        ledger = WriteLedger()
        servers = tuple(RedisServer(cluster, host, self, ledger, keys) for host in self.hosts)
        sentinels = tuple(Sentinel(cluster, host, self) for host in self.agents)
        if sentinels:
            SentinelGroup(cluster, sentinels)
        cluster.components[self.name] = RedisDeployment(servers, sentinels)


@dataclass(eq=False)
class RedisDeployment:
    servers: tuple[RedisServer, ...]
    sentinels: tuple[Sentinel, ...]

    def leader(self) -> str | None:
        """Return the host of the live primary (the newest if there are two), or None. Faults use it to find the
        leader."""
        alive = [one for one in self.servers if one.is_up and one.is_primary]
        return max(alive, key=lambda one: one.branch.count("-")).host if alive else None
