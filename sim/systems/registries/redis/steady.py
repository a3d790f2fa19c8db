"""Skip the pings, INFO requests and hello messages of Redis sentinels while they agree and the primary is healthy.

Replicas and sentinels may be dead. `sim.systems.registries.redis.steady_groups` has the method.
"""

from collections.abc import Sequence

from sim.engine.cluster import Cluster
from sim.systems.registries.redis.event_loop import COMMAND_TIMEOUT_S, MonitoredServer, draw_phases
from sim.systems.registries.redis.sentinel import Sentinel
from sim.systems.registries.redis.server import Info
from sim.systems.registries.redis.steady_groups import SteadyGroup


class SentinelGroup(SteadyGroup[Sentinel]):
    """The sentinels of one primary."""

    def __init__(self, cluster: Cluster, sentinels: Sequence[Sentinel]) -> None:
        settings = sentinels[0].settings
        super().__init__(cluster, sentinels, settings.hosts, settings.down_after_s, COMMAND_TIMEOUT_S)
        for sentinel in sentinels:
            sentinel.after_tick = self.begin_steady_period_if_possible
            sentinel.before_manual_failover = self.end_steady_period
            cluster.hosts.find_host(sentinel.host).clock.before_jump.append(self.end_steady_period)

    def do_members_agree(self, live: Sequence[Sentinel]) -> bool:
        opinions = {(sentinel.primary, sentinel.epoch, sentinel.config_epoch) for sentinel in live}
        return len(opinions) == 1 and all(map(_sees_no_problem, live))

    def awaits_nothing(self, member: Sentinel) -> bool:
        return member.is_idle and all(
            not (link.pending or link.act_ping) if link.peer.up else link.act_ping for link in member.links
        )

    def redraw(self, member: Sentinel) -> None:
        for instance in member.watched.values():
            if instance.peer.up:
                instance.info = _current_info(instance)
        draw_phases(member)


def _sees_no_problem(sentinel: Sentinel) -> bool:
    """Return whether the links to all live processes answer, exactly the dead servers count as down, and every live
    server has reported, and still has, the role that is expected."""
    if sentinel.is_alarmed or not all(link.is_responsive() == link.peer.up for link in sentinel.links):
        return False
    if any(instance.is_down == instance.peer.up for instance in sentinel.watched.values()):
        return False
    return all(
        (info.is_primary, info.primary, info.link_down_ms) == (not instance.is_replica, sentinel.primary, 0)
        for instance in sentinel.watched.values()
        if instance.peer.up
        for info in (instance.info, _current_info(instance))
    )


def _current_info(instance: MonitoredServer) -> Info:
    """Return what a server would reply to INFO now."""
    replies: list[Info] = []
    instance.owner.cluster.daemon(instance.to).asked(instance.owner.address, "info", replies.append)
    return replies[0]
