"""The model component for active health checks by load balancers; `sim.systems.registries.probing` has the rules."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

from sim.model import BalancerChoice, CallPolicy, Component, Probe
from sim.systems.registries.health_watch import NAME, HealthCheckTarget

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


@dataclass(frozen=True)
class HealthChecks(Component):
    """All health checks of a model."""

    watches: tuple[HealthCheckTarget, ...]
    name: str = NAME

    @property
    def probes(self) -> tuple[Probe, ...]:
        """The requests that the health checks send. TCP-only checks send none."""
        return tuple(
            Probe(
                w.probe_name,
                w.client,
                w.service,
                w.check.endpoint,
                CallPolicy(BalancerChoice("round_robin"), w.check.timeout_s),
            )
            for w in self.watches
            if w.check.endpoint is not None
        )

    def start(self, cluster: Cluster) -> None:
        from sim.systems.registries.envoy_checks import EnvoyHealthChecker
        from sim.systems.registries.probing import BalancerHealthChecker

        model = cluster.env.tables.model
        services, sources = {service.name: service for service in model.services}, model.sources
        checkers = []
        for watch in self.watches:
            clients = services[watch.client].all_instances if watch.client in services else ()
            groups = [
                group for source in sources for group in source.client_groups if watch.client == f"source:{source.name}"
            ]
            hosts = [*(client.name for client in clients), *(group.name for group in groups)]
            checker = EnvoyHealthChecker if watch.check.is_envoy else BalancerHealthChecker
            checkers += [checker(cluster, host, watch) for host in hosts]
        cluster.components[self.name] = checkers
