"""What the members of a Raft group share: timers, the state at time 0, heartbeats at rest, lines of the journal.

From `unwritable` to `writable` in the journal, the group (component and subject of both lines) cannot commit writes.
This time begins when a quorum last answered the leader. The line is written, for that time, once the leader dies, steps
down, is superseded, or has heard from no quorum for an election timeout. The time ends with the first commit of the
next leader, or when a quorum answers the old one again. It is too long by at most one heartbeat interval, because some
writes of the leader's last interval may still have been committed.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, fields
from functools import partial
from math import floor, inf
from typing import TYPE_CHECKING, Any, Literal

from sim.engine.cluster import Cluster
from sim.engine.groups import LogSegment
from sim.model.checks.events import LogEntry, MemberRestarted, MemberState
from sim.systems.protocols.raft import Config, HashicorpRaft, Raft
from sim.systems.protocols.raft.config import ElectionRules

if TYPE_CHECKING:
    from sim.systems.registries.raft_member import RaftMember

MESSAGE_BYTES = 100.0
"""Of a heartbeat, and of whatever else members tell each other."""
OLD_TIMEOUTS = 50
"""After so many election timeouts, the looks of a follower have a random phase (hashicorp/raft has such looks)."""


@dataclass(frozen=True, slots=True)
class Timers(ElectionRules):
    """How a real system runs Raft. A tick takes `tick_s`.

    Every `snapshot_entries` commands a snapshot takes the place of all but the last `keep_entries`. `broken_after_s`: a
    connection on which nothing gets through is given up. `machine` is what members run.
    """

    tick_s: float
    snapshot_entries: int = 100_000
    keep_entries: int = 5_000
    broken_after_s: float = 5.0
    machine: type[Raft] = Raft

    @property
    def heartbeat_s(self) -> float:
        return self.heartbeat_ticks * self.tick_s

    @property
    def election_s(self) -> float:
        return self.election_ticks * self.tick_s

    def config(self, host: str, members: Sequence[str]) -> Config:
        return Config(host, members, **{rule.name: getattr(self, rule.name) for rule in fields(ElectionRules)})


def etcd_timers(heartbeat_s: float = 0.1, election_s: float = 1.0, pre_vote: bool = True) -> Timers:
    """etcd 3.4 to 3.6: a tick is a heartbeat; CheckQuorum is always on, PreVote by default since 3.5 (`--pre-vote`,
    off in 3.4); peers' connections are given up after 5 s (`rafthttp`: ConnReadTimeout); a snapshot every 100,000
    entries (10,000 since 3.6), of which 5,000 stay (`SnapshotCatchUpEntries`)."""
    return Timers(
        heartbeat_s, election_ticks=int(election_s / heartbeat_s + 1e-9), check_quorum=True, pre_vote=pre_vote
    )


def hashicorp_timers(multiplier: int = 5) -> Timers:
    """hashicorp/raft 1.x under Consul: HeartbeatTimeout and ElectionTimeout 1 s, LeaderLeaseTimeout 0.5 s, each times
    `raft_multiplier`; a leader beats every random 1/10 … 2/10 of HeartbeatTimeout; PreVote since 1.7, in Consul since
    1.20; snapshots every 8,192 entries, of which 10,240 stay.

    Approximated: the beat is 0.15 of HeartbeatTimeout, always. The machine says what else is.
    """
    tick_s = 0.05 * multiplier
    return Timers(
        tick_s,
        election_ticks=20,
        heartbeat_ticks=3,
        quorum_ticks=10,
        check_quorum=True,
        snapshot_entries=8_192,
        keep_entries=10_240,
        broken_after_s=10.0,
        machine=HashicorpRaft,
    )


@dataclass(frozen=True, slots=True)
class Done:
    """How a proposal or a read ended at the member that was asked. `timeout`: it may still happen. `dropped`: it will
    not. `leader changed`: a read that has to be asked again. `result`: what applying it returned."""

    outcome: Literal["ok", "timeout", "dropped", "leader changed"]
    result: Any = None


ENDS = {"ok": Done("ok"), "timeout": Done("timeout"), "refused": Done("dropped"), "reset": Done("leader changed")}
"""By what the kernel says (`sim.kernel.replication.replicas`)."""
Then = Callable[[Done], None]


class Ticker:
    """A Go `time.Ticker`, as etcd's members have one: it ticks at start_s + k · tick_s of the node's monotonic clock,
    and of those that fall into a pause all but one are dropped. So a member that stood still for a minute does not
    believe that it has heard nothing for a minute."""

    def __init__(self, start_s: float, tick_s: float, first: int = 0) -> None:
        """The tick at `start_s` is number `first`."""
        self._start_s, self._tick_s, self._first = start_s, tick_s, first
        self._pauses_seen = 0

    def tick(self, clock_s: float, pauses: Sequence[tuple[float, float]]) -> int:
        """The latest. `pauses`: all of the process's so far, from and to."""
        for from_s, to_s in pauses[self._pauses_seen :]:
            missed = self._passed(to_s) - max(self._passed(from_s), 0)
            self._first -= max(missed - 1, 0)
        self._pauses_seen = len(pauses)
        return self._first + self._passed(clock_s)

    def due_s(self, tick: float) -> Any:
        """When a later one comes, or an array of them, on the same clock."""
        return self._start_s + (tick - self._first) * self._tick_s

    def _passed(self, clock_s: float) -> int:
        return floor((clock_s - self._start_s) / self._tick_s + 1e-6)


class RaftGroup:
    """`name` is the registry's, or the store's; `hosts` are its servers, instances of the model."""

    def __init__(self, cluster: Cluster, name: str, hosts: Sequence[str], timers: Timers) -> None:
        self.cluster, self.name, self.hosts, self.timers = cluster, name, tuple(hosts), timers
        self.members: dict[str, RaftMember] = {}
        self._leader: RaftMember | None = None
        self.is_unwritable = False
        self._is_founded = False
        self._applied_index = 0

    def leader(self) -> str | None:
        """The host whose member leads; None while none does. Of two that believe it, the one of the later term."""
        leading = [member for member in self.members.values() if member.is_leader]
        return max(leading, key=lambda member: member.raft.term).host if leading else None

    def settled_leader(self) -> str | None:
        """The leader, once it has committed in its term, if all members that live follow it."""
        followed = {member.leader for member in self.members.values() if member.is_up}
        leader = followed.pop() if len(followed) == 1 else None
        return leader if leader is not None and self.members[leader].is_ready else None

    def address(self, host: str) -> str:
        return f"{host}/{self.name}.raft"

    def found(self, initial: Sequence[Any] = ()) -> None:
        """Begin as a group that has run for long: the first of `hosts` has been elected, `initial` has been committed,
        and timers have random phases. Messages take no time. Call this once all members are made, or their start
        does."""
        if self._is_founded:
            return
        self._is_founded = True
        for member in self.members.values():
            member.begin()
        first = self.members[self.hosts[0]]
        self.cluster.groups.found(first.host, initial)
        for _ in ("elected", "heard by all"):
            first.raft.tick(first.raft.due_tick)
            self._exchange()
        since_heartbeat = first.raft.random(self.timers.heartbeat_ticks)
        first.raft.checks_since_tick -= first.raft.random(first.raft.config.quorum_ticks)
        for member in self.members.values():
            if member is not first:
                member.raft.skip_to(member.raft.now + OLD_TIMEOUTS * self.timers.election_ticks)
            member.raft.tick(member.raft.now + since_heartbeat)
            member.founded()

    def _exchange(self) -> None:
        wire = [message for member in self.members.values() for message in member.work_at_once()]
        while wire:
            message = wire.pop(0)
            member = self.members[message.receiver]
            member.raft.step(message)
            wire += member.work_at_once()

    # Heartbeats at rest: while all members follow one leader, a heartbeat changes only the time of the last one. Then
    # no heartbeat is sent and no follower's timeout passes, until something disturbs the system
    # (`sim.engine.quiescence`).

    def begins_rest(self, leader: RaftMember) -> bool:
        """A heartbeat is due at the leader. True: the group rests from now on, and the heartbeat is left out."""
        raft, calm = leader.raft, self.cluster.quiescence
        if not calm.may_skip or not self._agrees(leader):
            return False
        beat = raft.config.heartbeat_ticks
        next_beat = raft.last_heartbeat_tick(raft.now) + beat
        if leader.tick >= next_beat and leader.time_s(next_beat) < leader.now:
            return False  # the heartbeat is late, because the leader stood still when it was due
        odd = min((self._next_odd(leader, follower, next_beat) for follower in raft.progress), default=inf)
        if odd <= 0:
            return False
        for member in self.members.values():
            member.disarm()
        calm.skipped[self] = partial(self._live_again, leader)
        if odd < inf:
            self.cluster.env.call_at(float(leader.time_s(next_beat + odd * beat)), 0, self.end_rest)
        return True

    def end_rest(self) -> None:
        self.cluster.quiescence.wake(self)

    def _agrees(self, leader: RaftMember) -> bool:
        """Do all members run and follow the leader, and has each answered its last heartbeat?"""
        raft = leader.raft
        if self.is_unwritable or raft.transfer_target is not None or len(leader.heard_s) < len(raft.progress):
            return False
        last = raft.last_heartbeat_tick(raft.now)
        return (
            self.settled_leader() == leader.host
            and all(member.is_running for member in self.members.values())
            and all(progress.acknowledged_tick == last for progress in raft.progress.values())
        )

    def _next_odd(self, leader: RaftMember, follower: str, first: int) -> float:
        """How many heartbeats to a follower are answered in time before the first that is not."""
        beat, find = leader.raft.config.heartbeat_ticks, self.cluster.hosts.find
        stops, limit_s = (find(leader.host), find(follower)), self.timers.heartbeat_s
        return self.cluster.messages.next_failed_tick(
            0, lambda k: leader.time_s(first + k * beat), stops, MESSAGE_BYTES, limit_s
        )

    def _live_again(self, leader: RaftMember) -> None:
        """Send the last two heartbeats again, because answers to them may be under way. All earlier ones count as
        answered."""
        raft = leader.raft
        first = raft.last_heartbeat_tick(leader.tick) - raft.config.heartbeat_ticks
        since_s = float(leader.time_s(first - 0.5)) if first - 1 > raft.now else None
        for member in self.members.values():
            member.go_on(since_s)

    # What members tell for the record

    def is_first_to_apply(self, index: int) -> bool:
        """Is this the first member that applies an entry? Only then the entry is written into the journal."""
        before, self._applied_index = self._applied_index, max(index, self._applied_index)
        return index > before

    def record(self, event: str, host: str, term: int) -> None:
        self.cluster.record(self.name, event, host, f"term {term}")

    def elected(self, member: RaftMember, term: int) -> None:
        if self._leader is not None:
            self.lost(self._leader)
        self._leader = member
        self.record("elected", member.host, term)

    def lost(self, member: RaftMember) -> None:
        """The group's leader died, stepped down, was superseded, or has heard from no quorum for too long."""
        if member is self._leader and not self.is_unwritable:
            self.is_unwritable = True
            self.cluster.record(self.name, "unwritable", self.name, f"led by {member.host}", at_s=member.served_until_s)

    def served(self, member: RaftMember) -> None:
        """A quorum answers the leader, which has committed in its term."""
        if member is self._leader and self.is_unwritable:
            self.is_unwritable = False
            self.cluster.record(self.name, "writable", self.name, f"led by {member.host}")


class Record:
    """Shows a member's log, as the kernel has it, to the safety checkers. Called whenever the member has applied more,
    or its role has changed."""

    def __init__(self, member: RaftMember) -> None:
        self._member, self._groups = member, member.cluster.groups
        self._ends: dict[int, int] = {}
        """Of the log that was last shown: its last index by epoch."""
        self._applied = 0

    def restarted(self) -> None:
        member, host = self._member, self._member.host
        term, index = self._groups.committed(host)
        self._ends, self._applied = {}, index
        stored = member.kept["raft"].term
        last = self._groups.last_entry(host)[1]
        name, appended = member.group.name, self._appended(self._groups.parts(host), index)
        event = MemberRestarted(member.now, name, host, member.raft.term, (index, term), appended, stored, last)
        member.cluster.observe(event)

    def changed(self) -> None:
        member, raft = self._member, self._member.raft
        _, index = self._groups.committed(member.host)
        parts = self._groups.parts(member.host)
        appended, applied = self._appended(parts, 0), _entries(parts, self._applied, index)
        self._applied = index
        name = member.group.name
        event = MemberState(member.now, name, member.host, raft.role, raft.term, index, appended, applied)
        member.cluster.observe(event)

    def _appended(self, parts: Sequence[LogSegment], known: int) -> list[LogEntry]:
        """All entries of the log behind those that were shown, and behind index `known`."""
        for part in parts:
            if part.epoch in self._ends:
                known = max(known, min(part.last, self._ends[part.epoch]))
                break
        self._ends = {part.epoch: part.last for part in parts}
        return _entries(parts, known)


def _entries(parts: Sequence[LogSegment], known: int, last: float = inf) -> list[LogEntry]:
    """The entries of a log behind index `known`. What they hold is told by the election in which their leader was made:
    no two leaders share one."""
    return [
        LogEntry(part.term, index, part.epoch)
        for part in reversed(parts)
        for index in range(max(part.first, known + 1), int(min(part.last, last)) + 1)
    ]
