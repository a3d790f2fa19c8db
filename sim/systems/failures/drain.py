"""`drain`: nodes are drained one after the other, as in a cluster upgrade.

As `kubectl drain` 1.35 (`pkg/drain/drain.go`): it cordons the node, requests the eviction of all its pods in parallel,
retries every 5 s while a disruption budget forbids it, and polls once a second until they are gone. The API server's
rule is that of `pkg/registry/core/pod/storage/eviction.go`, with the policy `IfHealthyBudget`.
"""

from collections import deque
from dataclasses import dataclass
from typing import TYPE_CHECKING, ClassVar

from sim.core.stored_names import MODEL_FIELDS, stored_names
from sim.core.words import listed
from sim.engine.observed.journal import (
    BLOCKED,
    DRAIN,
    DRAIN_BEGUN,
    DRAIN_ENDED,
    EVICTION,
    FOR_EVER,
    FORCED,
    STALLED,
    UNBLOCKED,
)
from sim.model import Fault, Once, Service, Undo
from sim.model.forms import MistakeError, inside
from sim.model.forms.base import unknown
from sim.model.forms.fields import Count, Duration, declare_optional, require
from sim.model.forms.names import Names
from sim.systems.failures.form import FaultForm, ResolvedFault
from sim.systems.failures.system import FaultTargetIndex

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from sim.engine.clock import Process
    from sim.engine.cluster import Cluster
    from sim.engine.lifecycle.pods import Pod
    from sim.model import Node

RETRY_S, POLL_S = 5.0, 1.0


@dataclass(frozen=True, slots=True)
class Drain(Fault):
    """Drains `hosts`, `at_once` at a time. Each is then down for `down_s` and is uncordoned afterwards.

    If `down_s` is None, the hosts stay up and cordoned. The episode ends when the last host is done.
    """

    hosts: tuple[str, ...]
    at_once: int = 1
    down_s: float | None = None
    force_after_s: float | None = None

    condition, _ends_by_itself = "drained", True

    @property
    def subject(self) -> str:
        return self.target

    @property
    def _drained_nodes(self) -> tuple[str, ...]:
        return self.hosts

    def start(self, cluster: Cluster) -> Undo:
        cluster.env.process(DrainOperation(self, cluster).run())
        return lambda: None


class DrainOperation:
    """The state of a node drain in progress."""

    def __init__(self, drain: Drain, cluster: Cluster) -> None:
        self._drain, self._cluster, self._env, self._pods = drain, cluster, cluster.env, cluster.pods
        self._left = deque(drain.hosts)

    def run(self) -> Process:
        name, at_s, episodes = self._drain.name, self._env.now, self._cluster.episodes
        self._cluster.record(DRAIN, DRAIN_BEGUN, name)
        yield self._env.all_of(
            [self._env.process(self._drain_remaining()) for _ in self._drain.hosts[: self._drain.at_once]]
        )
        self._cluster.record(DRAIN, DRAIN_ENDED, name)
        episodes[[episode[:2] for episode in episodes].index((name, at_s))] = name, at_s, self._env.now
        self._env.on_episode_edge()

    def _drain_remaining(self) -> Process:
        while self._left:
            node = self._left.popleft()
            if node in self._pods.absent:
                continue
            yield from self._drain_node(node)
            if self._drain.down_s is not None:
                restore = self._cluster.crash("node", node)
                yield self._env.timeout(self._drain.down_s)
                restore()
                self._cluster.record(DRAIN, "uncordoned", node)
                self._pods.drains[node] -= 1
                self._pods.schedule_pending_pods()

    def _drain_node(self, node: str) -> Process:
        self._pods.drains[node] += 1
        self._cluster.record(DRAIN, "cordoned", node)
        pods = [pod for pod in self._pods.pods_on(node) if pod.replica_set.service.standby is not None]
        yield self._env.all_of([self._env.process(self._evict(pod)) for pod in pods])
        while any(not self._cluster.hosts.find_host(name).is_wanted for name in self._pods.instances_on(node)):
            yield self._env.timeout(POLL_S)
        self._cluster.record(DRAIN, "drained", node)

    def _evict(self, pod: Pod) -> Process:
        """Evict a pod and wait until it has stopped. An autoscaler or a rollout may delete it in the meantime."""
        assert pod.instance is not None
        force_s = self._env.now + (self._drain.force_after_s or float("inf"))
        name, last_reason = pod.instance.name, ""
        while self._pods.exists(pod) and (reason := self._budget_violation(pod)):
            if self._env.now >= force_s - 1e-9:
                self._cluster.record(DRAIN, FORCED, name)
                break
            if reason != last_reason:
                self._cluster.record(DRAIN, BLOCKED, name, last_reason := reason)
                if self._is_stalled(pod.replica_set.service):
                    self._cluster.record(DRAIN, STALLED, name)
            yield self._env.timeout(min(RETRY_S, force_s - self._env.now))
        if last_reason:
            self._cluster.record(DRAIN, UNBLOCKED, name)
        if self._pods.exists(pod):
            self._cluster.record(DRAIN, EVICTION, name, pod.instance.node)
            self._pods.replace(pod)
        while not self._cluster.spares.is_off(name):
            yield self._env.timeout(POLL_S)

    def _budget_violation(self, pod: Pod) -> str:
        """Return why the disruption budget forbids the eviction now, or an empty string if it is allowed."""
        service, is_ready = pod.replica_set.service, self._pods.is_ready
        if service.budget is None or pod.replica_set.is_canary:
            return ""
        pods = self._pods.desired(service.name).total()
        needed, ready = service.budget.min_ready_instances(pods), sum(map(is_ready, self._pods.pods_of(service.name)))
        if ready > needed or (ready == needed > 0 and not is_ready(pod)):
            return ""
        text = f"the budget of {service.name} needs {needed} of {pods} instances ready"
        return f"{text}{FOR_EVER}" if self._is_stalled(service) else text

    def _is_stalled(self, service: Service) -> bool:
        """Return whether waiting cannot help, because the budget needs all pods and no eviction is forced."""
        assert service.budget is not None
        pods = self._pods.desired(service.name).total()
        return service.budget.min_ready_instances(pods) >= pods and self._drain.force_after_s is None


class DrainForm(FaultForm):
    kind = "drain"
    example = "{at: 40s, drain: app, at_once: 1, for: 2min}"
    also: ClassVar = {**FaultForm.also, "parallel": "at_once"}

    drain: Names = require("the nodes to drain, one by one; their instances move to other nodes", "app")
    at_once: Count = declare_optional("nodes at one time", 1, 1)
    force_after: Duration | None = declare_optional(
        "the longest time that disruption budgets may block a node's drain", "1h", left_out="for ever"
    )

    def hosts(self, pools: Mapping[str, Sequence[Node]]) -> tuple[str, ...]:
        """Return the names of the nodes to drain, with node groups expanded."""
        named = (
            n.name for name in self.drain for pool, nodes in pools.items() for n in nodes if name in (pool, n.name)
        )
        return tuple(dict.fromkeys(named))

    def strikes(self, cause: str, system: FaultTargetIndex) -> list[ResolvedFault]:
        assert self.at is not None
        groups = {**_nodes_by_service(system), **system.pools}
        self._check(groups, system)
        hosts, target = self.hosts(groups), listed(self.drain)
        drain = Drain(cause, cause, "several", target, Once(self.at), hosts, self.at_once, self.for_, self.force_after)
        affected = [
            service for service in system.services.values() if any(i.node in hosts for i in service.all_instances)
        ]
        is_felt = any(self.for_ is not None or service.standby is not None for service in affected)
        return [
            ResolvedFault(
                (self.kind,),
                drain,
                "" if is_felt else f"no service runs on {target}; name other nodes, or remove the fault",
            )
        ]

    def _check(self, groups: Mapping[str, Sequence[Node]], system: FaultTargetIndex) -> None:
        known = {*groups, *(node.name for group in groups.values() for node in group)}
        with inside(self.kind):
            for name in (name for name in self.drain if name not in known):
                if not known or name in system.nodes or name in system.instances:
                    hint = "write e.g. nodes: {app: {count: 3}}, nodes: app in the service, and drain: app"
                    raise MistakeError(f"got {name}; must be a group of nodes, or nodes of one; {hint}")
                raise MistakeError(unknown("node or group of nodes", name, known))


def _nodes_by_service(system: FaultTargetIndex) -> dict[str, list[Node]]:
    """Return the nodes on which each service starts, for the services whose instances can move to other nodes."""
    found = {}
    for service in system.services.values():
        if service.standby is not None:
            found[service.name] = [system.nodes[instance.node] for instance in service.instances]
    return found


MODEL_FIELDS[Drain] = stored_names("hosts")
