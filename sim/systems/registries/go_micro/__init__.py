"""`go_micro`: instances register periodically with one registry process, and each client has a cache.

A client takes whom it calls from its own list, which is a minute old at most while the registry answers, and which
events of a watch put right sooner. While the registry does not answer, or does not know the service, the old list
stays. An instance that dies is there until its time to live is over; a memory registry tells nobody of that (see
`expiry_events`), so that clients notice when their lists are over.

go-micro v5 and v2, whose sources the modules of this folder name. v5 gives each node in a cache a time to live of its
own and asks a registry that failed again after 5 s; a v2 client would ask at every call, here once a second.
Departures: one registry process, as `registry/memory` is; multicast DNS, go-micro's default for development, is absent.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, ClassVar

from sim.core.parameters import setting
from sim.model import Service
from sim.model.forms.base import InputProblem
from sim.systems.registries.form import Registry, RegistryScope, check_outlasts_renewal

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


@dataclass(frozen=True)
class GoMicro(Registry):
    """The registry and its clients."""

    kind = "go_micro"
    versions: ClassVar = {"5": {}, "2": {"retry_s": 1.0, "node_times": False}}

    nodes: tuple[str, ...] | None = setting("names", "groups of nodes that it runs on", None)
    ttl_s: float = setting("duration", "time to live of a registration", 90.0, above=0)
    interval_s: float = setting("duration", "how often instances register again", 30.0, above=0)
    cache_s: float = setting("duration", "how long clients use their list without an update", 60.0, above=0)
    retry_s: float = setting("duration", "how long they wait after a request that failed", 5.0, above=0)
    timeout_s: float = setting("duration", "how long they wait for an answer", 5.0, above=0)
    expiry_events: bool = setting("flag", "the registry tells clients when a registration expires", False)
    node_times: bool = True
    """Does each node in a cache have a time to live of its own, as since v5? In v2 any event renews the whole list."""

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        yield from check_outlasts_renewal("ttl", self.ttl_s, "interval", self.interval_s)

    def services(self, scope: RegistryScope) -> tuple[Service, ...]:
        return (scope.servers(1, self.nodes),)

    def start(self, cluster: Cluster) -> None:
        from sim.systems.registries.go_micro.processes import Client, Registry

        registry = Registry(cluster, self.hosts[0], self)
        registry.first = {service: {} for service in self.registered}
        for party in self.parties(cluster):
            client = Client(cluster, self, party)
            if party.service is not None and client.is_up:
                registry.first[party.service][party.host] = client.register_phase_s - self.interval_s
        cluster.components[self.name] = registry
