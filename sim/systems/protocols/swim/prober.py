"""SWIM's failure detector: a direct ping, indirect pings, then suspicion (SWIM §3.1; memberlist's `probeNode`, 0.5).

One probe runs at a time. One tick that fires meanwhile is buffered, as by Go's ticker, and starts the next probe
immediately afterwards. Lifeguard: the health score scales the probe's deadline, not the first timeout; relays that
cannot reach the target send a nack, and a missing nack counts against the prober's own health. With the LAN defaults a
nack leaves 0.5 s after the request, which is after the 1 s deadline of an unscaled probe, so nacks count from the
second failure on.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from sim.systems.protocols.swim.agenda import Entry, TimerQueue
from sim.systems.protocols.swim.beliefs import LocalHealthScore, MembershipTable
from sim.systems.protocols.swim.config import SwimConfig
from sim.systems.protocols.swim.messages import Ack, IndirectPing, Nack, Ping, Record, StreamAck, StreamPing, Suspect
from sim.systems.protocols.swim.roster import MemberList


@dataclass(eq=False, slots=True)
class ActiveProbe:
    """The state of the probe in progress."""

    sequence: int
    target: Record
    deadline_s: float
    timer: Entry
    nacks: int = 0
    nacks_expected: int = 0
    answered_by_stream: bool = False
    is_late: bool = False


@dataclass(eq=False, slots=True)
class SwimProber:
    name: str
    config: SwimConfig
    roster: MemberList
    beliefs: MembershipTable
    agenda: TimerQueue
    awareness: LocalHealthScore
    send: Callable[..., None]
    uniform: Callable[[], float]
    _probe: ActiveProbe | None = None
    _tick_waits: bool = False
    _sequence: int = 0
    _relayed: dict[int, tuple[str, int, Entry]] = field(default_factory=dict)

    @property
    def is_idle(self) -> bool:
        return self._probe is None

    @property
    def has_indirect_probe(self) -> bool:
        """Whether an indirect probe is in progress, either this member's own or one that it relays."""
        return bool(self._relayed) or (self._probe is not None and self._probe.is_late)

    def tick(self) -> None:
        if self._probe is None:
            self._begin_probe()
        else:
            self._tick_waits = True

    def _begin_probe(self) -> None:
        target = self._choose_target()
        if target is None:
            return
        now_s = self.agenda.now_s
        self._sequence += 1
        deadline_s = now_s + self.awareness.scale_timeout(self.config.probe_interval_s)
        timer = self.agenda.schedule_at(now_s + self.config.probe_timeout_s, self._probe_indirectly)
        self._probe = ActiveProbe(self._sequence, target, deadline_s, timer)
        ping = Ping(self._sequence, target.name)
        if target.status == "alive":
            self.send(target.name, (ping,))
        else:  # a suspect learns of it, so that it may refute (Lifeguard's buddy system)
            self.send(target.name, (ping, Suspect(target.name, target.incarnation, self.name)), gossip=False)

    def _choose_target(self) -> Record | None:
        name = self.roster.order.next()
        if name is None:
            self._begin_probe_round()
            name = self.roster.order.next()
        return None if name is None else self.roster.get(name)

    def _begin_probe_round(self) -> None:
        """Start a probe round, forgetting members that died or left long enough ago."""
        oldest_s = self.agenda.now_s - self.config.gossip_to_the_dead_s
        gone = [name for name, record in self.roster.departed.items() if record.changed_s < oldest_s]
        self.beliefs.forget(gone)

    def _probe_indirectly(self) -> None:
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
        probe.timer = self.agenda.schedule_at(probe.deadline_s, self._on_deadline)

    def _on_deadline(self) -> None:
        probe = self._probe
        assert probe is not None
        if probe.answered_by_stream:
            self.awareness.adjust_score(-1)
        else:
            self.awareness.adjust_score(max(0, probe.nacks_expected - probe.nacks) if probe.nacks_expected else 1)
            self.beliefs.handle_suspect(Suspect(probe.target.name, probe.target.incarnation, self.name))
        self._end_probe()

    def _end_probe(self) -> None:
        self._probe = None
        if self._tick_waits:
            self._tick_waits = False
            self._begin_probe()

    def on_ping(self, sender: str, ping: Ping) -> None:
        self.send(sender, (Ack(ping.sequence),))

    def on_indirect_ping(self, sender: str, request: IndirectPing) -> None:
        self._sequence += 1
        number = self._sequence

        def too_late() -> None:
            del self._relayed[number]
            self.send(sender, (Nack(request.sequence),))

        timer = self.agenda.schedule_at(self.agenda.now_s + self.config.probe_timeout_s, too_late)
        self._relayed[number] = (sender, request.sequence, timer)
        self.send(request.target, (Ping(number, request.target),))

    def on_ack(self, _: str, ack: Ack) -> None:
        probe = self._probe
        if probe is not None and probe.sequence == ack.sequence:
            self.agenda.cancel(probe.timer)
            self.awareness.adjust_score(-1)
            self._end_probe()
            return
        relayed = self._relayed.pop(ack.sequence, None)
        if relayed is not None:
            asker, sequence, timer = relayed
            self.agenda.cancel(timer)
            self.send(asker, (Ack(sequence),))

    def on_nack(self, _: str, nack: Nack) -> None:
        if self._probe is not None and self._probe.sequence == nack.sequence:
            self._probe.nacks += 1

    def on_stream_ping(self, sender: str, ping: StreamPing) -> None:
        self.send(sender, (StreamAck(ping.sequence),), reliable=True)

    def on_stream_ack(self, _: str, ack: StreamAck) -> None:
        if self._probe is not None and self._probe.sequence == ack.sequence:
            self._probe.answered_by_stream = True

    def message_handlers(self) -> dict[type, Callable[[str, Any], None]]:
        return {
            Ping: self.on_ping,
            IndirectPing: self.on_indirect_ping,
            Ack: self.on_ack,
            Nack: self.on_nack,
            StreamPing: self.on_stream_ping,
            StreamAck: self.on_stream_ack,
        }
