"""Active health checks: each client-side balancer probes its known servers and ejects those that fail.

As in HAProxy 2.6 (configuration manual, section 5.2, `check`, `inter`, `fastinter`, `downinter`, `fall`, `rise`;
`process_chk_conn`, `srv_getinter` and `start_checks` in its check.c). The next probe starts one interval after the
previous one ends, so timeouts space probes further apart. A new server starts healthy and is ejected at its first
failure. Probes are staggered over the interval. nginx Plus R31 documents the same rules with other defaults
(ngx_http_upstream_hc_module), except that a new server stays in until `fails` probes have failed.

A probe is either a TCP connection, which a live machine's kernel accepts even if the process is paused, or a request to
an endpoint, which queues at the server like any other. Only the former is skipped while its result stays the same.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Hashable
from dataclasses import dataclass
from functools import partial

from sim.core.timer_names import timer_names
from sim.engine.cluster import Cluster
from sim.engine.control.quiescence import view_topic
from sim.engine.daemons import Daemon
from sim.model import HealthCheck
from sim.systems.registries.health_watch import NAME, HealthCheckTarget

HANDSHAKE_BYTES = 60.0
"""Size of a SYN or SYN-ACK, including IP and TCP headers and the usual options."""
EJECTS_AT_FIRST_FAILURE = ("haproxy",)
"""Load balancers that eject a new server at its first failed check."""


@dataclass(slots=True)
class HealthState:
    """Tracks whether a server is healthy. `rise` consecutive successful checks mark it healthy, and `fall` consecutive
    failures mark it unhealthy.

    The same rule is used by HAProxy 2.6 (`process_chk_conn` in check.c: a counter between 0 and rise + fall - 1), the
    kubelet 1.31 (`worker.doProbe` in `pkg/kubelet/prober`) and Consul 1.17 (`StatusHandler` in `agent/checks`).
    """

    rise: int
    fall: int
    is_healthy: bool = True
    contrary_results: int = 0
    """Number of consecutive results that contradict the current state."""

    @classmethod
    def initial_state(cls, rise: int, fall: int, is_healthy: bool) -> HealthState:
        """Return an initial state that the first check result can flip by itself."""
        return cls(rise, fall, is_healthy, (fall if is_healthy else rise) - 1)

    def record_result(self, success: bool) -> bool:
        """Record a check result and return whether the health state changed."""
        if success == self.is_healthy:
            self.contrary_results = 0
            return False
        self.contrary_results += 1
        if self.contrary_results < (self.rise if success else self.fall):
            return False
        self.is_healthy, self.contrary_results = success, 0
        return True


class HealthProber(Daemon, ABC):
    """Base class of daemons that health-check the instances of one service from one host."""

    def __init__(self, cluster: Cluster, host: str, name: str, service: str, check: HealthCheck, probe: str) -> None:
        """Create a health prober. `probe` is the name of the simulated requests that it sends, if its check does more
        than open a connection."""
        super().__init__(cluster, host, name)
        self.service, self.check, self.request = service, check, probe
        self.servers = cluster.instances_of(service)
        self.topics: list[Hashable] = []
        """What `knows` depends on; see `FastForwardTracker.wake_dependents`."""

    @abstractmethod
    def knows(self, server: str) -> bool:
        """Return whether the server is known, and so should be probed."""

    def forgotten(self) -> None:
        """Hook that runs when a server that the client no longer lists has its health state reset to healthy, in case
        it is listed again."""

    @abstractmethod
    def changed(self, server: str, outcome: str) -> None:
        """Hook called when a server's health state has changed, with the outcome of its last probe."""

    def _initial_state(self) -> HealthState:
        """Return the health state of a newly discovered server."""
        falls_at_once = self.check.system.partition("@")[0] in EJECTS_AT_FIRST_FAILURE
        return (HealthState.initial_state if falls_at_once else HealthState)(
            self.check.rise, self.check.fall, is_healthy=True
        )

    def started(self) -> None:
        """Mark every server healthy and stagger the first probes over the interval."""
        rise, fall = self.check.rise, self.check.fall
        self.verdicts = {
            server: HealthState(rise, fall) if self.is_old else self._initial_state() for server in self.servers
        }
        phase = self.uniform() if self.is_old else 0.0
        for number, server in enumerate(self.servers):
            part = (phase + number / len(self.servers)) % 1.0
            self.after(self.check.interval_s * part, self._probe, server)

    def _probe(self, server: str) -> None:
        if not self.knows(server):
            self.verdicts[server] = self._initial_state()
            self.forgotten()
            self.repeat_after(self.check.interval_s, partial(self._probe, server), (), self.topics)
        elif self.check.endpoint is None:
            self._connect(server, lambda outcome: self._on_result(server, outcome))
        else:
            self.issue(self.request, lambda outcome, _: self._on_result(server, outcome), server)

    def _connect(self, server: str, then: Callable[[str], None]) -> None:
        """Check a server's health by opening a connection and closing it again."""
        host, messages = self.cluster.hosts.find_host(server), self.cluster.messages
        incarnation, is_open = self._at.incarnation, True

        def end(outcome: str) -> None:
            nonlocal is_open
            if is_open:
                is_open = False
                timeout.cancel()
                then(outcome)

        def arrive() -> None:
            outcome = "ok" if host.up else "refused"
            messages.send_message(host, self._at, HANDSHAKE_BYTES, lambda: come_back(outcome), lambda _: is_open)

        def come_back(outcome: str) -> None:
            self._at.call_when_running(lambda: end(outcome), incarnation)

        messages.send_message(self._at, host, HANDSHAKE_BYTES, arrive, lambda _: is_open)
        timeout = self.after(self.check.timeout_s, end, "timeout")

    def _on_result(self, server: str, outcome: str) -> None:
        if self.verdicts[server].record_result(outcome == "ok"):
            self.changed(server, outcome)
        steps_s = self._idle_probe_steps_s(server) if self.knows(server) else None
        self.repeat_after(self._next_delay_s(server), partial(self._probe, server), steps_s, self.topics)

    def _idle_probe_steps_s(self, server: str) -> tuple[float, ...] | None:
        """Return the times that the steps of each further probe take, if these are fixed and it changes nothing."""
        verdict, messages = self.verdicts[server], self.cluster.messages
        host, timeout_s = self.cluster.hosts.find_host(server), self._simulated_s(self.check.timeout_s)
        if self.check.endpoint is not None or verdict.contrary_results:
            return None
        if messages.route(self._at, host).is_cut:
            return None if verdict.is_healthy else (timeout_s,)
        if verdict.is_healthy != host.up:
            return None
        return messages.fixed_round_trip_s(self._at, host, HANDSHAKE_BYTES, HANDSHAKE_BYTES, timeout_s / 2.0)

    def _next_delay_s(self, server: str) -> float:
        """Return the delay from the end of one probe to the start of the next."""
        if self.verdicts[server].contrary_results:
            return self.check.fast_interval_s
        return self.check.interval_s if self.is_in_rotation(server) else self.check.down_interval_s

    def acted_keys(self, server: str, outcome: str) -> tuple[str, ...]:
        """Return the keys that have timed the last change of a server's state."""
        if self.is_in_rotation(server):
            return "health.interval", "health.rise"
        return "health.interval", "health.fall", *(["health.timeout"] if outcome == "timeout" else [])

    def is_in_rotation(self, server: str) -> bool:
        return self.verdicts[server].is_healthy


class BalancerHealthChecker(HealthProber):
    """One client's health checker for one service; it ejects failing instances from that client's balancer."""

    def __init__(self, cluster: Cluster, host: str, watch: HealthCheckTarget) -> None:
        super().__init__(cluster, host, f"{NAME}/{watch.service}", watch.service, watch.check, watch.probe_name)
        self.views = cluster.views_of(host, watch.service)
        self.topics = [view_topic(host, view) for view in self.views]

    def started(self) -> None:
        super().started()
        self._publish_ejections()

    def knows(self, server: str) -> bool:
        return any(server in self.cluster.published(self.host, view) for view in self.views)

    def forgotten(self) -> None:
        self._publish_ejections()

    def changed(self, server: str, outcome: str) -> None:
        event = "healthy" if self.is_in_rotation(server) else "unhealthy"
        timed_by = timer_names(self.host, *self.acted_keys(server, outcome), callee=self.service)
        self.cluster.record(NAME, event, server, self.host, timed_by=timed_by)
        self._publish_ejections()

    def _publish_ejections(self) -> None:
        out = [server for server in self.servers if not self.is_in_rotation(server)]
        for view in self.views:
            self.cluster.leave_out(self.host, view, out)
