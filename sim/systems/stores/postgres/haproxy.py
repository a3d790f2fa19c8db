"""Primary and replica discovery: an HAProxy on each client's host polls every Patroni for its server's role.

Follows Patroni's extras/confd/templates/haproxy.tmpl: `option httpchk`, `inter 3s fall 3 rise 2 on-marked-down
shutdown-sessions`. When a health check marks a server down, all open calls to it end as `reset`. A client that wants a
replica gets the primary if there is none, as with libpq's `target_session_attrs=prefer-standby` (PostgreSQL 17, section
32.1.2). A client that wants the nearest server accepts either role, and uses the healthy servers of the nearest region
that has any. The next check begins an interval after the last one has ended, so a silent server, whose checks time out,
is marked down twice as late as one that refuses them.

Departure from the real system: the proxy adds no network hop.
"""

from functools import cached_property, partial
from math import inf
from typing import TYPE_CHECKING, Any

from sim.core.timer_names import timer_names
from sim.engine.cluster import Cluster
from sim.engine.control.regions import in_nearest_region
from sim.engine.control.timers import SkippablePeriodicRequest
from sim.engine.daemons import Daemon, Outcome, RpcResult
from sim.model.services import NEAREST_ROLE
from sim.systems.registries.probing import HealthState

if TYPE_CHECKING:
    from sim.systems.stores.postgres import Postgres


INTERVAL_S, FALL, RISE = 3.0, 3, 2
CHECK_INTERVAL, CHECK_FALL, CHECK_RISE = "inter", "fall", "rise"


class Haproxy(Daemon):
    """One client's list of the database servers that have a role. An empty role means the primary."""

    def __init__(self, cluster: Cluster, host: str, settings: Postgres, role: str) -> None:
        self.view = f"{settings.name}/{role}" if role else settings.name
        super().__init__(cluster, host, f"{self.view}/haproxy")
        self._store, self.servers, self.wants_primary = settings.name, settings.hosts, not role
        self._wants_nearest = role == NEAREST_ROLE
        self.primary = settings.hosts[0]
        """The server that most recently reported itself as primary."""
        self._timers: list[SkippablePeriodicRequest] = []

    @cached_property
    def _members(self) -> dict[str, Any]:
        """The Patroni process of each server. Only the skipping of checks reads their state directly."""
        return {server: self.cluster.daemon(f"{server}/patroni") for server in self.servers}

    def started(self) -> None:
        """Start the health checks. The proxy is older than its client's process, so it already knows the roles."""
        if self.is_old:
            primary = self.servers[0]
            self.verdicts = {s: HealthState(RISE, FALL, self._accepts(s == primary)) for s in self.servers}
        else:
            roles = {server: member.is_primary for server, member in self._members.items() if member.is_up}
            self.primary = next((server for server in roles if roles[server]), self.primary)
            self.verdicts = {
                server: HealthState.initial_state(
                    RISE, FALL, is_healthy=server in roles and self._accepts(roles[server])
                )
                for server in self.servers
            }
        self._publish()
        self._pauses_until_s = dict.fromkeys(self.servers, -inf)
        """For each server, the time before which no check begins: infinite while one is unanswered."""
        self._checked_s = dict.fromkeys(self.servers, -inf)
        self._timers = []
        for server in self.servers:
            check, changes_nothing = partial(self._check, server), partial(self._changes_nothing, server)
            first_s = INTERVAL_S * self.uniform()
            self._timers.append(
                self.poll(INTERVAL_S, check, first_s, server, INTERVAL_S, changes_nothing, ticks_per_timeout=2)
            )

    def _accepts(self, is_primary: bool) -> bool:
        """Return whether a server that responds with this role passes the check."""
        return self._wants_nearest or is_primary == self.wants_primary

    def resume_checks(self) -> None:
        """Stop skipping health checks, because a server's role, or the known primary, is about to change."""
        for timer in self._timers:
            self.cluster.quiescence.wake(timer)

    def _changes_nothing(self, server: str, outcome: Outcome) -> bool:
        """Return whether a server's check has just begun, and would change nothing with this outcome."""
        verdict, is_primary = self.verdicts[server], self._members[server].is_primary
        passes = outcome == "ok" and self._accepts(is_primary)
        names_new_primary = outcome == "ok" and is_primary and server != self.primary
        is_known = verdict.is_healthy == passes and not verdict.contrary_results and not names_new_primary
        return is_known and self._checked_s[server] == self.now

    def _check(self, server: str) -> None:
        if self.clock_s < self._pauses_until_s[server]:
            return
        self._pauses_until_s[server], self._checked_s[server] = inf, self.now
        self.ask(f"{server}/patroni", "status", lambda answer: self._on_check_result(server, answer), INTERVAL_S)

    def _on_check_result(self, server: str, answer: RpcResult) -> None:
        # A timeout ends on a tick of the timer, so the interval after it ends on the following tick.
        self._pauses_until_s[server] = self.clock_s + INTERVAL_S / 2.0 if answer.outcome == "timeout" else -inf
        is_new = answer.outcome == "ok" and answer.message.is_primary and server != self.primary
        if is_new:
            self.resume_checks()
            self.primary = server
            self._publish()
        if self.verdicts[server].record_result(answer.outcome == "ok" and self._accepts(answer.message.is_primary)):
            self._publish(CHECK_INTERVAL, CHECK_RISE if self.verdicts[server].is_healthy else CHECK_FALL)
            if not self.verdicts[server].is_healthy:
                self.cluster.cut_sessions(self.host, self.view, server)

    def _publish(self, *constants: str) -> None:
        healthy = [server for server, verdict in self.verdicts.items() if verdict.is_healthy]
        if self._wants_nearest:
            network = self.cluster.env.tables.model.network
            healthy = in_nearest_region(self.cluster.hosts, network, self.host, healthy)
        others = [] if self.wants_primary else [self.primary]
        self.cluster.publish(self.host, self.view, healthy or others, timed_by=timer_names(self._store, *constants))
