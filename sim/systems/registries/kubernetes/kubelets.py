"""The model component for liveness and startup probes. Their logic is in `sim.systems.registries.kubernetes.probes`."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING

from sim.model import BalancerChoice, CallPolicy, Component, Probe, Service
from sim.model.auxiliaries import AuxiliaryService
from sim.systems.base import RegistryScope
from sim.systems.registries.kubernetes.names import KUBELETS

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


@dataclass(frozen=True)
class Kubelets(Component):
    """The model component for liveness and startup probes. Each of `agents` probes the instances on its node."""

    agents: tuple[str, ...]
    name: str = KUBELETS

    def _auxiliary_services(self) -> tuple[AuxiliaryService, ...]:
        return (AuxiliaryService(self.name, "prober"),)

    def start(self, cluster: Cluster) -> None:
        from sim.systems.registries.kubernetes.probes import ContainerProber, ProbedContainer

        probers = {cluster.node_of(agent): ContainerProber(cluster, agent) for agent in self.agents}
        containers = cluster.components[self.name] = {}
        for service in cluster.env.tables.model.services:
            for runs, instance in service.versioned_instances:
                if runs.probes:
                    requests = {kind: _request_name(service, runs, kind) for kind in runs.probes}
                    containers[instance.name] = ProbedContainer(
                        probers[instance.node], instance.name, runs.probes, requests
                    )


def probe_requests(service: Service, agents: str, scope: RegistryScope) -> Iterator[Probe]:
    """Yield the liveness and startup probe requests that the kubelets (the service `agents`) send to a service, and to
    its new version in a rollout."""
    for runs in service.versions:
        for kind, probe in runs.probes.items():
            if probe.endpoint is not None:
                endpoint = probe.endpoint or scope.health_endpoint(service.name)
                policy = CallPolicy(BalancerChoice("round_robin"), probe.timeout_s)
                yield Probe(_request_name(service, runs, kind), agents, service.name, endpoint, policy)


def _request_name(service: Service, runs: Service, kind: str) -> str:
    return f"{KUBELETS}: {kind} of {'' if runs is service else 'the new '}{service.name}"
