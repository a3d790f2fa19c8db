"""Which node an instance starts on, where nodes are drained or added: Kubernetes' ReplicaSet controller and scheduler.

Kubernetes 1.35. A pod that is told to stop no longer counts, so its replacement is made at once
(`pkg/controller/replicaset`). It goes to a node that is open and has the cores that it requests (`NodeUnschedulable`,
`NodeResourcesFit`), and is pending while there is none. A pod holds its cores until it has ended. Of the scheduler's
scores only the spreading over nodes and zones is there.

An instance never moves. Such a service has instances on each node that are off, and a pod starts as one of these.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from sim.engine.observed.journal import PENDING, SCHEDULED, SCHEDULER
from sim.model import Instance, Service
from sim.model.machines import SLACK

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


class Pods:
    """Keeps as many instances of each service running as there should be, if its nodes are drained or added."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster, model = cluster, cluster.env.tables.model
        self._nodes = {node.name: node for node in model.nodes}
        self.services = {service.name: service for service in model.services if service.standby is not None}
        self.running = {name: list(service.instances) for name, service in self.services.items()}
        """By service, those that were not told to stop, the oldest first."""
        self.pending: list[Service] = []
        """An entry for each pod that has no node, the oldest first."""
        self._told: Counter[str] = Counter()
        """By service, how many of them the journal knows of."""
        self._closed: Counter[str] = Counter()
        """By node, for how many reasons it takes no pod."""
        self.absent: set[str] = set()
        """Nodes that an autoscaler would have to add."""
        self._on_node: dict[str, list[tuple[str, float]]] = {name: [] for name in self._nodes}
        for service in model.services:
            for instance in service.all_instances:
                self._on_node[instance.node].append((instance.name, service.request_cores))

    def waiting(self, service: str) -> int:
        """How many of its pods are pending."""
        return sum(of.name == service for of in self.pending)

    def resize(self, service: str, count: int) -> None:
        """Let a service have so many pods, within its bounds. Pending ones go first, then the newest."""
        of, running = self.services[service], self.running[service]
        more = min(max(count, len(of.instances) - of.stoppable), of.most) - len(running) - self.waiting(service)
        self.pending += [of] * more
        for _ in range(-more):
            if places := [place for place, other in enumerate(self.pending) if other is of]:
                del self.pending[places[-1]]
                self._tell(service, "")
            else:
                self._cluster.stop_instance(running.pop().name)
        self.schedule()

    def replace(self, service: str, instance: Instance) -> None:
        """Stop a pod, and make another."""
        self.running[service].remove(instance)
        self._cluster.stop_instance(instance.name)
        self.pending.append(self.services[service])
        self.schedule()

    def close(self, node: str) -> None:
        """No pod starts on a node, until it was opened as often."""
        self._closed[node] += 1

    def open(self, node: str) -> None:
        self._closed[node] -= 1
        self.schedule()

    def held(self, node: str) -> list[float]:
        """The cores that each instance on a node requests, until it has ended."""
        return [cores for name, cores in self._on_node[node] if not self._cluster.spares.is_off(name)]

    def schedule(self) -> None:
        """Start the pending pods for which there is room."""
        waiting, self.pending, stuck = self.pending, [], set()
        for service in waiting:
            instance = None if service.name in stuck else self._best(service)
            if instance is None:
                stuck.add(service.name)
                self.pending.append(service)
                continue
            self.running[service.name].append(instance)
            self._tell(service.name, instance.name)
            self._cluster.start_instance(instance.name)
        for name in sorted(stuck):
            while self._told[name] < self.waiting(name):
                self._told[name] += 1
                self._cluster.record(SCHEDULER, PENDING, name)

    def _tell(self, service: str, instance: str) -> None:
        """A pod has a node, or is not wanted any more. Only those that had to wait are in the journal."""
        if self._told[service]:
            self._told[service] -= 1
            self._cluster.record(SCHEDULER, SCHEDULED, service, instance)

    def _best(self, service: Service) -> Instance | None:
        """On the node with the fewest of its service, then in such a zone, then with the fewest pods of all."""
        nodes = Counter(instance.node for instance in self.running[service.name])
        zones = Counter(self._nodes[node].zone for node in nodes.elements())
        free = {i.node: i for i in reversed(service.all_instances) if self._cluster.spares.is_off(i.name)}
        fitting = [node for node in self._nodes if node in free and self._takes(free[node], service.request_cores)]
        best = min(fitting, key=lambda n: (nodes[n], zones[self._nodes[n].zone], len(self.held(n))), default=None)
        return None if best is None else free[best]

    def _takes(self, instance: Instance, cores: float) -> bool:
        node = instance.node
        if self._closed[node] or node in self.absent or not self._cluster.hosts.find(instance.name).node_up:
            return False
        return not cores or sum(self.held(node)) + cores <= self._nodes[node].cores + SLACK
