"""Skip the pings, INFO requests and hello messages of Redis sentinels while they agree and everything is healthy.

A sentinel's timer has random periods, so the phase of its pings after an hour cannot be computed without simulating
that hour. Those phases are all that changes in a steady period, and they are uniformly distributed. So when a steady
period ends, they are drawn anew, as at the start of a run.

If messages are traced, the sentinels send them all, and still draw their phases anew, so that results are the same.
"""

from collections.abc import Sequence

from sim.engine.cluster import Cluster
from sim.systems.registries.redis.event_loop import MonitoredServer, draw_phases
from sim.systems.registries.redis.sentinel import Sentinel
from sim.systems.registries.redis.server import Info

SETTLE_S = 1.0
"""Time after a fault or a restart, in seconds, in which the resets of broken connections may still be in flight."""
MAX_ROUND_TRIP_S = 0.05
"""Longest round trip with which a steady period may begin: about a timer period, so few pings would be in flight."""


class SentinelGroup:
    """The sentinels of one primary. They begin and end steady periods together."""

    def __init__(self, cluster: Cluster, sentinels: Sequence[Sentinel]) -> None:
        self.cluster, self.sentinels = cluster, sentinels
        self.is_steady = False
        self._next_check_s = SETTLE_S
        for sentinel in sentinels:
            sentinel.after_tick = self.begin_steady_period_if_possible
            sentinel.before_manual_failover = self.end_steady_period
            cluster.hosts.find_host(sentinel.host).clock.before_jump.append(self.end_steady_period)
        cluster.quiescence.listeners.append(self.end_steady_period)

    def begin_steady_period_if_possible(self) -> None:
        now_s = self.cluster.env.now
        if self.is_steady or now_s < self._next_check_s:
            return
        if not self._is_network_healthy() or not self._do_sentinels_agree():
            self._next_check_s = now_s + SETTLE_S
        elif all(map(_awaits_nothing, self.sentinels)):
            self.is_steady = True
            for sentinel in self.sentinels:
                sentinel.begin_steady_period(is_skipped=self.cluster.quiescence.may_skip)

    def end_steady_period(self) -> None:
        """Resume the sentinels. Call this before changing anything that they could notice."""
        self._next_check_s = self.cluster.env.now + SETTLE_S
        if self.is_steady:
            self.is_steady = False
            for sentinel in self.sentinels:
                sentinel.end_steady_period()
                for instance in sentinel.watched.values():
                    instance.info = _current_info(instance)
                draw_phases(sentinel)

    def _is_network_healthy(self) -> bool:
        """Return whether all sentinels and servers run, and every message between them arrives soon."""
        settings, messages = self.sentinels[0].settings, self.cluster.messages
        hosts = [self.cluster.hosts.find_host(name) for name in (*settings.agents, *settings.hosts)]
        if not all(host.is_running for host in hosts) or any(lost.route.receiver in hosts for lost in messages.late):
            return False
        return 2.0 * messages.max_latency_s(hosts) <= min(MAX_ROUND_TRIP_S, settings.down_after_s / 4.0)

    def _do_sentinels_agree(self) -> bool:
        opinions = {(sentinel.primary, sentinel.epoch, sentinel.config_epoch) for sentinel in self.sentinels}
        return len(opinions) == 1 and all(map(_sees_no_problem, self.sentinels))


def _sees_no_problem(sentinel: Sentinel) -> bool:
    """Return whether all links answer, and every server has reported, and still has, the role that is expected."""
    if sentinel.is_alarmed or not all(link.is_responsive() for link in sentinel.links):
        return False
    return all(
        (info.is_primary, info.primary, info.link_down_ms) == (not instance.is_replica, sentinel.primary, 0)
        for instance in sentinel.watched.values()
        for info in (instance.info, _current_info(instance))
    )


def _awaits_nothing(sentinel: Sentinel) -> bool:
    return sentinel.is_idle and not any(link.pending or link.act_ping for link in sentinel.links)


def _current_info(instance: MonitoredServer) -> Info:
    """Return what a server would reply to INFO now."""
    replies: list[Info] = []
    instance.owner.cluster.daemon(instance.to).asked(instance.owner.address, "info", replies.append)
    return replies[0]
