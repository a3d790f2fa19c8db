"""Consul's TTL checks: an instance reports to its node's agent, which marks it critical if no report arrives in time.

Source: Consul's `agent/checks/check.go` (`CheckTTL`: each report restarts the timer, and counts at once) and
`agent/agent.go` (`persistCheckState`, `loadCheckState`: a restarted agent restores a status that has not expired, and
starts a whole TTL). Consul leaves the reports to the application. Here a background task sends them, by default every
two thirds of the TTL, as Spring Cloud Consul does (`HeartbeatProperties`). It does not test the instance's endpoints.
"""

from collections.abc import Callable
from functools import partial
from math import inf
from typing import Any, NamedTuple

from sim.engine.control.timers import Timer
from sim.engine.daemons import MESSAGE_BYTES, Daemon, RpcResult
from sim.systems.registries.consul.agent import ConsulAgent, LocalInstance
from sim.systems.registries.consul.catalog import CatalogInstance, Status

REGISTRATION_S = 0.1
"""The time that a new process allows for its registration before it sends its first report."""
FIRST_REPORT_RETRY_S = 1.0
"""The delay before a new process repeats its first report, if the agent did not accept it."""
REPLAYED_REPORTS = 2
"""While the last skipped report is in flight, the one before it determines when the check expires."""


class PassCheck(NamedTuple):
    """An instance's report that it is healthy. The reply says whether the agent knows the instance."""

    instance: str


class TtlCheckAgent(ConsulAgent):
    """An agent that waits for the reports of its instances, instead of probing them."""

    @property
    def expiries_s(self) -> dict[str, float]:
        """The time at which the last report of each instance expires. It is kept on disk."""
        expiries_s: dict[str, float] = self.kept.setdefault("expiries", {})
        return expiries_s

    @property
    def ttl_s(self) -> float:
        assert self.settings.check_ttl_s is not None
        return self.settings.check_ttl_s

    def started(self) -> None:
        self._timers: dict[str, Timer] = {}
        self.suspended: set[str] = set()
        """The instances whose checks cannot expire, because the simulator is skipping their reports."""
        super().started()

    def _add_instance(self, entry: CatalogInstance, status: Status, in_sync: bool) -> None:
        left_s = self.expiries_s.get(entry.instance, -inf) - self.now
        super()._add_instance(entry, "passing" if left_s > 0.0 else "critical", in_sync)
        if left_s > 0.0:
            self._restart_timer(self.locals[entry.instance], left_s if self.is_old else self.ttl_s)

    def _withdraw_instance(self, instance: str, then: Callable[[], None] = lambda: None) -> None:
        self.expiries_s.pop(instance, None)
        super()._withdraw_instance(instance, then)

    def asked(self, sender: str, message: Any, reply: Callable[[Any], None]) -> None:
        if not isinstance(message, PassCheck):
            super().asked(sender, message, reply)
            return
        if (local := self.locals.get(message.instance)) is not None:
            self.expiries_s[message.instance] = self.now + self.ttl_s
            self._restart_timer(local, self.ttl_s)
            self._record_result(local, passes=True)
        reply(local is not None)

    def _restart_timer(self, local: LocalInstance, left_s: float) -> None:
        if (timer := self._timers.get(local.entry.instance)) is not None:
            timer.cancel()
        self._timers[local.entry.instance] = self.after(left_s, self._expire_check, local)

    def _expire_check(self, local: LocalInstance) -> None:
        if not local.is_gone and local.entry.instance not in self.suspended:
            self._record_result(local, passes=False)

    def _record_result(self, local: LocalInstance, passes: bool) -> None:
        if local.check.record_result(passes):
            self._on_health_change(local)


class TtlReporter(Daemon):
    """The background task of an instance that reports to its agent."""

    def __init__(self, agent: TtlCheckAgent, host: str) -> None:
        super().__init__(agent.cluster, host, f"{agent.settings.name}.heartbeat")
        self._agent, self._period_s = agent, agent.settings.report_interval_s
        self._first_report_s = self._period_s * self.uniform()
        if self.is_up:
            agent.expiries_s[host] = self._first_report_s - self._period_s + agent.ttl_s

    def started(self) -> None:
        self._accepted_s = -1.0
        """The send time of the last report that the agent accepted."""
        if self.is_old:
            self._schedule_reports(self._first_report_s)
        else:
            self.after(REGISTRATION_S, self._send_first_report)

    def _send_first_report(self) -> None:
        def then(result: RpcResult) -> None:
            if result.message is True:
                self._schedule_reports(self._period_s)
            else:
                self.after(FIRST_REPORT_RETRY_S, self._send_first_report)

        self.ask(self._agent.address, PassCheck(self.host), then, self._period_s)

    def _schedule_reports(self, first_s: float) -> None:
        self._reports = self.exchange(
            self._period_s, self._send_report, first_s, self._skippable_until, self._replay_start_tick
        )

    def _send_report(self) -> None:
        self.ask(self._agent.address, PassCheck(self.host), partial(self._on_reply, self.now), self._period_s)

    def _on_reply(self, sent_s: float, result: RpcResult) -> None:
        self._accepted_s = sent_s if result.message is True else -1.0

    def _skippable_until(self, tick: int) -> float:
        """Return the tick up to which reports can be skipped, because they would all arrive in time."""
        cluster = self.cluster
        if self._accepted_s <= cluster.quiescence.woken_s:
            return tick
        own, agent = stops = [cluster.hosts.find_host(host) for host in (self.host, self._agent.host)]
        slack_s = self._agent.ttl_s / agent.clock.rate - self._period_s / own.clock.rate
        limit_s = min(slack_s, self._period_s) / 2.0
        failed = cluster.messages.next_failed_tick(tick - 1, self._reports.tick_time_s, stops, MESSAGE_BYTES, limit_s)
        if failed > tick:
            self._agent.suspended.add(self.host)
        return max(failed, tick)

    def _replay_start_tick(self, first: int, tick: int) -> int:
        self._agent.suspended.discard(self.host)
        return max(first, tick - REPLAYED_REPORTS)
