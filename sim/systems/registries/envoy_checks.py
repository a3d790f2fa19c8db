"""Envoy's active health checks, as in health_checker_base_impl.cc at 040783c8.

- A server that the client discovers is unhealthy, and is checked at once. Its first result decides alone.
- `fall` network failures or timeouts in a row make a server unhealthy, and so does a single error response
  (`setUnhealthy`). `rise` successes in a row make it healthy (`handleSuccess`).
- The last result, and whether a change is pending, select one of four intervals (`interval`).
- If too few servers are healthy, the balancer uses them all (panic_threshold.rst in Envoy's documentation).

Checks that only connect to a healthy server run on a fixed schedule, so that they can be skipped while the system is
quiescent. Their period is the interval with the mean jitter, but without the round trip of a check. Those of
an unhealthy server are skipped too, unless they have jitter.

Not modelled: `no_traffic_interval`, retriable statuses and degraded servers. A server that the registry no longer lists
is removed at once, as with `ignore_health_on_host_removal`.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial

from sim.engine.cluster import Cluster
from sim.engine.control.timers import PeriodicTimer, Timer
from sim.engine.control.views import service_of_view
from sim.systems.registries.health_watch import HealthCheckTarget
from sim.systems.registries.probing import HANDSHAKE_BYTES, BalancerHealthChecker, HealthState

ERROR_RESPONSES = ("error", "shed")
"""The outcomes in which the server has answered with a status other than 200."""


@dataclass(slots=True, eq=False)
class CheckSession:
    """The checks of one server, for as long as the client knows it."""

    server: str
    timer: Timer | None = None
    is_checking: bool = False


class EnvoyHealthChecker(BalancerHealthChecker):
    """One Envoy's health checker for one service."""

    def __init__(self, cluster: Cluster, host: str, watch: HealthCheckTarget) -> None:
        super().__init__(cluster, host, watch)
        self.sessions: dict[str, CheckSession] = {}
        self._has_started = False
        for view in self.views:
            cluster._on_publish(host, view, self._follow_discovery)

    def started(self) -> None:
        self.sessions, self._has_started = {}, True
        self.verdicts = {server: self._initial_state() for server in self.servers}
        if self.is_old:
            phase = self.uniform()
            for server in filter(self.knows, self.servers):
                self.verdicts[server] = HealthState(self.check.rise, self.check.fall)
                self.sessions[server] = CheckSession(server)
                self._schedule_check(self.sessions[server], phase * self.check.interval_s)
        self._follow_discovery()

    def crashed(self) -> None:
        self._has_started = False

    def _initial_state(self) -> HealthState:
        return HealthState.initial_state(self.check.rise, self.check.fall, is_healthy=False)

    def _follow_discovery(self) -> None:
        """Start to check the servers that the client has discovered, and stop for those that it has lost."""
        if not self._has_started:
            return
        known = {server for view in self.views for server in self.cluster.published(self.host, view)}
        for server in self.servers:
            if server in known and server not in self.sessions:
                self.sessions[server] = CheckSession(server)
                self._schedule_check(self.sessions[server], 0.0)
            elif server not in known and server in self.sessions:
                self._cancel_timer(self.sessions[server])
                del self.sessions[server]
                self.verdicts[server] = self._initial_state()
        self._publish_ejections()

    # Checks

    def _start_check(self, session: CheckSession) -> None:
        if session.is_checking:  # the fixed schedule has overtaken a slow check, whose end sets the timer again
            self._cancel_timer(session)
            return
        session.is_checking = True
        if self.check.endpoint is None:
            self._connect(session.server, partial(self._end_check, session))
        else:
            self.issue(self.request, lambda outcome, _: self._end_check(session, outcome), session.server)

    def _end_check(self, session: CheckSession, outcome: str) -> None:
        if self.sessions.get(session.server) is not session:
            return
        session.is_checking = False
        state, has_passed = self.verdicts[session.server], outcome == "ok"
        if state.is_healthy and outcome in ERROR_RESPONSES:
            state.contrary_results = state.fall - 1
        if state.record_result(has_passed):
            self.changed(session.server, outcome)
        if not (has_passed and isinstance(session.timer, PeriodicTimer)):
            jitter_s = self.check.interval_jitter_s * self.uniform()
            self._schedule_check(session, self._interval_s(state, has_passed) + jitter_s)

    def _interval_s(self, state: HealthState, has_passed: bool) -> float:
        """Return the time from the end of a check to the next one, without jitter."""
        check, is_pending = self.check, state.contrary_results > 0
        if has_passed:
            return (is_pending and check.healthy_edge_interval_s) or check.interval_s
        return (is_pending and check.unhealthy_edge_interval_s) or check.down_interval_s

    # Timers

    def _schedule_check(self, session: CheckSession, delay_s: float) -> None:
        self._cancel_timer(session)
        state, start = self.verdicts[session.server], partial(self._start_check, session)
        if self.check.endpoint is None and state.is_healthy and not state.contrary_results:
            until = partial(self._next_needed_tick, session)
            session.timer = self.exchange(
                self._period_s, start, delay_s, until, lambda first, tick: max(first, tick - 1)
            )
        else:
            is_regular = not self.check.interval_jitter_s and delay_s == self.check.down_interval_s
            steps_s = self._idle_probe_steps_s(session.server) if is_regular else None
            session.timer = self.repeat_after(delay_s, start, steps_s)

    def _cancel_timer(self, session: CheckSession) -> None:
        if session.timer is not None:
            session.timer.cancel()
            session.timer = None

    @property
    def _period_s(self) -> float:
        return self.check.interval_s + self.check.interval_jitter_s / 2.0

    def _next_needed_tick(self, session: CheckSession, tick: int) -> float:
        """Return the first tick, from this one on, that cannot be skipped, because a check may fail or be slow."""
        server, timer = self.cluster.hosts.find_host(session.server), session.timer
        if not (server.is_running and isinstance(timer, PeriodicTimer)):
            return tick
        limit_s, ends = min(self.check.timeout_s, self._period_s) / 2.0, (self._at, server)
        failed = self.cluster.messages.next_failed_tick(tick - 1, timer.tick_time_s, ends, HANDSHAKE_BYTES, limit_s)
        return max(failed, tick)

    # The balancer's view

    def _publish_ejections(self) -> None:
        out = [server for server in self.servers if not self.is_in_rotation(server)]
        with_locality = self.cluster.env.tables.callees_with_locality.get(self.host, ())
        for view in self.views:
            has_own_panic = service_of_view(view) in with_locality
            is_ignored = not has_own_panic and self._panics(self.cluster.published(self.host, view))
            self.cluster.leave_out(self.host, view, () if is_ignored else out)

    def _panics(self, servers: Sequence[str]) -> bool:
        """Return whether too few servers are healthy. Reserve instances are a priority level of their own."""
        reserve = self.cluster.env.tables.reserve_instances
        levels = [[name for name in servers if (name in reserve) == is_reserve] for is_reserve in (False, True)]
        return all(sum(map(self.is_in_rotation, level)) < self.check.panic * len(level) for level in levels if level)
