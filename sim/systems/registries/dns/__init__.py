"""`dns`: clients look services up by name, and cache the answer.

Authoritative servers hold the records of a service, and caching resolvers sit in between (RFC 1034; RFC 2308 for
negative answers). Instances do not register: if records change at all, they follow a provider's health checks (as in
Amazon Route 53), possibly after an operator's delay.

The version selects the client runtime. Go 1.22 caches nothing, so the resolver's cache decides. Java 21 caches answers
for 30 s and failures for 10 s, whatever their TTL (`networkaddress.cache.ttl`, `networkaddress.cache.negative.ttl`).
Java 8 under a security manager, and nginx 1.24 with names in `upstream`, resolve only once.

A client with `transport: tcp` waits for a lookup before each new connection, unless it has cached the answer. glibc
2.36 tries `attempts` times and waits `timeout` each time (res_send.c); musl 1.2 makes the same attempts within one
`timeout` (res_msend.c). Names have two dots, like `api.example.com`. With a larger `ndots` they are first tried in each
domain of the search list (three in a Kubernetes pod). If one of those lookups gets no answer, glibc continues with the
name itself and musl gives up.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, ClassVar, Literal

from sim.core.errors import InputProblem
from sim.core.parameters import choice_setting, setting, words
from sim.core.tuning import INTERVAL
from sim.model import HealthCheck, Probe, Service
from sim.model.auxiliaries import AuxiliaryService
from sim.systems.base import RegistryScope
from sim.systems.registries.dns.constants import DOTS, FOR_EVER_S, SEARCH_DOMAINS
from sim.systems.registries.form import MAX_SERVERS, Registry

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


@dataclass(frozen=True)
class Dns(Registry):
    """Settings of DNS-based discovery: servers, caching resolvers, and each client's resolver library."""

    kind = "dns"
    versions: ClassVar = {
        "go-1.22": {},
        "java-21": {"keep_s": 30.0, "negative_keep_s": 10.0},
        "java-8-secured": {"keep_s": FOR_EVER_S, "negative_keep_s": 10.0},
        "nginx-1.24": {"keep_s": FOR_EVER_S},
    }
    looks_up_names = True

    members: int = setting("integer", "authoritative servers", 1, at_least=1, at_most=MAX_SERVERS)
    nodes: tuple[str, ...] | None = setting("names", "node groups that run the servers and a shared resolver", None)
    ttl_s: float = setting("duration", "time to live of a record", 60.0, above=0, tuning=INTERVAL.within(5.0))
    negative_ttl_s: float = setting("duration", "time to live of an empty answer (RFC 2308)", 60.0, at_least=0)
    minimum_ttl_s: float = setting("duration", "resolvers keep every answer for at least this time", 0.0, at_least=0)
    cache: Literal["node", "shared"] | None = setting(
        "word",
        "a resolver on each `node`, or one `shared` by all",
        None,
        words=words("node", "shared"),
        left_out="`node`, but dials ask the servers",
    )
    keep_s: float | None = setting(
        "duration",
        "how long clients keep an answer",
        None,
        above=0,
        words={"ttl": None, "forever": FOR_EVER_S},
        example="30s",
        tuning=INTERVAL,
    )
    negative_keep_s: float = setting("duration", "how long clients keep an empty answer", 0.0, at_least=0)
    health: HealthCheck | None = setting(
        "health", "how the zone's provider probes instances; without it, records never change", None
    )
    operator_s: float = setting(
        "duration",
        "delay from a health check result to the update of the DNS zone",
        0.0,
        above=0,
        example="10min",
        needs="health",
    )
    resolver: Literal["glibc", "musl"] = choice_setting(
        "the resolver library with which clients look up names before connecting", "glibc", "musl"
    )
    timeout_s: float = setting("duration", "how long the resolver library waits for an answer", 5.0, above=0)
    attempts: int = setting("integer", "attempts of the resolver library per lookup", 2, at_least=1, at_most=5)
    ndots: int = setting(
        "integer",
        "ndots of resolv.conf; above 2, three search domains are tried first",
        1,
        at_least=0,
        at_most=15,
        example="5",
    )

    @property
    def retry_interval_s(self) -> float:
        """Interval between a client's attempts, in seconds."""
        return self.timeout_s / (self.attempts if self.resolver == "musl" else 1)

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        yield from super().contradictions(given)
        if self.health is not None and self.health.is_envoy:
            text = "got envoy, whose checks belong to a caller; write health: envoy in a call policy, or route53 here"
            yield InputProblem(("health",), text)

    def _auxiliary_services(self) -> tuple[AuxiliaryService, ...]:
        return (AuxiliaryService(self.name, "resolver" if self.cache == "shared" else "cache"),)

    def services(self, scope: RegistryScope) -> tuple[Service, ...]:
        servers = scope.servers(self.members, self.nodes)
        if self.cache != "shared":
            return servers, scope.agents("cache")
        return servers, scope.servers(1, self.nodes, role="resolver")

    def probes(self, scope: RegistryScope, services: tuple[Service, ...]) -> tuple[Probe, ...]:
        if self.health is None or self.health.endpoint is None:
            return ()
        return self.probes_from(scope, services[0], self.health.timeout_s, self.health.endpoint)

    def start(self, cluster: Cluster) -> None:
        from sim.systems.registries.dns.lookups import (
            DnsClient,
            DnsServer,
            LatencyRouting,
            Resolver,
            ZoneHealthMonitor,
            ZoneUpdater,
        )

        regions = LatencyRouting(cluster)
        servers = [DnsServer(cluster, host, self, regions) for host in self.hosts]
        servers[0].others = list(self.addresses[1:])
        resolvers = [Resolver(cluster, host, self, regions) for host in self.agents]
        checked = self.registered if self.health is not None else ()
        monitors = {service: ZoneHealthMonitor(cluster, servers[0], service, self) for service in checked}
        ZoneUpdater(cluster, servers[0], regions, monitors)
        by_node = {cluster.node_of(resolver.host): resolver.address for resolver in resolvers}
        shared = [resolver.address for resolver in resolvers]
        in_regions = {group.name for group, _ in cluster.env.tables.model.client_groups if group.region}
        for service in self.registered:
            for client in cluster.clients_of(service):
                cluster.publish(
                    client, service, regions.nearest_region_members(client, service, cluster.published(client, service))
                )
                caches = [] if client in in_regions else shared  # clients in regions query the servers directly
                if self.cache != "shared":
                    caches = [by_node[cluster.node_of(client)]] if ":" not in client else []
                DnsClient(cluster, client, self, service, caches or self.addresses, not caches)
                self._resolve_before_connect(cluster, client, service, caches if self.cache else [])
        cluster.components[self.name] = servers

    def _resolve_before_connect(self, cluster: Cluster, client: str, service: str, caches: list[str]) -> None:
        """Make a client's new connections wait for a DNS lookup at the caching resolvers `caches`, or at the
        authoritative servers if there are none."""
        from sim.engine.tables.connection_rows import add_resolver

        add_resolver(
            cluster.env.tables,
            client,
            service,
            [cluster.daemon(address).host for address in caches] or self.hosts,
            is_cache=bool(caches),
            names=1 + (SEARCH_DOMAINS if self.ndots > DOTS else 0),
            tries=self.attempts,
            try_for=self.retry_interval_s,
            goes_on=self.resolver == "glibc",
            keep=self.keep_s or 0.0,
            known_until=FOR_EVER_S if self.keep_s == FOR_EVER_S else 0.0,
        )
