"""Skip the messages of daemons with random timers while they agree, and everyone who is dead has been noticed.

The phase of a random timer after an hour cannot be computed without simulating that hour. Those phases are all that
changes in a steady period, and their distribution is known. So when a steady period ends, they are drawn anew, as at
the start of a run.

If messages are traced, the daemons send them all, and still draw their phases anew, so that results are the same.
"""

from abc import ABC, abstractmethod
from collections.abc import Sequence

from sim.engine.cluster import Cluster
from sim.engine.daemons import Daemon

SETTLE_S = 1.0
"""Time after a fault or a restart, in seconds, in which the resets of broken connections may still be in flight."""
MAX_ROUND_TRIP_S = 0.05
"""Longest round trip with which a steady period may begin: about a timer period, so few pings would be in flight."""
DRAWS_PER_STEADY_PERIOD = 1 << 32
"""How many of a daemon's random numbers are reserved for a steady period, whether it is simulated or skipped."""


class SteadyMember(Daemon, ABC):
    """A daemon whose periodic messages a `SteadyGroup` can skip."""

    @abstractmethod
    def stop_timer(self) -> None:
        """Stop the timer that sends the periodic messages."""

    def begin_steady_period(self, *, is_skipped: bool) -> None:
        self._before_steady = self._asked, self._drawn
        if is_skipped:
            self.stop_timer()

    def end_steady_period(self) -> None:
        """Stop the timer, and discard the requests and random numbers that depend on whether the period was skipped."""
        asked, drawn = self._before_steady
        self._withdraw_requests(asked)
        self._drawn = drawn + DRAWS_PER_STEADY_PERIOD
        self.stop_timer()


class SteadyGroup[Member: SteadyMember](ABC):
    """Daemons that begin and end steady periods together.

    They talk to each other and to the hosts `others`. They suspect a peer after `down_after_s`, and give up a request
    after `request_timeout_s` at most.
    """

    def __init__(
        self,
        cluster: Cluster,
        members: Sequence[Member],
        others: Sequence[str],
        down_after_s: float,
        request_timeout_s: float,
    ) -> None:
        self.cluster, self.members = cluster, members
        self._member_hosts = [cluster.hosts.find_host(member.host) for member in members]
        self._hosts = [*self._member_hosts, *map(cluster.hosts.find_host, others)]
        self._round_trip_s, self._request_timeout_s = min(MAX_ROUND_TRIP_S, down_after_s / 4.0), request_timeout_s
        self._steady: list[Member] = []
        """The members that are in a steady period."""
        self._next_check_s = SETTLE_S
        cluster.quiescence.listeners.append(self.end_steady_period)

    @abstractmethod
    def do_members_agree(self, live: Sequence[Member]) -> bool:
        """Return whether the live members have the same view, and it is true."""

    @abstractmethod
    def awaits_nothing(self, member: Member) -> bool:
        """Return whether a member waits only for the dead."""

    @abstractmethod
    def redraw(self, member: Member) -> None:
        """Give a member the state of a random moment in a steady period, and start its timer."""

    def begin_steady_period_if_possible(self) -> None:
        now_s = self.cluster.env.now
        if self._steady or now_s < self._next_check_s:
            return
        if not all(self.awaits_nothing(member) for member in self.members if member.is_up):
            return
        live = [member for member in self.members if member.is_up]
        if not self.do_members_agree(live) or not self._is_network_healthy():
            self._next_check_s = now_s + SETTLE_S
            return
        self._steady = live
        for member in live:
            member.begin_steady_period(is_skipped=self.cluster.quiescence.may_skip)

    def end_steady_period(self) -> None:
        """Resume the members. Call this before changing anything that they could notice."""
        loses_requests = not self.cluster.messages.network.is_constant or not all(one.node_up for one in self._hosts)
        settled_s = self.cluster.env.now + SETTLE_S + (self._request_timeout_s if loses_requests else 0.0)
        self._next_check_s = max(self._next_check_s, settled_s)
        steady, self._steady = self._steady, []
        for member in steady:
            member.end_steady_period()
            self.redraw(member)

    def _is_network_healthy(self) -> bool:
        """Return whether no host is paused, and every message between the live ones arrives soon.

        The members' own lost requests have timed out by now. Which of them are left depends on the skipping.
        """
        messages, hosts = self.cluster.messages, self._hosts
        late_routes = (lost.route for lost in messages.late if lost.route.sender not in self._member_hosts)
        if any(host.paused for host in hosts) or any(one.receiver in hosts and not one.is_cut for one in late_routes):
            return False
        return 2.0 * messages.max_latency_s(hosts) <= self._round_trip_s
