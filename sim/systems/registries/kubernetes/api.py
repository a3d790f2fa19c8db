"""API servers over etcd members: each writes and reads through its own, and serves watches from what that has applied.

Kubernetes 1.31: `staging/src/k8s.io/apiserver/pkg/storage/cacher` (watch cache), `pkg/kubelet/status` (a kubelet
watches its pods; where one differs from its own result, it reads the pod linearizably and patches it). The topology is
kubeadm's stacked one.

Only one of their controller managers is active: `pkg/controller/nodelifecycle` (tryUpdateNodeHealth,
markPodsNotReady), `pkg/controller/endpointslice`, client-go `leaderelection`. They talk to their own API server alone,
without latency, and share its state.
"""

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, NamedTuple

from sim.core.timer_names import timer_names
from sim.engine.cluster import Cluster
from sim.engine.control.timers import Timer
from sim.engine.daemons import Daemon
from sim.systems.registries.kubernetes.store import (
    Command,
    DeletePod,
    Endpoints,
    KubernetesStore,
    LeaderLease,
    MarkNodeLost,
    ReadinessReport,
    RenewNodeLease,
)
from sim.systems.registries.raft_group import RaftGroup, RaftResult, Then
from sim.systems.registries.raft_member import RaftMember, StateMachine

if TYPE_CHECKING:
    from sim.systems.registries.kubernetes import Kubernetes
    from sim.systems.registries.kubernetes.evictions import TaintController


Reply = Callable[[Any], None]
PendingWatch = tuple[int, Reply]
API = "api"
"""Name of the API server daemon, as used in its address."""
WATCH_BEHIND_S = 3.0
"""Time that a server waits for a version newer than its own (the watch cache's `blockTimeout`) before it refuses with
"Too large resource version"."""
RELIST_FIRST_S = 0.8
"""Initial backoff of a reflector whose watch broke."""
CONFLICT_RETRY_S = 1.0
"""Delay before the endpoint slice controller retries after an error (`defaultSyncBackOff`)."""
LEADER_LEASE_S, LEADER_DEADLINE_S, LEADER_RETRY_S = 15.0, 10.0, 2.0
"""Leader election timing in seconds: the values of `--leader-elect-lease-duration`, `--leader-elect-renew-deadline` and
`--leader-elect-retry-period`."""


class EndpointsWatch(NamedTuple):
    """A proxy's request for endpoints newer than `version`.

    After `idle_s` the reply is the unchanged endpoints. It is None if the API server is not ready or lags behind.
    """

    version: int
    idle_s: float


class ApiServer(Daemon, StateMachine):
    """An API server for kubelets and proxies. `founding` is the initial state of the store.

    `changed` is called whenever the readiness of pods may have changed.
    """

    def __init__(self, cluster: Cluster, host: str, group: RaftGroup, founding: KubernetesStore) -> None:
        super().__init__(cluster, host, API)
        self._founding = founding
        self.store = founding.copy()
        self.changed: Callable[[], None] = lambda: None
        self._watches: list[PendingWatch] = []
        self.is_filled = False
        """Whether a linearizable read has filled the API server's watch cache. Until then the server serves no
        watches."""
        self.member = RaftMember(cluster, host, group, self)

    def started(self) -> None:
        self._watches = []
        self.is_filled = self.is_old
        if not self.is_old:
            self.after(0.0, self._fill_watch_cache)

    def _fill_watch_cache(self) -> None:
        def filled(done: RaftResult) -> None:
            self.is_filled = done.outcome == "ok"
            if not self.is_filled:
                self.after(RELIST_FIRST_S, self._fill_watch_cache)

        self.member.read(filled)

    # The state machine

    def apply(self, index: int, data: Command) -> bool:
        known = self.store.endpoints
        accepted, events = self.store.apply(data)
        name = self.member.group.name
        for event in events if self.member.group.is_first_to_apply(index) else ():
            is_node_lost = event[0] == "unhealthy"  # a kubelet logs the results of its probes itself
            self.cluster.record(name, *event, timed_by=timer_names(name, "grace") if is_node_lost else ())
        if self.store.endpoints is not known:
            self._notify_watchers()
        elif not isinstance(data, RenewNodeLease | LeaderLease):
            self.changed()
        return accepted

    def snapshot(self) -> KubernetesStore:
        return self.store.copy()

    def restore(self, snapshot: KubernetesStore | None) -> None:
        self.store = (snapshot or self._founding).copy()
        self._notify_watchers()
        self.changed()

    # Requests

    def asked(self, sender: str, message: Any, reply: Reply) -> None:
        match message:
            case EndpointsWatch():
                self._handle_watch(message, reply)
            case ReadinessReport():
                self._handle_status_report(message, reply)
            case RenewNodeLease() | DeletePod():
                self.write(message, lambda done: reply(done.outcome == "ok"))
            case _:
                raise AssertionError(f"{self.address} was asked {message}")

    def write(self, command: Command, then: Then) -> None:
        self.member.propose(command, then)

    def _handle_status_report(self, report: ReadinessReport, reply: Reply) -> None:
        if self.is_filled and not self.store.changes_readiness(report):  # the kubelet's watch tells it so
            reply(True)
            return

        def read(done: RaftResult) -> None:
            if done.outcome == "ok" and self.store.changes_readiness(report):
                self.write(report, lambda done: reply(done.outcome == "ok"))
            elif done.outcome == "leader changed":
                self._handle_status_report(report, reply)
            else:
                reply(done.outcome == "ok")

        self.member.read(read)

    # Watches

    def _handle_watch(self, watch: EndpointsWatch, reply: Reply) -> None:
        known, version = self.store.endpoints, watch.version
        if not self.is_filled:
            reply(None)
        elif version < known.version:
            reply(known)
        else:
            waiting = version, reply
            self._watches.append(waiting)
            self.after(watch.idle_s if version == known.version else WATCH_BEHIND_S, self._on_watch_timeout, waiting)

    def _on_watch_timeout(self, waiting: PendingWatch) -> None:
        """End a watch without changes: reply with the current endpoints, or None if this server lags behind the
        watcher."""
        if waiting in self._watches:
            self._watches.remove(waiting)
            version, reply = waiting
            reply(self.store.endpoints if version <= self.store.endpoints.version else None)

    def _notify_watchers(self) -> None:
        endpoints: Endpoints = self.store.endpoints
        watches = self._watches
        self._watches = [waiting for waiting in watches if waiting[0] >= endpoints.version]
        for version, reply in watches:
            if version < endpoints.version:
                reply(endpoints)


class ControllerManager(Daemon):
    """The controller manager beside an API server. `acts` is true while it holds the leader lease in the store.

    A standby may take the lease after seeing no renewal for a whole lease duration on its own clock. A holder that
    cannot renew it stops acting before that.
    """

    def __init__(self, cluster: Cluster, host: str, settings: Kubernetes, api: ApiServer) -> None:
        super().__init__(cluster, host, "controllers")
        self.settings, self._api = settings, api
        self.taints: TaintController | None = None
        """Replaces the pods of lost nodes, if the registry has `reschedule`."""
        api.changed = self.on_change
        self._reset_volatile_state()

    def _reset_volatile_state(self) -> None:
        self.acts = self._is_asking = self._is_batching = self._is_publishing = False
        self._observed_lease: LeaderLease | None = None
        self._observed_lease_s = self._renewed_s = self.clock_s
        self._probed: dict[str, tuple[int, float]] = {}
        """For each node, the last lease renewal count that the node monitor observed, and the time of that
        observation."""
        self._monitoring: Timer | None = None

    def started(self) -> None:
        self._reset_volatile_state()
        phase = self.uniform() if self.is_old else 1.0
        if self.is_old:
            self._observed_lease = self._api.store.leader
            self._observed_lease_s = self._renewed_s = self.clock_s - (1.0 - phase) * LEADER_RETRY_S
            if self._observed_lease.holder == self.host:
                nodes = self._api.store.renewals
                self._probed = {node: (0, self.clock_s - self.uniform() * self.settings.lease_s) for node in nodes}
                self._start_monitoring(self.uniform() * self.settings.monitor_s)
        self.every(LEADER_RETRY_S, self._campaign_for_leadership, first_s=phase * LEADER_RETRY_S)

    def crashed(self) -> None:
        self.acts = False

    # The lease

    def _campaign_for_leadership(self) -> None:
        leader = self._api.store.leader
        if self.acts:
            self.acts = self.clock_s - self._renewed_s < LEADER_DEADLINE_S
        elif leader != self._observed_lease:
            self._observed_lease, self._observed_lease_s = leader, self.clock_s
        may_have = self.acts or self.clock_s - self._observed_lease_s >= LEADER_LEASE_S
        if may_have and self._api.is_filled and not self._is_asking:
            self._is_asking = True
            self._api.write(LeaderLease(self.host, leader.renewals + 1), self._on_lease_result)

    def _on_lease_result(self, done: RaftResult) -> None:
        self._is_asking = False
        if done.outcome != "ok":
            return
        if not done.result:
            self.acts = False
            return
        self._renewed_s = self.clock_s
        if not self.acts:
            self.cluster.record(self.settings.name, "controls", self.host)
            self._probed = {}
            self._start_monitoring(0.0)
            self.on_change()

    def _start_monitoring(self, monitor_s: float) -> None:
        self.acts = True
        if self.taints is not None:
            self.taints.restart()
        if self._monitoring is not None:
            self._monitoring.cancel()
        self._monitoring = self.after(monitor_s, self._monitor_node_leases)

    # Nodes

    def _monitor_node_leases(self) -> None:
        """Mark a node's pods as not ready if its lease has not been renewed for the grace period.

        The comparison includes equality, because real monitor runs are slightly more than a period apart.
        """
        if not self.acts:
            return
        self._monitoring = self.after(self.settings.monitor_s, self._monitor_node_leases)
        expired = set[str]()
        for node, renewed in self._api.store.renewals.items():
            renewals, since_s = self._probed.get(node, (-1, 0.0))
            if renewed != renewals:
                self._probed[node] = renewed, self.clock_s
            elif self.clock_s - since_s >= self.settings.grace_s - 1e-6:
                expired.add(node)
                self._mark_not_ready(node)
        self.cluster.hints.note_unready_nodes(expired)
        if self.taints is not None:
            self.taints.check(expired)

    def _mark_not_ready(self, node: str) -> None:
        store = self._api.store
        if any(store.ready[pod] for pod, at in store.nodes.items() if at == node):
            self._api.write(MarkNodeLost(node), lambda done: None)

    # Endpoint slices

    def on_change(self) -> None:
        if self.acts and not self._is_batching:
            self._is_batching = True
            self.after(self.settings.endpoint_batch_s, self._reconcile_endpoints)

    def _reconcile_endpoints(self) -> None:
        self._is_batching = False
        store = self._api.store
        selected = store.desired_endpoints()
        if self.acts and not self._is_publishing and selected != store.endpoints.ready:
            self._is_publishing = True
            self._api.write(Endpoints(store.endpoints.version + 1, selected), self._on_published)

    def _on_published(self, done: RaftResult) -> None:
        self._is_publishing = False
        if done.outcome == "ok":
            self.on_change()
        else:
            self.after(CONFLICT_RETRY_S, self.on_change)
