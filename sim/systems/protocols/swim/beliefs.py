"""SWIM's membership state: how alive, suspect and dead messages change it (SWIM §4.2; memberlist's `state.go`, 0.5).

A message with a lower incarnation than the known one is stale. At equal incarnations suspect overrides alive, and dead
overrides both; only the member itself raises its incarnation, to refute. So a dead member can return only with a higher
incarnation, as long as its death is remembered (`gossip_to_the_dead_s`, plus the rest of a probe round).
"""

from collections.abc import Callable, Collection, Iterable

from sim.systems.protocols.swim.agenda import TimerQueue
from sim.systems.protocols.swim.config import SwimConfig, suspicion_timeout_s, suspicion_total_s
from sim.systems.protocols.swim.messages import Alive, BroadcastQueue, Dead, Record, Suspect
from sim.systems.protocols.swim.roster import MemberList


class Suspicion:
    """The timer after which a suspected member is declared dead. Independent confirmations shorten it (Lifeguard;
    memberlist's `suspicion.go`, 0.5)."""

    def __init__(
        self, agenda: TimerQueue, first: str, wanted: int, min_s: float, max_s: float, expired: Callable[[], None]
    ) -> None:
        self._agenda, self._expired = agenda, expired
        self._wanted, self._min_s, self._max_s = wanted, min_s, max_s
        self._from = {first}
        self._started_s = agenda.now_s
        self._entry = agenda.schedule_at(self.due_s, expired)

    @property
    def confirmations(self) -> int:
        return len(self._from) - 1

    @property
    def due_s(self) -> float:
        total_s = suspicion_total_s(self.confirmations, self._wanted, self._min_s, self._max_s)
        return self._started_s + total_s

    def confirm(self, by: str) -> bool:
        """Count another member's suspicion as a confirmation. Return whether it was new."""
        if self.confirmations >= self._wanted or by in self._from:
            return False
        self._from.add(by)
        self._agenda.cancel(self._entry)
        self._entry = self._agenda.schedule_at(max(self.due_s, self._agenda.now_s), self._expired)
        return True

    def cancel(self) -> None:
        self._agenda.cancel(self._entry)


class LocalHealthScore:
    """Lifeguard's local health score: 0 is healthy; timeouts are multiplied by the score plus 1."""

    def __init__(self, max_multiplier: int) -> None:
        self._worst = max_multiplier - 1
        self.score = 0

    def adjust_score(self, delta: int) -> None:
        self.score = min(self._worst, max(0, self.score + delta))

    def scale_timeout(self, timeout_s: float) -> float:
        return timeout_s * (self.score + 1)


class MembershipTable:
    def __init__(
        self,
        name: str,
        config: SwimConfig,
        roster: MemberList,
        broadcasts: BroadcastQueue,
        agenda: TimerQueue,
        awareness: LocalHealthScore,
    ) -> None:
        self.name = name
        self.incarnation = 0
        self.leaving = False
        self.changes: list[Record] = []
        """State changes of all members, including this one, in order; the caller consumes them."""
        self.failed: dict[str, Record] = {}
        """Members that died and have not returned, even if memberlist forgot them; Serf tries to reconnect to these."""
        self._config, self._roster, self._broadcasts = config, roster, broadcasts
        self._agenda, self._awareness = agenda, awareness
        self.suspicions: dict[str, Suspicion] = {}

    def announce_alive(self) -> None:
        """Broadcast that this member is alive, with its next incarnation."""
        self.incarnation += 1
        self._set_record(Record(self.name, self.incarnation, "alive", self._agenda.now_s))
        self._broadcasts.put(Alive(self.name, self.incarnation))

    def forget(self, names: Collection[str]) -> None:
        """Remove the named dead or departed members from the membership list."""
        for name in names:
            record = self._roster.get(name)
            assert record is not None and record.status in ("dead", "left"), f"{name} is {record}"
            self.changes.append(record._replace(status="forgotten"))
        self._roster.forget(names)

    def handle_alive(self, claim: Alive) -> None:
        node, incarnation = claim
        if node == self.name:
            if incarnation > self.incarnation and not self.leaving:
                self._refute(incarnation)
            return
        before = self._roster.get(node)
        if incarnation <= (before.incarnation if before is not None else 0):
            return
        self._end_suspicion(node)
        self._broadcasts.put(claim)
        since_s = before.changed_s if before is not None and before.status == "alive" else self._agenda.now_s
        self._set_record(Record(node, incarnation, "alive", since_s))

    def handle_suspect(self, claim: Suspect) -> None:
        node, incarnation, by = claim
        before = self._roster.get(node)
        if before is None or incarnation < before.incarnation:
            return
        suspicion = self.suspicions.get(node)
        if suspicion is not None:
            if suspicion.confirm(by):
                self._broadcasts.put(claim)
            return
        if before.status != "alive":
            return
        if node == self.name:
            self._refute(incarnation)
            return
        self._broadcasts.put(claim)
        self._set_record(Record(node, incarnation, "suspect", self._agenda.now_s))
        self.suspicions[node] = self._begin_suspicion(claim)

    def handle_dead(self, claim: Dead) -> None:
        node, incarnation, by = claim
        before = self._roster.get(node)
        if before is None or incarnation < before.incarnation:
            return
        self._end_suspicion(node)
        if before.status in ("dead", "left"):
            return
        if node == self.name and not self.leaving:
            self._refute(incarnation)
            return
        self._broadcasts.put(claim)
        self._set_record(Record(node, incarnation, "left" if node == by else "dead", self._agenda.now_s))

    def merge(self, records: Iterable[Record]) -> None:
        """Merge another member's membership records. Members that it reports dead become only suspects here, so that
        they can refute the report."""
        get = self._roster.get
        for record in records:
            mine = get(record.name)
            if mine is record or (
                mine is not None and mine.status == record.status == "alive" and mine.incarnation >= record.incarnation
            ):
                continue
            if record.status == "alive":
                self.handle_alive(Alive(record.name, record.incarnation))
            elif record.status == "left":
                self.handle_dead(Dead(record.name, record.incarnation, record.name))
            else:
                self.handle_suspect(Suspect(record.name, record.incarnation, self.name))

    def _set_record(self, record: Record) -> None:
        self._roster.put(record)
        self.changes.append(record)
        if record.status == "dead":
            self.failed[record.name] = record
        elif record.status != "suspect":
            self.failed.pop(record.name, None)

    def _refute(self, accused: int) -> None:
        self.incarnation = max(self.incarnation, accused) + 1
        self._awareness.adjust_score(1)
        self._set_record(Record(self.name, self.incarnation, "alive", self._agenda.now_s))
        self._broadcasts.put(Alive(self.name, self.incarnation))

    def _begin_suspicion(self, claim: Suspect) -> Suspicion:
        """Start a suspicion timer that expects `suspicion_mult` − 2 confirmations, since probes are not synchronized.

        It expects none if the group is too small to provide them.
        """
        config, size = self._config, len(self._roster)
        wanted = config.suspicion_mult - 2
        if size - 2 < wanted:
            wanted = 0
        min_s = suspicion_timeout_s(config.suspicion_mult, size, config.probe_interval_s)

        def expired() -> None:
            record = self._roster.get(claim.node)
            assert record is not None and record.status == "suspect", "its suspicion had been cancelled"
            self.handle_dead(Dead(claim.node, record.incarnation, self.name))

        return Suspicion(self._agenda, claim.by, wanted, min_s, min_s * config.suspicion_max_timeout_mult, expired)

    def _end_suspicion(self, node: str) -> None:
        suspicion = self.suspicions.pop(node, None)
        if suspicion is not None:
            suspicion.cancel()
