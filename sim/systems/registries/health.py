"""Health checks by balancers as a part of a model; `sim.systems.registries.probing` has their rules."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from sim.model import Balance, CallPolicy, Component, Probe
from sim.systems.registries.health_watch import NAME, Watch

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


@dataclass(frozen=True)
class HealthChecks(Component):
    """All health checks of a model."""

    watches: tuple[Watch, ...]
    name: str = NAME

    @property
    def probes(self) -> tuple[Probe, ...]:
        """The requests that they send, where they do not only connect."""
        return tuple(
            Probe(w.probe, w.client, w.service, w.check.endpoint, CallPolicy(Balance("round_robin"), w.check.timeout_s))
            for w in self.watches
            if w.check.endpoint is not None
        )

    def start(self, cluster: Cluster) -> None:
        from sim.systems.registries.probing import Checker

        model = cluster.env.tables.model
        services, sources = {service.name: service for service in model.services}, model.sources
        checkers = []
        for watch in self.watches:
            clients = services[watch.client].all_instances if watch.client in services else ()
            crowds = [
                of for source in sources for of in source.client_groups if watch.client == f"source:{source.name}"
            ]
            hosts = [*(client.name for client in clients), *(crowd.name for crowd in crowds)]
            checkers += [Checker(cluster, host, watch) for host in hosts]
        cluster.components[self.name] = checkers
