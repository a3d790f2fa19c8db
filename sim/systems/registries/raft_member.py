"""A Raft member as a daemon. It runs elections; its entries are in the kernel's log (`sim.kernel.replication.log`).

Source: etcd 3.5, `server/etcdserver/raft.go` and `v3_server.go` (3.4: `etcdserver/`). Terms and votes are persisted to
the node's disk before they are sent. Peers communicate over streams (TCP).
"""

from abc import ABC, abstractmethod
from collections.abc import Collection, Sequence
from functools import partial
from math import inf
from typing import Any

from sim.engine.cluster import Cluster
from sim.engine.control.commands import Checkpoint
from sim.engine.control.log_entries import State
from sim.engine.control.log_heartbeats import LogHeartbeats
from sim.engine.control.timers import Timer
from sim.engine.daemons import Daemon
from sim.systems.protocols.raft import HardState, Message, Raft, Ready
from sim.systems.protocols.raft.messages import Heartbeat, HeartbeatReply
from sim.systems.registries.raft_group import (
    RESULT_BY_OUTCOME,
    RaftGroup,
    RaftLogReporter,
    RaftResult,
    RaftTicker,
    Then,
)
from sim.systems.registries.raft_outages import MESSAGE_BYTES

ENTRY_BYTES = 256.0
"""Default size of a log entry; `StateMachine.size_bytes` may override it."""


class StateMachine(ABC):
    """A replicated state machine: the same entries in the same order give the same state and results on every
    member."""

    @abstractmethod
    def apply(self, index: int, data: Any) -> Any:
        """Apply a committed entry and return the result for its proposer."""

    @abstractmethod
    def snapshot(self) -> Any:
        """Return a copy of the whole state that later entries do not change."""

    @abstractmethod
    def restore(self, snapshot: Any) -> None:
        """Restore the state from a snapshot, or reset it to empty if `snapshot` is None."""

    def leads(self) -> None:  # noqa: B027
        """Hook called when this member leads and has applied all entries of earlier terms."""

    def deposed(self) -> None:  # noqa: B027
        """Hook called when this member stops leading. It is not called on a crash."""

    def size_bytes(self, data: Any) -> float:
        """Return the size of an entry's data, in bytes."""
        return ENTRY_BYTES


class RaftMember(Daemon):
    """One member of `group` at `host`, at the address `HOST/GROUP.raft`.

    Other daemons of the same process call `propose` and `read`, which complete within the request timeout of the
    group's log at the latest.
    """

    def __init__(self, cluster: Cluster, host: str, group: RaftGroup, state_machine: StateMachine) -> None:
        super().__init__(cluster, host, f"{group.name}.raft")
        self.broken_after_s = group.timers.broken_after_s
        self.group, self.state_machine = group, state_machine
        self.log = cluster.groups.subscribe_to_log(host, self)
        self._heartbeats = LogHeartbeats(cluster.groups, host, self._on_overdue)
        self.taken = 0
        """How many of the group's commands the state machine has applied."""
        self.kept["raft"] = HardState()
        self._raft: Raft | None = None
        self._has_started = False
        self._record = RaftLogReporter(self) if cluster.checks else None
        self._reset_volatile_state()
        group.members[host] = self

    @property
    def raft(self) -> Raft:
        assert self._raft is not None, f"{self.address} is down"
        return self._raft

    @property
    def is_leader(self) -> bool:
        """Whether this member believes that it leads."""
        return self._raft is not None and self._raft.is_leader

    @property
    def leader(self) -> str | None:
        """The host of the leader that this member follows (its own if it leads), or None if it knows no leader."""
        return None if self._raft is None else self._follows

    # Lifecycle

    def create_state_machine(self) -> None:
        """Create the Raft state machine from the persisted state."""
        config = self.group.timers.member_config(self.host, self.group.hosts)
        machine = self.group.timers.machine
        self._raft = machine(config, self.kept["raft"], lambda n: int(self.uniform() * n), self.cluster.groups)

    def start_bootstrapped(self) -> None:
        """Initialize this member as part of a group that was bootstrapped in steady state."""
        self.state_machine.restore(None)
        self.applied(self.cluster.groups.last_committed_entry(self.host)[1])
        tick_s = self.group.timers.tick_s
        self._ticker = RaftTicker(self.clock_s - self.uniform() * tick_s, tick_s, self.raft.now)

    def started(self) -> None:
        self.group.bootstrap()
        groups = self.cluster.groups
        if self._has_started:
            self._reset_volatile_state()
            self.create_state_machine()
            self._ticker = RaftTicker(self.clock_s, self.group.timers.tick_s)
            self.state_machine.restore(self.state_machine.snapshot())
            groups.set_follower(self.host, None, self.raft.term)
        self._has_started = True
        if self._record is not None:
            self._record.report_restart()
        self.heard_term(groups.current_term(self.host), None)
        self.process_ready()

    def crashed(self) -> None:
        if self.is_leader:
            self.group.on_leadership_lost(self)
        self._raft = None

    def _reset_volatile_state(self) -> None:
        self._timer: Timer | None = None
        self._armed_s = inf
        self._waiting: dict[int, Then] = {}
        self._role = "follower"
        self._term = 0
        self._follows: str | None = None
        self.leader_lost_s = self.clock_s
        """The time, on this member's clock, since which it has known no Raft leader. The value is meaningless while it
        knows a leader."""
        self._hands_over = self._hangs = self.is_overloaded = self._awaits_cpu = False
        self.is_ready = self._woke = False
        """Whether this member is the Raft leader and has applied an entry of its own term, which implies that it has
        applied everything that earlier leaders committed."""
        self.heard_s: dict[str, float] = {}

    # Clients, in the same process

    def propose(self, data: Any, then: Then) -> None:
        """Propose `data`, and call `then` once this member has applied it.

        The command waits while no leader is known. If it was forwarded to a leader that dies, it is lost and times out.
        """
        if self._at.up:
            number = self._register_callback(then)
            self.cluster.groups.propose(self.host, number, data, self.state_machine.size_bytes(data))

    def read(self, then: Then) -> None:
        """Do a linearizable read: call `then` once this member has applied everything committed before the call."""
        if self.is_up:
            self.cluster.groups.start_linearizable_read(self.host, self._register_callback(then))

    def _register_callback(self, then: Then) -> int:
        number = self.cluster.groups.next_request_id()
        self._waiting[number] = then
        return number

    def transfer_leadership(self, to: str) -> bool:
        self.group.resume_heartbeats()
        began = self.raft.transfer_leadership(to)
        self.process_ready()
        return began

    def hand_over(self) -> None:
        """Transfer Raft leadership before shutting down, to the most up-to-date reachable follower. Ties go to the
        follower that was heard from last."""
        since = self.raft.now - self.raft.config.election_ticks
        heard = {host: known.heard_tick for host, known in self.raft.progress.items() if known.heard_tick > since}
        if heard:
            match_index = self.cluster.groups.match_index
            self.transfer_leadership(max(heard, key=lambda host: (match_index(self.host, host), heard[host])))

    # The log

    def applied(self, index: int) -> None:
        log, timers = self.log, self.group.timers
        if self.taken < log.discarded:
            if index < log.checkpoint.index:
                return
            self.taken = log.checkpoint.position
            self.state_machine.restore(log.checkpoint.state)
        for command in log.commands_between(self.taken, index):
            self.taken += 1
            result = self.state_machine.apply(command.index, command.data)
            if command.number in self._waiting:
                self._waiting.pop(command.number)(RaftResult("ok", result))
        may_become_ready = not self.is_ready and self._role != "follower"
        if (may_become_ready or self._record is not None) and self._has_started:
            self._check_ready()
        if len(log.committed) >= timers.snapshot_entries + timers.keep_entries:
            log.compact(Checkpoint(self.taken, index, self.state_machine.snapshot()), timers.keep_entries)

    def answered(self, number: int, outcome: str) -> None:
        then = self._waiting.pop(number, None)
        if then is not None:
            then(RESULT_BY_OUTCOME[outcome])

    def heard_term(self, term: int, leader: str | None) -> None:
        if term > self.raft.term:
            self.group.resume_member(self.host)
            self._advance_clock()
            self.raft.become_follower(term, leader)
            self.process_ready()

    def hangs(self, does: bool) -> None:
        self.group.resume_member(self.host)
        self._hangs = does
        self.process_ready()

    def _on_overdue(self) -> None:
        """Resume the heartbeats, whose replies make the log resend, unless only absent followers are overdue."""
        if any(self.is_overdue(host) for host in self.group.hosts if host not in self.group.absent):
            self.group.resume_heartbeats()

    def caught_up(self, follower: str) -> None:
        if follower == self.raft.transfer_target:
            self.raft.continue_transfer(follower)
            self.process_ready()

    # Messages, time and the disk

    def received(self, sender: str, message: Message) -> None:
        self.group.resume_member(self.host)
        self._advance_clock()
        if isinstance(message, HeartbeatReply) and message.term == self.raft.term:
            self.heard_s[message.sender] = self.now
            if self.is_leader:
                self._heartbeats.receive_reply(message.sender)
        self.raft.step(message)
        self.process_ready()
        if isinstance(message, Heartbeat) and message.term == self.raft.term:
            self._heartbeats.receive_commit(message.commit)

    def _wake(self) -> None:
        self._armed_s = inf
        try_skip = self.group.try_skip_heartbeats if self.is_leader else self.group.futile_elections.try_skip
        if try_skip(self):
            return
        self._woke = True
        self._advance_clock()
        self.process_ready()

    def _advance_clock(self) -> None:
        self.raft.tick(self.tick)

    def process_ready(self) -> None:
        """Process Raft's pending output: tell the replicated log who leads, and send the messages that need not wait
        for a disk write."""
        self._report_state()
        while not (self._hangs or self._awaits_cpu) and (ready := self.raft.ready()) is not None:
            if self.is_overloaded:
                self._awaits_cpu = True
                self.compute(self.group.costs.message_s * max(len(self.group.hosts) - 1, 1), self._on_cpu_done)
            self._send(ready.messages)
            if ready.hard_state is not None:
                self.flush(MESSAGE_BYTES, partial(self._on_state_persisted, ready))
                break
            self._finish_ready(ready)
            self._report_state()
        self._arm_timer()

    def set_overloaded(self, is_overloaded: bool) -> None:
        """Set whether each round of the Raft loop waits for its share of the CPU."""
        if is_overloaded:
            self.cluster.quiescence.wake_all()
        self.is_overloaded = is_overloaded

    def _on_cpu_done(self) -> None:
        self._awaits_cpu = False
        self._advance_clock()
        self.process_ready()

    def _on_state_persisted(self, ready: Ready) -> None:
        self._advance_clock()
        self._finish_ready(ready)
        self.process_ready()

    def _finish_ready(self, ready: Ready) -> None:
        self._persist_hard_state(ready)
        self._send(ready.messages_after_persist)
        self.raft.advance()

    def _persist_hard_state(self, ready: Ready) -> None:
        if ready.hard_state is not None:
            self.kept["raft"] = ready.hard_state

    def process_instantly(self) -> list[Message]:
        """Process pending Raft output during bootstrap: persist without delay, and return the messages to send."""
        sent: list[Message] = []
        while (ready := self.raft.ready()) is not None:
            self._persist_hard_state(ready)
            sent += [*ready.messages, *ready.messages_after_persist]
            self.raft.advance()
        return sent

    def _send(self, messages: Sequence[Message]) -> None:
        for message in messages:
            self.tell(self.group.address(message.receiver), self._with_commit(message), MESSAGE_BYTES)

    def _with_commit(self, message: Message) -> Message:
        if not (isinstance(message, Heartbeat) and self.is_leader and message.term == self.raft.term):
            return message
        commit = self._heartbeats.commit_for(message.receiver)
        return Heartbeat(message.sender, message.receiver, message.term, message.sent_tick, commit=commit)

    def _arm_timer(self) -> None:
        due_s = self._ticker.due_s(self.raft.due_tick)
        if due_s < self._armed_s:
            if self._timer is not None:
                self._timer.cancel()
            self._armed_s = due_s
            self._timer = self.at_clock(due_s, self._wake)

    # Skipped heartbeats

    @property
    def is_running(self) -> bool:
        return self._at.is_running and not (self._hangs or self.is_overloaded or self._awaits_cpu)

    @property
    def tick(self) -> int:
        return self._ticker.tick(self.clock_s, self._at.pauses)

    def time_s(self, ticks: Any) -> Any:
        """Return the simulated time of a tick, or of each of an array of ticks."""
        clock = self._at.clock
        return (clock.time_s if isinstance(ticks, int | float) else clock.times_s)(self._ticker.due_s(ticks))

    def is_overdue(self, follower: str) -> bool:
        return self._heartbeats.is_overdue(follower)

    def replay_message(self, tick: int, message: Message) -> None:
        self._call_at(self.time_s(tick), self._send, [message])

    def cancel_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._timer, self._armed_s = None, inf

    def resume_timers(self, since_s: float | None, absent: Collection[str]) -> None:
        """Restart the Raft timers after the simulator has skipped idle heartbeats. Heartbeats before simulated time
        `since_s` count as acknowledged, except by the `absent` followers; None means that none were skipped."""
        if since_s is not None:
            self.raft.skip_to(self._ticker.tick(since_s * self._at.clock.rate, self._at.pauses), absent)
            self.heard_s |= {follower: since_s for follower in self.heard_s if follower not in absent}
        self._armed_s, self._timer = self._ticker.due_s(self.raft.due_tick), Timer(self._wake)
        self._call_at(self._at.clock.time_s(self._armed_s), self._timer.fire)

    # Reporting

    def _visible_state(self) -> State:
        raft = self.raft
        return {
            "role": raft.role,
            "term": raft.term,
            "follows": None if raft.is_leader else raft.leader or "nobody",
            "voted for": raft.vote if raft.leader is None else None,
            "election timer": None if raft.is_leader else self._countdown(self._ticker.due_s(raft.due_tick)),
        }

    def _durable_state(self) -> State:
        return {"term": self.kept["raft"].term, "voted for": self.kept["raft"].vote}

    def _report_state(self) -> None:
        """Report a change of this member's role or leader, and write to the run's event log whether a quorum still
        responds."""
        raft = self.raft
        if (self._role, self._term, self._follows) != (raft.role, raft.term, raft.leader):
            self._role_changed(raft)
        if self._hands_over != (raft.transfer_target is not None):
            self._hands_over = not self._hands_over
            self.cluster.groups.set_leadership_transfer(self.host, self._hands_over)
        if self.is_ready and (self._woke or self.group.is_unwritable):
            self._woke = False
            silent_s = self.now - self.last_quorum_contact_s
            if silent_s > self.group.timers.election_s:
                self.group.mark_unwritable(self)
            elif silent_s < self.group.timers.heartbeat_s:
                self.group.mark_writable(self)

    def _role_changed(self, raft: Raft) -> None:
        self.cluster.quiescence.wake_all()
        led, was_term, followed = self._role == "leader", self._term, self._follows
        self._role, self._term, self._follows = raft.role, raft.term, raft.leader
        if led and (not raft.is_leader or was_term != raft.term):
            self.group.record("stepped_down", self.host, was_term)
            self.group.on_leadership_lost(self)
            self.is_ready = False
            self.state_machine.deposed()
        if raft.leader is None and followed is not None:
            self.leader_lost_s = self.clock_s
        if not raft.is_leader:
            self.cluster.groups.set_follower(self.host, raft.leader, raft.term)
        elif not led or was_term != raft.term:
            self.heard_s = {}
            self.group.on_leader_elected(self, raft.term)
            self.cluster.groups.set_leader(self.host, raft.term)
        self._check_ready()

    def _check_ready(self) -> None:
        """Mark a leader as ready once an entry of its term is committed."""
        if self._record is not None:
            self._record.report_state_change()
        leads_unready = not self.is_ready and self.raft.is_leader
        if leads_unready and self.cluster.groups.last_committed_entry(self.host)[0] == self.raft.term:
            self.cluster.quiescence.wake_all()
            self.is_ready = True
            self.group.record("ready", self.host, self.raft.term)
            self.group.mark_writable(self)
            self.state_machine.leads()

    @property
    def last_quorum_contact_s(self) -> float:
        """The time at which a quorum last responded to this Raft leader, for the run's event log."""
        return self.raft.config.reached_by_quorum(self.heard_s | {self.host: self.now})
