"""Runs SWIM members as daemons on the simulated network, and fast-forwards them while they all agree."""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from functools import cached_property
from math import inf
from typing import Any

import numpy as np

from sim.engine.cluster import Cluster
from sim.engine.control.hosts import Host
from sim.engine.control.log_entries import State
from sim.engine.control.timers import Timer
from sim.engine.daemons import Daemon, RpcResult
from sim.model.checks.events import MembershipState, ObserverRestarted
from sim.systems.protocols.swim import Beginning, Member, Packet, Record, SwimConfig
from sim.systems.protocols.swim.messages import Ack, Ping, PushPull, PushPullReply, StreamAck, UserEvent
from sim.systems.protocols.swim.roster import MembershipDigest

TCP_TIMEOUT_S = 10.0
"""Timeout of a request over TCP, in seconds, from `DefaultLANConfig` of memberlist 0.5."""
RETRY_JOIN_S = 30.0
"""Consul's `retry_interval`: the delay before a failed join is retried."""

LOOKAHEAD_TICKS = 128
"""Number of future probe ticks per member that are checked for lost or late messages before idle gossip is skipped, if
latencies or losses are random."""
MIN_SKIP_S, MAX_BACKOFF_EXPONENT = 10.0, 7
"""Skipping idle gossip is not worth its lookahead for less than `MIN_SKIP_S` seconds. Each consecutive shorter skip
doubles the delay until the next lookahead, up to 2^7 ticks."""
STEADY_STATE_MESSAGES = {Ping, Ack, PushPull, PushPullReply}
"""Message types that members exchange while they all agree."""


class GossipPool:
    """The members that gossip with each other: one datacenter. At time 0 all know each other.

    A member is *quiet* while it has no broadcasts and no suspicions. While all running members are quiet and know
    exactly who is running, their messages change nothing. Each is then fast-forwarded until a message is lost or late,
    it has something else to do, or an event wakes the system.
    """

    def __init__(self, cluster: Cluster, name: str, names: Sequence[str], config: SwimConfig) -> None:
        self.name, self.names, self.config = name, tuple(names), config
        self.members: dict[str, GossipMember] = {}
        self.quiet: Counter[MembershipDigest] = Counter()
        """Number of members with no pending broadcasts or suspicions, by the digest of their membership list."""
        self.quiet_events: Counter[tuple[UserEvent, ...]] = Counter()
        """Number of the same members, by the user events that they know."""
        self.resting: set[GossipMember] = set()
        self.under_way_s = inf
        """Upper bound on the duration of a probe that is answered in time, in seconds."""
        self._cluster = cluster
        self._running = 0
        self._looked_at = self._changes = -1
        self._quiescent_until_s = self._look_again_s = -inf
        self._short = 0

    @cached_property
    def shared(self) -> Beginning:
        return Beginning(self.names)

    @cached_property
    def _hosts(self) -> list[Host]:
        return [self._cluster.hosts.find_host(name) for name in self.names]

    def address(self, name: str) -> str:
        return f"{name}/{self.name}"

    def quiescent_until_s(self, view: MembershipDigest) -> float:
        """Return the simulated time at which a message is next lost or late; infinite if never.

        The result is in the past unless all members are quiet and share `view`.
        """
        quiescence, now_s = self._cluster.quiescence, self._cluster.env.now
        if not quiescence.may_skip:
            return -inf
        if self._looked_at != quiescence.wake_count:
            self._looked_at = quiescence.wake_count
            self._refresh_cached_state()
        if not self.quiet[view] == view.alive == self._running:
            return -inf
        if self._running not in self.quiet_events.values():
            return -inf  # a push-pull has yet to deliver an event
        if now_s > self._quiescent_until_s and now_s >= self._look_again_s:
            self._look_ahead(now_s)
        return self._quiescent_until_s

    def _refresh_cached_state(self) -> None:
        """Recompute the pool's cached state, which a fault or topology change may have invalidated."""
        self._running = sum(host.is_running for host in self._hosts)
        self._quiescent_until_s = self._look_again_s = -inf
        messages = self._cluster.messages
        if self._changes != messages.network.changes:
            self._changes = messages.network.changes
            round_trip_s = 2.001 * messages.max_latency_s(self._hosts)  # margin for clock drift
            self.under_way_s = min(round_trip_s, self.config.probe_timeout_s)

    def _look_ahead(self, now_s: float) -> None:
        limit_s, interval_s = self.config.probe_timeout_s, self.config.probe_interval_s
        if self.under_way_s < limit_s:
            self._quiescent_until_s = inf
            return
        requests = np.array(list(self._upcoming_requests()))
        requests = requests[requests[:, 0].argsort()]
        routes = requests[:, [1, 2, 1]].astype(np.int64)
        failed = self._cluster.messages.first_failed_tick(
            requests[:, 0], self._hosts, routes, requests[:, 3:], 0.999 * limit_s
        )
        failure_s = float(requests[failed, 0]) if failed < len(requests) else inf
        until_s = min(failure_s, now_s + (LOOKAHEAD_TICKS - 2) * interval_s)
        self._short = min(self._short + 1, MAX_BACKOFF_EXPONENT) if until_s < now_s + MIN_SKIP_S else 0
        self._quiescent_until_s = -inf if self._short else until_s
        self._look_again_s = until_s + 2**self._short * interval_s

    def _upcoming_requests(self) -> Iterator[tuple[float, int, int, int, int]]:
        """Yield the requests that a fast-forward skips: (time, sender index, receiver index, request bytes, reply
        bytes)."""
        rows = {name: row for row, name in enumerate(self.names)}
        for row, host in enumerate(self._hosts):
            if host.is_running:
                for time_s, asked, request_bytes, reply_bytes in self.members[host.name].upcoming_requests(
                    LOOKAHEAD_TICKS
                ):
                    yield time_s, row, rows[asked], request_bytes, reply_bytes


class GossipMember(Daemon):
    """A daemon that runs one SWIM member and calls `learned(record)` for each membership change.

    After a restart it rejoins through `seeds`, and through the members of its snapshot (Serf 0.10, `handleRejoin`).
    With `leaves`, it announces a graceful stop so that it is not declared dead (Consul's clients do, its servers do
    not: `leave_on_terminate`), and clears the snapshot. `on_event` is called once for each user event.
    """

    def __init__(
        self,
        cluster: Cluster,
        host: str,
        pool: GossipPool,
        seeds: Sequence[str] = (),
        learned: Callable[[Record], None] | None = None,
        leaves: bool = True,
        on_event: Callable[[UserEvent], None] | None = None,
    ) -> None:
        super().__init__(cluster, host, pool.name)
        pool.members[host] = self
        self._pool, self._seeds, self._learned = pool, [seed for seed in seeds if seed != host], learned
        self._leaves, self._on_event = leaves, on_event
        self._member: Member | None = None
        self._timer: Timer | None = None
        self._armed_s = inf
        self._quiet_view: MembershipDigest | None = None
        """This member's membership digest while it has no broadcasts or suspicions (it is quiet), else None."""
        self._quiet_events: tuple[UserEvent, ...] = ()
        self._has_run_before = False
        """Whether this member has been started before; if so, it knows no members until it rejoins."""
        self._snapshot: set[str] = set()
        """The other members that were alive when it last ran. Serf keeps them on disk."""
        self._untried: list[str] = []
        """The members of the snapshot through which it may still rejoin. It is asking the first one."""
        self._has_left = False

    @property
    def member(self) -> Member:
        assert self._member is not None, f"{self.address} is down"
        return self._member

    def started(self) -> None:
        self._armed_s = inf
        pool, key = self._pool, int(self._key) + self._at.incarnation
        if self._has_run_before:
            self.cluster.observe(ObserverRestarted(self.now, pool.name, self.host))
            self._member = Member(self.host, self.clock_s, key, pool.config)
            self._join()
            random_ranks = {name: self.uniform() for name in sorted(self._snapshot)}
            self._untried = sorted(random_ranks, key=random_ranks.__getitem__)
            self._rejoin()
        else:
            self._has_run_before = True
            self._member = Member(self.host, self.clock_s, key, pool.config, pool.shared)
            self._report_membership_change(pool.shared.records[self.host])
        self._flush()

    def crashed(self) -> None:
        if self._member is not None:
            statuses = {record.name: record.status for record in self._member.roster.records()}
            known = (self._snapshot | statuses.keys()) - {self.host, *self._member.failed}
            alive = {name for name in known if statuses.get(name, "alive") in ("alive", "suspect")}
            self._snapshot = set() if self._has_left else alive
        self._member, self._has_left = None, False
        self._report_to_pool(None)

    def stopping(self) -> None:
        if not self._leaves:
            return
        self._has_left = True
        self.member.leave(self.clock_s)
        self._flush()

    def broadcast_event(self, event: UserEvent) -> None:
        self.cluster.quiescence.wake_all()
        self.member.broadcast_event(event, self.clock_s)
        self._flush()

    def received(self, sender: str, message: Any) -> None:
        if self in self._pool.resting and not STEADY_STATE_MESSAGES.issuperset(map(type, message)):
            self.cluster.quiescence.wake_all()
        self.member.receive(sender.partition("/")[0], message, self.clock_s)
        self._flush()

    def asked(self, sender: str, message: Any, reply: Callable[[Any], None]) -> None:
        self.member.receive(sender.partition("/")[0], message, self.clock_s)
        self._flush(reply)

    def _visible_state(self) -> State:
        records = self.member.roster.records()
        alive = sum(record.status == "alive" for record in records)
        labels = {"suspect": "suspects", "dead": "believes dead", "left": "knows to have left"}
        return {"believes alive": f"{alive} of {len(records)}"} | {
            label: tuple(record.name for record in records if record.status == status) or None
            for status, label in labels.items()
        }

    def _join(self) -> None:
        if len(self.member.roster) == 1 and self._seeds:
            self.member.join(self._seeds, self.clock_s)
            self._flush()
            self.after(RETRY_JOIN_S, self._join)

    def _rejoin(self) -> None:
        """Join through the next member of the snapshot. They are tried in turn until one answers."""
        self.member.join(self._untried[:1], self.clock_s)
        self._flush()

    def _report_membership_change(self, record: Record) -> None:
        """Report a membership change to the invariant checkers."""
        if self.cluster.checks:
            state = MembershipState(
                self.now, self._pool.name, self.host, record.name, record.status, record.incarnation
            )
            self.cluster.observe(state)

    def _send_push_pull(self, to: str, packet: Packet, size_bytes: float) -> None:
        def then(answer: RpcResult) -> None:
            if answer.outcome == "ok":
                self.received(to, answer.message)
            if self._untried[:1] == [to]:
                self._untried = [] if answer.outcome == "ok" else self._untried[1:]
                self._rejoin()

        self.ask(self._pool.address(to), packet, then, TCP_TIMEOUT_S, size_bytes, size_bytes)

    def _wake(self) -> None:
        is_late = self.now > self._at.clock.time_s(self._armed_s)
        self._armed_s = inf
        if not is_late and self._try_fast_forward():
            return
        if self._quiet_view is None and self._pool.resting:  # it may have something to broadcast
            self.cluster.quiescence.wake_all()
        self.member.wake(self.clock_s)
        self._flush()

    def _flush(self, reply: Callable[[Any], None] | None = None) -> None:
        """Send queued packets, report membership changes and arm the next timer.

        Each stream exchange has its own connection, on which `reply` sends the response.
        """
        member = self.member
        if member.outbox:
            for to, packet, size_bytes, reliable in member.outbox:
                if not reliable:
                    self.send(self._pool.address(to), packet, size_bytes)
                elif reply is not None and isinstance(packet[0], (PushPullReply, StreamAck)):
                    reply(packet)
                else:
                    self._send_push_pull(to, packet, size_bytes)
            member.outbox.clear()
        if member.changes:
            changes = member.changes[:]
            member.changes.clear()
            for record in changes:
                self._report_membership_change(record)
                if self._learned is not None:
                    self._learned(record)
        while member.events:
            event = member.events.pop(0)
            if self._on_event is not None:
                self._on_event(event)
        self._report_to_pool(member.roster.view if member.is_quiet else None)
        if self not in self._pool.resting:
            self._arm_timer()

    def _arm_timer(self) -> None:
        due_s = self.member.due_s
        if due_s < self._armed_s:
            if self._timer is not None:
                self._timer.cancel()
            self._armed_s = due_s
            self._timer = self.at_clock(due_s, self._wake)

    # Fast-forwarding

    def _report_to_pool(self, view: MembershipDigest | None) -> None:
        events = () if view is None else self.member.known_events
        if view != self._quiet_view or events is not self._quiet_events:
            pool = self._pool
            if self._quiet_view is not None:
                pool.quiet[self._quiet_view] -= 1
                pool.quiet_events[self._quiet_events] -= 1
            if view is not None:
                pool.quiet[view] += 1
                pool.quiet_events[events] += 1
            self._quiet_view, self._quiet_events = view, events

    def _try_fast_forward(self) -> bool:
        """Skip this member's idle gossip up to the next timer tick that can change any state. Return False if that is
        the current tick."""
        if self._quiet_view is None:
            return False
        until_s = self._pool.quiescent_until_s(self._quiet_view)
        if until_s > self.now:
            until_s = min(until_s, self._at.clock.time_s(self.member.next_change_s))
        if until_s <= self.now:
            return False
        quiescence = self.cluster.quiescence
        self._pool.resting.add(self)
        quiescence.skipped[self] = self._end_fast_forward
        self._timer = self._set_timer(until_s, quiescence.wake, (self,)) if until_s < inf else None
        return True

    def _end_fast_forward(self) -> None:
        """Stop skipping idle gossip, and replay the last skipped timer ticks, whose messages may still be in flight."""
        self._pool.resting.remove(self)
        if self._timer is not None:
            self._timer.cancel()
        self.member.fast_forward(self.clock_s - self._pool.under_way_s)
        self._armed_s = self.member.due_s
        self._timer = self._set_timer(self._at.clock.time_s(self._armed_s), self._wake, ())

    def upcoming_requests(self, turns: int) -> Iterator[tuple[float, str, int, int]]:
        """Yield `Member.upcoming_requests`, converted to simulated time."""
        for clock_s, name, request_bytes, reply_bytes in self.member.upcoming_requests(turns):
            yield self._at.clock.time_s(clock_s), name, request_bytes, reply_bytes
