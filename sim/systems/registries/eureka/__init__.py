"""`eureka`: each instance renews a lease at peer servers, and clients fetch the whole list periodically.

A crashed instance stays listed until its lease expires, the eviction task runs, the response cache is refreshed, the
client fetches and its balancer refreshes: minutes, with the defaults. If too many leases expire at once, the servers
assume a network fault and keep them (self-preservation). A client that reaches no server keeps its last list.

Models Eureka 1.10 with Ribbon 2.3 (each module here names its sources), and as `spring-4.1`, Spring Cloud Netflix 4.1
(`EurekaServerConfigBean`, `EurekaClientConfigBean`, `EurekaAutoServiceRegistration`) with Spring Cloud LoadBalancer
(cache ttl 35 s). Departures: clients fetch whole registries instead of deltas (same cache, same times); servers do not
register with each other; a client sticks to its server while it answers, instead of switching about every 20 minutes;
zones are ignored.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, ClassVar

from sim.core.errors import InputProblem
from sim.core.parameters import NEVER, setting
from sim.core.tuning import INTERVAL, LEASE
from sim.model import Service
from sim.systems.base import RegistryScope
from sim.systems.registries.form import MAX_SERVERS, Registry, check_outlasts_renewal

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster

SPRING = {"register_after_s": 0.0, "balancer_refresh_s": 35.0, "wait_when_empty_s": 0.0, "open_for": 1}
"""Spring Cloud's defaults: register once the web server is up (`onDemandUpdate`); a lone server expects one client."""


@dataclass(frozen=True)
class Eureka(Registry):
    """The Eureka registry: its servers, and a Eureka client in each instance of a registered service and in each caller
    of such a service."""

    kind = "eureka"
    _product_defaults: ClassVar = {
        "Eureka": ("renew", "lease", "fetch", "evict", "response_cache", "threshold", "expected_renewal"),
        "its balancer": ("balancer_refresh",),
    }
    _has_only_inside_clients = True
    versions: ClassVar = {"1.10": {}, "spring-4.1": SPRING}
    reads_wall_clocks = True

    servers: int = setting("integer", "peer servers that replicate to each other", 3, at_least=1, at_most=MAX_SERVERS)
    nodes: tuple[str, ...] | None = setting("names", "groups of nodes that the servers run on", None)
    renew_s: float = setting("duration", "how often an instance renews its lease", 30.0, above=0, tuning=INTERVAL)
    lease_s: float = setting("duration", "nominal duration of a lease", 90.0, above=0, tuning=LEASE)
    fetch_s: float = setting("duration", "how often clients fetch the registry", 30.0, above=0, tuning=INTERVAL)
    register_after_s: float = setting("duration", "from an instance's start to its registration", 40.0, at_least=0)
    balancer_refresh_s: float = setting(
        "duration", "how often a client's balancer refreshes its server list", 30.0, above=0, tuning=INTERVAL
    )
    evict_s: float = setting("duration", "how often servers look for expired leases", 60.0, above=0, tuning=INTERVAL)
    response_cache_s: float | None = setting(
        "duration", "how often servers refresh their response cache", 30.0, above=0, words=NEVER, tuning=INTERVAL
    )
    self_preservation: bool = setting("flag", "servers keep all leases when many expire at once", True)
    threshold: float = setting(
        "percentage", "share of expected renewals below which self-preservation starts", 0.85, at_least=0, at_most=1
    )
    threshold_update_s: float = setting(
        "duration", "how often servers update the expected renewal count", 900.0, above=0
    )
    expected_renewal_s: float = setting(
        "duration", "how often servers expect each instance to renew", 30.0, above=0, tuning=INTERVAL
    )
    wait_when_empty_s: float = setting(
        "duration", "how long a server that started without peers refuses registry fetches", 300.0, at_least=0
    )
    open_for: int = 0
    """Number of clients that a Eureka server expects when it starts without peers and with an empty registry."""

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        yield from check_outlasts_renewal("lease", self.lease_s, "renew", self.renew_s)

    def services(self, scope: RegistryScope) -> tuple[Service, ...]:
        return (scope.servers(self.servers, self.nodes),)

    def start(self, cluster: Cluster) -> None:
        from sim.systems.registries.eureka.client import EurekaClient
        from sim.systems.registries.eureka.server import NAME, EurekaServer

        addresses = [f"{host}/{NAME}" for host in self.hosts]
        clients = [EurekaClient(cluster, self, addresses, party) for party in self.parties(cluster)]
        first = {one.host: self.renew_s - one.renew_phase_s for one in clients if one.registers and one.is_up}
        peers = [EurekaServer(cluster, host, self, first) for host in self.hosts]
        cache_phase_s = peers[0].uniform() * (self.response_cache_s or 0.0)
        for peer in peers:
            peer.peers = tuple(address for address in addresses if address != peer.address)
            peer.cache_phase_s = cache_phase_s
        cluster.components[self.name] = peers
