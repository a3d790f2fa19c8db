"""A kubelet's liveness and startup probes, which restart a container that does not respond.

Each probe has its own periodic timer, which continues across restarts. A container counts as running from the start of
its boot, so a container that boots too slowly is also killed. It is stopped like a pod, but stays in the endpoints
until it is no longer ready.

Differences from Kubernetes: a new container's failure count starts at 0, and a probe has no grace period of its own.

Source: Kubernetes 1.35, `worker.doProbe` in `pkg/kubelet/prober`, `computePodActions` in `pkg/kubelet/kuberuntime`.
"""

from collections.abc import Callable, Mapping
from functools import partial

from sim.core.timer_names import timer_names
from sim.engine.cluster import Cluster
from sim.engine.daemons import Daemon
from sim.engine.observed.journal import RESTARTED
from sim.model.machines import ContainerProbe
from sim.systems.registries.kubernetes.names import KUBELETS

LIVENESS, STARTUP = "liveness", "startup"


class ContainerProber(Daemon):
    """The part of a node's kubelet that runs liveness and startup probes."""

    def __init__(self, cluster: Cluster, host: str) -> None:
        super().__init__(cluster, host, "prober")
        self.containers: list[ProbedContainer] = []

    def started(self) -> None:
        for container in self.containers:
            container.start_probe_timers()


class ProbedContainer:
    """A kubelet's probe state for one container. `requests` maps each kind of probe (liveness, startup) to the name of
    its simulated requests."""

    def __init__(
        self, prober: ContainerProber, name: str, probes: Mapping[str, ContainerProbe], requests: Mapping[str, str]
    ) -> None:
        self._prober, self._cluster, self._name = prober, prober.cluster, name
        self._probes, self._requests = probes, requests
        self.on_started: Callable[[], None] = lambda: None
        """Called when a startup probe has passed."""
        self._passed_s = self._container_start_s
        """Start time of the last container that passed its startup probe. At time 0 all have passed."""
        self._condemned_s: float | None = None
        """Start time of the last container that reached a probe's failure threshold."""
        prober.containers.append(self)

    @property
    def _container_start_s(self) -> float:
        """Start time of the current container, which also identifies it."""
        return self._cluster.starts.boot_start_time_s(self._name)

    @property
    def has_started(self) -> bool:
        """Whether the startup probe has passed (or there is none), so that liveness and readiness probes may run."""
        return STARTUP not in self._probes or self._passed_s == self._container_start_s

    def start_probe_timers(self) -> None:
        """Start the probe timers; called when the kubelet starts."""
        self._failures: dict[str, tuple[float, int]] = {}
        """The container's start time and its consecutive failures, by kind of probe."""
        self._ticks = dict.fromkeys(self._probes, 0)
        """Number of outstanding timer ticks for each kind of probe: 1 while a probe is in flight, and 2 if the next
        probe is also due."""
        for kind, probe in self._probes.items():
            self._prober.every(probe.period_s, partial(self._tick, kind), probe.period_s * self._prober.uniform())

    def _is_probed(self, kind: str) -> bool:
        host, began_s = self._cluster.hosts.find_host(self._name), self._container_start_s
        runs = host.is_wanted and (host.up or self._cluster.starts.is_booting(self._name))
        is_due = self._prober.now - began_s >= self._probes[kind].initial_delay_s
        is_ending = self._condemned_s == began_s or self._cluster.stops.is_stopping(self._name)
        return runs and is_due and not is_ending and self.has_started == (kind == LIVENESS)

    def _tick(self, kind: str) -> None:
        if self._ticks[kind]:
            self._ticks[kind] = 2
        elif self._is_probed(kind):
            self._ticks[kind] = 1
            ended = partial(self._on_probe_end, kind, self._container_start_s)
            if self._probes[kind].endpoint is None:  # the machine accepts a connection for any process that listens
                ended("ok" if self._cluster.hosts.find_host(self._name).up else "refused", 0.0)
            else:
                self._prober.issue(self._requests[kind], ended, self._name)

    def _on_probe_end(self, kind: str, began_s: float, outcome: str, _: float) -> None:
        is_late, self._ticks[kind] = self._ticks[kind] > 1, 0
        if began_s == self._container_start_s and self._is_probed(kind):
            self._record_result(kind, began_s, outcome == "ok")
        if is_late:
            self._tick(kind)

    def _record_result(self, kind: str, began_s: float, passed: bool) -> None:
        container_s, before = self._failures.get(kind, (began_s, 0))
        failures = 0 if passed else 1 + (before if container_s == began_s else 0)
        self._failures[kind] = began_s, failures
        if passed and kind == STARTUP:
            self._passed_s = began_s
            self.on_started()
        elif failures >= self._probes[kind].failures:
            self._condemned_s = began_s
            timed_by = timer_names(self._name, *(f"{kind}_probe.{key}" for key in ("period", "timeout", "failures")))
            self._cluster.record(KUBELETS, RESTARTED, self._name, kind, timed_by=timed_by)
            self._cluster.stops.restart(self._name)
