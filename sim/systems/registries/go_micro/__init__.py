"""`go_micro`: instances register periodically with one registry process, and each client has a cache.

A client calls the instances in its cached list, which is at most a minute old while the registry answers, and which
watch events update sooner. If the registry does not answer, or does not know the service, the old list stays. A crashed
instance stays registered until its TTL expires. The memory registry sends no event for that (see `expiry_events`), so
clients notice only when their caches expire.

Models go-micro v5 and v2; each module here names its sources. v5 gives each cached node its own TTL, and retries a
failed registry after 5 s; a v2 client would retry at every call, here once a second. Departures: there is one registry
process, like `registry/memory`; multicast DNS, go-micro's default for development, is not modelled.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, ClassVar

from sim.core.errors import InputProblem
from sim.core.parameters import setting
from sim.core.tuning import INTERVAL, LEASE, PROBE_INTERVAL
from sim.model import Service
from sim.systems.base import RegistryScope
from sim.systems.registries.form import Registry, check_outlasts_renewal

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


@dataclass(frozen=True)
class GoMicro(Registry):
    """Settings of the go-micro registry and its clients."""

    kind = "go_micro"
    _product_defaults: ClassVar = {"go-micro": ("ttl", "interval", "cache")}
    _has_only_inside_clients = True
    versions: ClassVar = {"5": {}, "2": {"retry_s": 1.0, "node_times": False}}

    nodes: tuple[str, ...] | None = setting("names", "the registry's placement: groups of nodes that it runs on", None)
    ttl_s: float = setting("duration", "time to live of a registration", 90.0, above=0, tuning=LEASE)
    interval_s: float = setting("duration", "how often instances register again", 30.0, above=0, tuning=PROBE_INTERVAL)
    cache_s: float = setting(
        "duration", "how long clients cache their list of instances", 60.0, above=0, tuning=INTERVAL
    )
    retry_s: float = setting("duration", "how long clients wait after a request that failed", 5.0, above=0)
    timeout_s: float = setting("duration", "how long clients wait for an answer", 5.0, above=0)
    expiry_events: bool = setting("flag", "the registry tells clients when a registration expires", False)
    node_times: bool = True
    """Whether each cached node has its own TTL, as since v5. In v2 any event renews the whole list."""

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        yield from check_outlasts_renewal("ttl", self.ttl_s, "interval", self.interval_s)

    def services(self, scope: RegistryScope) -> tuple[Service, ...]:
        return (scope.servers(1, self.nodes),)

    def start(self, cluster: Cluster) -> None:
        from sim.systems.registries.go_micro.processes import GoMicroClient, MemoryRegistry

        registry = MemoryRegistry(cluster, self.hosts[0], self)
        registry.first = {service: {} for service in self.registered}
        for party in self.parties(cluster):
            client = GoMicroClient(cluster, self, party)
            if party.service is not None and client.is_up:
                registry.first[party.service][party.host] = client.register_phase_s - self.interval_s
        cluster.components[self.name] = registry
