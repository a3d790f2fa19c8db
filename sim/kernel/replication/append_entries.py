"""Raft's AppendEntries: followers accept entries; the leader tracks their progress and advances the commit index."""

from __future__ import annotations

from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.replication.epochs import holds, meet, put
from sim.kernel.replication.proposals import call_for, call_for_probes
from sim.kernel.state import codes
from sim.kernel.state.codes import NONE
from sim.kernel.state.rows import tell_control
from sim.kernel.state.tables import STATE

INFLIGHT = 512
"""Messages with entries that may be unanswered (etcd's maxInflightMsgs)."""


# Commits ------------------------------------------------------------------------------------------------------------


@kernel(b1, STATE, i8, i8)
def has_quorum(S, r, index):
    """Do most members have a leader's entries up to an index on their disks, as far as it knows?"""
    group = S.group[S.replica[r].group]
    having = 0
    for peer in range(S.replica[r].peers, S.replica[r].peers + group.count):
        if S.peer[peer].match.index >= index:
            having += 1
    return 2 * having > group.count


@kernel(void, STATE, i8)
def commit_more(S, r):
    """Commit the entries that a majority has on disk. Called when a leader has learnt that a member has more."""
    replica = S.replica[r]
    group = S.group[replica.group]
    best = NONE
    for k in range(group.count):
        index = S.peer[replica.peers + k].match.index
        is_more = index > replica.commit.index and index >= replica.first_index
        if is_more and has_quorum(S, r, index):
            put(replica.commit, S.peer[replica.peers + k].match)
            best = k
    if best != NONE:
        call_for_probes(S, r)
        if replica.commit.index > group.committed.index:
            put(group.committed, replica.commit)


# Entries ------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8, i8, i8)
def take_entries(S, r, n, row):
    """A follower gets entries: it takes them if its log has the one before; `row` is what it knows of the leader."""
    replica, note, peer = S.replica[r], S.note[n], S.peer[row]
    peer.ack_number = note.number
    if note.previous.index < replica.commit.index:
        if peer.ack != codes.TAKEN or replica.commit.index > peer.acked.index:
            put(peer.acked, replica.commit)
        peer.ack = codes.TAKEN
        return
    if not holds(S, replica.last, note.previous.epoch, note.previous.index):
        peer.ack = codes.REJECTED
        peer.refused = note.previous.index
        put(peer.acked, replica.last)
        return
    if not holds(S, replica.last, note.last.epoch, note.last.index):
        put(replica.last, note.last)
        if not holds(S, replica.last, replica.stable.epoch, replica.stable.index):
            meet(S, replica.stable, replica.stable, replica.last)
    if min(note.commit.index, note.last.index) > replica.commit.index:
        if note.commit.index <= note.last.index:
            put(replica.commit, note.commit)
        else:
            put(replica.commit, note.last)
    if peer.ack != codes.TAKEN or note.last.index > peer.acked.index:
        put(peer.acked, note.last)
    peer.ack = codes.TAKEN


@kernel(b1, STATE, i8)
def may_send(S, row):
    """May a leader send more entries to a peer?"""
    peer = S.peer[row]
    return peer.probing == 0 and peer.sent - peer.seen < INFLIGHT


@kernel(void, STATE, i8, i8, i8)
def take_acceptance(S, r, n, row):
    """A leader learns what a peer has on its disk. If nothing could be sent to it, it may not know of a commit yet."""
    replica, note, peer = S.replica[r], S.note[n], S.peer[row]
    was_held_up, known = not may_send(S, row), replica.commit.index
    is_news = note.acked.index > peer.match.index
    if is_news:
        put(peer.match, note.acked)
        peer.probed = 0
    logs_met = peer.probing and note.acked.index == peer.match.index
    if not (is_news or logs_met):
        return
    if logs_met:
        peer.probing = 0
        peer.probe = 0
        put(peer.next, peer.match)
    elif peer.next.index < peer.match.index:
        put(peer.next, peer.match)
    commit_more(S, r)
    if was_held_up and replica.commit.index == known:
        call_for(S, r, row)
    if replica.handing and peer.match.index == replica.last.index:
        tell_control(S, codes.SIGNAL_CAUGHT_UP, r, 0, note.sender, 0)


@kernel(void, STATE, i8, i8, i8)
def take_answer(S, r, n, row):
    """A leader learns that entries were taken, or were not."""
    replica, note, peer = S.replica[r], S.note[n], S.peer[row]
    if note.ack == codes.TAKEN:
        take_acceptance(S, r, n, row)
    elif peer.probing:
        if note.refused == peer.next.index:
            meet(S, peer.next, replica.last, note.acked)
            peer.probed = 0
            call_for(S, r, row)
    elif note.refused > peer.match.index:
        put(peer.next, peer.match)
        peer.probing = 1
        peer.probed = 0
        call_for(S, r, row)
    peer.seen = max(peer.seen, note.ack_number)


@kernel(void, STATE, i8)
def free_one(S, row):
    """An answered heartbeat lets one more message leave, if the limit of unanswered ones is reached."""
    peer = S.peer[row]
    peer.probed = 0
    if peer.sent - peer.seen >= INFLIGHT:
        peer.seen += 1
