"""The replacement of the pods of a lost node.

Follows `pkg/controller/nodelifecycle/node_lifecycle_controller.go` of kubernetes/kubernetes at 0b1dcaba, with the
defaults of kube-controller-manager's flags and of the admission plugin `DefaultTolerationSeconds`. One check after a
node has become not ready, it gets the taint `unreachable:NoExecute`, at a limited rate in each zone. When their
toleration is over, its pods are deleted, and their ReplicaSets create new ones at once. A pod that is only cut off goes
on running until its kubelet is back. The pod of a StatefulSet is not replaced before then.

Departures: only nodes that can run a listed service or one of its callers count for the health of a zone, and nodes are
tainted only at the controller's checks.
"""

from collections import defaultdict
from collections.abc import Collection
from functools import partial
from math import inf
from typing import TYPE_CHECKING, Protocol

from sim.core.timer_names import timer_names
from sim.systems.registries.kubernetes.store import Command, KubernetesStore, MarkNodeLost

if TYPE_CHECKING:
    from collections.abc import Callable

    from sim.engine.cluster import Cluster
    from sim.engine.daemons import Daemon
    from sim.engine.lifecycle.pods import Pod
    from sim.systems.registries.kubernetes import Kubernetes
    from sim.systems.registries.raft_group import Then

TAINT_INTERVAL_S, SLOW_TAINT_INTERVAL_S = 10.0, 100.0
"""The inverses of `--node-eviction-rate` and `--secondary-node-eviction-rate`."""
UNHEALTHY_ZONE_SHARE, LEAST_LOST_NODES = 0.55, 3
"""A zone is partly disrupted from this share and number of lost nodes (`--unhealthy-zone-threshold`)."""
LARGE_ZONE = 50
"""A partly disrupted zone with at most this many nodes stops evictions (`--large-cluster-size-threshold`)."""
ROUNDING_S = 1e-6


def taint_interval_s(lost: int, nodes: int) -> float:
    """Return the least time between two taints in a zone. A zone that is lost entirely has the usual rate."""
    if lost == nodes or lost < LEAST_LOST_NODES or lost / nodes < UNHEALTHY_ZONE_SHARE:
        return TAINT_INTERVAL_S
    return SLOW_TAINT_INTERVAL_S if nodes > LARGE_ZONE else inf


class Api(Protocol):
    """What the controller needs of its API server."""

    store: KubernetesStore

    def write(self, command: Command, then: Then) -> None: ...


class LostNodes:
    """What the API knows about lost nodes and their pods. It outlives a controller manager."""

    def __init__(self, cluster: Cluster, settings: Kubernetes) -> None:
        self._cluster, self._pods, self._name = cluster, cluster.pods, settings.name
        services = (cluster.env.tables.services[name] for name in settings.registered)
        self._movable = {one.name for one in services if one.is_rescheduled and one.standby is not None}
        self.not_ready: dict[str, int] = {}
        """The nodes that are not ready, in the order of their loss, each with its number of lease renewals."""
        self.tainted: set[str] = set()
        self._cut_off = defaultdict[str, list[str]](list)
        """The deleted pods of each node that still run, because their kubelet has not heard of it."""

    def mark_not_ready(self, node: str, renewals: int) -> None:
        if node not in self.not_ready:
            self.not_ready[node] = renewals
            self._pods.unreachable.add(node)

    def mark_ready(self, node: str) -> None:
        del self.not_ready[node]
        self.tainted.discard(node)
        for pod in self._cut_off.pop(node, ()):
            self._cluster.stop_instance(pod)
        self._pods.unreachable.discard(node)
        self._pods.schedule_pending_pods()

    def taint(self, node: str) -> None:
        if node in self.not_ready and node not in self.tainted:
            self.tainted.add(node)
            self._cluster.record(self._name, "tainted", node)

    def movable_pods(self, node: str) -> list[Pod]:
        return [pod for pod in self._pods.pods_on(node) if pod.replica_set.service.name in self._movable]

    def evict(self, node: str) -> None:
        """Delete the pods of a node that is still tainted, and create their replacements."""
        for pod in self.movable_pods(node) if node in self.tainted else ():
            assert pod.instance is not None
            self._cluster.record(
                self._name, "rescheduled", pod.instance.name, node, timed_by=timer_names(self._name, "toleration")
            )
            is_cut_off = self._cluster.hosts.find_host(pod.instance.name).node_up
            if is_cut_off:
                self._cut_off[node].append(pod.instance.name)
            self._pods.replace(pod, can_stop=not is_cut_off)


class TaintController:
    """The part of one controller manager that taints lost nodes and evicts their pods. Each step needs a write."""

    def __init__(self, manager: Daemon, api: Api, nodes: LostNodes, toleration_s: float) -> None:
        self._manager, self._api, self._nodes, self._toleration_s = manager, api, nodes, toleration_s
        self._zone_of = {node.name: node.zone for node in manager.cluster.env.tables.model.nodes}
        self._tainted_s: dict[str, float] = {}
        """When each zone had its last taint."""
        self._due_s: dict[str, float] = {}
        """When the toleration ends on each tainted node."""

    def restart(self) -> None:
        """Forget all timers, as a controller manager that has just become active."""
        self._tainted_s, self._due_s = {}, {}

    def check(self, expired: Collection[str]) -> None:
        """Run one check of the nodes. `expired` are those whose lease has not been renewed for the grace period."""
        nodes, renewals = self._nodes, self._api.store.renewals
        for node in [node for node, count in nodes.not_ready.items() if renewals.get(node, 0) > count]:
            nodes.mark_ready(node)
        present = [node for node in renewals if node not in self._manager.cluster.pods.absent]
        if all(node in nodes.not_ready for node in present):  # the fault is probably that of the control plane
            nodes.tainted.clear()
        else:
            self._taint_next_nodes(present)
        self._evict_due_nodes()
        for node in (node for node in present if node in expired and node not in nodes.not_ready):
            self._write(node, partial(nodes.mark_not_ready, renewals=renewals[node]))

    def _taint_next_nodes(self, present: Collection[str]) -> None:
        now_s, not_ready = self._manager.clock_s, self._nodes.not_ready
        for node in [node for node in not_ready if node not in self._nodes.tainted]:
            zone = self._zone_of[node]
            members = [other for other in present if self._zone_of[other] == zone]
            interval_s = taint_interval_s(sum(other in not_ready for other in members), len(members))
            if interval_s < inf and now_s - self._tainted_s.get(zone, -inf) >= interval_s - ROUNDING_S:
                self._tainted_s[zone] = now_s
                self._write(node, self._taint)

    def _taint(self, node: str) -> None:
        self._nodes.taint(node)
        self._evict_due_nodes()

    def _evict_due_nodes(self) -> None:
        """Start the toleration of newly tainted nodes, and evict the pods of those where it is over."""
        now_s, nodes = self._manager.clock_s, self._nodes
        self._due_s = {node: due_s for node, due_s in self._due_s.items() if node in nodes.tainted}
        for node in [node for node in nodes.not_ready if node in nodes.tainted]:
            if node not in self._due_s:
                self._due_s[node] = now_s + self._toleration_s
                self._manager.after(self._toleration_s, self._evict_if_due, node)
            else:
                self._evict_if_due(node)

    def _evict_if_due(self, node: str) -> None:
        is_due = self._manager.clock_s >= self._due_s.get(node, inf) - ROUNDING_S
        if is_due and self._api.store.leader.holder == self._manager.host and self._nodes.movable_pods(node):
            self._write(node, self._nodes.evict)

    def _write(self, node: str, then: Callable[[str], None]) -> None:
        """Write the state of a lost node, and act once that has succeeded. The next check repeats a failed write."""
        self._api.write(MarkNodeLost(node), lambda done: then(node) if done.outcome == "ok" else None)
