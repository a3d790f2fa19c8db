"""Streaming replication: a primary, its write-ahead log (WAL), and the standbys that follow it, as PostgreSQL 17 does.

A commit waits until its record is on the primary's disk; what is written during a flush goes with the next one (group
commit: `xlog.c`, XLogFlush). Flushed WAL goes to all standbys at once (`walsender.c`). A standby writes what has come
and says so, flushes it and says so again, and reads nothing from the network meanwhile (`walreceiver.c`); then it
replays it, write by write. A synchronous commit waits until any k standbys have confirmed it (`syncrep.c`), for ever if
they are not there. With `synchronous_commit = off` nobody waits, and the WAL writer flushes in rounds, 200 ms apart
(`walwriter.c`; `xlog.c`, XLogBackgroundFlush): all pages that are full, up to the end of the ring of buffers, or, where
there are none, the rest. So a commit is on the disk after up to three rounds. A megabyte of full pages wakes the WAL
writer at once, and so does the first commit after 50 rounds without work.

The control plane names the primary, as it names the leader in `sim.kernel.replication.log`. Both share their tables: an
epoch is a timeline. A standby that connects is sent all behind the last entry that it shares with the primary
(pg_rewind).

Departures: a standby that is behind gets all it lacks as one message; pg_rewind copies nothing else and takes no time;
a standby tells how far it is every 5 s, which is also how soon it connects again (`wal_retrieve_retry_interval`).
"""

from __future__ import annotations

from pathlib import Path

import numpy as np

from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import Unit, i8, kernel, void
from sim.kernel.replication import messages, proposals, replicas
from sim.kernel.replication.epochs import contains_entry, copy_position, find_common_prefix, is_same_position
from sim.kernel.state import codes
from sim.kernel.state.codes import DATA, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.hooks import HOOK, state_at
from sim.kernel.state.rows import is_up
from sim.kernel.state.tables import STATE
from sim.systems.stores.postgres.wal_commits import (  # noqa: F401 (re-exported)
    COMMIT_APPLY,
    COMMIT_FLUSH,
    COMMIT_LOCAL,
    COMMIT_OFF,
    COMMIT_WRITE,
    acknowledge,
    answer_commits,
    is_confirmed,
    write,
)
from sim.systems.stores.postgres.wal_writer import (  # noqa: F401 (re-exported)
    FLUSH_AFTER_PAGES,
    IDLE_ROUNDS,
    PAGE_BYTES,
    RING_BYTES,
    WRITER_DELAY_S,
    choose_end,
    may_flush,
)

STATUS, CONNECT = 1, 2
"""What a standby says to its primary: how far it is; that it begins anew from there."""
PHASE = np.uint64(0x57414C)
"""Salt of the phase that a WAL writer has at time 0."""
LOOK_S = 5.0
"""wal_retrieve_retry_interval."""
SILENT_S = 60.0
"""wal_sender_timeout."""
WINDOW_BYTES = float(1 << 20)
"""WAL that may be on its way to a standby when more is sent: about what TCP's windows grow to."""


# Streams ------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8)
def stream(S, r):
    """A primary sends what it has flushed to those who are connected."""
    replica = S.replica[r]
    group = S.group[replica.group]
    for other in range(group.first, group.first + group.count):
        peer = S.peer[messages.peer_row(S, r, other)]
        is_behind = peer.next.index < replica.stable.index and peer.next.offset - peer.upto.offset < WINDOW_BYTES
        if other == r or peer.probing or not (is_behind or peer.force):
            continue
        n = messages.new_peer_message(S, r, other)
        note = S.peer_message[n]
        note.append = 1
        copy_position(note.previous, peer.next)
        copy_position(note.last, replica.stable)
        note.bytes += max(replica.stable.offset - peer.next.offset, 0.0)
        copy_position(peer.next, replica.stable)
        note.heartbeat = peer.force
        peer.force = 0
        messages.send_peer_message(S, n)


@kernel(void, STATE, i8, i8)
def say(S, r, what):
    """A standby tells its primary how far its log goes; CONNECT: it wants all behind that."""
    replica = S.replica[r]
    if replica.leader == NONE or replica.leading:
        return
    if what == CONNECT:
        messages.close_stream(S, r, replica.leader)
    n = messages.new_peer_message(S, r, replica.leader)
    S.peer_message[n].ask = what
    copy_position(S.peer_message[n].previous, replica.last)
    messages.send_peer_message(S, n)


@kernel(void, STATE, i8)
def confirm(S, r):
    """A standby tells its primary what commits may wait for, if that is news."""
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
def replay(S, r):
    """A standby's startup process replays what is on the disk, one write after the other."""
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
def flush(S, r):
    """Until all that there is has been flushed, or a flush takes its time."""
    replica = S.replica[r]
    while replica.flushing != codes.RUNS_FLUSH:
        if replica.flushing == codes.DONE_FLUSH:
            replica.flushing = codes.IDLE
            find_common_prefix(S, replica.stable, replica.writing, replica.last)
            if replica.leading:
                replica.round_at = S.now + WRITER_DELAY_S
        if replica.leading:
            answer_commits(S, r)
            stream(S, r)
        else:
            replay(S, r)
            confirm(S, r)
        if is_same_position(replica.last, replica.stable) or not may_flush(S, r):
            return
        replica.flushing = replicas.begin_flush(S, r)


@kernel(void, STATE, i8)
def tick(S, r):
    """A standby has replayed something; a primary's WAL writer flushes."""
    replica = S.replica[r]
    if replica.leading and S.now < replica.round_at:  # it has been woken since
        return
    replica.ticking = 0
    if replica.leading == 0:
        if contains_entry(S, replica.stable, replica.replaying.epoch, replica.replaying.index):
            copy_position(replica.commit, replica.replaying)
        replay(S, r)
    elif replica.flushing == codes.IDLE:
        choose_end(S, r)
        replica.flushing = replicas.begin_partial_flush(S, r)
    proposals.schedule_member_loop(S, r)


@kernel(void, STATE, i8)
def look_later(S, r):
    replica = S.replica[r]
    if replica.sweeping == 0:
        replica.sweeping = 1
        schedule(S, S.now + LOOK_S, DATA, codes.SWEEP, r, replica.generation)


@kernel(void, STATE, i8)
def look(S, r):
    """A standby says how far it is; a primary gives up those who have not for too long."""
    replica = S.replica[r]
    replica.sweeping = 0
    if replica.leading == 0:
        say(S, r, CONNECT if replica.asking else STATUS)
    for row in range(replica.peers, replica.peers + S.group[replica.group].count):
        if replica.leading and S.peer[row].heard_at + SILENT_S <= S.now:
            S.peer[row].probing = 1
    look_later(S, r)


# What comes in ------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8, i8)
def hear_standby(S, r, n):
    """What a standby says lets commits go on at once, whatever the primary's disk does."""
    note = S.peer_message[n]
    replica, peer = S.replica[r], S.peer[messages.peer_row(S, r, note.sender)]
    peer.heard_at = S.now
    if note.ask == CONNECT or (note.ask and peer.probing):
        messages.close_stream(S, r, note.sender)
        peer.probing = 0
        peer.force = 1
        peer.match.index = 0
        find_common_prefix(S, peer.next, replica.stable, note.previous)
        copy_position(peer.upto, peer.next)
    if note.ack and peer.probing == 0:
        copy_position(peer.match, note.acked)
        copy_position(peer.upto, note.acked)
    answer_commits(S, r)
    stream(S, r)


@kernel(void, STATE, i8, i8)
def take_wal(S, r, n):
    """A standby writes WAL behind what it has in common with its primary, and forgets what else it has. The first of a
    connection (`beat`) makes it say anew how far it is."""
    replica, note = S.replica[r], S.peer_message[n]
    if not contains_entry(S, replica.last, note.previous.epoch, note.previous.index):
        replica.asking = 1
        return
    replica.asking = 0
    if note.heartbeat:
        S.peer[messages.peer_row(S, r, note.sender)].acked.index = NONE
    if not contains_entry(S, replica.last, note.last.epoch, note.last.index):
        copy_position(replica.last, note.last)
        find_common_prefix(S, replica.stable, replica.stable, replica.last)
        find_common_prefix(S, replica.commit, replica.commit, replica.stable)


@kernel(void, STATE, i8)
def lose(S, n):
    """A note did not get through: its connection is gone."""
    note = S.peer_message[n]
    replica = S.replica[note.sender]
    if replica.deaths != note.deaths or replica.term != note.term:
        return
    if replica.leading:
        S.peer[messages.peer_row(S, note.sender, note.receiver)].probing = 1
    else:
        replica.asking = 1


@kernel(void, STATE, i8)
def take_note(S, n):
    """Of those who are in another term, nothing is taken; a living host resets connections to a dead process."""
    note = S.peer_message[n]
    r = note.receiver
    if note.void:
        lose(S, n)
    elif is_up(S, S.replica[r].instance):
        replicas.reset_if_crashed(S, r)
        replica = S.replica[r]
        if note.term == replica.term:
            if replica.leading:
                hear_standby(S, r, n)
            elif note.append and replica.leader == note.sender:
                take_wal(S, r, n)
                proposals.schedule_member_loop(S, r)
    elif S.node[S.instance[S.replica[r].instance].node].down == 0:
        lose(S, n)
    messages.free_peer_message(S, n)


# Roles --------------------------------------------------------------------------------------------------------------


@kernel(i8, STATE, i8)
def count_lost(S, r):
    """Writes that were acknowledged and that a replica's log has not. A timeline's first entry is no write."""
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
    """A replica is the primary of a new timeline, which begins with an entry of its own."""
    replica = S.replica[r]
    if term <= replica.term:
        return
    replicas.adopt_term(S, r, term)
    group = S.group[replica.group]
    group.lost += count_lost(S, r)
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
    look_later(S, r)
    proposals.schedule_member_loop(S, r)


@kernel(void, STATE, i8, i8, i8)
def follow(S, r, leader, term):
    """A replica follows a primary; one that was a primary ends all that waits, and starts anew with what it flushed."""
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
    say(S, r, CONNECT)
    look_later(S, r)


@kernel(void, STATE, i8, i8, i8)
def require(S, r, needed, names):
    """So many of some standbys (bits, by their places in the group) must confirm commits from now on."""
    replica = S.replica[r]
    replica.needed = needed
    for k in range(S.group[replica.group].count):
        S.peer[replica.peers + k].counts = (names >> k) & 1
    answer_commits(S, r)


WAL = Unit("wal", Path(__file__).read_bytes())


@WAL.entry(*HOOK)
def wal(address, row, key, value, unused, what):
    """The kernel's one way in, as `sim.kernel.replication.log.handle_raft_log` is for its members."""
    S = state_at(address)
    if what == codes.PEER_MESSAGE:
        n = messages.deliverable_messages(S, row)
        while n != NONE:
            following = S.peer_message[n].next
            take_note(S, n)
            n = following
        return 0
    if what == codes.PROPOSE:
        write(S, row)
        return 0
    replicas.reset_if_crashed(S, row)
    if not is_up(S, S.replica[row].instance):
        return 0
    if what == codes.LEAD:
        promote(S, row, value)
    elif what == codes.FOLLOW:
        follow(S, row, np.int64(key) - 1, value)
    elif what == codes.REQUIRE:
        require(S, row, value, np.int64(key))
    elif S.replica[row].generation != value:
        return 0
    elif what == codes.MEMBER_LOOP:
        S.replica[row].turning = 0
        flush(S, row)
    elif what == codes.FLUSHED:
        S.replica[row].flushing = codes.DONE_FLUSH
        proposals.schedule_member_loop(S, row)
    elif what == codes.TICK:
        tick(S, row)
    elif what == codes.SWEEP:
        look(S, row)
    return 0
