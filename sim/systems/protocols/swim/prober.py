"""One member's probing: a ping, then others asked to ping, then a suspicion (SWIM §3.1; memberlist's `probeNode`, 0.5).

One probe at a time. A tick that comes meanwhile is remembered, once, as Go's ticker does: the next probe follows at
once. Lifeguard: the health score stretches the probe's time, not the first timeout; peers that could not reach the
target either say so, and silence of theirs is taken for one's own fault. With the LAN defaults a peer's no leaves it
0.5 s after the request, which is after the 1 s of an unstretched probe: it counts from the second failure on.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from sim.systems.protocols.swim.agenda import Agenda, Entry
from sim.systems.protocols.swim.beliefs import Awareness, Beliefs
from sim.systems.protocols.swim.config import Config
from sim.systems.protocols.swim.messages import Ack, IndirectPing, Nack, Ping, Record, StreamAck, StreamPing, Suspect
from sim.systems.protocols.swim.roster import Roster


@dataclass(eq=False, slots=True)
class Probe:
    """The one under way."""

    sequence: int
    target: Record
    deadline_s: float
    timer: Entry
    nacks: int = 0
    nacks_expected: int = 0
    answered_by_stream: bool = False
    is_late: bool = False


@dataclass(eq=False, slots=True)
class Prober:
    name: str
    config: Config
    roster: Roster
    beliefs: Beliefs
    agenda: Agenda
    awareness: Awareness
    send: Callable[..., None]
    uniform: Callable[[], float]
    _probe: Probe | None = None
    _tick_waits: bool = False
    _sequence: int = 0
    _relayed: dict[int, tuple[str, int, Entry]] = field(default_factory=dict)

    @property
    def is_idle(self) -> bool:
        return self._probe is None

    @property
    def needs_help(self) -> bool:
        """Or does somebody need it from this member?"""
        return bool(self._relayed) or (self._probe is not None and self._probe.is_late)

    def tick(self) -> None:
        if self._probe is None:
            self._begin()
        else:
            self._tick_waits = True

    def _begin(self) -> None:
        target = self._choose()
        if target is None:
            return
        now_s = self.agenda.now_s
        self._sequence += 1
        deadline_s = now_s + self.awareness.stretch(self.config.probe_interval_s)
        timer = self.agenda.at(now_s + self.config.probe_timeout_s, self._ask_others)
        self._probe = Probe(self._sequence, target, deadline_s, timer)
        ping = Ping(self._sequence, target.name)
        if target.status == "alive":
            self.send(target.name, (ping,))
        else:  # a suspect learns of it, so that it may refute (Lifeguard's buddy system)
            self.send(target.name, (ping, Suspect(target.name, target.incarnation, self.name)), gossip=False)

    def _choose(self) -> Record | None:
        name = self.roster.order.next()
        if name is None:
            self._begin_pass()
            name = self.roster.order.next()
        return None if name is None else self.roster.get(name)

    def _begin_pass(self) -> None:
        """Those who died or left long enough ago are forgotten between two passes."""
        oldest_s = self.agenda.now_s - self.config.gossip_to_the_dead_s
        gone = [name for name, record in self.roster.departed.items() if record.changed_s < oldest_s]
        self.beliefs.forget(gone)

    def _ask_others(self) -> None:
        probe = self._probe
        assert probe is not None
        others = self.roster.pick(
            self.config.indirect_checks,
            lambda record: record.status == "alive" and record.name not in (self.name, probe.target.name),
            self.uniform,
        )
        probe.is_late, probe.nacks_expected = True, len(others)
        for other in others:
            self.send(other, (IndirectPing(probe.sequence, probe.target.name),))
        self.send(probe.target.name, (StreamPing(probe.sequence),), reliable=True)
        probe.timer = self.agenda.at(probe.deadline_s, self._verdict)

    def _verdict(self) -> None:
        probe = self._probe
        assert probe is not None
        if probe.answered_by_stream:
            self.awareness.add(-1)
        else:
            self.awareness.add(max(0, probe.nacks_expected - probe.nacks) if probe.nacks_expected else 1)
            self.beliefs.suspect(Suspect(probe.target.name, probe.target.incarnation, self.name))
        self._end()

    def _end(self) -> None:
        self._probe = None
        if self._tick_waits:
            self._tick_waits = False
            self._begin()

    def pinged(self, sender: str, ping: Ping) -> None:
        self.send(sender, (Ack(ping.sequence),))

    def asked(self, sender: str, request: IndirectPing) -> None:
        self._sequence += 1
        number = self._sequence

        def too_late() -> None:
            del self._relayed[number]
            self.send(sender, (Nack(request.sequence),))

        timer = self.agenda.at(self.agenda.now_s + self.config.probe_timeout_s, too_late)
        self._relayed[number] = (sender, request.sequence, timer)
        self.send(request.target, (Ping(number, request.target),))

    def acknowledged(self, _: str, ack: Ack) -> None:
        probe = self._probe
        if probe is not None and probe.sequence == ack.sequence:
            self.agenda.cancel(probe.timer)
            self.awareness.add(-1)
            self._end()
            return
        relayed = self._relayed.pop(ack.sequence, None)
        if relayed is not None:
            asker, sequence, timer = relayed
            self.agenda.cancel(timer)
            self.send(asker, (Ack(sequence),))

    def denied(self, _: str, nack: Nack) -> None:
        if self._probe is not None and self._probe.sequence == nack.sequence:
            self._probe.nacks += 1

    def pinged_by_stream(self, sender: str, ping: StreamPing) -> None:
        self.send(sender, (StreamAck(ping.sequence),), reliable=True)

    def acknowledged_by_stream(self, _: str, ack: StreamAck) -> None:
        if self._probe is not None and self._probe.sequence == ack.sequence:
            self._probe.answered_by_stream = True

    def handlers(self) -> dict[type, Callable[[str, Any], None]]:
        return {
            Ping: self.pinged,
            IndirectPing: self.asked,
            Ack: self.acknowledged,
            Nack: self.denied,
            StreamPing: self.pinged_by_stream,
            StreamAck: self.acknowledged_by_stream,
        }
