"""The whole Raft protocol: the elections of `sim.systems.protocols.raft`, and a log that is replicated by them.

The kernel's replicated log is held against it, and it is held against the paper (`tests/validation/papers`). Numbers
are sections and figures of Ongaro & Ousterhout, USENIX ATC 2014; with a T, sections of Ongaro's thesis. As in
etcd-io/raft, one append finds out where two logs meet before entries stream (T10.2.1). Absent, as in the kernel:
snapshots, changes of the group, reads by a lease.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Any

from sim.systems.protocols import raft
from sim.systems.protocols.raft import HardState, Message, RaftConfig, messages
from sim.systems.protocols.raft.messages import LeaderMessage, PersistedMessage


@dataclass(frozen=True, slots=True)
class Entry:
    """Without `data`: a new leader's first entry."""

    term: int
    index: int
    data: Any = None


@dataclass(frozen=True, slots=True)
class Append(LeaderMessage):
    """`entries` follow the entry (`previous_index`, `previous_term`); `commit_index` is the leader's."""

    previous_index: int
    previous_term: int
    entries: tuple[Entry, ...]
    commit_index: int


@dataclass(frozen=True, slots=True)
class AppendReply(PersistedMessage):
    """Accepted: the log equals the leader's up to `index`. Rejected: nothing is known of `index` (the request's
    `previous_index`), and the logs may meet at the entry (`hint_index`, `hint_term`)."""

    index: int
    rejected: bool = False
    hint_index: int = 0
    hint_term: int = 0


@dataclass(frozen=True, slots=True)
class Heartbeat(messages.Heartbeat):
    """`commit_index` is capped at what the receiver is known to hold. `read_count` (the reads that the leader was asked
    before) comes back in the reply."""

    commit_index: int = 0
    read_count: int = 0


@dataclass(frozen=True, slots=True)
class HeartbeatReply(messages.HeartbeatReply):
    read_count: int = 0


@dataclass(frozen=True, slots=True)
class Propose(Message):
    """A follower passes a client's wish on to its leader. Term 0: it belongs to none."""

    data: Any


@dataclass(frozen=True, slots=True)
class ReadRequest(Message):
    """From which index on is a read linearizable?"""

    context: Any


@dataclass(frozen=True, slots=True)
class ReadReply(Message):
    """The read that was asked for as `context` is linearizable once the entry `index` has been applied."""

    index: int
    context: Any


@dataclass(frozen=True, slots=True)
class Ready(raft.Ready):
    """`entries` are to be written with `hard_state`; `committed` may be applied at once, a read of `read_states` once
    its entry has been."""

    entries: tuple[Entry, ...] = ()
    committed: tuple[Entry, ...] = ()
    read_states: tuple[ReadReply, ...] = ()

    @property
    def must_persist(self) -> bool:
        return self.hard_state is not None or bool(self.entries)


@dataclass
class Stored:
    """A member's disk. `commit_index` needs no flush of its own (etcd)."""

    entries: list[Entry] = field(default_factory=list)
    hard_state: HardState = field(default_factory=HardState)
    commit_index: int = 0

    def save(self, ready: Ready) -> None:
        self.hard_state = ready.hard_state or self.hard_state
        if ready.entries:
            self.entries[ready.entries[0].index - 1 :] = ready.entries
        if ready.committed:
            self.commit_index = ready.committed[-1].index


class Log:
    """The log in memory. `applied_index`, `handed_index`: the last that the host was told to apply, and to write."""

    def __init__(self, stored: Stored) -> None:
        self.entries = list(stored.entries)
        self.commit_index = min(stored.commit_index, self.last_index)
        self.applied_index, self.handed_index = 0, self.last_index

    @property
    def last_index(self) -> int:
        return len(self.entries)

    def term_at(self, index: int) -> int | None:
        """None if the entry is not here."""
        if index == 0:
            return 0
        return self.entries[index - 1].term if index <= self.last_index else None

    def append_after(self, previous_index: int, entries: Sequence[Entry]) -> int:
        """Take a leader's entries, of which the first may be here already. Returns the last index that equals its log.
        Only an entry that conflicts, and what follows it, goes: a late message must not shorten the log."""
        conflict = next((entry.index for entry in entries if self.term_at(entry.index) != entry.term), None)
        if conflict is not None:
            assert conflict > self.commit_index, f"entry {conflict} is committed: it stays"
            self.entries[conflict - 1 :] = [entry for entry in entries if entry.index >= conflict]
            self.handed_index = min(self.handed_index, conflict - 1)
        return previous_index + len(entries)

    def commit_to(self, index: int) -> bool:
        """Whether `index` is news; the commit index never goes back, nor beyond the log."""
        index = min(index, self.last_index)
        is_news = index > self.commit_index
        self.commit_index = max(index, self.commit_index)
        return is_news

    def meeting_point(self, index: int, term: int) -> tuple[int, int]:
        """The last entry here at or before `index` whose term is at most `term`: (index, term). Two logs cannot agree
        behind it, for terms never fall along a log. One exchange so skips a whole term."""
        here = min(index, self.last_index)
        while self.term_at(here) > term:
            here -= 1
        return here, self.term_at(here)

    @property
    def has_news(self) -> bool:
        return self.applied_index < self.commit_index or self.handed_index < self.last_index

    def hand_out(self) -> tuple[tuple[Entry, ...], tuple[Entry, ...]]:
        """The entries to be written, and those to be applied."""
        news = self.entries[self.handed_index :], self.entries[self.applied_index : self.commit_index]
        self.handed_index, self.applied_index = self.last_index, self.commit_index
        return tuple(news[0]), tuple(news[1])


@dataclass(slots=True)
class Replica:
    """What a leader knows of one follower's log: `nextIndex` and `matchIndex` of figure 2. Until the logs are known to
    meet, each append waits for the answer to the one before (`must_wait`). Then entries stream."""

    next: int
    match: int = 0
    logs_meet: bool = False
    must_wait: bool = False
    read_count: int = 0

    def sent(self, last_index: int) -> None:
        """All up to `last_index` has left."""
        if self.logs_meet:
            self.next = last_index + 1
        else:
            self.must_wait = True

    def accepted(self, index: int) -> bool:
        """The follower's log equals the leader's up to `index`. False if that is old news."""
        if index < self.match or (index == self.match and self.logs_meet):
            return False
        self.next = max(self.next, index + 1) if self.logs_meet else index + 1
        self.match, self.logs_meet, self.must_wait = index, True, False
        return True

    def rejected(self, index: int, probe_index: int) -> bool:
        """The follower does not hold `index`; the logs may meet at `probe_index`. False if that is old news."""
        if index <= self.match or (not self.logs_meet and index != self.next - 1):
            return False
        self.next = self.match + 1 if self.logs_meet else max(min(index, probe_index + 1), self.match + 1)
        self.logs_meet = self.must_wait = False
        return True


class Raft(raft.Raft):
    """A member with its log. Its host also calls `propose` and `read_index` for clients."""

    def __init__(self, config: RaftConfig, storage: Stored, random: Callable[[int], int]) -> None:
        self.log = Log(storage)
        self.read_states: list[ReadReply] = []
        super().__init__(config, storage.hard_state, random, self)
        self.receivers |= {
            Append: self.received_append,
            AppendReply: self.received_append_reply,
            Heartbeat: self.received_heartbeat,
            HeartbeatReply: self.received_heartbeat_reply,
            Propose: self.received_proposal,
            ReadRequest: self.received_read_request,
            ReadReply: self.read_states.append,
        }

    @property
    def commit_index(self) -> int:
        return self.log.commit_index

    def last_entry(self, _: str) -> tuple[int, int]:
        return self.log.term_at(self.log.last_index), self.log.last_index

    def match_index(self, _: str, follower: str) -> int:
        return self.replicas[follower].match

    def reset(self, term: int) -> None:
        super().reset(term)
        self.own_index = 0  # the last entry on the leader's own disk
        self.replicas: dict[str, Replica] = {}
        self.early_reads: list[ReadRequest] = []
        self.reads: list[ReadReply] = []
        self.read_count = 0

    def step(self, message: Message) -> None:
        if isinstance(message, (Propose, ReadRequest, ReadReply)):
            self.receivers[type(message)](message)
        else:
            super().step(message)

    # --- 5.3 Log replication -----------------------------------------------------------------------------------------

    def assert_leadership(self) -> None:
        """A new leader commits an empty entry of its term, to learn what is committed (8)."""
        self.own_index = self.log.last_index  # on its disk: its requests for votes waited for that
        self.replicas = {follower: Replica(self.log.last_index + 1) for follower in self.progress}
        self.append()

    def append(self, data: Any = None) -> None:
        """The leader writes its disk while its appends travel, and counts itself only then (T10.2.1)."""
        index = self.log.last_index + 1
        self.log.append_after(index - 1, [Entry(self.term, index, data)])
        self.send(AppendReply(self.id, self.id, self.term, index))
        for follower in self.replicas:
            self.send_append(follower)

    def send_append(self, follower: str) -> None:
        """Send the entries that a follower lacks, if any, and the commit index."""
        replica, log = self.replicas[follower], self.log
        if not replica.must_wait:
            previous = replica.next - 1
            entries = tuple(log.entries[previous:])
            self.send(Append(self.id, follower, self.term, previous, log.term_at(previous), entries, self.commit_index))
            replica.sent(log.last_index)

    def send_heartbeats(self) -> None:
        """They tell a follower only of commits that it surely holds: the rest of its log may be another leader's."""
        for follower, replica in self.replicas.items():
            commit_index = min(self.commit_index, replica.match)
            self.send(Heartbeat(self.id, follower, self.term, self.now, commit_index, self.read_count))

    def received_append(self, append: Append) -> None:
        """New entries are taken only if the one before them is here, with the same term (the consistency check)."""
        self.accept_leader(append.sender)
        if append.previous_index < self.commit_index:
            self.send(AppendReply(self.id, append.sender, self.term, self.commit_index))
        elif self.log.term_at(append.previous_index) == append.previous_term:
            last = self.log.append_after(append.previous_index, append.entries)
            self.log.commit_to(min(append.commit_index, last))
            self.send(AppendReply(self.id, append.sender, self.term, last))
        else:
            hint = self.log.meeting_point(append.previous_index, append.previous_term)
            self.send(AppendReply(self.id, append.sender, self.term, append.previous_index, True, *hint))

    def received_heartbeat(self, heartbeat: Heartbeat) -> None:
        self.accept_leader(heartbeat.sender)
        self.log.commit_to(heartbeat.commit_index)
        answer = HeartbeatReply(self.id, heartbeat.sender, self.term, heartbeat.sent_tick, heartbeat.read_count)
        self.send(answer)

    def received_append_reply(self, reply: AppendReply) -> None:
        if self.is_leader and reply.sender == self.id:
            self.own_index = max(self.own_index, reply.index)
            self.commit()
        elif replica := self.replicas.get(reply.sender):
            self.progress[reply.sender].heard_tick = self.now
            was_waiting = replica.must_wait
            if reply.rejected:
                probe_index, _ = self.log.meeting_point(reply.hint_index, reply.hint_term)
                if replica.rejected(reply.index, probe_index):
                    self.send_append(reply.sender)
            elif replica.accepted(reply.index):
                if not self.commit() and (was_waiting or replica.next <= self.log.last_index):
                    self.send_append(reply.sender)
                self.continue_transfer(reply.sender)

    def received_heartbeat_reply(self, reply: HeartbeatReply) -> None:
        super().received_heartbeat_reply(reply)
        if replica := self.replicas.get(reply.sender):
            replica.read_count = max(replica.read_count, getattr(reply, "read_count", 0))
            replica.must_wait = False
            if replica.match < self.log.last_index:
                self.send_append(reply.sender)  # the last one may have been lost
            self.answer_reads()

    # --- 5.3 and 5.4.2 Commitment ------------------------------------------------------------------------------------

    def commit(self) -> bool:
        """Commit what a quorum holds, if that is more than before, and do what has waited for this."""
        index = self.quorum_index()
        if not self.may_commit(index) or not self.log.commit_to(index):
            return False
        for follower in self.replicas:
            self.send_append(follower)
        while self.early_reads:
            self.received_read_request(self.early_reads.pop(0))
        return True

    def quorum_index(self) -> int:
        """The last entry that a quorum has on its disks."""
        held = {follower: replica.match for follower, replica in self.replicas.items()}
        return self.config.reached_by_quorum(held | {self.id: self.own_index})

    def may_commit(self, index: int) -> bool:
        """Only entries of the leader's own term are committed by counting; older ones with them (figure 8)."""
        return self.log.term_at(index) == self.term

    # --- 8 Client interaction ----------------------------------------------------------------------------------------

    def propose(self, data: Any) -> bool:
        """Have `data` appended."""
        return self.ask_leader(Propose(self.id, self.leader or self.id, 0, data))

    def read_index(self, context: Any) -> bool:
        """Ask from which index on a read is linearizable; `Ready.read_states` answers with this context, or never."""
        return self.ask_leader(ReadRequest(self.id, self.leader or self.id, 0, context))

    def ask_leader(self, wish: Propose | ReadRequest) -> bool:
        """False if the wish was dropped for sure; True promises nothing."""
        if self.is_leader or self.leader is None:
            return self.receivers[type(wish)](wish)
        self.send(wish)
        return True

    def received_proposal(self, proposal: Propose) -> bool:
        """A member that leads no more drops it; etcd passes it on, which may go round for ever."""
        is_taken = self.is_leader and self.transfer_target is None
        if is_taken:
            self.append(proposal.data)
        return is_taken

    def received_read_request(self, read: ReadRequest) -> bool:
        """The leader notes its commit index, and answers once a quorum has shown that it still follows (T6.4)."""
        if not self.is_leader:
            return False
        if not self.may_commit(self.commit_index):
            self.early_reads.append(read)  # only a commit of its own term tells it what its predecessors committed
            return True
        self.reads.append(ReadReply(self.id, read.sender, self.term, self.commit_index, read.context))
        self.read_count += 1
        self.send_heartbeats()
        self.answer_reads()  # a member that is alone needs nobody's answer
        return True

    def answer_reads(self) -> None:
        """A heartbeat tells how many reads had come before it, so one answer may confirm many."""
        heard = {follower: replica.read_count for follower, replica in self.replicas.items()}
        waiting = self.read_count - self.config.reached_by_quorum(heard | {self.id: self.read_count})
        while len(self.reads) > waiting:
            answer = self.reads.pop(0)
            if answer.receiver == self.id:
                self.read_states.append(answer)
            else:
                self.send(answer)

    def transfer_leadership(self, to: str) -> bool:
        began = super().transfer_leadership(to)
        if began and not self.has_sent_timeout_now:
            self.send_append(to)
        return began

    # --- The host's work ---------------------------------------------------------------------------------------------

    def has_news(self) -> bool:
        return super().has_news() or self.log.has_news or bool(self.read_states)

    def ready(self) -> Ready | None:
        ready = super().ready()
        if ready is None:
            return None
        read_states = tuple(self.read_states)
        self.read_states.clear()
        return Ready(ready.messages, ready.messages_after_persist, ready.hard_state, *self.log.hand_out(), read_states)
