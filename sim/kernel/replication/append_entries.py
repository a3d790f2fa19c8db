"""Raft's AppendEntries: followers accept entries; the leader tracks their progress and advances the commit index."""

from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.replication.epochs import contains_entry, copy_position, find_common_prefix
from sim.kernel.replication.proposals import request_append, request_probe_appends
from sim.kernel.state import codes
from sim.kernel.state.codes import NONE
from sim.kernel.state.rows import signal_control_plane
from sim.kernel.state.tables import STATE

MAX_INFLIGHT = 512
"""Maximum number of unacknowledged messages with log entries (etcd's maxInflightMsgs)."""


# Commits ------------------------------------------------------------------------------------------------------------


@kernel(b1, STATE, i8, i8)
def has_quorum(S, r, index):
    """Return whether the leader knows that a majority has its entries up to `index` on disk."""
    group = S.group[S.replica[r].group]
    having = 0
    for peer in range(S.replica[r].peers, S.replica[r].peers + group.count):
        if S.peer[peer].match.index >= index:
            having += 1
    return 2 * having > group.count


@kernel(void, STATE, i8)
def advance_commit_index(S, r):
    """Commit the entries that a majority has on disk. Called when a follower's match index has advanced."""
    replica = S.replica[r]
    group = S.group[replica.group]
    best = NONE
    for k in range(group.count):
        index = S.peer[replica.peers + k].match.index
        is_more = index > replica.commit.index and index >= replica.first_index
        if is_more and has_quorum(S, r, index):
            copy_position(replica.commit, S.peer[replica.peers + k].match)
            best = k
    if best != NONE:
        request_probe_appends(S, r)
        if replica.commit.index > group.committed.index:
            copy_position(group.committed, replica.commit)


# Entries ------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8, i8, i8)
def handle_append(S, r, n, row):
    """Append entries at a follower if its log contains the preceding entry. `row` is its peer row for the leader."""
    replica, message, peer = S.replica[r], S.peer_message[n], S.peer[row]
    peer.ack_number = message.number
    if message.previous.index < replica.commit.index:
        if peer.ack != codes.TAKEN or replica.commit.index > peer.acked.index:
            copy_position(peer.acked, replica.commit)
        peer.ack = codes.TAKEN
        return
    if not contains_entry(S, replica.last, message.previous.epoch, message.previous.index):
        peer.ack = codes.REJECTED
        peer.refused = message.previous.index
        copy_position(peer.acked, replica.last)
        return
    if not contains_entry(S, replica.last, message.last.epoch, message.last.index):
        copy_position(replica.last, message.last)
        if not contains_entry(S, replica.last, replica.stable.epoch, replica.stable.index):
            find_common_prefix(S, replica.stable, replica.stable, replica.last)
    if min(message.commit.index, message.last.index) > replica.commit.index:
        if message.commit.index <= message.last.index:
            copy_position(replica.commit, message.commit)
        else:
            copy_position(replica.commit, message.last)
    if peer.ack != codes.TAKEN or message.last.index > peer.acked.index:
        copy_position(peer.acked, message.last)
    peer.ack = codes.TAKEN


@kernel(b1, STATE, i8)
def may_send_entries(S, row):
    """Return whether the leader may send more entries to a peer."""
    peer = S.peer[row]
    return peer.probing == 0 and peer.sent - peer.seen < MAX_INFLIGHT


@kernel(void, STATE, i8, i8, i8)
def handle_append_success(S, r, n, row):
    """Update a peer's match index at the leader. If sending to the peer was blocked, send it the commit index too."""
    replica, message, peer = S.replica[r], S.peer_message[n], S.peer[row]
    was_held_up, known = not may_send_entries(S, row), replica.commit.index
    is_news = message.acked.index > peer.match.index
    if is_news:
        copy_position(peer.match, message.acked)
        peer.probed = 0
    logs_met = peer.probing and message.acked.index == peer.match.index
    if not (is_news or logs_met):
        return
    if logs_met:
        peer.probing = 0
        peer.probe = 0
        copy_position(peer.next, peer.match)
    elif peer.next.index < peer.match.index:
        copy_position(peer.next, peer.match)
    advance_commit_index(S, r)
    if was_held_up and replica.commit.index == known:
        request_append(S, r, row)
    if replica.handing and peer.match.index == replica.last.index:
        signal_control_plane(S, codes.SIGNAL_CAUGHT_UP, r, 0, message.sender, 0)


@kernel(void, STATE, i8, i8, i8)
def handle_append_response(S, r, n, row):
    """Handle a follower's acceptance or rejection of entries at the leader."""
    replica, message, peer = S.replica[r], S.peer_message[n], S.peer[row]
    if message.ack == codes.TAKEN:
        handle_append_success(S, r, n, row)
    elif peer.probing:
        if message.refused == peer.next.index:
            find_common_prefix(S, peer.next, replica.last, message.acked)
            peer.probed = 0
            request_append(S, r, row)
    elif message.refused > peer.match.index:
        copy_position(peer.next, peer.match)
        peer.probing = 1
        peer.probed = 0
        request_append(S, r, row)
    peer.seen = max(peer.seen, message.ack_number)


@kernel(void, STATE, i8)
def free_inflight_slot(S, row):
    """After a heartbeat response, allow one more append message if the in-flight limit has been reached."""
    peer = S.peer[row]
    peer.probed = 0
    if peer.sent - peer.seen >= MAX_INFLIGHT:
        peer.seen += 1
