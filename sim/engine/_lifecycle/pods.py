"""Pod scheduling where nodes are drained, lost or added, as in Kubernetes 1.35's ReplicaSets and scheduler.

A terminating pod no longer counts, so its replacement is created at once (`pkg/controller/replicaset`). It goes to a
schedulable node with enough free cores (`NodeUnschedulable`, `NodeResourcesFit`), and is pending while there is none. A
pod holds its cores until it has ended. The only scores modelled are those for spreading over nodes and zones.

Instances never move: such a service has stopped instances on every node, and a new pod starts as one of them.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from sim.engine.observed.journal import PENDING, SCHEDULED, SCHEDULER
from sim.model import Instance, Service
from sim.model._regional_counts import region_of_each
from sim.model.machines import SLACK

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


class PodScheduler:
    """Keeps the desired number of instances (pods) of each service running while nodes are drained or added."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster, model = cluster, cluster.env.tables.model
        self._nodes = {node.name: node for node in model.nodes}
        self.services = {service.name: service for service in model.services if service.standby is not None}
        self.running = {name: list(service.instances) for name, service in self.services.items()}
        """The pods of each service that are not terminating, oldest first."""
        self.pending: list[Service] = []
        """The service of each pod that is waiting for a node, oldest pod first."""
        self._desired = {
            name: Counter(one._counts_by_region) for name, one in self.services.items() if one._scaled_regions
        }
        """The desired pods in each region, for the services that are scaled in each region."""
        self._recorded_pending: Counter[str] = Counter()
        """Number of pods of each service that have been logged as pending."""
        self._closed: Counter[str] = Counter()
        """Number of active cordons of each node."""
        self.absent: set[str] = set()
        """Names of the nodes that do not exist until an autoscaler adds them."""
        self._on_node: dict[str, list[tuple[str, float]]] = {name: [] for name in self._nodes}
        for service in model.services:
            for instance in service.all_instances:
                self._on_node[instance.node].append((instance.name, service.request_cores))

    def pending_pod_count(self, service: str, region: str = "") -> int:
        """Return the number of pending pods of a service, in all regions or in one that is scaled by itself."""
        if region and service in self._desired:
            return self._desired[service][region] - self._running_by_region(service)[region]
        return sum(pending.name == service for pending in self.pending)

    def pending_by_region(self) -> list[tuple[Service, str]]:
        """Return the service of each pending pod, with the region that it must run in, or an empty string."""
        lacking = {
            name: (self._shares(name, len(self.running[name]) + count) - self._running_by_region(name)).elements()
            for name, count in Counter(service.name for service in self.pending).items()
        }
        return [(service, next(lacking[service.name], "")) for service in self.pending]

    def resize(self, service: str, count: int, region: str = "") -> None:
        """Scale a service, or one of its regions, to `count` pods within its bounds. Pending pods are removed first,
        then the newest, in the regions that have more than their share."""
        model, running = self.services[service], self.running[service]
        if region:
            self._desired[service][region] = min(count, model._autoscaler_bound(model.most))
            count = self._desired[service].total()
        else:
            count = min(max(count, len(model.instances) - model.stoppable), model.most)
        is_shrinking = count < len(running) + self.pending_pod_count(service)
        stopping = self._surplus_pods(model, count) if is_shrinking else []
        running[:] = [instance for instance in running if instance not in stopping]
        more = count - len(running) - self.pending_pod_count(service)
        self.pending += [model] * more
        for _ in range(-more):
            del self.pending[max(index for index, other in enumerate(self.pending) if other is model)]
            self._record_scheduled(service, "")
        for instance in stopping:
            self._cluster.stop_instance(instance.name)
        self.schedule_pending_pods()

    def _surplus_pods(self, service: Service, desired: int) -> list[Instance]:
        """Return the running pods beyond `desired`, or beyond their region's share of it, the newest first."""
        running = self.running[service.name]
        if not service._counts_by_region:
            return running[desired:][::-1]
        room, surplus = self._shares(service.name, desired).copy(), []
        for instance in running:
            region = self._nodes[instance.node].region or ""
            room[region] -= 1
            surplus += [instance] if room[region] < 0 else []
        return surplus[::-1]

    def replace(self, service: str, instance: Instance) -> None:
        """Stop a pod and create a replacement."""
        self._cluster.stop_instance(instance.name)
        self._create_replacement(service, instance)

    def _create_replacement(self, service: str, instance: Instance) -> None:
        """Create a replacement for a pod that has been deleted, whether or not it has stopped."""
        self.running[service].remove(instance)
        self.pending.append(self.services[service])
        self.schedule_pending_pods()

    def cordon_node(self, node: str) -> None:
        """Cordon a node: no pod starts on it until it has been uncordoned as often as it was cordoned."""
        self._closed[node] += 1

    def uncordon_node(self, node: str) -> None:
        self._closed[node] -= 1
        self.schedule_pending_pods()

    def cpu_requests_on_node(self, node: str) -> list[float]:
        """Return the CPU request of each instance on a node, in cores. An instance counts until it has terminated."""
        return [cores for name, cores in self._on_node[node] if not self._cluster.spares.is_off(name)]

    def schedule_pending_pods(self) -> None:
        """Start the pending pods for which there is room."""
        waiting, self.pending, stuck = self.pending, [], set()
        desired = Counter(service.name for service in waiting) + Counter({n: len(p) for n, p in self.running.items()})
        for service in waiting:
            instance = None if service.name in stuck else self._best_placement(service, desired[service.name])
            if instance is None:
                stuck.add(service.name)
                self.pending.append(service)
                continue
            self.running[service.name].append(instance)
            self._record_scheduled(service.name, instance.name)
            self._cluster.start_instance(instance.name)
        for name in sorted(stuck):
            while self._recorded_pending[name] < self.pending_pod_count(name):
                self._recorded_pending[name] += 1
                self._cluster.record(SCHEDULER, PENDING, name)

    def _record_scheduled(self, service: str, instance: str) -> None:
        """Record that a pending pod was scheduled or removed. Pods that never waited are not recorded."""
        if self._recorded_pending[service]:
            self._recorded_pending[service] -= 1
            self._cluster.record(SCHEDULER, SCHEDULED, service, instance)

    def _running_by_region(self, service: str) -> Counter[str]:
        return Counter(self._nodes[instance.node].region or "" for instance in self.running[service])

    def _shares(self, service: str, desired: int) -> Counter[str]:
        """Return each region's share of a service's `desired` pods; nothing unless it is placed by region."""
        if service in self._desired:
            return self._desired[service]
        return Counter(region_of_each(self.services[service]._counts_by_region, desired))

    def _full_regions(self, service: Service, desired: int) -> set[str]:
        """Return the regions that have their share of a service's `desired` pods, if it is placed by region."""
        running, shares = self._running_by_region(service.name), self._shares(service.name, desired)
        return {region for region in service._counts_by_region if running[region] >= shares[region]}

    def _best_placement(self, service: Service, desired: int) -> Instance | None:
        """Choose the node with the fewest pods of this service; then the zone with the fewest; then the emptiest
        node."""
        nodes = Counter(instance.node for instance in self.running[service.name])
        zones = Counter(self._nodes[node].zone for node in nodes.elements())
        free = {i.node: i for i in reversed(service.all_instances) if self._cluster.spares.is_off(i.name)}
        full = self._full_regions(service, desired)
        free = {node: instance for node, instance in free.items() if self._nodes[node].region not in full}
        fitting = [
            node for node in self._nodes if node in free and self._fits_on_node(free[node], service.request_cores)
        ]
        best = min(
            fitting,
            key=lambda n: (nodes[n], zones[self._nodes[n].zone], len(self.cpu_requests_on_node(n))),
            default=None,
        )
        return None if best is None else free[best]

    def _fits_on_node(self, instance: Instance, cores: float) -> bool:
        node = instance.node
        if self._closed[node] or node in self.absent or not self._cluster.hosts.find_host(instance.name).node_up:
            return False
        return not cores or sum(self.cpu_requests_on_node(node)) + cores <= self._nodes[node].cores + SLACK
