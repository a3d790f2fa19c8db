"""Per-node daemons: a kubelet with readiness probes and the node's lease, a process in each pod, and a proxy. The
proxy sends the requests of the node's clients to the instances that the endpoint slices list.

Kubernetes 1.31: `pkg/kubelet/prober` (worker.doProbe), `pkg/kubelet/status` (syncBatch), `pkg/kubelet/pleg` (Relist),
`pkg/proxy/iptables` (syncProxyRules behind a `BoundedFrequencyRunner`), client-go `reflector`.
"""

from collections.abc import Mapping, Sequence
from functools import partial
from math import inf
from typing import TYPE_CHECKING, Any, NamedTuple

from sim.core.timer_names import TimerNames, timer_names
from sim.engine.cluster import Cluster
from sim.engine.control.timers import PeriodicTimer, Timer
from sim.engine.daemons import Daemon, RpcResult
from sim.model.machines import UNPROBED, ReadinessProbe
from sim.systems.registries.kubernetes.api import API, RELIST_FIRST_S, EndpointsWatch
from sim.systems.registries.kubernetes.names import KUBELETS
from sim.systems.registries.kubernetes.probes import ProbedContainer
from sim.systems.registries.kubernetes.store import DeletePod, Endpoints, ReadinessReport, RenewNodeLease
from sim.systems.registries.probing import HealthState

if TYPE_CHECKING:
    from sim.systems.registries.kubernetes import Kubernetes


KUBELET, POD = "kubelet", "pod"
"""Names of the kubelet daemon and the pod daemon, as used in their addresses."""
REQUEST_TIMEOUT_S = 10.0
"""Timeout of a request to an API server (a quarter of the node lease's 40 s)."""
WATCH_IDLE_S, WATCH_PING_S = 30.0, 15.0
"""A watch connection that has been idle for 30 s is pinged, and closed if there is no reply within 15 s
(ReadIdleTimeout and PingTimeout of `http2.Transport` in client-go)."""
MAX_RELIST_BACKOFF_S = 30.0
"""Maximum backoff in seconds before a client-go reflector reopens a broken watch. The backoff doubles each time, and is
multiplied by a uniform random factor between 1 and 2."""
SYNC_BURST = 2
"""Number of rule syncs that a proxy may run in a burst before `proxy_sync` limits it (`BoundedFrequencyRunner`)."""
CONTAINER_DETECTION_S = 1.0
"""Maximum time until a kubelet detects a running container (relistPeriod of its pod lifecycle event generator)."""


class PodLifecycleEvent(NamedTuple):
    """Message from a pod to its kubelet: its process has started (`begins`), or was asked to stop."""

    instance: str
    begins: bool
    age_s: float = 0.0
    """Time for which the pod's container has been running, in seconds."""


class ApiClient(Daemon):
    """Base class of daemons that use one API server, and fail over to the next if it is silent or fails."""

    def __init__(self, cluster: Cluster, host: str, name: str, settings: Kubernetes) -> None:
        super().__init__(cluster, host, name)
        self.settings = settings
        self._server = int(self.uniform() * len(settings.hosts))

    @property
    def server(self) -> str:
        return f"{self.settings.hosts[self._server]}/{API}"

    def fail_over_from(self, server: str) -> None:
        """Fail over from `server` to the next API server, unless another failed request already did."""
        if server == self.server:
            self._server = (self._server + 1) % len(self.settings.hosts)


class Kubelet(ApiClient):
    """The kubelet of one node, which probes the node's pods and reports their status to the API server."""

    def __init__(
        self,
        cluster: Cluster,
        host: str,
        node: str,
        settings: Kubernetes,
        pods: Mapping[str, tuple[str, ReadinessProbe]],
    ) -> None:
        super().__init__(cluster, host, KUBELET, settings)
        self.node, self._requests = node, {pod: request for pod, (request, _) in pods.items()}
        self._probes = {pod: probe for pod, (_, probe) in pods.items()}
        """The readiness probe of each pod on this node."""

    def started(self) -> None:
        settings = self.settings
        self._containers: Mapping[str, ProbedContainer] = self.cluster.components.get(KUBELETS, {})
        """Containers with liveness or startup probes. Readiness probing starts as soon as the startup probe passes."""
        self._probe_timers: dict[str, Timer] = {}
        self._asked_from_s: dict[str, float] = {}
        self.readiness: dict[str, HealthState] = {}
        """Readiness of each pod that is not terminating."""
        for pod in self._probes:
            if self.cluster.hosts.find_host(pod).is_wanted:  # a spare process will tell when it begins
                self.readiness[pod] = self._new_health_state(pod, self.is_old)
                self._schedule_probes(pod, self._period_s(pod) * self.uniform())
            if pod in self._containers:
                self._containers[pod].on_started = partial(self._probe, pod)
        phase = self.uniform() if self.is_old else 0.0
        self.every(settings.lease_s, lambda: self._call_api_server(RenewNodeLease(self.node)), settings.lease_s * phase)
        self.every(settings.status_sync_s, self._report_all_readiness, settings.status_sync_s * self.uniform())
        self._exited: set[str] = set()
        """Pods whose process has died since the kubelet listed its containers last."""
        self._relists: PeriodicTimer | None = None
        if settings.relist_s is not None:
            first_s = settings.relist_s * self.uniform()
            self._relists = self.every(settings.relist_s, self._relist_containers, first_s, self._relist_due_s)

    def _new_health_state(self, pod: str, is_ready: bool) -> HealthState:
        return HealthState(self._probes[pod].successes, self._probes[pod].failures, is_ready)

    def _period_s(self, pod: str) -> float:
        return CONTAINER_DETECTION_S if self._probes[pod] == UNPROBED else self._probes[pod].period_s

    def received(self, sender: str, message: Any) -> None:
        pod = message.instance
        if not message.begins:
            self.readiness.pop(pod, None)
            self._call_api_server(DeletePod(pod))
        elif pod not in self.readiness or self.settings.relist_s is not None:
            self._mark_exited(pod)
            self._exited.discard(pod)
            self.readiness[pod] = self._new_health_state(pod, False)
            if pod in self._probe_timers:
                self._probe_timers[pod].cancel()
            self._asked_from_s[pod] = self.now - message.age_s + self._probes[pod].initial_delay_s
            self._schedule_probes(pod, (CONTAINER_DETECTION_S * self.uniform() - message.age_s) % self._period_s(pod))

    def _schedule_probes(self, pod: str, first_s: float) -> None:
        """Schedule a pod's probes: once when it is detected (`manualTriggerCh`), and periodically after that."""
        if self._probes[pod] == UNPROBED:
            self._probe_timers[pod] = self.after(first_s, self._probe, pod)
        else:
            self._probe_timers[pod] = self.every(self._probes[pod].period_s, partial(self._probe, pod), first_s)

    def _probe(self, pod: str) -> None:
        verdict = self.readiness.get(pod)
        if verdict is None or (pod in self._containers and not self._containers[pod].has_started):
            return
        if self.now < self._asked_from_s.get(pod, 0.0):
            return

        def ended(outcome: str, taken_s: float) -> None:
            if self.readiness.get(pod) is verdict and verdict.record_result(outcome == "ok"):
                self._on_readiness_change(pod, verdict.is_healthy, self._acted_timers(pod, outcome))

        if self._probes[pod].endpoint is None:  # the machine accepts a connection for any process that listens
            ended("ok" if self.cluster.hosts.find_host(pod).up else "refused", 0.0)
        else:
            self.issue(self._requests[pod], ended, pod)

    def _acted_timers(self, pod: str, outcome: str) -> TimerNames:
        """Return the settings of the probe whose last outcome has changed a pod's readiness."""
        keys = ["period", *([] if outcome == "ok" else ["failures"]), *(["timeout"] if outcome == "timeout" else [])]
        if self._probes[pod] == UNPROBED:
            return ()
        if self._probes[pod] == self.settings.readiness_of(None):
            return timer_names(self.settings.name, *keys)
        return timer_names(pod, *(f"readiness_probe.{key}" for key in keys))

    def _on_readiness_change(self, pod: str, is_ready: bool, timed_by: TimerNames) -> None:
        self.cluster.record(self.settings.name, "healthy" if is_ready else "unhealthy", pod, timed_by=timed_by)
        self._call_api_server(ReadinessReport(((pod, is_ready),)))

    def on_pod_exit(self, pod: str) -> None:
        """Record that a pod's process has died; the kubelet notices at its next relist."""
        if self._relists is not None and self.is_up:
            self._exited.add(pod)
            self._relists.reschedule()

    def _relist_due_s(self) -> float:
        return 0.0 if self._exited else inf

    def _relist_containers(self) -> None:
        exited, self._exited = self._exited, set()
        for pod in self._probes:
            if pod in exited:
                self._mark_exited(pod, timer_names(self.settings.name, "relist"))

    def _mark_exited(self, pod: str, timed_by: TimerNames = ()) -> None:
        """Mark a pod as not ready because its container has exited."""
        verdict = self.readiness.get(pod)
        if verdict is not None and verdict.is_healthy:
            self.readiness[pod] = self._new_health_state(pod, False)
            self._on_readiness_change(pod, False, timed_by)

    def _report_all_readiness(self) -> None:
        """Report the readiness of all pods, to correct missed updates and changes made at the API servers."""
        ready = {pod for pod, verdict in self.readiness.items() if verdict.is_healthy}
        self._call_api_server(ReadinessReport(tuple((pod, pod in ready) for pod in self._probes)))

    def _call_api_server(self, message: ReadinessReport | RenewNodeLease | DeletePod) -> None:
        server = self.server

        def ended(answer: RpcResult) -> None:
            if answer.outcome != "ok" or not answer.message:
                self.fail_over_from(server)

        self.ask(server, message, ended, REQUEST_TIMEOUT_S)


class Pod(Daemon):
    """Reports the start, stop and crash of an instance's process to its kubelet.

    Real pods are deleted at an API server, which notifies the kubelet. Here the kubelet is notified first, and tells
    the API server immediately while the process shuts down.
    """

    is_of_pod = True

    def __init__(self, cluster: Cluster, host: str, kubelet: Kubelet) -> None:
        super().__init__(cluster, host, POD)
        self._kubelet = kubelet

    def started(self) -> None:
        if not self.is_old and self._at.is_wanted:  # a pod that was deleted while it booted never becomes ready
            self.tell(self._kubelet.address, PodLifecycleEvent(self.host, True, self.cluster.boot_s(self.host)))

    def crashed(self) -> None:
        self._kubelet.on_pod_exit(self.host)

    def stopping(self) -> None:
        self.tell(self._kubelet.address, PodLifecycleEvent(self.host, False))


class KubeProxy(ApiClient):
    """A node's kube-proxy, which watches one API server. Its last rules stay in effect while it is cut off or down,
    but a node that reboots has none."""

    def __init__(self, cluster: Cluster, host: str, settings: Kubernetes, clients: Mapping[str, Sequence[str]]) -> None:
        super().__init__(cluster, host, "proxy", settings)
        self._sync_s, self._clients = settings.proxy_sync_s, clients
        """The minimum interval between rule syncs, and each service's callers on this node."""
        self._has_lost_rules = False

    def started(self) -> None:
        if self._has_lost_rules:
            self._has_lost_rules = False
            for service, clients in self._clients.items():
                for client in clients:
                    self.cluster.publish(client, service, ())
        self._known = Endpoints(0 if self.is_old else -1, ())
        self._is_due = False
        self._tokens, self._filled_s = float(SYNC_BURST), self.clock_s
        self._open_watch(RELIST_FIRST_S, WATCH_IDLE_S * (self.uniform() if self.is_old else 1.0))

    def crashed(self) -> None:
        self._has_lost_rules |= not self._at.node_up

    def _open_watch(self, wait_s: float, idle_s: float = WATCH_IDLE_S) -> None:
        server = self.server

        def ended(answer: RpcResult) -> None:
            if answer.outcome == "ok" and answer.message is not None:
                self._on_endpoints(answer.message)
                self._open_watch(RELIST_FIRST_S)
            else:
                self.fail_over_from(server)
                later_s = min(2.0 * wait_s, MAX_RELIST_BACKOFF_S)
                self.after(wait_s * (1.0 + self.uniform()), self._open_watch, later_s)

        self.ask(server, EndpointsWatch(self._known.version, idle_s), ended, idle_s + WATCH_PING_S)

    def _on_endpoints(self, endpoints: Endpoints) -> None:
        if endpoints.version != self._known.version:
            self._known = endpoints
            self._sync_rules()

    def _sync_rules(self) -> None:
        """Update the proxy's routing rules now or, if the rate limiter has no token, as soon as it has one."""
        if self._is_due:
            return
        if self._sync_s > 0.0:
            self._tokens = min(SYNC_BURST, self._tokens + (self.clock_s - self._filled_s) / self._sync_s)
            self._filled_s = self.clock_s
            if self._tokens < 1.0 - 1e-9:
                self._is_due = True
                self.after((1.0 - self._tokens) * self._sync_s, self._run_delayed_sync)
                return
            self._tokens -= 1.0
        for service, ready in self._known.ready:
            for client in self._clients.get(service, ()):
                self.cluster.publish(client, service, ready)

    def _run_delayed_sync(self) -> None:
        self._is_due = False
        self._sync_rules()
