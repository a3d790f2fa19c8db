"""Kubernetes' Cluster Autoscaler: nodes are added for pods that are pending, and taken away when they are empty.

Source: Cluster Autoscaler 1.33, its FAQ ("How does scale-up work?", "How does scale-down work?") and
`estimator/binpacking_estimator.go`. At each scan it packs the pending pods, the largest first, into the nodes that are
on their way, and then into new ones. It does not move pods to empty a node, and keeps the nodes of time 0.
"""

from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass
from typing import TYPE_CHECKING

from sim.core.compiled.draws import draw, stream_key
from sim.core.distributions import draw_many
from sim.engine.observed.journal import NODE_ADDED, NODE_REMOVED, NODE_SCALER
from sim.model import Component, Node, Service
from sim.model.machines import SLACK, Growth

if TYPE_CHECKING:
    import numpy as np

    from sim.engine.clock import Process
    from sim.engine.cluster import Cluster


def nodes_needed_for_pods(requests: Iterable[float], cores: float) -> int:
    """Return how many empty nodes of `cores` the pods need, by first-fit decreasing. Oversized pods are ignored."""
    free: list[float] = []
    for request in sorted((request for request in requests if request <= cores + SLACK), reverse=True):
        index = next((index for index, left in enumerate(free) if request <= left + SLACK), len(free))
        if index == len(free):
            free.append(cores)
        free[index] -= request
    return len(free)


@dataclass(frozen=True)
class NodeScaling(Component):
    """The model component that autoscales all node groups."""

    name: str
    groups: tuple[ScalableNodeGroup, ...]

    def start(self, cluster: Cluster) -> None:
        cluster.components[self.name] = ClusterAutoscaler(cluster, self.groups)


@dataclass(frozen=True)
class ScalableNodeGroup:
    """A node group that can grow: its initially absent `nodes`, and the `services` that may run on them."""

    name: str
    nodes: tuple[Node, ...]
    services: tuple[str, ...]
    growth: Growth
    region: str = ""
    """The region of all its nodes, if it grows only for the pods that may run there."""


class ClusterAutoscaler:
    """Adds and removes nodes. If several groups could take a pod, the first that is below its `max` grows."""

    def __init__(self, cluster: Cluster, groups: tuple[ScalableNodeGroup, ...]) -> None:
        self._cluster, self._env, self._pods, self._groups = cluster, cluster.env, cluster.pods, groups
        self._coming: set[str] = set()
        self._asked: Counter[str] = Counter()
        self._asked_s = float("-inf")
        self._empty_s: dict[str, float] = {}
        """Time since which each added node has been empty."""
        for group in groups:
            self._pods.absent.update(node.name for node in group.nodes)
            self._env.process(self._run(group))

    @property
    def is_settled(self) -> bool:
        """Whether no node is about to be added or removed, so that a long run may skip time (`run.sampling`)."""
        return not (self._coming or self._empty_s)

    def _random_stream_key(self, name: str) -> np.uint64:
        tables = self._env.tables
        return stream_key(tables.model.run.seed, tables.replication, f"cluster autoscaler:{name}")

    def _run(self, group: ScalableNodeGroup) -> Process:
        yield self._env.timeout(group.growth.scan_s * draw(self._random_stream_key("scan"), 0))
        while True:
            self._scale_up_group(group)
            self._remove_idle_nodes(group)
            yield self._env.timeout(group.growth.scan_s)

    def _scale_up_group(self, group: ScalableNodeGroup) -> None:
        pending = [(pod.replica_set.version, pod.region) for pod in self._pods.pending]
        requests = [version.request_cores for version, region in pending if self._group_for(version, region) is group]
        absent = [node.name for node in group.nodes if node.name in self._pods.absent]
        more = nodes_needed_for_pods(requests, group.nodes[0].cores) - len(self._coming.intersection(absent))
        for name in [name for name in absent if name not in self._coming][: max(more, 0)]:
            self._coming.add(name)
            self._env.process(self._provision_node(name, group.growth))

    def _group_for(self, service: Service, region: str) -> ScalableNodeGroup | None:
        able = (group for group in self._groups if service.name in group.services)
        able = (group for group in able if not region or group.region in ("", region))
        able = (group for group in able if service.request_cores <= group.nodes[0].cores + SLACK)
        return next((group for group in able if any(node.name in self._pods.absent for node in group.nodes)), None)

    def _provision_node(self, node: str, growth: Growth) -> Process:
        self._asked_s = self._env.now
        self._asked[node] += 1
        self._cluster.record(NODE_SCALER, "node_requested", node)
        yield self._env.timeout(
            float(draw_many(growth.provision, self._random_stream_key(node), 1, self._asked[node])[0])
        )
        self._coming.remove(node)
        self._pods.absent.remove(node)
        self._cluster.record(NODE_SCALER, NODE_ADDED, node)
        self._pods.schedule_pending_pods()

    def _remove_idle_nodes(self, group: ScalableNodeGroup) -> None:
        """Remove the added nodes that have been empty for the time `unneeded`, unless the last scale-up is more recent
        than that (`--scale-down-delay-after-add`)."""
        now_s = self._env.now
        for name in (node.name for node in group.nodes):
            if name in self._pods.absent or self._pods.instances_on(name):
                self._empty_s.pop(name, None)
            elif now_s - max(self._empty_s.setdefault(name, now_s), self._asked_s) >= group.growth.unneeded_s - 1e-9:
                self._pods.absent.add(name)
                self._cluster.record(NODE_SCALER, NODE_REMOVED, name)
