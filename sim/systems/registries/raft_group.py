"""State shared by the members of a Raft group: timers, bootstrap, skipped heartbeats and journal entries.

Between the journal events `unwritable` and `writable` (whose component and subject are the group), the group cannot
commit writes. That interval starts when a quorum last answered the leader; the event is backdated to that time once the
leader dies, steps down, is superseded, or has had no quorum for an election timeout. It ends with the next leader's
first commit, or when a quorum answers the old leader again. It is too long by at most one heartbeat interval, because
some writes of the leader's last interval may still have been committed.
"""

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, fields
from functools import partial
from math import floor, inf
from typing import TYPE_CHECKING, Any, Literal

from sim.core.timer_names import TimerNames, timer_names
from sim.engine.cluster import Cluster
from sim.engine.control.groups import LogSegment
from sim.engine.daemons import RESET_BYTES, MessageStream
from sim.model.checks.events import LogEntry, MemberRestarted, MemberState
from sim.model.services import _LEADER_ROLE
from sim.systems.protocols.raft import HashicorpRaft, Raft, RaftConfig
from sim.systems.protocols.raft.config import ElectionRules
from sim.systems.protocols.raft.messages import Heartbeat
from sim.systems.registries.consensus import MemberCosts
from sim.systems.registries.raft_outages import (
    MESSAGE_BYTES,
    FutileElections,
    absent_peers,
    is_stream_settled,
    replay_lost_messages,
    silent_streams,
)

if TYPE_CHECKING:
    from sim.systems.registries.raft_member import RaftMember

WARMUP_TIMEOUTS = 50
"""Number of election timeouts to fast-forward when a Raft group is bootstrapped, so that the periodic checks of
hashicorp/raft's followers have a random phase."""


@dataclass(frozen=True, slots=True)
class RaftTimers(ElectionRules):
    """The Raft settings of a real system. A tick lasts `tick_s`.

    Every `snapshot_entries` commands, a snapshot replaces all but the last `keep_entries`. A connection without
    progress is closed after `broken_after_s`. `machine` is the Raft implementation that the members run.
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

    def member_config(self, host: str, members: Sequence[str]) -> RaftConfig:
        return RaftConfig(host, members, **{rule.name: getattr(self, rule.name) for rule in fields(ElectionRules)})


def etcd_timers(heartbeat_s: float = 0.1, election_s: float = 1.0, pre_vote: bool = True) -> RaftTimers:
    """Return the Raft settings of etcd 3.4 to 3.6.

        A tick is a heartbeat; CheckQuorum is always on, PreVote by default since 3.5 (`--pre-vote`,
    off in 3.4); peers' connections are given up after 5 s (`rafthttp`: ConnReadTimeout); a snapshot every 100,000
    entries (10,000 since 3.6), of which 5,000 stay (`SnapshotCatchUpEntries`)."""
    return RaftTimers(
        heartbeat_s, election_ticks=int(election_s / heartbeat_s + 1e-9), check_quorum=True, pre_vote=pre_vote
    )


def hashicorp_timers(multiplier: int = 5) -> RaftTimers:
    """Return the Raft settings of hashicorp/raft 1.x as Consul configures it.

    HeartbeatTimeout and ElectionTimeout are 1 s and LeaderLeaseTimeout 0.5 s, each times `raft_multiplier`. A leader
    sends heartbeats every random 1/10 … 2/10 of HeartbeatTimeout (here always 0.15). PreVote exists since 1.7, in
    Consul since 1.20. A snapshot is taken every 8,192 entries, and 10,240 entries are kept. `HashicorpRaft` lists the
    other approximations.
    """
    tick_s = 0.05 * multiplier
    return RaftTimers(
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


@dataclass(slots=True, unsafe_hash=True)  # a frozen class takes three times as long to construct
class RaftResult:
    """The outcome of a proposal or read at the member that received it. `result` is what applying it returned.

    After `timeout` it may still be committed; after `dropped` it will not; after `leader changed` a read must be
    retried.
    """

    outcome: Literal["ok", "timeout", "dropped", "leader changed"]
    result: Any = None


RESULT_BY_OUTCOME = {
    "ok": RaftResult("ok"),
    "timeout": RaftResult("timeout"),
    "refused": RaftResult("dropped"),
    "reset": RaftResult("leader changed"),
}
"""Raft result for each outcome that the kernel reports (`sim.kernel.replication.replicas`)."""
Then = Callable[[RaftResult], None]


class RaftTicker:
    """A Go `time.Ticker`, as in etcd: it ticks at start_s + k · tick_s of the node's monotonic clock.

    All but one of the ticks within a pause are dropped, so a member that was paused for a minute does not count a
    minute without heartbeats.
    """

    def __init__(self, start_s: float, tick_s: float, first: int = 0) -> None:
        """Define ticks that are `tick_s` apart, where the tick at time `start_s` has the number `first`."""
        self._start_s, self._tick_s, self._first = start_s, tick_s, first
        self._pauses_seen = 0

    def tick(self, clock_s: float, pauses: Sequence[tuple[float, float]]) -> int:
        """Return the number of the latest tick. `pauses` lists all (start, end) pauses of the process so far."""
        for from_s, to_s in pauses[self._pauses_seen :]:
            missed = self._ticks_elapsed(to_s) - max(self._ticks_elapsed(from_s), 0)
            self._first -= max(missed - 1, 0)
        self._pauses_seen = len(pauses)
        return self._first + self._ticks_elapsed(clock_s)

    def due_s(self, tick: float) -> Any:
        """Return the clock time of a future tick, or of an array of ticks."""
        return self._start_s + (tick - self._first) * self._tick_s

    def _ticks_elapsed(self, clock_s: float) -> int:
        return floor((clock_s - self._start_s) / self._tick_s + 1e-6)


class RaftGroup:
    """A Raft cluster. `name` is that of its registry or store; `hosts` are its server instances."""

    def __init__(
        self, cluster: Cluster, name: str, hosts: Sequence[str], timers: RaftTimers, costs: MemberCosts | None = None
    ) -> None:
        self.costs = costs or MemberCosts()
        self.cluster, self.name, self.hosts, self.timers = cluster, name, tuple(hosts), timers
        self.members: dict[str, RaftMember] = {}
        self._leader: RaftMember | None = None
        self.is_unwritable = False
        self._unwritable_since_s = 0.0
        self._is_founded = False
        self._applied_index = 0
        self.leader_view = f"{name}/{_LEADER_ROLE}"
        """The name under which clients call the leader directly."""
        self._published_leader: list[str] = []
        self._cut_off_clients: set[str] = set()
        self.absent: Collection[str] = ()
        """While heartbeats are skipped, the followers that they do not reach."""
        self.futile_elections = FutileElections(self)

    def leader(self) -> str | None:
        """Return the leader's host, or None. If two members believe that they lead, the later term wins."""
        leading = [member for member in self.members.values() if member.is_leader]
        return max(leading, key=lambda member: member.raft.term).host if leading else None

    def settled_leader(self) -> str | None:
        """Return the leader if it has committed in its term and all live members follow it, else None."""
        followed = {member.leader for member in self.members.values() if member.is_up}
        leader = followed.pop() if len(followed) == 1 else None
        return leader if leader is not None and self.members[leader].is_ready else None

    def address(self, host: str) -> str:
        return f"{host}/{self.name}.raft"

    def bootstrap(self, initial: Sequence[Any] = (), leader: str | None = None) -> None:
        """Bootstrap the group in steady state: `leader` leads (by default the first of `hosts`), `initial` is
        committed, and timers have random phases.

        Messages take no time. Call this after creating all members; otherwise the first member to start does.
        """
        if self._is_founded:
            return
        self._is_founded = True
        for member in self.members.values():
            member.create_state_machine()
        first = self.members[leader or self.hosts[0]]
        self.cluster.groups.bootstrap_group(first.host, initial)
        for _ in ("elected", "heard by all"):
            first.raft.tick(first.raft.due_tick)
            self._deliver_initial_messages()
        since_heartbeat = first.raft.random(self.timers.heartbeat_ticks)
        first.raft.checks_since_tick -= first.raft.random(first.raft.config.quorum_ticks)
        for member in self.members.values():
            if member is not first:
                member.raft.skip_to(member.raft.now + WARMUP_TIMEOUTS * self.timers.election_ticks)
            member.raft.tick(member.raft.now + since_heartbeat)
            member.start_bootstrapped()
        if self.costs.message_s:
            self.cluster.env.call_at(self.timers.election_s, 0, self._check_load, 1)

    def _check_load(self, number: int) -> None:
        """Find the members whose Raft loop waits for its share of the CPU long enough to matter."""
        env = self.cluster.env
        env.call_at((number + 1) * self.timers.election_s, 0, self._check_load, number + 1)
        running = env.tables.state["instance"]["running"]
        limit = 0.1 * self.timers.heartbeat_s / self.costs.message_s
        for host, member in self.members.items():
            if (running.item(env.tables.instance_row[host]) > limit) != member.is_overloaded:
                member.set_overloaded(not member.is_overloaded)

    def _deliver_initial_messages(self) -> None:
        in_flight = [message for member in self.members.values() for message in member.process_instantly()]
        while in_flight:
            message = in_flight.pop(0)
            member = self.members[message.receiver]
            member.raft.step(message)
            in_flight += member.process_instantly()

    # Skipping heartbeats: while a quorum follows one leader, and the others are dead or cut off, a heartbeat changes
    # only the time of the last contact. Then no heartbeat is sent and no follower times out, until an event wakes the
    # system (`sim.engine.control.quiescence`).

    def try_skip_heartbeats(self, leader: RaftMember) -> bool:
        """Start skipping the simulation of heartbeats, beginning with the one that is due, if the Raft group is idle
        and stable. Return whether skipping started."""
        raft, quiescence = leader.raft, self.cluster.quiescence
        if not quiescence.may_skip or not self._is_steady(leader):
            return False
        period = raft.config.heartbeat_ticks
        next_heartbeat = raft.last_heartbeat_tick(raft.now) + period
        if leader.tick >= next_heartbeat and leader.time_s(next_heartbeat) < leader.now:
            return False  # the heartbeat is late, because the leader was paused when it was due
        skippable = min(
            (self._heartbeats_until_failure(leader, follower, next_heartbeat) for follower in raft.progress),
            default=inf,
        )
        if skippable <= 0:
            return False
        self.absent = absent_peers(leader)
        for member in self._present_members():
            member.cancel_timer()
        quiescence.skipped[self] = partial(self._replay_heartbeats, leader, next_heartbeat, silent_streams(leader))
        if skippable < inf:
            self.cluster.env.call_at(leader.time_s(next_heartbeat + skippable * period), 0, self.resume_heartbeats)
        return True

    def resume_heartbeats(self) -> None:
        self.cluster.quiescence.wake(self)

    def resume_member(self, host: str) -> None:
        """Stop skipping a member's heartbeats or elections, because something else happens to it."""
        if host in self.futile_elections.hosts:
            self.cluster.quiescence.wake(self.futile_elections)
        elif host not in self.absent:
            self.resume_heartbeats()

    def _present_members(self) -> list[RaftMember]:
        return [member for host, member in self.members.items() if host not in self.absent]

    def _is_steady(self, leader: RaftMember) -> bool:
        """Return whether the members that the leader reaches are a quorum, are running, follow the leader and have
        acknowledged its last heartbeat."""
        raft = leader.raft
        if self.is_unwritable or raft.transfer_target is not None or not (leader.is_ready and leader.is_running):
            return False
        absent, last = absent_peers(leader), raft.last_heartbeat_tick(raft.now)
        present = [self.members[follower] for follower in raft.progress if follower not in absent]
        return raft.config.has_quorum({leader.host, *(member.host for member in present)}) and all(
            raft.progress[member.host].acknowledged_tick == last
            and member.is_running
            and member.leader == leader.host
            and member.host in leader.heard_s
            and not leader.is_overdue(member.host)
            for member in present
        )

    def _heartbeats_until_failure(self, leader: RaftMember, follower: str, first: int) -> float:
        """Return the number of heartbeats, from tick `first` on, that end as expected: a live follower acknowledges
        them in time, the machine of a dead one resets their stream in time, or they are lost."""
        period, find, messages = leader.raft.config.heartbeat_ticks, self.cluster.hosts.find_host, self.cluster.messages
        stops, is_dead = (find(leader.host), find(follower)), not self.members[follower].is_up
        is_cut = messages.route(*stops).is_cut
        if (is_cut or is_dead) and not is_stream_settled(leader, follower):
            return 0
        if is_cut:
            return inf
        reply_bytes, limit_s = RESET_BYTES if is_dead else MESSAGE_BYTES, self.timers.heartbeat_s
        return messages.next_failed_tick(
            0, lambda k: leader.time_s(first + k * period), stops, MESSAGE_BYTES, limit_s, reply_bytes
        )

    def _replay_heartbeats(
        self, leader: RaftMember, skipped_from: int, silent: dict[str, MessageStream | None]
    ) -> None:
        """Replay the last two skipped Raft heartbeats, whose replies may still be in flight. All earlier ones count as
        acknowledged, except for those that are still being retransmitted to the `silent` followers."""
        raft, period = leader.raft, leader.raft.config.heartbeat_ticks
        first = raft.last_heartbeat_tick(leader.tick) - period
        since_s = leader.time_s(first - 0.5) if first - 1 > raft.now else None
        ticks = range(skipped_from, max(first, skipped_from) + 1, period)
        for follower, stream in silent.items():
            replay_lost_messages(leader, stream, ticks, partial(Heartbeat, leader.host, follower, raft.term))
        for member in self._present_members():
            member.resume_timers(since_s, self.absent)
        self.absent = ()

    # Journal entries

    def is_first_to_apply(self, index: int) -> bool:
        """Return whether no member has applied the log entry at `index` before, so that the entry is written to the
        run's event log only once."""
        before, self._applied_index = self._applied_index, max(index, self._applied_index)
        return index > before

    def record(self, event: str, host: str, term: int, timed_by: TimerNames = ()) -> None:
        self.cluster.record(self.name, event, host, f"term {term}", timed_by=timed_by)

    def on_leader_elected(self, member: RaftMember, term: int) -> None:
        if self._leader is not None:
            self.mark_unwritable(self._leader)
        self._leader = member
        # A leader that hands over its role is replaced before any timeout. Each product has one of the keys.
        has_waited = self.cluster.env.now - self._unwritable_since_s >= self.timers.election_s / 2.0
        self.record(
            "elected", member.host, term, timer_names(self.name, "election", "raft_multiplier") if has_waited else ()
        )
        self._publish_leader([member.host])

    def on_leadership_lost(self, member: RaftMember) -> None:
        """Withdraw a leader that has died or stepped down, unless it has a successor already."""
        self.mark_unwritable(member)
        if member is self._leader:
            self._publish_leader([])

    def _publish_leader(self, hosts: list[str]) -> None:
        self._published_leader = hosts
        for client in self.cluster.clients_of(self.leader_view):
            if client not in self._cut_off_clients:
                self.cluster.publish(client, self.leader_view, hosts)

    def set_client_cut_off(self, client: str, is_cut_off: bool) -> None:
        """Withhold the leader from a client whose proxy to the servers is down, or give it the leader again."""
        if is_cut_off == (client in self._cut_off_clients):
            return
        self._cut_off_clients ^= {client}
        if client in self.cluster.clients_of(self.leader_view):
            self.cluster.publish(client, self.leader_view, [] if is_cut_off else self._published_leader)

    def mark_unwritable(self, member: RaftMember) -> None:
        """Mark the group unwritable: its leader died, stepped down, was superseded, or lost its quorum."""
        if member is self._leader and not self.is_unwritable:
            self.is_unwritable, self._unwritable_since_s = True, member.last_quorum_contact_s
            self.cluster.record(
                self.name, "unwritable", self.name, f"led by {member.host}", at_s=member.last_quorum_contact_s
            )

    def mark_writable(self, member: RaftMember) -> None:
        """Mark the group writable: a quorum answers the leader, which has committed in its term."""
        if member is self._leader and self.is_unwritable:
            self.is_unwritable = False
            self.cluster.record(self.name, "writable", self.name, f"led by {member.host}")


class RaftLogReporter:
    """Reports a member's log to the invariant checkers whenever it applies entries or changes its role."""

    def __init__(self, member: RaftMember) -> None:
        self._member, self._groups = member, member.cluster.groups
        self._ends: dict[int, int] = {}
        """For each leader epoch, its last index in the Raft log as last reported to the invariant checkers."""
        self._applied = 0

    def report_restart(self) -> None:
        member, host = self._member, self._member.host
        term, index = self._groups.last_committed_entry(host)
        self._ends, self._applied = {}, index
        stored = member.kept["raft"].term
        last = self._groups.last_entry(host)[1]
        name, appended = member.group.name, self._unreported_entries(self._groups.log_segments(host), index)
        event = MemberRestarted(member.now, name, host, member.raft.term, (index, term), appended, stored, last)
        member.cluster.observe(event)

    def report_state_change(self) -> None:
        member, raft = self._member, self._member.raft
        _, index = self._groups.last_committed_entry(member.host)
        parts = self._groups.log_segments(member.host)
        appended, applied = self._unreported_entries(parts, 0), _entries_after(parts, self._applied, index)
        self._applied = index
        name = member.group.name
        event = MemberState(member.now, name, member.host, raft.role, raft.term, index, appended, applied)
        member.cluster.observe(event)

    def _unreported_entries(self, parts: Sequence[LogSegment], known: int) -> list[LogEntry]:
        """Return the log entries after index `known` that have not been reported yet."""
        for part in parts:
            if part.epoch in self._ends:
                known = max(known, min(part.last, self._ends[part.epoch]))
                break
        self._ends = {part.epoch: part.last for part in parts}
        return _entries_after(parts, known)


def _entries_after(parts: Sequence[LogSegment], known: int, last: float = inf) -> list[LogEntry]:
    """Return the log entries after index `known`. An entry's content is identified by its leader's unique epoch."""
    return [
        LogEntry(part.term, index, part.epoch)
        for part in reversed(parts)
        for index in range(max(part.first, known + 1), int(min(part.last, last)) + 1)
    ]
