"""Graceful termination of a pod: `preStop`, SIGTERM, the grace period and SIGKILL.

Follows `killContainer` in `pkg/kubelet/kuberuntime` of Kubernetes 1.35. The pod leaves the endpoints concurrently. A
process that finishes its requests behaves like `Server.Shutdown` of Go 1.24's `net/http`: it stops listening, and polls
at growing intervals until it is idle.
"""

from collections.abc import Callable
from typing import TYPE_CHECKING

from sim.core.timer_names import timer_names
from sim.engine.clock import Process
from sim.engine.observed.journal import KILLED
from sim.model import Service
from sim.model.machines import Stop

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster

LEAST_GRACE_S = 2.0
"""Minimum seconds from SIGTERM to SIGKILL, however long the `preStop` hook took (`minimumGracePeriodInSeconds`)."""
FIRST_POLL_S, LONGEST_POLL_S = 0.001, 0.5
"""The first and the longest interval at which a server that is shutting down checks for unfinished requests (Go's
`shutdownPollIntervalMax`). The interval doubles in between."""
DEFAULT_STOP = Stop(on_sigterm="exit")
"""The termination rules of a service without a `stop` section, when a probe restarts it."""
Shutdown = Callable[[], Callable[[], bool]]
"""Starts what a process does after its last request, and returns a function that says whether that is over."""


class PodTerminator:
    """Terminates the instances of services with a `stop` section, hosted applications, and those that fail a probe."""

    def __init__(self, cluster: Cluster, restart: Callable[[str], None]) -> None:
        """Store the cluster and the `restart` callback, which kills an instance and starts it again after its
        back-off."""
        self._cluster, self._env, self._restart = cluster, cluster.env, restart
        self._runs = {
            i.name: runs for service in cluster.env.tables.model.services for runs, i in service.versioned_instances
        }
        self._stopping: dict[str, tuple[int, float]] = {}
        """For each instance, the last of its processes that was asked to stop."""
        self._shutdowns: dict[str, tuple[int, Shutdown]] = {}
        """For each instance, the last incarnation that has set a shutdown, with that shutdown."""

    def set_version(self, name: str, version: Service) -> None:
        self._runs[name] = version

    def version_of(self, name: str) -> Service:
        """Return the version of its service that an instance runs."""
        return self._runs[name]

    def has_stop_settings(self, name: str) -> bool:
        return self._runs[name].stop is not None or self._shutdown_of(name) is not None

    def set_shutdown(self, name: str, shutdown: Shutdown) -> None:
        """Declare that the current process of an instance handles SIGTERM, even without a `stop` section."""
        self._shutdowns[name] = self._cluster.hosts.find_host(name).incarnation, shutdown

    def _shutdown_of(self, name: str) -> Shutdown | None:
        incarnation, shutdown = self._shutdowns.get(name, (None, None))
        host = self._cluster.hosts.find_host(name)
        return shutdown if host.up and host.incarnation == incarnation else None

    def mark_stopping(self, name: str) -> None:
        """Mark the current process of an instance as terminating."""
        self._stopping[name] = self._process_id(name)

    def is_stopping(self, name: str) -> bool:
        return self._stopping.get(name) == self._process_id(name)

    def delete_pod(self, name: str, end: Callable[[], None]) -> None:
        """Remove an instance from its service's endpoints and stop it. The callback `end` must kill the process if it
        is still alive."""
        self._announce_termination(name)
        for daemon in self._cluster.hosts.find_host(name).daemons:
            if daemon.is_of_pod:
                daemon.stopping()
        self._env.process(self._run_termination(name, lambda _: end()))

    def restart(self, name: str) -> None:
        """Stop an instance's process and start a new one. If the process dies in the meantime, whatever killed it is
        responsible for the restart."""
        self._announce_termination(name)
        self._env.process(self._run_termination(name, lambda lives: self._replace_process(name) if lives else None))

    def _replace_process(self, name: str) -> None:
        self._restart(name)
        self._cluster.end_pauses(name)

    def _announce_termination(self, name: str) -> None:
        self.mark_stopping(name)
        self._cluster.quiescence.wake_all()
        self._cluster.record("truth", "stopping", name)

    def _process_id(self, name: str) -> tuple[int, float]:
        """Return an id of the current process of an instance."""
        return self._cluster.hosts.find_host(name).incarnation, self._cluster.starts.boot_start_time_s(name)

    def _run_termination(self, name: str, then: Callable[[bool], None]) -> Process:
        """Run the termination sequence, then call `then` with whether the process is still alive."""
        life, host, env = self._process_id(name), self._cluster.hosts.find_host(name), self._env
        rules = self._runs[name].stop or (Stop() if self._shutdown_of(name) else DEFAULT_STOP)
        row = env.tables.state["instance"][env.tables.instance_row[name]]
        hook_s = min(rules.pre_stop_s, rules.grace_s)
        kill_s = env.now + max(rules.grace_s, hook_s + LEAST_GRACE_S)

        def lives() -> bool:
            return self._process_id(name) == life and (host.up or self._cluster.starts.is_booting(name))

        def wait(is_over: Callable[[], bool], for_s: float = float("inf")) -> Process:
            poll_s, until_s = FIRST_POLL_S, min(env.now + for_s, kill_s)
            while lives() and not is_over() and until_s - env.now > 1e-9:
                yield env.timeout(min(poll_s, until_s - env.now))
                poll_s = min(2.0 * poll_s, LONGEST_POLL_S)

        yield from wait(lambda: False, hook_s)
        yield from wait(lambda: rules.on_sigterm != "ignore" and not host.paused)
        if lives() and host.is_running and rules.on_sigterm != "ignore":
            daemons = [daemon for daemon in host.daemons if not daemon.is_of_pod]
            self._cluster.signal_instance(name, daemons, closes_consumers=rules.on_sigterm == "finish")
            yield from wait(lambda: False, self._runs[name].drain_s)
            if lives() and rules.on_sigterm == "finish":
                row["closed"] = 1
                yield from wait(lambda: not row["in_system"] and not host.paused)
                if lives() and not row["in_system"] and (shutdown := self._shutdown_of(name)):
                    yield from wait(shutdown())
        if lives() and kill_s - env.now <= 1e-9:
            in_flight = str(int(row["in_system"]))
            self._cluster.record("kubelet", KILLED, name, in_flight, timed_by=timer_names(name, "stop.grace"))
        then(lives())
