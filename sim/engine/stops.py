"""The end of a pod: `preStop`, SIGTERM, the grace period and SIGKILL.

Kubernetes 1.35: `killContainer` in `pkg/kubelet/kuberuntime`. The pod is taken out of the endpoints while this goes on,
and neither waits for the other. A process that finishes its requests does so as `Server.Shutdown` of Go 1.24's
`net/http`: it stops listening, and looks more and more rarely whether it is idle.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from sim.engine.clock import Process
from sim.engine.observed.journal import KILLED
from sim.model.machines import Stop

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster

LEAST_GRACE_S = 2.0
"""From SIGTERM to SIGKILL, however long the hook took (`minimumGracePeriodInSeconds`)."""
FIRST_LOOK_S, LONGEST_LOOK_S = 0.001, 0.5
"""`shutdownPollIntervalMax`; the wait doubles until then."""
PLAIN = Stop(on_sigterm="exit")
"""Of a service that says nothing about it, when a probe restarts it."""


class Stops:
    """Ends the instances of services that say how (`stop`), and those that fail a probe."""

    def __init__(self, cluster: Cluster, restart: Callable[[str], None]) -> None:
        """`restart` kills an instance, and starts it again after its back-off."""
        self._cluster, self._env, self._restart = cluster, cluster.env, restart
        self._runs = {
            i.name: runs for service in cluster.env.tables.model.services for runs, i in service.versioned_instances
        }
        self._told: dict[str, tuple[int, float]] = {}
        """By instance, the last of its processes that was told to stop."""

    def has_rules(self, name: str) -> bool:
        return self._runs[name].stop is not None

    def note(self, name: str) -> None:
        """Somebody has told the present process of an instance to stop."""
        self._told[name] = self._life(name)

    def is_stopping(self, name: str) -> bool:
        return self._told.get(name) == self._life(name)

    def delete(self, name: str, end: Callable[[], None]) -> None:
        """Take an instance out of the endpoints, and stop it. `end` has to kill the process, if it has not died."""
        self._announce(name)
        for daemon in self._cluster.hosts.find(name).daemons:
            if daemon.is_of_pod:
                daemon.stopping()
        self._env.process(self._stop(name, lambda _: end()))

    def restart(self, name: str) -> None:
        """Stop the process of an instance, and start another. One that died meanwhile is left to whoever killed it."""
        self._announce(name)
        self._env.process(self._stop(name, lambda lives: self._replace(name) if lives else None))

    def _replace(self, name: str) -> None:
        self._restart(name)
        self._cluster.end_pauses(name)

    def _announce(self, name: str) -> None:
        self.note(name)
        self._cluster.quiescence.disturb()
        self._cluster.record("truth", "stopping", name)

    def _life(self, name: str) -> tuple[int, float]:
        """What tells one process of an instance from the next."""
        return self._cluster.hosts.find(name).incarnation, self._cluster.starts.began_s(name)

    def _stop(self, name: str, then: Callable[[bool], None]) -> Process:
        """`then` is told whether the process is still there."""
        life, host, env = self._life(name), self._cluster.hosts.find(name), self._env
        rules, row = self._runs[name].stop or PLAIN, env.tables.state["instance"][env.tables.instance_row[name]]
        hook_s = min(rules.pre_stop_s, rules.grace_s)
        kill_s = env.now + max(rules.grace_s, hook_s + LEAST_GRACE_S)

        def lives() -> bool:
            return self._life(name) == life and (host.up or self._cluster.starts.is_booting(name))

        def wait(is_over: Callable[[], bool], for_s: float = float("inf")) -> Process:
            look_s, until_s = FIRST_LOOK_S, min(env.now + for_s, kill_s)
            while lives() and not is_over() and until_s - env.now > 1e-9:
                yield env.timeout(min(look_s, until_s - env.now))
                look_s = min(2.0 * look_s, LONGEST_LOOK_S)

        yield from wait(lambda: False, hook_s)
        yield from wait(lambda: rules.on_sigterm != "ignore" and not host.paused)
        if lives() and host.is_running and rules.on_sigterm != "ignore":
            daemons = [daemon for daemon in host.daemons if not daemon.is_of_pod]
            self._cluster.signal_instance(name, daemons, closes_consumers=rules.on_sigterm == "finish")
            yield from wait(lambda: False, self._runs[name].drain_s)
            if lives() and rules.on_sigterm == "finish":
                row["closed"] = 1
                yield from wait(lambda: not row["in_system"] and not host.paused)
        if lives() and kill_s - env.now <= 1e-9:
            self._cluster.record("kubelet", KILLED, name, str(int(row["in_system"])))
        then(lives())
