"""A member of a gossiping group: SWIM (Das, Gupta, Motivala, DSN 2002) with the extensions of memberlist 0.5 and
Lifeguard (Dadgar, Phillips, Currey 2018), as Serf and Consul run it.

A pure state machine. The caller passes the time with each call, delivers messages (`receive`) and wakes it when
`due_s` has come (`wake`); it leaves outgoing packets in `outbox` and membership changes in `changes`.

Absent: encryption, compression and metadata; the merging of two nodes with one name; `MaxStates` and queue-depth
limits. A stream's timeout does not hold up the next push-pull.
"""

from collections.abc import Callable, Iterable, Iterator
from functools import partial
from itertools import count
from math import inf
from typing import Any

import numpy as np

from sim.core.compiled.draws import draw, uniform
from sim.systems.protocols.swim.agenda import SwimTicker, TimerQueue
from sim.systems.protocols.swim.beliefs import LocalHealthScore, MembershipTable
from sim.systems.protocols.swim.config import LAN, SwimConfig, scaled_interval_s
from sim.systems.protocols.swim.messages import (
    RECORD_BYTES,
    SIZES_BYTES,
    Ack,
    Alive,
    BroadcastQueue,
    Claim,
    Dead,
    Outgoing,
    Packet,
    Ping,
    PushPull,
    PushPullReply,
    Record,
    Suspect,
    UserEvent,
)
from sim.systems.protocols.swim.prober import SwimProber
from sim.systems.protocols.swim.roster import Beginning, MemberList

ORDER, PUSH_PULL, RECONNECT = 1 << 60, 2 << 60, 3 << 60
"""Offsets into a member's random stream for its probe order, push-pull partners and reconnect attempts. Each draw
depends only on the tick index, so that idle ticks can be skipped."""
DRAWS_PER_TICK = 1 << 32
LOOKAHEAD_TICKS = 256
"""Number of future ticks of the reconnect timer that are examined at once when searching for the next reconnect
attempt."""


class Member:
    """A SWIM member. `key` identifies its random stream.

    `shared` is its initial membership, including itself; without one, it is alone until it calls `join`.
    """

    beliefs_class: type[MembershipTable] = MembershipTable

    def __init__(
        self, name: str, now_s: float, key: int, config: SwimConfig = LAN, shared: Beginning | None = None
    ) -> None:
        self.name, self.config = name, config
        self.outbox: list[Outgoing] = []
        self.events: list[UserEvent] = []
        """The user events that this member has received for the first time; the caller clears them."""
        self.known_events: tuple[UserEvent, ...] = ()
        """All user events that it has received, sorted."""
        self._key = key
        self._uniform = self._random_stream(0)
        self._agenda = agenda = TimerQueue(now_s)
        self.roster = MemberList(name, shared or Beginning(), key, ORDER, self._uniform)
        self.awareness = LocalHealthScore(config.awareness_max_multiplier)
        self.broadcasts = BroadcastQueue(config.retransmit_mult)
        self._beliefs = self.beliefs_class(name, config, self.roster, self.broadcasts, agenda, self.awareness)
        self.changes, self.failed = self._beliefs.changes, self._beliefs.failed
        """The membership changes that this member has seen, which the caller clears, and the failed members that Serf
        tries to reconnect to."""
        known = self.roster.get(name)
        if known is None:
            self._beliefs.announce_alive()
        else:
            self._beliefs.incarnation = known.incarnation
        self._prober = SwimProber(
            name, config, self.roster, self._beliefs, agenda, self.awareness, self._send, self._uniform
        )
        self._probing = self._make_ticker(config.probe_interval_s, self._probe)
        self._gossiping = self._make_ticker(config.gossip_interval_s, self._gossip)
        self._exchanging = self._make_ticker(self._push_pull_interval_s, self._push_pull)
        self._reconnecting = self._make_ticker(config.reconnect_interval_s, self._reconnect)
        self._handlers: dict[type, Callable[[str, Any], None]] = {
            **self._prober.message_handlers(),
            Alive: lambda _, claim: self._beliefs.handle_alive(claim),
            Suspect: lambda _, claim: self._beliefs.handle_suspect(claim),
            Dead: lambda _, claim: self._beliefs.handle_dead(claim),
            UserEvent: lambda _, event: self._on_event(event),
            PushPull: self._on_push_pull,
            PushPullReply: lambda _, reply: self._merge(reply),
        }
        self._probing.schedule_next_tick()
        self._exchanging.schedule_next_tick()
        if config.reconnect_interval_s:
            self._reconnecting.schedule_next_tick()
        self._plan_gossip()

    def _random_stream(self, first: int) -> Callable[[], float]:
        """Return a function that yields successive uniform random numbers in (0, 1), from index `first`."""
        return map(partial(draw, self._key), count(first)).__next__

    def _make_ticker(self, interval_s: float, act: Callable[[], None]) -> SwimTicker:
        return SwimTicker(self._agenda, self._agenda.now_s + self._random_phase() * interval_s, interval_s, act)

    def _random_phase(self) -> float:
        """Return a random phase for a timer, as a fraction of its interval."""
        return self._uniform()

    @property
    def due_s(self) -> float:
        """Time at which `wake` must next be called; infinite if never."""
        return self._agenda.due_s

    @property
    def incarnation(self) -> int:
        return self._beliefs.incarnation

    def wake(self, now_s: float) -> None:
        self._agenda.run_due(now_s)
        self._plan_gossip()

    def receive(self, sender: str, packet: Packet, now_s: float) -> None:
        self._agenda.now_s = now_s
        for message in packet:
            self._handlers[type(message)](sender, message)
        self._plan_gossip()

    def join(self, seeds: Iterable[str], now_s: float) -> None:
        """Join the group by a push-pull with each seed; one reply is enough."""
        self._agenda.now_s = now_s
        for seed in seeds:
            if seed != self.name:
                self._send_records(seed, PushPull(self.roster.records(), self.known_events))

    def leave(self, now_s: float) -> None:
        """Broadcast that this member is leaving, and stop refuting reports of its death."""
        self._agenda.now_s = now_s
        self._beliefs.leaving = True
        self._beliefs.handle_dead(Dead(self.name, self.incarnation, self.name))
        self._plan_gossip()

    def broadcast_event(self, event: UserEvent, now_s: float) -> None:
        """Spread a user event by gossip. A member that misses it learns of it in a push-pull, as in Serf."""
        self._agenda.now_s = now_s
        self._on_event(event)
        self._plan_gossip()

    def _on_event(self, event: UserEvent) -> None:
        if self._learn_event(event):
            self.broadcasts.put(event)

    def _learn_event(self, event: UserEvent) -> bool:
        """Note a user event, and return whether it is new."""
        is_new = event not in self.known_events
        if is_new:
            self.known_events = tuple(sorted((*self.known_events, event)))
            self.events.append(event)
        return is_new

    # Fast-forwarding

    @property
    def is_quiet(self) -> bool:
        """Whether this member has no pending broadcasts, suspicions or late probes.

        While all members are quiet, connected and in agreement, only the tick at `next_change_s` changes any state.
        """
        doubts = self._beliefs.suspicions or self.awareness.score or self._prober.has_indirect_probe
        return not (self.broadcasts or doubts) and self.roster.view.alive > 1

    def fast_forward(self, until_s: float) -> None:
        """Advance to `until_s` as if all earlier ticks had run."""
        self._agenda.now_s = until_s
        self.roster.order.fast_forward(self._probing.skip_ticks(until_s))
        self._exchanging.skip_ticks(until_s)
        if self.config.reconnect_interval_s:
            self._reconnecting.skip_ticks(until_s)

    @property
    def next_change_s(self) -> float:
        """Time of this member's next action other than a routine probe; infinite if none, now if a reply is pending.

        Such actions are forgetting dead members, reconnecting to a failed one, and adapting to the group's size.
        """
        if not self._prober.is_idle:
            return self._agenda.now_s
        exchanges_s = forgets_s = reconnects_s = inf
        if self._exchanging.interval_s != self._push_pull_interval_s:
            exchanges_s = self._exchanging.time_s(self._exchanging.tick_index)
        if self.roster.departed:
            forgets_s = self._probing.time_s(self._probing.tick_index + self.roster.order.probes_left())
        if self.failed and self.config.reconnect_interval_s:
            ticks = self._reconnecting.tick_index + np.arange(LOOKAHEAD_TICKS, dtype=np.int64)
            reconnects = uniform(np.uint64(self._key), RECONNECT + ticks * DRAWS_PER_TICK) <= self._failed_member_ratio
            reconnects_s = self._reconnecting.time_s(int(ticks[reconnects.argmax() if reconnects.any() else -1]))
        return min(exchanges_s, forgets_s, reconnects_s)

    def upcoming_requests(self, ticks: int) -> Iterator[tuple[float, str, int, int]]:
        """Yield the requests that a quiet member sends during its next `ticks` probe ticks.

        Each is (time, recipient, request bytes, reply bytes).
        """
        probing, exchanging = self._probing, self._exchanging
        for tick, name in enumerate(self.roster.order.upcoming_targets(ticks), probing.tick_index):
            yield probing.time_s(tick), name, SIZES_BYTES[Ping], SIZES_BYTES[Ack]
        size_bytes = RECORD_BYTES * len(self.roster.records())
        for tick in count(exchanging.tick_index):
            if exchanging.time_s(tick) > probing.time_s(probing.tick_index + ticks):
                break
            for name in self._push_pull_partners(tick):
                yield exchanging.time_s(tick), name, size_bytes, size_bytes

    # Periodic actions

    def _send(self, to: str, packet: Packet, gossip: bool = True, reliable: bool = False) -> None:
        """Queue a packet, piggybacking as much gossip on a datagram as fits (SWIM §4.1)."""
        size_bytes = sum([SIZES_BYTES[type(message)] for message in packet])
        if gossip and not reliable and self.broadcasts:
            claims, used = self.broadcasts.take(self.config.udp_buffer_bytes - size_bytes, len(self.roster))
            packet, size_bytes = packet + claims, size_bytes + used
        self.outbox.append(Outgoing(to, packet, size_bytes, reliable))

    def _send_records(self, to: str, message: PushPull | PushPullReply) -> None:
        self.outbox.append(Outgoing(to, (message,), RECORD_BYTES * len(message.records), True))

    def _probe(self) -> None:
        self._probing.schedule_next_tick()
        self._prober.tick()

    def _plan_gossip(self) -> None:
        """Arm the gossip timer, but only if there is something to broadcast."""
        if self.broadcasts:
            self._gossiping.schedule_next_tick()

    def _gossip(self) -> None:
        recent_s = self._agenda.now_s - self.config.gossip_to_the_dead_s

        def wanted(record: Record) -> bool:
            if record.name == self.name or record.status == "left":
                return False
            return record.status != "dead" or record.changed_s >= recent_s

        for name in self.roster.pick(self.config.gossip_nodes, wanted, self._uniform):
            claims: tuple[Claim, ...]
            claims, used = self.broadcasts.take(self.config.udp_buffer_bytes, len(self.roster))
            if not claims:
                break
            self.outbox.append(Outgoing(name, claims, used, False))

    @property
    def _push_pull_interval_s(self) -> float:
        return scaled_interval_s(self.config.push_pull_interval_s, len(self.roster))

    def _push_pull(self) -> None:
        partners = self._push_pull_partners(self._exchanging.tick_index - 1)
        self._exchanging.set_interval(self._push_pull_interval_s)
        self._exchanging.schedule_next_tick()
        for name in partners:
            self._send_records(name, PushPull(self.roster.records(), self.known_events))

    def _push_pull_partners(self, tick: int) -> list[str]:
        """Return the push-pull partner for a tick, as a list that is empty if no other member is alive."""
        numbers = self._random_stream(PUSH_PULL + tick * DRAWS_PER_TICK)
        return self.roster.pick(1, lambda record: record.status == "alive" and record.name != self.name, numbers)

    def _on_push_pull(self, sender: str, request: PushPull) -> None:
        self._send_records(sender, PushPullReply(self.roster.records(), self.known_events))
        self._merge(request)

    def _merge(self, state: PushPull | PushPullReply) -> None:
        self._beliefs.merge(state.records)
        for event in state.events if state.events != self.known_events else ():
            self._learn_event(event)

    def _reconnect(self) -> None:
        """Try to rejoin a random failed member, with probability failed / alive members (Serf 0.10)."""
        numbers = self._random_stream(RECONNECT + (self._reconnecting.tick_index - 1) * DRAWS_PER_TICK)
        self._reconnecting.schedule_next_tick()
        if self.failed and numbers() <= self._failed_member_ratio:
            name = list(self.failed)[int(numbers() * len(self.failed))]
            self._send_records(name, PushPull(self.roster.records(), self.known_events))

    @property
    def _failed_member_ratio(self) -> float:
        return len(self.failed) / max(1, len(self.roster) - len(self.roster.departed))
