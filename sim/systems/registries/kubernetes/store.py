"""Kubernetes' state in etcd, and the commands that change it.

As in Kubernetes 1.31, a read-modify-write succeeds only if there was no write in between (`resourceVersion`):
`Endpoints` are checked by their version, `LeaderLease` by the lease's renewal count.
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace
from typing import NamedTuple

Selected = tuple[tuple[str, tuple[str, ...]], ...]


class ReadinessReport(NamedTuple):
    """A kubelet's report of which of its pods are ready."""

    ready: tuple[tuple[str, bool], ...]


class RenewNodeLease(NamedTuple):
    """A kubelet renews the lease of its node."""

    node: str


class DeletePod(NamedTuple):
    """Command that marks a pod as terminating."""

    instance: str


class Endpoints(NamedTuple):
    """Ready endpoints by service, all services in one object."""

    version: int
    ready: Selected


class MarkNodeLost(NamedTuple):
    """Command that marks all pods of a node as not ready, because its lease has expired."""

    node: str


class LeaderLease(NamedTuple):
    """The controller managers' leader lease: its holder and its total number of renewals."""

    holder: str
    renewals: int


Command = ReadinessReport | RenewNodeLease | DeletePod | MarkNodeLost | Endpoints | LeaderLease
Event = tuple[str, str, str]
"""An entry of the run's event log: (event, subject, detail)."""


@dataclass(eq=False)
class KubernetesStore:
    services: Mapping[str, tuple[str, ...]]
    nodes: Mapping[str, str]
    """The node of each pod."""
    ready: dict[str, bool]
    terminating: set[str]
    renewals: dict[str, int]
    """How often each node has renewed its lease."""
    leader: LeaderLease
    endpoints: Endpoints

    @classmethod
    def initial_state(
        cls, services: Mapping[str, tuple[str, ...]], nodes: Mapping[str, str], leader: str, spare: Collection[str] = ()
    ) -> KubernetesStore:
        """Return the initial Kubernetes state: all pods are ready and in the endpoint slices, except the `spare` pods,
        which have not been started."""
        ready = {pod: pod not in spare for pod in nodes}
        store = cls(
            services, nodes, ready, set(), dict.fromkeys(nodes.values(), 0), LeaderLease(leader, 0), Endpoints(0, ())
        )
        return replace(store, endpoints=Endpoints(0, store.desired_endpoints()))

    def copy(self) -> KubernetesStore:
        ready, terminating, renewals = dict(self.ready), set(self.terminating), dict(self.renewals)
        return replace(self, ready=ready, terminating=terminating, renewals=renewals)

    def desired_endpoints(self) -> Selected:
        """Return the desired endpoints of each service: its ready pods that are not terminating."""
        return tuple(
            (service, tuple(pod for pod in pods if self.ready[pod] and pod not in self.terminating))
            for service, pods in self.services.items()
        )

    def changes_readiness(self, report: ReadinessReport) -> bool:
        return any(self.ready[pod] != ready or (ready and pod in self.terminating) for pod, ready in report.ready)

    def apply(self, command: Command) -> tuple[bool, list[Event]]:
        """Apply a command to the Kubernetes state. Return whether it was accepted, and the resulting entries for the
        run's event log."""
        match command:
            case RenewNodeLease(node):
                self.renewals[node] = self.renewals.get(node, 0) + 1
            case ReadinessReport(ready):
                return True, self._apply_readiness_report(ready)
            case DeletePod(pod):
                self.terminating.add(pod)
                return True, [("deregistered", pod, "")]
            case MarkNodeLost(node):
                return True, self._mark_node_not_ready(node)
            case Endpoints():
                if command.version != self.endpoints.version + 1:
                    return False, []
                self.endpoints = command
            case LeaderLease():
                if command.renewals != self.leader.renewals + 1:
                    return False, []
                self.leader = command
        return True, []

    def _apply_readiness_report(self, ready: tuple[tuple[str, bool], ...]) -> list[Event]:
        events = []
        for pod, is_ready in ready:
            self.ready[pod] = is_ready
            if is_ready and pod in self.terminating:
                self.terminating.discard(pod)
                events.append(("registered", pod, ""))
        return events

    def _mark_node_not_ready(self, node: str) -> list[Event]:
        lost = [pod for pod, at in self.nodes.items() if at == node and self.ready[pod]]
        self.ready.update(dict.fromkeys(lost, False))
        return [("unhealthy", pod, f"{node} is not ready") for pod in lost]
