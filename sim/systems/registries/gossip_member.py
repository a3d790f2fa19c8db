"""Gossiping members as processes on hosts: datagrams and streams over the simulated network, timers on their nodes; and
when they need not talk, because all agree."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from functools import cached_property
from math import inf
from typing import Any

import numpy as np

from sim.engine.cluster import Cluster
from sim.engine.daemons import Answer, Daemon
from sim.engine.hosts import Host
from sim.engine.timers import Timer
from sim.model.checks.events import MembershipState, ObserverRestarted
from sim.systems.protocols.swim import Beginning, Config, Member, Packet, Record
from sim.systems.protocols.swim.messages import Ack, Ping, PushPull, PushPullReply, StreamAck
from sim.systems.protocols.swim.roster import View

TCP_TIMEOUT_S = 10.0
"""memberlist 0.5, `DefaultLANConfig`."""
RETRY_JOIN_S = 30.0
"""Consul's `retry_interval`: who has found nobody tries again."""

TURNS_AHEAD = 128
"""How many turns of each member are looked at in advance, where latencies or losses are random."""
WORTH_S, SHORT_MOST = 10.0, 7
"""Looking ahead does not pay for a rest shorter than this. After each such rest in a row, the next look ahead comes
twice as late, up to 2^7 turns."""
HARMLESS = {Ping, Ack, PushPull, PushPullReply}
"""What members say to each other while all agree."""


class Pool:
    """Members that gossip with each other: one datacenter. At time 0 all know each other.

    Members are *quiet* while they have no news and no suspicions. While all running members are quiet and know exactly
    who runs, their messages change nothing. So they rest, each until its next odd turn (a message is lost or late, or
    the member has something to do), or until something disturbs the system.
    """

    def __init__(self, cluster: Cluster, name: str, names: Sequence[str], config: Config) -> None:
        self.name, self.names, self.config = name, tuple(names), config
        self.members: dict[str, GossipMember] = {}
        self.quiet: Counter[View] = Counter()
        """How many members are quiet, by what they believe."""
        self.resting: set[GossipMember] = set()
        self.under_way_s = inf
        """A turn that is answered in time is over after so long."""
        self._cluster = cluster
        self._running = 0
        self._looked_at = self._changes = -1
        self._calm_until_s = self._look_again_s = -inf
        self._short = 0

    @cached_property
    def shared(self) -> Beginning:
        return Beginning(self.names)

    @cached_property
    def _hosts(self) -> list[Host]:
        return [self._cluster.hosts.find(name) for name in self.names]

    def address(self, name: str) -> str:
        return f"{name}/{self.name}"

    def calm_until_s(self, view: View) -> float:
        """When, in simulated time, a message is next lost or late; infinite if never. In the past if not all members
        are quiet with this view."""
        calm, now_s = self._cluster.quiescence, self._cluster.env.now
        if not calm.may_skip:
            return -inf
        if self._looked_at != calm.wake_count:
            self._looked_at = calm.wake_count
            self._look()
        if not self.quiet[view] == view.alive == self._running:
            return -inf
        if now_s > self._calm_until_s and now_s >= self._look_again_s:
            self._look_ahead(now_s)
        return self._calm_until_s

    def _look(self) -> None:
        """Find out what a disturbance may have changed."""
        self._running = sum(host.is_running for host in self._hosts)
        self._calm_until_s = self._look_again_s = -inf
        mail = self._cluster.messages
        if self._changes != mail.network.changes:
            self._changes = mail.network.changes
            both_ways_s = 2.001 * mail.longest_s(self._hosts)  # by clocks that drift
            self.under_way_s = min(both_ways_s, self.config.probe_timeout_s)

    def _look_ahead(self, now_s: float) -> None:
        limit_s, interval_s = self.config.probe_timeout_s, self.config.probe_interval_s
        if self.under_way_s < limit_s:
            self._calm_until_s = inf
            return
        asked = np.array(list(self._questions()))
        asked = asked[asked[:, 0].argsort()]
        ways = asked[:, [1, 2, 1]].astype(np.int64)
        odd = self._cluster.messages.first_failed_tick(asked[:, 0], self._hosts, ways, asked[:, 3:], 0.999 * limit_s)
        odd_s = float(asked[odd, 0]) if odd < len(asked) else inf
        until_s = min(odd_s, now_s + (TURNS_AHEAD - 2) * interval_s)
        self._short = min(self._short + 1, SHORT_MOST) if until_s < now_s + WORTH_S else 0
        self._calm_until_s = -inf if self._short else until_s
        self._look_again_s = until_s + 2**self._short * interval_s

    def _questions(self) -> Iterator[tuple[float, int, int, int, int]]:
        """The questions that a rest leaves out: time, positions of asker and answerer, bytes of question and answer."""
        rows = {name: row for row, name in enumerate(self.names)}
        for row, host in enumerate(self._hosts):
            if host.is_running:
                for time_s, asked, there, back in self.members[host.name].questions(TURNS_AHEAD):
                    yield time_s, row, rows[asked], there, back


class GossipMember(Daemon):
    """`learned(record)` is told each change of what this member believes. After a restart it joins by `seeds`.
    `leaves`: says farewell when it is stopped, so that nobody takes it for dead (Consul's clients do, its servers do
    not: `leave_on_terminate`)."""

    def __init__(
        self,
        cluster: Cluster,
        host: str,
        pool: Pool,
        seeds: Sequence[str] = (),
        learned: Callable[[Record], None] | None = None,
        leaves: bool = True,
    ) -> None:
        super().__init__(cluster, host, pool.name)
        pool.members[host] = self
        self._pool, self._seeds, self._learned = pool, [seed for seed in seeds if seed != host], learned
        self._leaves = leaves
        self._member: Member | None = None
        self._timer: Timer | None = None
        self._armed_s = inf
        self._quiet_view: View | None = None
        """What it believes, while it is quiet."""
        self._is_old = False
        """Whether it has run before: then nobody is known until it has joined."""

    @property
    def member(self) -> Member:
        assert self._member is not None, f"{self.address} is down"
        return self._member

    def started(self) -> None:
        self._armed_s = inf
        pool, key = self._pool, int(self._key) + self._at.incarnation
        if self._is_old:
            self.cluster.observe(ObserverRestarted(self.now, pool.name, self.host))
            self._member = Member(self.host, self.clock_s, key, pool.config)
            self._join()
        else:
            self._is_old = True
            self._member = Member(self.host, self.clock_s, key, pool.config, pool.shared)
            self._observe(pool.shared.records[self.host])
        self._carry()

    def crashed(self) -> None:
        self._member = None
        self._tell_pool(None)

    def stopping(self) -> None:
        if not self._leaves:
            return
        self.member.leave(self.clock_s)
        self._carry()

    def received(self, sender: str, message: Any) -> None:
        if self in self._pool.resting and not HARMLESS.issuperset(map(type, message)):
            self.cluster.quiescence.wake_all()
        self.member.receive(sender.partition("/")[0], message, self.clock_s)
        self._carry()

    def asked(self, sender: str, message: Any, reply: Callable[[Any], None]) -> None:
        self.member.receive(sender.partition("/")[0], message, self.clock_s)
        self._carry(reply)

    def _join(self) -> None:
        if len(self.member.roster) == 1 and self._seeds:
            self.member.join(self._seeds, self.clock_s)
            self._carry()
            self.after(RETRY_JOIN_S, self._join)

    def _observe(self, record: Record) -> None:
        """For the safety checks."""
        if self.cluster.checks:
            state = MembershipState(
                self.now, self._pool.name, self.host, record.name, record.status, record.incarnation
            )
            self.cluster.observe(state)

    def _exchange(self, to: str, packet: Packet, size_bytes: float) -> None:
        def then(answer: Answer) -> None:
            if answer.outcome == "ok":
                self.received(to, answer.message)

        self.ask(self._pool.address(to), packet, then, TCP_TIMEOUT_S, size_bytes, size_bytes)

    def _wake(self) -> None:
        is_late = self.now > self._at.clock.time_s(self._armed_s)
        self._armed_s = inf
        if not is_late and self._rest():
            return
        if self._quiet_view is None and self._pool.resting:  # it may have something to tell
            self.cluster.quiescence.wake_all()
        self.member.wake(self.clock_s)
        self._carry()

    def _carry(self, reply: Callable[[Any], None] | None = None) -> None:
        """Sends what is to be sent, tells what was learned, and arms the timer for what is due next. Each exchange over
        a stream has a connection of its own: its answer goes back on it, by `reply`."""
        member = self.member
        if member.outbox:
            for to, packet, size_bytes, reliable in member.outbox:
                if not reliable:
                    self.send(self._pool.address(to), packet, size_bytes)
                elif reply is not None and isinstance(packet[0], (PushPullReply, StreamAck)):
                    reply(packet)
                else:
                    self._exchange(to, packet, size_bytes)
            member.outbox.clear()
        if member.changes:
            changes = member.changes[:]
            member.changes.clear()
            for record in changes:
                self._observe(record)
                if self._learned is not None:
                    self._learned(record)
        self._tell_pool(member.roster.view if member.is_quiet else None)
        if self not in self._pool.resting:
            self._arm()

    def _arm(self) -> None:
        due_s = self.member.due_s
        if due_s < self._armed_s:
            if self._timer is not None:
                self._timer.cancel()
            self._armed_s = due_s
            self._timer = self.at_clock(due_s, self._wake)

    # Rest

    def _tell_pool(self, view: View | None) -> None:
        if view != self._quiet_view:
            quiet = self._pool.quiet
            if self._quiet_view is not None:
                quiet[self._quiet_view] -= 1
            if view is not None:
                quiet[view] += 1
            self._quiet_view = view

    def _rest(self) -> bool:
        """Rest until the next odd turn. False: that turn is now."""
        if self._quiet_view is None:
            return False
        until_s = self._pool.calm_until_s(self._quiet_view)
        if until_s > self.now:
            until_s = min(until_s, self._at.clock.time_s(self.member.odd_s))
        if until_s <= self.now:
            return False
        calm = self.cluster.quiescence
        self._pool.resting.add(self)
        calm.skipped[self] = self._go_on
        self._timer = self._set_timer(until_s, calm.wake, (self,)) if until_s < inf else None
        return True

    def _go_on(self) -> None:
        """Live through the last turns, whose messages may still be under way."""
        self._pool.resting.remove(self)
        if self._timer is not None:
            self._timer.cancel()
        self.member.leave_out(self.clock_s - self._pool.under_way_s)
        self._armed_s = self.member.due_s
        self._timer = self._set_timer(self._at.clock.time_s(self._armed_s), self._wake, ())

    def questions(self, turns: int) -> Iterator[tuple[float, str, int, int]]:
        """As `Member.questions`, in simulated time."""
        for clock_s, name, there, back in self.member.questions(turns):
            yield self._at.clock.time_s(clock_s), name, there, back
