"""Replicated logs in the kernel's tables, and the control plane's interface to their members."""

from collections.abc import Callable, Collection, Sequence
from typing import Any, NamedTuple, Protocol

from sim.core.compiled.draws import draw, stream_key
from sim.core.errors import DsimError
from sim.engine.clock import Environment
from sim.engine.control.commands import CommandLog, LogCommand
from sim.engine.kernel_loop import loop
from sim.engine.tables.devices import check_table_capacity
from sim.kernel.state.codes import (
    COMMAND,
    FOLLOW,
    HAND_OVER,
    LEAD,
    MEMBER_LOOP,
    NONE,
    OUTCOMES,
    READ,
    REQUIRE,
    SIGNAL_ANSWERED,
    SIGNAL_APPLIED,
    SIGNAL_CAUGHT_UP,
    SIGNAL_COMMAND,
    SIGNAL_HANGS,
    SIGNAL_OVERDUE,
    SIGNAL_TERM,
    STANDBY_BITS,
)
from sim.kernel.state.tables import CAPACITY
from sim.model import Model, Service


def add_replica_groups(S: Any, model: Model, replication: int) -> None:
    """Fill the kernel's tables for all services with a replicated log. The services' own rows must be filled first."""
    groups = [service for service in model.services if service.log is not None]
    if not groups:
        return
    check_table_capacity("group", len(groups))
    replicas = peers = 0
    service_row = {service.name: row for row, service in enumerate(model.services)}
    for number, service in enumerate(groups):
        check_table_capacity("replica", replicas + len(service.instances))
        check_table_capacity("peer", peers + len(service.instances) ** 2)
        _add_group(S, model, replication, service, (service_row[service.name], number, replicas, peers))
        replicas += len(service.instances)
        peers += len(service.instances) ** 2


def _add_group(S: Any, model: Model, replication: int, service: Service, rows: tuple[int, int, int, int]) -> None:
    row, number, first, peers = rows
    S.service[row].group = number
    group, declared = S.group[number], service.log
    assert declared is not None
    group.first, group.count = first, len(service.instances)
    declared.lower(group)
    group.committed.epoch = NONE
    for ordinal, instance in enumerate(service.instances):
        replica = S.replica[first + ordinal]
        replica.instance, replica.group = int(S.service[row].first_instance) + ordinal, number
        replica.peers = peers + ordinal * len(service.instances)
        replica.key = stream_key(model.run.seed, replication, f"log:{instance.name}")
        for position in ("last", "stable", "writing", "commit", "replaying"):
            replica[position].epoch = NONE
        replica.leader = replica.outbox = NONE
        for end in ("pending", "appended", "outgoing", "reads"):
            replica[f"{end}_head"] = replica[f"{end}_tail"] = NONE
        replica.round_head = NONE
    for peer in range(peers, peers + len(service.instances) ** 2):
        S.peer[peer].first = S.peer[peer].last = NONE
        for position in ("match", "next", "upto", "acked"):
            S.peer[peer][position].epoch = NONE


class LogSegment(NamedTuple):
    """The entries `first` to `last` that one leader appended to a log."""

    epoch: int
    term: int
    first: int
    last: int


class LogPosition(NamedTuple):
    """An entry of a log, and the size of the log up to its end."""

    epoch: int
    entry: int
    offset_bytes: float


class LogListener(Protocol):
    """A daemon that is notified of the changes to its host's log."""

    def applied(self, index: int) -> None:
        """Called when the log is committed up to `index`, if the new entries include a command or a leader's first
        entry."""

    def answered(self, number: int, outcome: str) -> None:
        """Called when a read has ended, or when a command has ended without being applied here."""

    def heard_term(self, term: int, leader: str | None) -> None:
        """Called when a replication message from a newer term arrives."""

    def hangs(self, does: bool) -> None:
        """Called with True when a disk flush of the log has lasted longer than a heartbeat interval, and with False
        when it is done."""

    def caught_up(self, follower: str) -> None:
        """Called during a leadership transfer when a follower has the whole log."""


class ReplicationGroups:
    """The control plane's interface to the kernel's replicated logs: set leaders, propose commands, read, and receive
    commits."""

    def __init__(self, env: Environment) -> None:
        self.env = env
        self._tables = env.tables
        groups = [service for service in env.tables.model.services if service.log is not None]
        self._names = [instance.name for service in groups for instance in service.instances]
        self._rows = {name: row for row, name in enumerate(self._names)}
        self._group = [number for number, service in enumerate(groups) for _ in service.instances]
        self._commands = [CommandLog(env.tables) for _ in groups]
        self._log_of = [self._commands[group] for group in self._group]
        self._members: dict[int, LogListener] = {}
        self.on_overdue: dict[int, Callable[[], None]] = {}
        self._proposed: dict[int, Any] = {}
        """Proposed commands that are not in any log yet, by number."""
        self._numbers = 0

    def has_member(self, instance: str) -> bool:
        return instance in self._rows

    # Role changes

    def set_leader(self, instance: str, term: int) -> None:
        """Make a member the leader of a term, after an election or a promotion."""
        if int(self._tables.state.epochs) >= CAPACITY["epoch"]:
            raise DsimError(f"more than {CAPACITY['epoch']:,} elections; reduce the number of leader changes")
        self.notify_member(LEAD, instance, term)

    def set_follower(self, instance: str, leader: str | None, term: int) -> None:
        """Move a member to a term, as a follower of `leader` or without a leader."""
        self.notify_member(FOLLOW, instance, term, 0 if leader is None else self.replica_row(leader) + 1)

    def set_leadership_transfer(self, instance: str, does: bool) -> None:
        """Stop (True) or resume (False) a leader's writes, so that a follower can catch up for a leadership
        transfer."""
        self.notify_member(HAND_OVER, instance, int(does))

    def set_synchronous_standbys(self, instance: str, needed: int, standbys: Collection[str]) -> None:
        """Require `needed` of the standbys to confirm each commit of a primary (`synchronous_standby_names`)."""
        state, primary = self._tables.state, self.replica_row(instance)
        group = state.group[self._group[primary]]
        members = {self.replica_row(standby) - int(group["first"]) for standby in standbys}
        for member in range(STANDBY_BITS, group["count"]):
            state.peer["counts"][state.replica[primary]["peers"] + member] = member in members
        names = sum(1 << member for member in members if member < STANDBY_BITS)
        self.notify_member(REQUIRE, instance, needed, names)

    # Writes and reads

    def subscribe_to_log(self, instance: str, member: LogListener) -> CommandLog:
        """Subscribe the listener `member` to changes of an instance's replicated log, and return the replica group's
        committed commands."""
        self._members[self.replica_row(instance)] = member
        return self._log_of[self.replica_row(instance)]

    def bootstrap_group(self, leader: str, commands: Sequence[Any]) -> None:
        """Initialize a group in its steady state: all members have these commands and follow `leader` in term 1."""
        S, replica = self._tables.state, self.replica_row(leader)
        epoch, row = int(S.epochs), self._group[replica]
        group, last = S.group[row], len(commands) + 1
        S.epochs = epoch + 1
        S.epoch[epoch].term, S.epoch[epoch].origin.epoch = 1, NONE
        members = S.replica[group.first : group.first + group.count]
        peers = S.peer[S.replica[replica].peers :][: group.count]
        for ends in (*(members[name] for name in ("last", "stable", "commit")), peers["match"], peers["next"]):
            ends["epoch"], ends["index"] = epoch, last
        members["term"], members["leader"], members["applied"] = 1, replica, last
        S.replica[replica].leading = S.replica[replica].first_index = 1
        phase = draw(stream_key(self._tables.model.run.seed, self._tables.replication, f"heartbeat:{leader}"), 0)
        S.replica[replica].led_since = -phase * group.heartbeat
        peers["told_commit"] = group.commanded = last
        group.committed.epoch, group.committed.index = epoch, last
        for index, data in enumerate(commands, start=2):
            self._commands[row].append(epoch, LogCommand(index, NONE, data))
        self._commands[row].commit(epoch, last)

    def next_request_id(self) -> int:
        """Return a new id for a command or a read; the member's callbacks report its end under this id."""
        self._numbers += 1
        return self._numbers

    def propose(self, instance: str, number: int, data: Any, size_bytes: float) -> None:
        """Propose a command through a member."""
        self._proposed[number] = data
        self.env.apply_control_action(loop.TELL_MEMBER, self.replica_row(instance), 0, number, COMMAND, size_bytes)

    def start_linearizable_read(self, instance: str, number: int) -> None:
        """Start a read at a member. The read waits until the member has applied all entries that are committed now."""
        self.notify_member(READ, instance, number)

    def handle_signal(self, kind: int, replica: int, other: int, value: int, outcome: int) -> None:
        """Handle the kernel's notification that something happened to a replica's log; `sim.kernel.state.codes` lists
        the kinds."""
        if kind == SIGNAL_COMMAND:
            data = self._proposed.pop(value)
            if other != NONE:
                self._log_of[replica].append(other, LogCommand(outcome, value, data))
            return
        member = self._members.get(replica)
        if member is None:
            return
        if kind == SIGNAL_APPLIED:
            self._log_of[replica].commit(other, value)
            member.applied(value)
        elif kind == SIGNAL_ANSWERED:
            member.answered(value, OUTCOMES[outcome])
        elif kind == SIGNAL_TERM:
            member.heard_term(value, None if other == NONE else self._names[other])
        elif kind == SIGNAL_HANGS:
            member.hangs(bool(outcome))
        elif kind == SIGNAL_CAUGHT_UP:
            member.caught_up(self._names[value])
        elif kind == SIGNAL_OVERDUE:
            self.on_overdue[replica]()

    # Queries

    def last_entry(self, instance: str) -> tuple[int, int]:
        """(term, index) of the last entry of a member's log, in memory."""
        return self._term_and_index(instance, "last")

    def last_committed_entry(self, instance: str) -> tuple[int, int]:
        """Return (term, index) of the last entry that a member knows to be committed."""
        return self._term_and_index(instance, "commit")

    def log_segments(self, instance: str) -> list[LogSegment]:
        """Return the segments of a member's log, newest first."""
        found = []
        epoch, last, _ = self._tables.replicas["last"].item(self.replica_row(instance))
        while epoch != NONE:
            term, (origin, before, _) = self._tables.epochs.item(epoch)
            found.append(LogSegment(epoch, term, before + 1, last))
            epoch, last = origin, before
        return found

    def match_index(self, leader: str, follower: str) -> int:
        """Return the index of the last log entry that a leader knows to be on a follower's disk."""
        replica = self.replica_row(leader)
        S = self._tables.state
        peer = (
            int(S.replica[replica]["peers"]) + self.replica_row(follower) - int(S.group[self._group[replica]]["first"])
        )
        return int(S.peer[peer]["match"]["index"])

    def current_term(self, instance: str) -> int:
        """Return the latest term that a member has seen."""
        return int(self._tables.state.replica[self.replica_row(instance)]["term"])

    def log_length(self, instance: str) -> tuple[int, float]:
        """Return the length of an instance's log in memory, in entries and bytes."""
        _, index, offset = self._tables.replicas["last"].item(self.replica_row(instance))
        return index, offset

    def confirmed_index_by_standby(self, primary: str) -> dict[str, int]:
        """Return, for each standby that a primary replicates to, the last log entry that the standby has confirmed."""
        S, replica = self._tables.state, self.replica_row(primary)
        group, peers = S.group[self._group[replica]], int(S.replica[replica]["peers"])
        found = {}
        for ordinal in range(int(group["count"])):
            peer = S.peer[peers + ordinal]
            if not peer["probing"]:
                found[self._names[int(group["first"]) + ordinal]] = int(peer["match"]["index"])
        return found

    def flushed_position(self, standby: str) -> LogPosition:
        """Return the end of the log on a member's disk."""
        return LogPosition(*self._tables.replicas["stable"].item(self.replica_row(standby)))

    def limit_replay(self, standby: str, position: LogPosition | None) -> None:
        """Suspend the replay of a standby's streamed log, and advance it to `position` if the standby has that entry.

        A restart resumes the replay, and so does the end of a replay that is in progress. Call this periodically.
        """
        replica = self._tables.state.replica[self.replica_row(standby)]
        if replica.leading:
            return
        replica.ticking = 1
        if position is None or not replica.commit.index < position.entry <= replica.stable.index:
            return
        if any(one.epoch == position.epoch and position.entry <= one.last for one in self.log_segments(standby)):
            replica.commit.epoch, replica.commit.index, replica.commit.offset = position
            self.notify_member(MEMBER_LOOP, standby, int(replica.generation))  # acknowledges it to the primary

    def resume_replay(self, standby: str) -> None:
        """End `limit_replay`."""
        replica = self._tables.state.replica[self.replica_row(standby)]
        if not replica.leading:
            replica.ticking = 0
            self.notify_member(MEMBER_LOOP, standby, int(replica.generation))

    def lost_commit_count(self, service: str) -> int:
        """Return the number of committed entries that a later leader lacked: 0 under Raft, and the lost acknowledged
        writes under streaming replication."""
        rows = [known.name for known in self._tables.model.services].index(service)
        return int(self._tables.state.group[int(self._tables.state.service[rows].group)].lost)

    def _term_and_index(self, instance: str, which: str) -> tuple[int, int]:
        epoch, index, _ = self._tables.replicas[which].item(self.replica_row(instance))
        return (0 if epoch == NONE else self._tables.epochs["term"].item(epoch)), index

    def notify_member(self, action: int, instance: str, value: int, key: int = 0) -> None:
        self.env.apply_control_action(loop.TELL_MEMBER, self.replica_row(instance), key, value, action)

    def replica_row(self, instance: str) -> int:
        row = self._rows.get(instance)
        if row is not None:
            return row
        if instance not in self._tables.instance_row:
            raise DsimError(f"instance {instance!r} does not exist")
        raise DsimError(f"instance {instance} is not a member of a group: its service has no log")
