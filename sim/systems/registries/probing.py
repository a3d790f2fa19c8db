"""Active health checks by the balancer: each client probes the servers that it knows, and leaves out those that fail.

As HAProxy 2.6 does it (configuration manual, section 5.2, `check`, `inter`, `fastinter`, `downinter`, `fall`, `rise`;
`process_chk_conn`, `srv_getinter` and `start_checks` in its check.c). The next probe begins an interval after the end
of the last, so that silence, which lasts until the timeout, spaces probes further. Servers that are new to a balancer
are in, and out at the first failure. Their probes are spread over the interval. nginx Plus R31 documents the same rules
with other defaults (ngx_http_upstream_hc_module), but for new servers, which are in until `fails` probes have failed.

A probe is a connection, which the kernel of a living machine accepts even for a process that is paused, or a request to
an endpoint, which waits in the server's queue as any other.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable
from dataclasses import dataclass

from sim.engine.cluster import Cluster
from sim.engine.daemons import Daemon
from sim.model import HealthCheck
from sim.systems.registries.health_watch import NAME, Watch

HANDSHAKE_BYTES = 60.0
"""Of a SYN, or its answer, with the headers of IP and TCP and usual options."""
FALLS_AT_ONCE = ("haproxy",)
"""Systems whose servers are out at the first failure after the balancer's start."""


@dataclass(slots=True)
class Verdict:
    """Whether a server is healthy: `rise` successes in a row make it so, `fall` failures in a row end that.

    The same rule in HAProxy 2.6 (`process_chk_conn` in check.c: a counter between 0 and rise + fall - 1), in kubelets
    1.31 (`worker.doProbe` in `pkg/kubelet/prober`) and in Consul 1.17 (`StatusHandler` in `agent/checks`).
    """

    rise: int
    fall: int
    is_healthy: bool = True
    against: int = 0
    """Results in a row that said otherwise."""

    @classmethod
    def at_first(cls, rise: int, fall: int, is_healthy: bool) -> Verdict:
        """Before the first check, which decides alone."""
        return cls(rise, fall, is_healthy, (fall if is_healthy else rise) - 1)

    def saw(self, success: bool) -> bool:
        """Take a result in. Has the verdict changed?"""
        if success == self.is_healthy:
            self.against = 0
            return False
        self.against += 1
        if self.against < (self.rise if success else self.fall):
            return False
        self.is_healthy, self.against = success, 0
        return True


class Prober(Daemon, ABC):
    """Probes the instances of one service from one host, by the rules above."""

    def __init__(self, cluster: Cluster, host: str, name: str, service: str, check: HealthCheck, probe: str) -> None:
        """`probe` is the name of its requests, of those that are not mere connections."""
        super().__init__(cluster, host, name)
        self.service, self.check, self.request = service, check, probe
        self.servers = cluster.instances_of(service)

    @abstractmethod
    def knows(self, server: str) -> bool:
        """Is it to be probed?"""

    def forgotten(self) -> None:
        """A server that is not known any more is in, if it should be known again."""

    @abstractmethod
    def changed(self, server: str) -> None:
        """A server is in or out now, and was not."""

    def _new(self) -> Verdict:
        """Of a server that is new to it."""
        falls_at_once = self.check.system.partition("@")[0] in FALLS_AT_ONCE
        return (Verdict.at_first if falls_at_once else Verdict)(self.check.rise, self.check.fall, is_healthy=True)

    def started(self) -> None:
        """Every server is in, and its first probe is due at its part of the interval."""
        rise, fall = self.check.rise, self.check.fall
        self.verdicts = {server: Verdict(rise, fall) if self.is_old else self._new() for server in self.servers}
        phase = self.uniform() if self.is_old else 0.0
        for number, server in enumerate(self.servers):
            part = (phase + number / len(self.servers)) % 1.0
            self.after(self.check.interval_s * part, self._probe, server)

    def _probe(self, server: str) -> None:
        if not self.knows(server):
            self.verdicts[server] = self._new()
            self.forgotten()
            self.after(self.check.interval_s, self._probe, server)
        elif self.check.endpoint is None:
            self._connect(server, lambda outcome: self._ended(server, outcome))
        else:
            self.issue(self.request, lambda outcome, _: self._ended(server, outcome), server)

    def _connect(self, server: str, then: Callable[[str], None]) -> None:
        """Open a connection and close it."""
        host, mail = self.cluster.hosts.find(server), self.cluster.messages
        incarnation, is_open = self._at.incarnation, True

        def end(outcome: str) -> None:
            nonlocal is_open
            if is_open:
                is_open = False
                then(outcome)

        def arrive() -> None:
            outcome = "ok" if host.up else "refused"
            mail.carry(host, self._at, HANDSHAKE_BYTES, lambda: come_back(outcome), lambda _: is_open)

        def come_back(outcome: str) -> None:
            self._at.when_running(lambda: end(outcome), incarnation)

        mail.carry(self._at, host, HANDSHAKE_BYTES, arrive, lambda _: is_open)
        self.after(self.check.timeout_s, end, "timeout")

    def _ended(self, server: str, outcome: str) -> None:
        if self.verdicts[server].saw(outcome == "ok"):
            self.changed(server)
        self.after(self._gap_s(server), self._probe, server)

    def _gap_s(self, server: str) -> float:
        """From the end of a probe to the beginning of the next."""
        if self.verdicts[server].against:
            return self.check.fast_interval_s
        return self.check.interval_s if self.is_in(server) else self.check.down_interval_s

    def is_in(self, server: str) -> bool:
        return self.verdicts[server].is_healthy


class Checker(Prober):
    """The part of one client that probes the instances of one service, and leaves out those that fail."""

    def __init__(self, cluster: Cluster, host: str, watch: Watch) -> None:
        super().__init__(cluster, host, f"{NAME}/{watch.service}", watch.service, watch.check, watch.probe)
        self.views = cluster.views_of(host, watch.service)

    def started(self) -> None:
        super().started()
        self._show()

    def knows(self, server: str) -> bool:
        return any(server in self.cluster.published(self.host, view) for view in self.views)

    def forgotten(self) -> None:
        self._show()

    def changed(self, server: str) -> None:
        self.cluster.record(NAME, "healthy" if self.is_in(server) else "unhealthy", server, self.host)
        self._show()

    def _show(self) -> None:
        out = [server for server in self.servers if not self.is_in(server)]
        for view in self.views:
            self.cluster.leave_out(self.host, view, out)
