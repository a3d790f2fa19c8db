"""PostgreSQL 17 streaming replication: a primary, its write-ahead log (WAL), and its standbys.

A commit waits until its record is on the primary's disk; records written during a flush go with the next one (group
commit: `xlog.c`, XLogFlush). Flushed WAL is sent to all standbys at once (`walsender.c`). A standby writes the received
WAL and reports it, flushes it and reports again, reading nothing from the network meanwhile (`walreceiver.c`); then it
replays it, write by write. A synchronous commit waits until any k standbys have confirmed it (`syncrep.c`), forever if
they are unavailable. With `synchronous_commit = off` commits do not wait, and the WAL writer flushes every 200 ms
(`walwriter.c`; `xlog.c`, XLogBackgroundFlush): all full pages up to the end of the buffer ring, or the partial page if
none is full. A commit is therefore on disk after up to three rounds. A megabyte of full pages wakes the WAL writer
immediately, as does the first commit after 50 idle rounds.

The control plane appoints the primary, as it does the leader in `sim.kernel.replication.log`. Both use the same tables:
an epoch is a timeline. A connecting standby is sent everything after the last entry that it shares with the primary
(pg_rewind).

Departures from PostgreSQL: a lagging standby receives all missing WAL as one message; pg_rewind copies nothing else and
takes no time; a standby reports its position every 5 s, which is also its reconnect interval
(`wal_retrieve_retry_interval`).
"""

import numpy as np

from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import CompilationUnit, i8, kernel, void
from sim.kernel.replication import messages, proposals, replicas
from sim.kernel.replication.epochs import contains_entry, copy_position, find_common_prefix, is_same_position
from sim.kernel.state import codes
from sim.kernel.state.codes import DATA, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.hooks import HOOK, state_at
from sim.kernel.state.observations import LOG_DELIVERED, observe
from sim.kernel.state.rows import is_instance_up
from sim.kernel.state.tables import STATE
from sim.systems.stores.postgres.wal_commits import (
    COMMIT_APPLY,
    COMMIT_WRITE,
    acknowledge_commits,
    append_commit_record,
)
from sim.systems.stores.postgres.wal_writer import WRITER_DELAY_S, choose_flush_position, may_flush

STATUS, CONNECT = 1, 2
"""Kinds of standby messages: a position report, and a request to restart streaming from that position."""
PHASE = np.uint64(0x57414C)
"""Salt for the random draw of a WAL writer's timer phase at time 0."""
STATUS_INTERVAL_S = 5.0
"""Seconds between a standby's status reports or reconnects (`wal_retrieve_retry_interval`)."""
SENDER_TIMEOUT_S = 60.0
"""Seconds after which a primary disconnects a silent standby (`wal_sender_timeout`)."""
WINDOW_BYTES = float(1 << 20)
"""Limit on the WAL in flight to one standby, roughly the size of a grown TCP window."""


# Streams ------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8)
def stream_wal(S, r):
    """Send a primary's flushed WAL to its connected standbys."""
    replica = S.replica[r]
    group = S.group[replica.group]
    for other in range(group.first, group.first + group.count):
        peer = S.peer[messages.peer_row(S, r, other)]
        is_behind = peer.next.index < replica.stable.index and peer.next.offset - peer.upto.offset < WINDOW_BYTES
        if other == r or peer.probing or not (is_behind or peer.force):
            continue
        n = messages.new_peer_message(S, r, other)
        message = S.peer_message[n]
        message.append = 1
        copy_position(message.previous, peer.next)
        copy_position(message.last, replica.stable)
        message.bytes += max(replica.stable.offset - peer.next.offset, 0.0)
        copy_position(peer.next, replica.stable)
        message.heartbeat = peer.force
        peer.force = 0
        messages.send_peer_message(S, n)


@kernel(void, STATE, i8, i8)
def send_status(S, r, kind):
    """Report a standby's WAL position to its primary. CONNECT also requests all WAL after it."""
    replica = S.replica[r]
    if replica.leader == NONE or replica.leading:
        return
    if kind == CONNECT:
        messages.close_stream(S, r, replica.leader)
    n = messages.new_peer_message(S, r, replica.leader)
    S.peer_message[n].ask = kind
    copy_position(S.peer_message[n].previous, replica.last)
    messages.send_peer_message(S, n)


@kernel(void, STATE, i8)
def send_ack(S, r):
    """Acknowledge a standby's written, flushed or replayed position to its primary, if it has changed."""
    replica = S.replica[r]
    if replica.leader == NONE or replica.asking:
        return
    level, peer = S.group[replica.group].commit, S.peer[messages.peer_row(S, r, replica.leader)]
    reached = replica.stable
    if level == COMMIT_WRITE:
        reached = replica.last
    elif level == COMMIT_APPLY:
        reached = replica.commit
    if is_same_position(peer.acked, reached):
        return
    copy_position(peer.acked, reached)
    n = messages.new_peer_message(S, r, replica.leader)
    S.peer_message[n].ack = codes.TAKEN
    copy_position(S.peer_message[n].acked, reached)
    messages.send_peer_message(S, n)


@kernel(void, STATE, i8)
def replay_wal(S, r):
    """Replay a standby's flushed WAL, one write at a time, as its startup process does."""
    replica = S.replica[r]
    if replica.ticking or is_same_position(replica.commit, replica.stable):
        return
    wait = (replica.stable.index - replica.commit.index) * S.group[replica.group].replay
    if wait <= 0.0:
        copy_position(replica.commit, replica.stable)
        return
    copy_position(replica.replaying, replica.stable)
    replica.ticking = 1
    schedule(S, S.now + wait, DATA, codes.TICK, r, replica.generation)


# Flushes and timers -------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8)
def flush_wal(S, r):
    """Flush the WAL until all of it is on disk or a flush is in progress."""
    replica = S.replica[r]
    while replica.flushing != codes.RUNS_FLUSH:
        if replica.flushing == codes.DONE_FLUSH:
            replica.flushing = codes.IDLE
            find_common_prefix(S, replica.stable, replica.writing, replica.last)
            if replica.leading:
                replica.round_at = S.now + WRITER_DELAY_S
        if replica.leading:
            acknowledge_commits(S, r)
            stream_wal(S, r)
        else:
            replay_wal(S, r)
            send_ack(S, r)
        if is_same_position(replica.last, replica.stable) or not may_flush(S, r):
            return
        replica.flushing = replicas.begin_flush(S, r)


@kernel(void, STATE, i8)
def handle_server_timer(S, r):
    """Handle a server's timer: finish a standby's replay, or run a round of the primary's WAL writer."""
    replica = S.replica[r]
    if replica.leading and S.now < replica.round_at:  # it has been woken since
        return
    replica.ticking = 0
    if replica.leading == 0:
        if contains_entry(S, replica.stable, replica.replaying.epoch, replica.replaying.index):
            copy_position(replica.commit, replica.replaying)
        replay_wal(S, r)
    elif replica.flushing == codes.IDLE:
        choose_flush_position(S, r)
        replica.flushing = replicas.begin_partial_flush(S, r)
    proposals.schedule_member_loop(S, r)


@kernel(void, STATE, i8)
def schedule_status_check(S, r):
    replica = S.replica[r]
    if replica.sweeping == 0:
        replica.sweeping = 1
        schedule(S, S.now + STATUS_INTERVAL_S, DATA, codes.SWEEP, r, replica.generation)


@kernel(void, STATE, i8)
def check_status(S, r):
    """Send a standby's periodic status report, or disconnect a primary's standbys that have been silent too long."""
    replica = S.replica[r]
    replica.sweeping = 0
    if replica.leading == 0:
        send_status(S, r, CONNECT if replica.asking else STATUS)
    for row in range(replica.peers, replica.peers + S.group[replica.group].count):
        if replica.leading and S.peer[row].heard_at + SENDER_TIMEOUT_S <= S.now:
            S.peer[row].probing = 1
    schedule_status_check(S, r)


# Incoming messages --------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8, i8)
def handle_standby_report(S, r, n):
    """Handle a standby's report. It releases waiting commits immediately, even while the primary's disk is busy."""
    message = S.peer_message[n]
    replica, peer = S.replica[r], S.peer[messages.peer_row(S, r, message.sender)]
    peer.heard_at = S.now
    if message.ask == CONNECT or (message.ask and peer.probing):
        messages.close_stream(S, r, message.sender)
        peer.probing = 0
        peer.force = 1
        peer.match.index = 0
        find_common_prefix(S, peer.next, replica.stable, message.previous)
        copy_position(peer.upto, peer.next)
    if message.ack and peer.probing == 0:
        copy_position(peer.match, message.acked)
        copy_position(peer.upto, message.acked)
    acknowledge_commits(S, r)
    stream_wal(S, r)


@kernel(void, STATE, i8, i8)
def receive_wal(S, r, n):
    """Append received WAL after a standby's common prefix with its primary, discarding divergent entries.

    The first message of a connection (`heartbeat`) makes the standby acknowledge its position again.
    """
    replica, message = S.replica[r], S.peer_message[n]
    if not contains_entry(S, replica.last, message.previous.epoch, message.previous.index):
        replica.asking = 1
        return
    replica.asking = 0
    if message.heartbeat:
        S.peer[messages.peer_row(S, r, message.sender)].acked.index = NONE
    if not contains_entry(S, replica.last, message.last.epoch, message.last.index):
        copy_position(replica.last, message.last)
        find_common_prefix(S, replica.stable, replica.stable, replica.last)
        find_common_prefix(S, replica.commit, replica.commit, replica.stable)


@kernel(void, STATE, i8)
def break_connection(S, n):
    """Mark the connection of an undelivered replication message as broken."""
    message = S.peer_message[n]
    replica = S.replica[message.sender]
    if replica.deaths != message.deaths or replica.term != message.term:
        return
    if replica.leading:
        S.peer[messages.peer_row(S, message.sender, message.receiver)].probing = 1
    else:
        replica.asking = 1


@kernel(void, STATE, i8)
def receive_message(S, n):
    """Handle a replication message. Messages from another term are ignored. If the receiving process is dead but its
    host is alive, the connection is reset."""
    message = S.peer_message[n]
    r = message.receiver
    if message.void:
        break_connection(S, n)
    elif is_instance_up(S, S.replica[r].instance):
        replicas.reset_if_crashed(S, r)
        replica = S.replica[r]
        if message.term == replica.term:
            if replica.leading:
                handle_standby_report(S, r, n)
            elif message.append and replica.leader == message.sender:
                receive_wal(S, r, n)
                proposals.schedule_member_loop(S, r)
    elif S.node[S.instance[S.replica[r].instance].node].down == 0:
        break_connection(S, n)
    messages.free_peer_message(S, n)


# Roles --------------------------------------------------------------------------------------------------------------


@kernel(i8, STATE, i8)
def count_lost_writes(S, r):
    """Return the number of acknowledged writes missing from a replica's log. A timeline's first entry is not a
    write."""
    replica = S.replica[r]
    group = S.group[replica.group]
    epoch, lost = group.committed.epoch, group.committed.index
    if contains_entry(S, replica.last, epoch, group.committed.index):
        return 0
    find_common_prefix(S, group.committed, group.committed, replica.last)
    while epoch != group.committed.epoch:
        lost -= 1
        epoch = S.epoch[epoch].origin.epoch
    return lost - group.committed.index


@kernel(void, STATE, i8, i8)
def promote(S, r, term):
    """Make a replica the primary of a new timeline, which starts with a marker entry."""
    replica = S.replica[r]
    if term <= replica.term:
        return
    replicas.adopt_term(S, r, term)
    group = S.group[replica.group]
    group.lost += count_lost_writes(S, r)
    group.primary = r
    for row in range(replica.peers, replica.peers + group.count):
        S.peer[row].probing = 1
        S.peer[row].match.index = 0
    epoch = S.epochs
    S.epochs += 1
    S.epoch[epoch].term = term
    copy_position(S.epoch[epoch].origin, replica.last)
    replica.last.epoch = epoch
    replica.last.index += 1
    replica.leading = 1
    replica.leader = r
    replica.ticking = 0
    replica.round_at = S.now
    if S.now == 0.0:
        replica.round_at = WRITER_DELAY_S * uniform(derive(replica.key, PHASE), 0)
    schedule_status_check(S, r)
    proposals.schedule_member_loop(S, r)


@kernel(void, STATE, i8, i8, i8)
def follow_primary(S, r, leader, term):
    """Make a server follow a primary. A former primary fails its pending commits and restarts from its flushed WAL."""
    replica = S.replica[r]
    if term < replica.term:
        return
    if replica.leading:
        while replica.pending_head != NONE:
            proposals.complete_proposal(S, replica.pending_head, codes.ERROR)
        replicas.reset_after_crash(S, r, replica.deaths)
    replicas.adopt_term(S, r, term)
    replica.leader = leader
    replica.asking = 1
    send_status(S, r, CONNECT)
    schedule_status_check(S, r)


@kernel(void, STATE, i8, i8, i8)
def set_synchronous_standbys(S, r, needed, names):
    """Require `needed` of the standbys in the bit mask `names` to confirm commits from now on. The caller marks those
    that the mask has no bit for."""
    replica = S.replica[r]
    replica.needed = needed
    for k in range(min(S.group[replica.group].count, codes.STANDBY_BITS)):
        S.peer[replica.peers + k].counts = (names >> k) & 1
    acknowledge_commits(S, r)


WAL = CompilationUnit("wal")


@WAL.entry(*HOOK)
def handle_wal_operation(address, row, key, value, unused, what):
    """Dispatch a kernel event for PostgreSQL, as `sim.kernel.replication.log.handle_raft_log_operation` does for
    Raft."""
    S = state_at(address)
    if what == codes.PEER_MESSAGE:
        n = messages.deliverable_messages(S, row)
        while n != NONE:
            if not S.peer_message[n].void:
                observe(S, LOG_DELIVERED, n, S.peer_message[n].receiver)
            following = S.peer_message[n].next
            receive_message(S, n)
            n = following
        return 0
    if what == codes.PROPOSE:
        append_commit_record(S, row)
        return 0
    replicas.reset_if_crashed(S, row)
    if not is_instance_up(S, S.replica[row].instance):
        return 0
    if what == codes.LEAD:
        promote(S, row, value)
    elif what == codes.FOLLOW:
        follow_primary(S, row, np.int64(key) - 1, value)
    elif what == codes.REQUIRE:
        set_synchronous_standbys(S, row, value, np.int64(key))
    elif S.replica[row].generation != value:
        return 0
    elif what == codes.MEMBER_LOOP:
        S.replica[row].turning = 0
        flush_wal(S, row)
    elif what == codes.FLUSHED:
        S.replica[row].flushing = codes.DONE_FLUSH
        proposals.schedule_member_loop(S, row)
    elif what == codes.TICK:
        handle_server_timer(S, row)
    elif what == codes.SWEEP:
        check_status(S, row)
    return 0
