"""The scheduler, which gives a node to each pod that a rollout, an autoscaler, a drain or a lost node creates.

It follows Kubernetes 1.35's ReplicaSets, StatefulSets and scheduler. A terminating pod of a ReplicaSet no longer
counts, so its replacement is created at once (`pkg/controller/replicaset`), but it holds its cores until it has ended.
The successor of a StatefulSet's pod waits for that end, and then takes its place. `sim.model.nodes.spreading` ranks the
nodes. Under Kubernetes, a pod that fits nowhere is pending; elsewhere it overbooks a node.

Instances never move: a service has stopped instances (slots) on its nodes, and a new pod starts as one of them.

Departure: the scheduler knows at once that a node is dead, whereas the real one uses it until it is marked not ready.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import count
from operator import attrgetter
from typing import TYPE_CHECKING

from sim.engine.lifecycle.upgrades import install_version
from sim.engine.observed.journal import PENDING, SCHEDULED, SCHEDULER
from sim.model import Instance, Node, Service
from sim.model.nodes.regional_counts import region_of_each
from sim.model.nodes.spreading import Candidate, room_for, spread

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster

ANY_REGION = ""
RELIST_S = 1.0
"""Seconds until a kubelet reports that a pod has ended (relistPeriod of its pod lifecycle event generator)."""


@dataclass(frozen=True, eq=False)
class ReplicaSet:
    """A version of a service, with the instances as which its pods can run."""

    service: Service
    version: Service
    slots: tuple[Instance, ...]
    is_canary: bool = False


@dataclass(eq=False)
class Pod:
    replica_set: ReplicaSet
    ordinal: int
    """Its place in the order of creation. The successor of a StatefulSet's pod has the same."""
    region: str = ANY_REGION
    predecessor: Instance | None = None
    """In a StatefulSet, the instance whose place it takes."""
    awaits_predecessor: bool = False
    instance: Instance | None = None
    """None until the pod has a node."""
    is_logged_as_pending: bool = False


class PodScheduler:
    """Holds the pods of all services, and starts each on the best node."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster, model = cluster, cluster.env.tables.model
        self._nodes = {node.name: node for node in model.nodes}
        self.current = {one.name: ReplicaSet(one, one, one.instances + one.own_spare) for one in model.services}
        """The replica set of each service that an autoscaler's new pods belong to."""
        self.updates: dict[str, Counter[str]] = {}
        """The desired pods in each region, for the services whose pods a rollout is replacing."""
        self.least = {service.name: len(service.instances) - service.stoppable for service in model.services}
        self.absent: set[str] = set()
        """Names of the nodes that do not exist until an autoscaler adds them."""
        self.drains: Counter[str] = Counter()
        """The number of drains that have cordoned each node."""
        self.unreachable: set[str] = set()
        """The nodes that Kubernetes has marked as not ready."""
        self._pods: dict[str, dict[Pod, None]] = {service.name: {} for service in model.services}
        """The pods of each service that are not terminating."""
        self._ordinals = count()
        self._pod_of: dict[str, Pod] = {}
        self._unplaced: dict[Pod, None] = {}
        self._slots = {one.name: (service.name, one) for service in model.services for one in service.all_instances}
        self._requests: dict[str, dict[str, float]] = {name: {} for name in self._nodes}
        """The cores that each instance on a node holds, from its start until it has ended."""
        for service in model.services:
            for instance in service.instances:
                self.note_start(instance.name)

    # What there is

    def pods_of(self, service: str, region: str = ANY_REGION) -> list[Pod]:
        """Return a service's pods without its canaries, oldest first, in all regions or in one."""
        serving = (pod for pod in self._pods[service] if not pod.replica_set.is_canary)
        return sorted((pod for pod in serving if region in (ANY_REGION, pod.region)), key=attrgetter("ordinal"))

    def pods_in(self, replica_set: ReplicaSet) -> list[Pod]:
        return [pod for pod in self._pods[replica_set.service.name] if pod.replica_set is replica_set]

    def pods_on(self, node: str) -> list[Pod]:
        """Return the pods on a node that are not terminating."""
        return [self._pod_of[name] for name in self._requests[node] if name in self._pod_of]

    def instances_on(self, node: str) -> list[str]:
        """Return the instances that hold a place on a node, including those that are terminating."""
        return list(self._requests[node])

    def exists(self, pod: Pod) -> bool:
        return pod in self._pods[pod.replica_set.service.name]

    def is_ready(self, pod: Pod) -> bool:
        return pod.instance is not None and self._cluster.spares.is_ready(pod.instance.name)

    def is_known_to_have_ended(self, name: str) -> bool:
        """Return whether an instance is off. Under Kubernetes, a lost node's pod is terminating until that returns."""
        service, instance = self._slots[name]
        is_unreported = self.current[service].service.waits_for_room and self._is_lost(instance)
        return self._cluster.spares.is_off(name) and not is_unreported

    @property
    def pending(self) -> list[Pod]:
        """The pods that wait for a node, oldest first."""
        return [pod for pod in self._unplaced if not pod.awaits_predecessor]

    def desired(self, service: str) -> Counter[str]:
        """Return the number of pods that a service should have in each region, without a rollout's surge."""
        if service in self.updates:
            return self.updates[service]
        return Counter(pod.region for pod in self.pods_of(service))

    # Creating and deleting pods

    def resize(self, service: str, pods: int, region: str = ANY_REGION) -> None:
        """Scale a service, or one of its regions, to a number of pods within its bounds. During a rollout, this only
        sets the number that the rollout aims at."""
        model, desired = self.current[service].service, self.desired(service)
        if region:
            desired[region] = min(pods, model.autoscaler_bound(model.most))
        else:
            desired = self.shares(model, min(max(pods, self.least[service]), model.most))
        if service in self.updates:
            self.updates[service] = desired
        else:
            self._reconcile(service, desired)

    def shares(self, service: Service, pods: int) -> Counter[str]:
        """Divide a number of pods among a service's regions."""
        counts = service.counts_by_region
        return Counter(region_of_each(counts, pods) if counts else {ANY_REGION: pods})

    def _reconcile(self, service: str, desired: Counter[str]) -> None:
        """Delete the surplus pods of each region, first those without a node and then the newest; create the rest."""
        pods = self.pods_of(service)
        present = Counter(pod.region for pod in pods)
        surplus = present - desired
        pods.reverse()
        for pod in sorted(pods, key=lambda one: one.instance is not None):
            if surplus[pod.region] and (pod.instance is None or self._cluster.spares.may_stop(pod.instance.name)):
                surplus[pod.region] -= 1
                self.delete(pod)
        self.create(self.current[service], (desired - present).elements())

    def begin_update(self, replica_set: ReplicaSet) -> None:
        """Hand a service's pods over to a rollout, which replaces them with those of `replica_set`."""
        service = replica_set.service.name
        self.updates[service], self.current[service] = self.desired(service), replica_set

    def end_update(self, service: str) -> None:
        self._reconcile(service, self.updates.pop(service))

    def create(self, replica_set: ReplicaSet, regions: Iterable[str]) -> None:
        """Create a pod in each of `regions`, and start those for which there is room."""
        self._add([Pod(replica_set, next(self._ordinals), region) for region in regions])

    def delete(self, pod: Pod, *, can_stop: bool = True) -> None:
        """Delete a pod. Without `can_stop`, its process keeps running, because its node has not heard of it."""
        del self._pods[pod.replica_set.service.name][pod]
        if pod.instance is None:
            self._end_wait(pod)
            return
        del self._pod_of[pod.instance.name]
        if can_stop:
            self._cluster.stop_instance(pod.instance.name)

    def replace(self, pod: Pod, *, can_stop: bool = True) -> None:
        """Delete a pod and create its successor, which in a StatefulSet has the latest version."""
        current = self.current[pod.replica_set.service.name]
        if pod.replica_set.is_canary or not current.service.is_stateful:
            self.delete(pod, can_stop=can_stop)
            self.create(pod.replica_set, [pod.region])
        elif pod.instance is None:
            pod.replica_set = current
            self.schedule_pending_pods()
        else:
            self.delete(pod, can_stop=can_stop)
            self._add([Pod(current, pod.ordinal, pod.region, pod.instance, awaits_predecessor=True)])

    def _add(self, pods: Sequence[Pod]) -> None:
        for pod in pods:
            self._pods[pod.replica_set.service.name][pod] = self._unplaced[pod] = None
        if pods:
            self.schedule_pending_pods()

    def note_start(self, name: str) -> None:
        """Reserve the cores of an instance that starts. One that users' code has started by name becomes a pod."""
        service, instance = self._slots[name]
        self._requests[instance.node][name] = self._cluster.stops.version_of(name).request_cores
        if name not in self._pod_of:
            current = self.current[service]
            region = self._nodes[instance.node].region if current.service.counts_by_region else ANY_REGION
            pod = self._pod_of[name] = Pod(current, next(self._ordinals), region or ANY_REGION, instance=instance)
            self._pods[service][pod] = None

    def note_stop(self, name: str) -> None:
        """Forget the pod of an instance that users' code has stopped by name."""
        if name in self._pod_of:
            self.delete(self._pod_of[name], can_stop=False)

    def note_end(self, name: str) -> None:
        """Free the cores of an instance that has ended."""
        _, instance = self._slots[name]
        del self._requests[instance.node][name]
        for pod in self._unplaced:
            if pod.awaits_predecessor and pod.predecessor == instance:
                self._cluster.env.call_later(RELIST_S, self._release, pod)

    # Choosing nodes

    def schedule_soon(self) -> None:
        """Try to schedule the waiting pods after the current action, since a node may now have room."""
        if self._unplaced:
            self._cluster.env.call_later(0.0, self.schedule_pending_pods)

    def schedule_pending_pods(self) -> None:
        """Start the pods for which there is room. Those that have a predecessor choose first."""
        alike: dict[tuple[ReplicaSet, str], list[Pod]] = {}
        for pod in self.pending:
            if pod.predecessor is None:
                alike.setdefault((pod.replica_set, pod.region), []).append(pod)
            elif instance := self._place_of_successor(pod, pod.predecessor):
                self._start(pod, instance)
        reserved = {pod.predecessor.name for pod in self._unplaced if pod.predecessor}
        for (replica_set, region), pods in alike.items():
            slots = [slot for slot in replica_set.slots if slot.name not in reserved]
            for pod, instance in zip(pods, self._best_slots(replica_set, region, slots), strict=False):
                self._start(pod, instance)
        for pod in self.pending:
            if pod.replica_set.service.waits_for_room and not pod.is_logged_as_pending:
                pod.is_logged_as_pending = True
                self._cluster.record(SCHEDULER, PENDING, pod.replica_set.service.name)

    def _release(self, successor: Pod) -> None:
        successor.awaits_predecessor = False
        self.schedule_pending_pods()

    def _place_of_successor(self, pod: Pod, predecessor: Instance) -> Instance | None:
        """Choose the predecessor's node if it has room, or else another in its zone, where its volume is.

        The pod of a lost node stays there, and so does a process, whose disk is on the node, unless that is drained.
        """
        node, slots, version = self._nodes[predecessor.node], pod.replica_set.slots, pod.replica_set.version
        has_own_disk = version is not pod.replica_set.service and bool(version.instances)
        on_node = sorted((slot for slot in slots if slot.node == node.name), key=lambda slot: slot != predecessor)
        choices = [on_node or list(slots)]  # each version of a service without `nodes` has hosts of its own
        if self.drains[node.name] or not (has_own_disk or self._is_lost(predecessor)):
            choices.append([slot for slot in slots if self._nodes[slot.node].zone == node.zone])
        places = (slot for among in choices for slot in self._best_slots(pod.replica_set, pod.region, among))
        return next(places, None)

    def _best_slots(self, replica_set: ReplicaSet, region: str, slots: Sequence[Instance]) -> Iterator[Instance]:
        """Yield the instance for each further pod of a replica set, among `slots`, as long as there is one."""
        free: dict[str, list[Instance]] = {}
        for slot in slots:
            if self._cluster.spares.is_off(slot.name) and self._is_open(self._nodes[slot.node], region):
                free.setdefault(slot.node, []).append(slot)
        candidates = [self._candidate(replica_set, own) for own in free.values()]
        placed = [self._nodes[pod.instance.node] for pod in self.pods_in(replica_set) if pod.instance]
        for node in spread(candidates, placed):
            yield free[node.name].pop(0)

    def _is_open(self, node: Node, region: str) -> bool:
        is_closed = self.drains[node.name] or node.name in self.unreachable or node.name in self.absent
        return not is_closed and region in (ANY_REGION, node.region)

    def _is_lost(self, instance: Instance) -> bool:
        return instance.node in self.unreachable or not self._is_up(instance)

    def _is_up(self, instance: Instance) -> bool:
        return self._cluster.hosts.find_host(instance.name).node_up

    def _candidate(self, replica_set: ReplicaSet, free_slots: Sequence[Instance]) -> Candidate:
        node = self._nodes[free_slots[0].node]
        free_cores = node.cores - sum(self._requests[node.name].values())
        room = room_for(replica_set.version.request_cores, free_cores) if self._is_up(free_slots[0]) else 0.0
        slots = min(len(free_slots), room) if replica_set.service.waits_for_room else len(free_slots)
        sets = [pod.replica_set for pod in self.pods_on(node.name)]
        other_versions = sum(one.service is replica_set.service and one is not replica_set for one in sets)
        return Candidate(node, len(sets), room, slots, other_versions)

    def _start(self, pod: Pod, instance: Instance) -> None:
        if pod.replica_set.service.name in self._cluster.env.tables.callees_with_subsets:
            self._assign_keys(pod.replica_set, instance)
        pod.instance, self._pod_of[instance.name] = instance, pod
        self._end_wait(pod)
        if self._cluster.stops.version_of(instance.name) is not pod.replica_set.version:
            install_version(self._cluster, instance.name, pod.replica_set.version)
        self._cluster.start_instance(instance.name)

    def _assign_keys(self, replica_set: ReplicaSet, instance: Instance) -> None:
        """Give a new pod the keys for which its version, and then its service, has the fewest pods."""
        tables, service = self._cluster.env.tables, replica_set.service
        key_slots = tables.state["instance"]["key_slot"]
        of_version, of_service = (
            Counter(int(key_slots[tables.instance_row[pod.instance.name]]) for pod in pods if pod.instance)
            for pods in (self.pods_in(replica_set), self.pods_of(service.name))
        )
        all_slots = range(max(len(service.instances), 1))
        key_slots[tables.instance_row[instance.name]] = min(
            all_slots, key=lambda one: (of_version[one], of_service[one])
        )

    def _end_wait(self, pod: Pod) -> None:
        """Record that a pod was scheduled or deleted. Pods that never waited are not recorded."""
        del self._unplaced[pod]
        if pod.is_logged_as_pending:
            name = pod.instance.name if pod.instance else ""
            self._cluster.record(SCHEDULER, SCHEDULED, pod.replica_set.service.name, name)
