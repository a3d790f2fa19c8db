"""A member of a gossiping group: SWIM (Das, Gupta, Motivala, DSN 2002) with the extensions of memberlist 0.5 and
Lifeguard (Dadgar, Phillips, Currey 2018), as Serf and Consul run it.

A pure state machine. The owner tells it the time with each call, brings messages (`receive`) and wakes it when
`due_s` has come (`wake`); it leaves what is to be sent in `outbox` and what it learned in `changes`.

Absent: encryption, compression and metadata; the merging of two nodes with one name; `MaxStates` and queue-depth
limits. A stream's timeout does not hold up the next push-pull.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from functools import partial
from itertools import count
from math import inf
from typing import Any

import numpy as np

from sim.core.compiled.draws import draw, uniform
from sim.systems.protocols.swim.agenda import Agenda, Ticker
from sim.systems.protocols.swim.beliefs import Awareness, Beliefs
from sim.systems.protocols.swim.config import LAN, Config, spread_s
from sim.systems.protocols.swim.messages import (
    RECORD_BYTES,
    SIZES_BYTES,
    Ack,
    Alive,
    Broadcasts,
    Claim,
    Dead,
    Outgoing,
    Packet,
    Ping,
    PushPull,
    PushPullReply,
    Record,
    Suspect,
)
from sim.systems.protocols.swim.prober import Prober
from sim.systems.protocols.swim.roster import Beginning, Roster

ORDER, PUSH_PULL, RECONNECT = 1 << 60, 2 << 60, 3 << 60
"""Where the numbers of these draws begin. They are functions of the turn, so that turns can be left out."""
DRAWS_OF_A_TURN = 1 << 32
TURNS_AHEAD = 256
"""How many attempts to reconnect are looked at together."""


class Member:
    """`key`: of all that it draws. `shared`: the group that it knows at the start, itself among them; without one it is
    alone until it has joined (`join`)."""

    beliefs_class: type[Beliefs] = Beliefs

    def __init__(
        self, name: str, now_s: float, key: int, config: Config = LAN, shared: Beginning | None = None
    ) -> None:
        self.name, self.config = name, config
        self.outbox: list[Outgoing] = []
        self._key = key
        self._uniform = self._numbers(0)
        self._agenda = agenda = Agenda(now_s)
        self.roster = Roster(name, shared or Beginning(), key, ORDER, self._uniform)
        self.awareness = Awareness(config.awareness_max_multiplier)
        self.broadcasts = Broadcasts(config.retransmit_mult)
        self._beliefs = self.beliefs_class(name, config, self.roster, self.broadcasts, agenda, self.awareness)
        self.changes, self.failed = self._beliefs.changes, self._beliefs.failed
        """What it learned, which the owner clears; and Serf's failed members."""
        known = self.roster.get(name)
        if known is None:
            self._beliefs.announce()
        else:
            self._beliefs.incarnation = known.incarnation
        self._prober = Prober(
            name, config, self.roster, self._beliefs, agenda, self.awareness, self._send, self._uniform
        )
        self._probing = self._ticker(config.probe_interval_s, self._probe)
        self._gossiping = self._ticker(config.gossip_interval_s, self._gossip)
        self._exchanging = self._ticker(self._push_pull_interval_s, self._push_pull)
        self._reconnecting = self._ticker(config.reconnect_interval_s, self._reconnect)
        self._handlers: dict[type, Callable[[str, Any], None]] = {
            **self._prober.handlers(),
            Alive: lambda _, claim: self._beliefs.alive(claim),
            Suspect: lambda _, claim: self._beliefs.suspect(claim),
            Dead: lambda _, claim: self._beliefs.dead(claim),
            PushPull: self._exchange,
            PushPullReply: lambda _, reply: self._beliefs.merge(reply.records),
        }
        self._probing.plan()
        self._exchanging.plan()
        if config.reconnect_interval_s:
            self._reconnecting.plan()
        self._plan_gossip()

    def _numbers(self, first: int) -> Callable[[], float]:
        """Gives the next number of (0, 1) at each call."""
        return map(partial(draw, self._key), count(first)).__next__

    def _ticker(self, interval_s: float, act: Callable[[], None]) -> Ticker:
        return Ticker(self._agenda, self._agenda.now_s + self._phase() * interval_s, interval_s, act)

    def _phase(self) -> float:
        """Of a timer, as a part of its interval."""
        return self._uniform()

    @property
    def due_s(self) -> float:
        """When it wants to be woken; infinite if never."""
        return self._agenda.due_s

    @property
    def incarnation(self) -> int:
        return self._beliefs.incarnation

    def wake(self, now_s: float) -> None:
        self._agenda.run(now_s)
        self._plan_gossip()

    def receive(self, sender: str, packet: Packet, now_s: float) -> None:
        self._agenda.now_s = now_s
        for message in packet:
            self._handlers[type(message)](sender, message)
        self._plan_gossip()

    def join(self, seeds: Iterable[str], now_s: float) -> None:
        """Exchanges all with each of these; one that answers is enough."""
        self._agenda.now_s = now_s
        for seed in seeds:
            if seed != self.name:
                self._send_records(seed, PushPull(self.roster.records()))

    def leave(self, now_s: float) -> None:
        """Says farewell; then it does not refute its end any more."""
        self._agenda.now_s = now_s
        self._beliefs.leaving = True
        self._beliefs.dead(Dead(self.name, self.incarnation, self.name))
        self._plan_gossip()

    # Rest

    @property
    def is_quiet(self) -> bool:
        """This member has no news and no doubts. While all members are quiet, reach each other and have the same view,
        only the turns of `odd_s` change anything."""
        doubts = self._beliefs.suspicions or self.awareness.score or self._prober.needs_help
        return not (self.broadcasts or doubts) and self.roster.view.alive > 1

    def leave_out(self, until_s: float) -> None:
        """Go to the state of a time, as if all turns before it had been taken."""
        self._agenda.now_s = until_s
        self.roster.order.leave_out(self._probing.skip(until_s))
        self._exchanging.skip(until_s)
        if self.config.reconnect_interval_s:
            self._reconnecting.skip(until_s)

    @property
    def odd_s(self) -> float:
        """When this member next does something else than to probe: it forgets the dead, tries to reach a failed member,
        or adapts to the size of the group. Infinite if never; now, while it waits for an answer."""
        if not self._prober.is_idle:
            return self._agenda.now_s
        exchanges_s = forgets_s = reconnects_s = inf
        if self._exchanging.interval_s != self._push_pull_interval_s:
            exchanges_s = self._exchanging.time_s(self._exchanging.turn)
        if self.roster.departed:
            forgets_s = self._probing.time_s(self._probing.turn + self.roster.order.turns_left())
        if self.failed and self.config.reconnect_interval_s:
            turns = np.arange(self._reconnecting.turn, self._reconnecting.turn + TURNS_AHEAD)
            strikes = uniform(np.uint64(self._key), RECONNECT + turns * DRAWS_OF_A_TURN) <= self._failed_share
            reconnects_s = self._reconnecting.time_s(int(turns[strikes.argmax() if strikes.any() else -1]))
        return min(exchanges_s, forgets_s, reconnects_s)

    def questions(self, turns: int) -> Iterator[tuple[float, str, int, int]]:
        """The questions of a quiet member in its next `turns` turns of probing. Each has its time, the member that is
        asked, and the bytes of the question and of the answer."""
        probing, exchanging = self._probing, self._exchanging
        for turn, name in enumerate(self.roster.order.upcoming(turns), probing.turn):
            yield probing.time_s(turn), name, SIZES_BYTES[Ping], SIZES_BYTES[Ack]
        size_bytes = RECORD_BYTES * len(self.roster.records())
        for turn in count(exchanging.turn):
            if exchanging.time_s(turn) > probing.time_s(probing.turn + turns):
                break
            for name in self._partners(turn):
                yield exchanging.time_s(turn), name, size_bytes, size_bytes

    # What it does

    def _send(self, to: str, packet: Packet, gossip: bool = True, reliable: bool = False) -> None:
        """Sends; gossip rides along on a datagram, as far as there is room (SWIM §4.1)."""
        size_bytes = sum([SIZES_BYTES[type(message)] for message in packet])
        if gossip and not reliable and self.broadcasts:
            claims, used = self.broadcasts.take(self.config.udp_buffer_bytes - size_bytes, len(self.roster))
            packet, size_bytes = packet + claims, size_bytes + used
        self.outbox.append(Outgoing(to, packet, size_bytes, reliable))

    def _send_records(self, to: str, message: PushPull | PushPullReply) -> None:
        self.outbox.append(Outgoing(to, (message,), RECORD_BYTES * len(message.records), True))

    def _probe(self) -> None:
        self._probing.plan()
        self._prober.tick()

    def _plan_gossip(self) -> None:
        """A turn with nothing to say is not waited for."""
        if self.broadcasts:
            self._gossiping.plan()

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
        return spread_s(self.config.push_pull_interval_s, len(self.roster))

    def _push_pull(self) -> None:
        partners = self._partners(self._exchanging.turn - 1)
        self._exchanging.stretch(self._push_pull_interval_s)
        self._exchanging.plan()
        for name in partners:
            self._send_records(name, PushPull(self.roster.records()))

    def _partners(self, turn: int) -> list[str]:
        """The member with which this one exchanges all records in a turn. The list is empty if nobody else is alive."""
        numbers = self._numbers(PUSH_PULL + turn * DRAWS_OF_A_TURN)
        return self.roster.pick(1, lambda record: record.status == "alive" and record.name != self.name, numbers)

    def _exchange(self, sender: str, request: PushPull) -> None:
        self._send_records(sender, PushPullReply(self.roster.records()))
        self._beliefs.merge(request.records)

    def _reconnect(self) -> None:
        """Serf 0.10: with a probability of failed to alive members, joins one of the failed again."""
        numbers = self._numbers(RECONNECT + (self._reconnecting.turn - 1) * DRAWS_OF_A_TURN)
        self._reconnecting.plan()
        if self.failed and numbers() <= self._failed_share:
            name = list(self.failed)[int(numbers() * len(self.failed))]
            self._send_records(name, PushPull(self.roster.records()))

    @property
    def _failed_share(self) -> float:
        return len(self.failed) / max(1, len(self.roster) - len(self.roster.departed))
