"""Members of a Raft group: roles, disk flushes and read index requests (Ongaro & Ousterhout; as in etcd's raft).

The control plane runs elections, using these logs. It tells each member its term and leader, and is told when a member
first learns of a newer term from a message. `sim.kernel.replication.proposals` handles client requests, and
`sim.kernel.replication.append_entries` replicates entries.

A leader pipelines entries (`next` runs ahead of `match`) until one is rejected or lost; then it probes with one message
at a time. An entry is committed when a quorum has it on disk, counting the leader once its own flush is done. A leader
commits only by an entry of its own term (section 5.4.2).
"""

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.replication.epochs import contains_entry, copy_position, find_common_prefix
from sim.kernel.replication.messages import free_peer_message, release_proposal, unlink_proposal, unlink_proposals
from sim.kernel.replication.proposals import (
    finish_read_batch,
    propose_forwarded,
    request_probe_appends,
    schedule_member_loop,
    take_outgoing,
)
from sim.kernel.resources.io_jobs import start_disk_operation
from sim.kernel.state import codes
from sim.kernel.state.codes import DATA, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.lists import fifo_list
from sim.kernel.state.rows import crash_count
from sim.kernel.state.tables import STATE, annex

FLUSH_SALT = np.uint64(0x464C555348)
"""Salt for the random keys of flushes. Keys depend on the entry index, so a flush's duration is independent of the
number of earlier messages."""
append_read, _ = fifo_list("reads_head", "reads_tail", "next")


@kernel(i8, STATE, i8)
def replica_row_for_task(S, task_row):
    """Return the replica row of the member on which a task runs."""
    host = S.task[task_row].instance
    service = S.service[S.instance[host].service]
    return S.group[service.group].first + host - service.first_instance


@kernel(i8, STATE, i8)
def begin_flush(S, r):
    """Start writing and syncing the log entries that a replica appended since its last flush. Return the state
    RUNS_FLUSH if this takes time."""
    copy_position(S.replica[r].writing, S.replica[r].last)
    return begin_partial_flush(S, r)


@kernel(i8, STATE, i8)
def begin_partial_flush(S, r):
    """Start a flush like `begin_flush`, but only of the log up to `replica.writing`."""
    replica = S.replica[r]
    replica.flushing_since = S.now
    node = S.instance[replica.instance].node
    if S.node[node].disk == NONE:
        return codes.DONE_FLUSH
    size_bytes = max(replica.writing.offset - replica.stable.offset, 0.0)
    key = derive(derive(replica.key, FLUSH_SALT), np.uint64(replica.writing.index))
    start_disk_operation(S, r, replica.generation, node, codes.LOG_PC, size_bytes, 1, key, 0)
    return codes.RUNS_FLUSH


# Roles --------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8)
def clear_pending_responses(S, r):
    """Drop the responses that a member still had to send in an earlier term or before a crash."""
    replica = S.replica[r]
    for row in range(replica.peers, replica.peers + S.group[replica.group].count):
        peer = S.peer[row]
        peer.ack = 0
        peer.acked.index = 0
        peer.echo = 0
        peer.heartbeat = 0
        peer.force = 0
        peer.probe = 0
        peer.answer = 0
        peer.asked = codes.IDLE


@kernel(void, STATE, i8)
def drop_expired_writes(S, r):
    """Drop writes that timed out while waiting for a leader, so that they are not proposed to it."""
    replica = S.replica[r]
    while replica.outgoing_head != NONE and annex(S).proposal[replica.outgoing_head].done:
        unlink_proposal(S, take_outgoing(replica, annex(S).proposal))


@kernel(void, STATE, i8, i8)
def set_leader(S, r, leader):
    """Set a member's leader. A read batch that still waits for the old leader fails (etcd: ErrLeaderChanged)."""
    replica = S.replica[r]
    if replica.leader == leader:
        return
    replica.leader = leader
    if leader != NONE:
        if replica.reading == codes.ASKED:
            finish_read_batch(S, r, codes.RESET)
        drop_expired_writes(S, r)
        schedule_member_loop(S, r)


@kernel(void, STATE, i8, i8)
def adopt_term(S, r, term):
    """Move a member to `term` if that is newer. It has no leader in the new term yet."""
    replica = S.replica[r]
    if term > replica.term:
        clear_pending_responses(S, r)
        replica.term = term
        replica.leader = NONE
        replica.leading = 0
        replica.handing = 0


@kernel(void, STATE, i8, i8)
def reset_after_crash(S, r, now_dead):
    """Reset a restarted member to the state on its disk."""
    replica = S.replica[r]
    replica.generation += 1
    replica.deaths = now_dead
    replica.leading = 0
    replica.handing = 0
    replica.leader = NONE
    copy_position(replica.last, replica.stable)
    if replica.commit.index > replica.stable.index:
        copy_position(replica.commit, replica.stable)
    replica.applied = replica.commit.index
    replica.flushing = codes.IDLE
    replica.watched = 0
    replica.hangs = 0
    replica.turning = 0
    replica.ticking = 0
    replica.sweeping = 0
    replica.reading = codes.IDLE
    replica.asking = 0
    clear_pending_responses(S, r)
    while replica.outbox != NONE:
        n = replica.outbox
        replica.outbox = S.peer_message[n].next
        unlink_proposals(S, S.peer_message[n].forwarded)
        free_peer_message(S, n)
    while replica.pending_head != NONE:
        release_proposal(S, replica.pending_head)
    unlink_proposals(S, replica.outgoing_head)
    unlink_proposals(S, replica.reads_head)
    unlink_proposals(S, replica.round_head)
    replica.outgoing_head = NONE
    replica.reads_head = NONE
    replica.round_head = NONE


@kernel(void, STATE, i8)
def reset_if_crashed(S, r):
    """Reset a member if it has crashed since it was last used."""
    now_dead = crash_count(S, S.replica[r].instance)
    if S.replica[r].deaths != now_dead:
        reset_after_crash(S, r, now_dead)


@kernel(void, STATE, i8)
def schedule_heartbeat(S, r):
    """Schedule the leader's next heartbeat, a whole number of intervals after its election."""
    replica = S.replica[r]
    if replica.ticking == 0:
        replica.ticking = 1
        period = S.group[replica.group].heartbeat
        turns = int((S.now - replica.led_since) / period) + 1
        due = replica.led_since + turns * period
        if due <= S.now:
            due += period
        schedule(S, due, DATA, codes.TICK, r, replica.generation)


@kernel(void, STATE, i8, i8)
def become_leader(S, r, term):
    """Make an elected member the leader: append an empty entry, and probe the followers' logs."""
    replica = S.replica[r]
    if term < replica.term or (replica.leading and term == replica.term):
        return
    adopt_term(S, r, term)
    group = S.group[replica.group]
    if not contains_entry(S, replica.last, group.committed.epoch, group.committed.index):
        group.lost += group.committed.index
        find_common_prefix(S, group.committed, group.committed, replica.last)
        group.lost -= group.committed.index
    for row in range(replica.peers, replica.peers + group.count):
        peer = S.peer[row]
        peer.match.epoch = NONE
        peer.match.index = 0
        peer.match.offset = 0.0
        copy_position(peer.next, replica.last)
        peer.probing = 1
        peer.probed = 0
        peer.sent = 0
        peer.seen = 0
        peer.told_commit = 0
        peer.heard = 0
        peer.due_index = peer.due_number = peer.due_context = peer.is_overdue = 0
    epoch = S.epochs
    S.epochs += 1
    S.epoch[epoch].term = term
    copy_position(S.epoch[epoch].origin, replica.last)
    replica.last.epoch = epoch
    replica.last.index += 1
    replica.first_index = replica.last.index
    group.commanded = max(group.commanded, replica.first_index)
    request_probe_appends(S, r)
    copy_position(S.peer[replica.peers + r - group.first].match, replica.stable)
    replica.leading = 1
    replica.led_since = S.now
    replica.context = 0
    set_leader(S, r, r)
    p = replica.outgoing_head
    replica.outgoing_head = NONE
    propose_forwarded(S, r, p)
    schedule_member_loop(S, r)


@kernel(void, STATE, i8, i8, i8)
def become_follower(S, r, leader, term):
    """Make a member follow `leader` (-1 for none) in `term`."""
    replica = S.replica[r]
    if term < replica.term:
        return
    adopt_term(S, r, term)
    if leader == NONE or leader != replica.leader:
        if replica.leading:
            replica.leading = 0
            replica.handing = 0
            clear_pending_responses(S, r)
        set_leader(S, r, leader)


# Read index at the leader -- ----------------------------------------------------------------------------------------


@kernel(void, STATE, i8, i8)
def start_read_index(S, r, row):
    """Start confirming leadership for the reads of the member with peer row `row`.

    This is postponed until an entry of the leader's term is committed, so that its commit index is current (thesis,
    section 6.4).
    """
    replica, peer = S.replica[r], S.peer[row]
    if replica.commit.index < replica.first_index:
        peer.asked = codes.POSTPONED
        return
    replica.context += 1
    peer.asked = codes.ASKED
    peer.asked_context = replica.context
    peer.asked_index = replica.commit.index
    for other in range(replica.peers, replica.peers + S.group[replica.group].count):
        S.peer[other].heartbeat = 1


@kernel(void, STATE, i8)
def confirm_read_indexes(S, r):
    """Answer the read index requests for which a quorum has confirmed leadership, and start postponed ones."""
    replica = S.replica[r]
    group = S.group[replica.group]
    own = replica.peers + r - group.first
    for row in range(replica.peers, replica.peers + group.count):
        peer = S.peer[row]
        if peer.asked == codes.POSTPONED:
            start_read_index(S, r, row)
        if peer.asked != codes.ASKED:
            continue
        answered = 0
        for k in range(group.count):
            if replica.peers + k == own or S.peer[replica.peers + k].heard >= peer.asked_context:
                answered += 1
        if 2 * answered <= group.count:
            continue
        peer.asked = codes.IDLE
        if row == own:
            replica.read_index = peer.asked_index
            replica.reading = codes.CONFIRMED
        else:
            peer.answer = 1
        schedule_member_loop(S, r)
