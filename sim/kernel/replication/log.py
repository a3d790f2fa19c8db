"""The replicated log: committed writes and linearizable reads, and the kernel's entry point to replica groups.

This module is compiled separately and called by address, so scenarios without a group neither compile nor run it.

Each member runs a loop, as in etcd 3.4 and 3.5 (server/etcdserver/raft.go, `start`, and raft's `Ready`). One iteration
answers committed requests, sends messages, and flushes all newly appended entries with one fsync. Anything that arrives
during a flush waits for the next iteration. A leader sends in parallel with its flush (thesis, section 10.2.1); a
follower sends only after it. An iteration with nothing to flush takes no time.

Differences from etcd:

- Messages that etcd sends to one peer at the same time are combined into one.
- A follower learns of a commit immediately only if a request waits there, and otherwise with the next entries or
  heartbeat.
- The reply to a periodic heartbeat makes the leader resend only if the follower is overdue (`heartbeats`).
- Entries are not split into messages of 1 MB, and a lagging member gets all entries, never a snapshot.
- Only the heartbeats of reads and read index messages use CPU time; log entries do not.
"""

import numpy as np

from sim.core.compiled.jit import CompilationUnit, f8, i8, kernel, void
from sim.kernel.replication import append_entries, heartbeats, messages, proposals, replicas
from sim.kernel.replication.epochs import copy_position, find_common_prefix, is_same_position
from sim.kernel.resources.io_jobs import start_io_job
from sim.kernel.state import codes
from sim.kernel.state.codes import DATA, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.hooks import HOOK, state_at
from sim.kernel.state.observations import LOG_DELIVERED, observe
from sim.kernel.state.rows import is_instance_up, signal_control_plane
from sim.kernel.state.tables import STATE, annex

# Outgoing messages --------------------------------------------------------------------------------------------------


@kernel(i8, STATE, i8, i8)
def add_log_entries_to_message(S, n, row):
    """Add to a replication message the leader's log entries for one follower. Return 1, or 0 if there are none or flow
    control blocks them."""
    message, peer = S.peer_message[n], S.peer[row]
    replica = S.replica[message.sender]
    if replica.commit.index > peer.told_commit and (
        S.replica[message.receiver].pending_head != NONE or peer.told_commit < S.group[replica.group].commanded
    ):
        proposals.request_append(S, message.sender, row)
    if peer.probe:
        copy_position(message.last, peer.upto)
    elif append_entries.may_send_entries(S, row) and (peer.force or peer.next.index < replica.last.index):
        copy_position(message.last, replica.last)
    else:
        return 0
    message.append = 1
    copy_position(message.previous, peer.next)
    copy_position(message.commit, replica.commit)
    message.bytes += max(message.last.offset - peer.next.offset, 0.0)
    peer.force = 0
    peer.probe = 0
    peer.told_commit = replica.commit.index
    peer.sent += 1
    message.number = peer.sent
    if peer.probing == 0:
        copy_position(peer.next, message.last)
    return 1


@kernel(i8, STATE, i8, i8)
def fill_leader_message(S, n, row):
    """Add everything that the leader has to send to a peer to a message, and return the number of parts added."""
    message, peer = S.peer_message[n], S.peer[row]
    parts = add_log_entries_to_message(S, n, row)
    if peer.heartbeat:
        peer.heartbeat = 0
        message.heartbeat = 1
        message.context = S.replica[message.sender].context
        parts += 1
    if peer.answer:
        peer.answer = 0
        message.answer = 1
        message.answer_round = peer.asked_round
        message.answer_index = peer.asked_index
        parts += 1
    if parts:
        replicas.schedule_heartbeat(S, message.sender)
    return parts


@kernel(i8, STATE, i8, i8)
def fill_follower_message(S, n, row):
    """Add a Raft member's pending responses to a replication message, and its requests if the receiver is the leader.
    Return the number of parts added."""
    message, peer, parts = S.peer_message[n], S.peer[row], 0
    if peer.ack:
        message.ack = peer.ack
        copy_position(message.acked, peer.acked)
        message.refused = peer.refused
        message.ack_number = peer.ack_number
        peer.ack = 0
        parts += 1
    if peer.echo:
        peer.echo = 0
        message.echo = 1
        message.echoed = peer.echoed
        parts += 1
    replica = S.replica[message.sender]
    if replica.leader != message.receiver:
        return parts
    if replica.asking:
        replica.asking = 0
        message.ask = 1
        message.ask_round = replica.round_number
        parts += 1
    if replica.outgoing_head != NONE:
        message.forwarded = replica.outgoing_head
        replica.outgoing_head = NONE
        p = message.forwarded
        while p != NONE:
            message.bytes += annex(S).proposal[p].bytes
            p = annex(S).proposal[p].next
        parts += 1
    return parts


@kernel(void, STATE, i8)
def fill_outbox(S, r):
    """Put one message into a member's outbox for each peer to which it has something to send."""
    replica = S.replica[r]
    group = S.group[replica.group]
    for other in range(group.first, group.first + group.count):
        if other == r:
            continue
        n, row = messages.new_peer_message(S, r, other), messages.peer_row(S, r, other)
        parts = fill_follower_message(S, n, row)
        if replica.leading:
            parts += fill_leader_message(S, n, row)
        if parts:
            S.peer_message[n].next = replica.outbox
            replica.outbox = n
        else:
            messages.free_peer_message(S, n)


@kernel(void, STATE, i8, i8)
def _charge_message(S, r, n):
    message = S.peer_message[n]
    parts = message.heartbeat + message.echo + message.ask + message.answer
    S.replica[r].cpu_owed += parts * S.group[S.replica[r].group].message_cpu


@kernel(void, STATE, i8)
def send_outbox(S, r):
    replica = S.replica[r]
    while replica.outbox != NONE:
        n = replica.outbox
        replica.outbox = S.peer_message[n].next
        S.peer_message[n].next = NONE
        _charge_message(S, r, n)
        messages.send_peer_message(S, n)


# The member loop ----------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8)
def start_read_batch(S, r):
    """Start one batch with all waiting reads, unless a batch is in progress (etcd's linearizableReadLoop)."""
    replica = S.replica[r]
    if replica.reading != codes.IDLE or replica.reads_head == NONE:
        return
    replica.round_head = replica.reads_head
    replica.reads_head = NONE
    replica.round_number += 1
    replica.reading = codes.ASKED
    replica.asking = 1
    if replica.leading:
        replica.asking = 0
        row = messages.peer_row(S, r, r)
        S.peer[row].asked_round = replica.round_number
        replicas.start_read_index(S, r, row)
        replicas.confirm_read_indexes(S, r)


@kernel(void, STATE, i8)
def resume_completed_requests(S, r):
    """Resume tasks whose write is committed or whose read is confirmed."""
    replica = S.replica[r]
    if replica.commit.index > replica.applied:
        proposals.apply_committed(S, r)
    if replica.reading == codes.CONFIRMED and replica.applied >= replica.read_index:
        proposals.finish_read_batch(S, r, codes.OK)


@kernel(void, STATE, i8)
def end_flush(S, r):
    """Mark the flushed entries as stable. A leader now counts itself towards their quorum."""
    replica = S.replica[r]
    replica.flushing = codes.IDLE
    if replica.hangs:
        replica.hangs = 0
        signal_control_plane(S, codes.SIGNAL_HANGS, r, 0, 0, 0)
    find_common_prefix(S, replica.stable, replica.writing, replica.last)
    if replica.leading:
        copy_position(S.peer[messages.peer_row(S, r, r)].match, replica.stable)
        append_entries.advance_commit_index(S, r)
        replicas.confirm_read_indexes(S, r)
    send_outbox(S, r)


@kernel(void, STATE, i8)
def schedule_stall_check(S, r):
    """Schedule a check of whether a flush is still running one heartbeat interval after it began.

    A stalled flush is reported to the control plane, because in etcd the loop that waits for the disk also sends the
    heartbeats.
    """
    replica = S.replica[r]
    if replica.flushing == codes.RUNS_FLUSH and replica.watched == 0:
        replica.watched = 1
        due = replica.flushing_since + S.group[replica.group].heartbeat
        schedule(S, due, DATA, codes.HANG, r, replica.generation)


@kernel(void, STATE, i8)
def check_flush_stall(S, r):
    replica = S.replica[r]
    replica.watched = 0
    if replica.flushing == codes.RUNS_FLUSH and S.now >= replica.flushing_since + S.group[replica.group].heartbeat:
        replica.hangs = 1
        signal_control_plane(S, codes.SIGNAL_HANGS, r, 0, 0, 1)
    else:
        schedule_stall_check(S, r)


@kernel(void, STATE, i8)
def run_member_loop(S, r):
    """Run a Raft member's processing loop until it has to wait for the disk or has nothing left to do."""
    replica = S.replica[r]
    replica.turning = 0
    while replica.flushing != codes.RUNS_FLUSH:
        if replica.flushing == codes.DONE_FLUSH:
            end_flush(S, r)
        start_read_batch(S, r)
        resume_completed_requests(S, r)
        fill_outbox(S, r)
        if replica.leading:
            send_outbox(S, r)
        if not is_same_position(replica.last, replica.stable):
            replica.flushing = replicas.begin_flush(S, r)
            schedule_stall_check(S, r)
            continue
        send_outbox(S, r)
        if replica.reading != codes.IDLE or replica.reads_head == NONE:
            return


@kernel(void, STATE, i8)
def send_heartbeats(S, r):
    """Send the leader's heartbeat to members that lag, or to all if a read is waiting.

    Their responses repair lost messages. If daemons send the heartbeats, only find the followers that are overdue.
    """
    replica = S.replica[r]
    replica.ticking = 0
    if replica.leading == 0:
        return
    group = S.group[replica.group]
    for other in range(group.first, group.first + group.count):
        row = messages.peer_row(S, r, other)
        if other != r and group.has_daemons:
            heartbeats.check_follower(S, r, row)
        elif other != r and (S.peer[row].match.index < replica.last.index or heartbeats.has_waiting_reads(S, r)):
            S.peer[row].heartbeat = 1
            proposals.schedule_member_loop(S, r)


# Incoming messages --------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8, i8)
def receive_from_leader(S, r, n):
    """Handle entries, a heartbeat or a read index from the leader of the member's term."""
    message = S.peer_message[n]
    row = messages.peer_row(S, r, message.sender)
    replicas.set_leader(S, r, message.sender)
    replica = S.replica[r]
    if message.append:
        append_entries.handle_append(S, r, n, row)
    if message.heartbeat:
        S.peer[row].echo = 1
        S.peer[row].echoed = max(S.peer[row].echoed, message.context)
    if message.answer and replica.reading == codes.ASKED and message.answer_round == replica.round_number:
        replica.reading = codes.CONFIRMED
        replica.read_index = message.answer_index


@kernel(void, STATE, i8, i8)
def receive_from_follower(S, r, n):
    """Handle a follower's append or heartbeat response at the leader."""
    message = S.peer_message[n]
    row = messages.peer_row(S, r, message.sender)
    if message.ack:
        append_entries.handle_append_response(S, r, n, row)
    if message.echo:
        peer = S.peer[row]
        peer.heard = max(peer.heard, message.echoed)
        append_entries.free_inflight_slot(S, row)
        if peer.match.index < S.replica[r].last.index:
            proposals.request_append(S, r, row)
    replicas.confirm_read_indexes(S, r)


@kernel(void, STATE, i8, i8)
def receive_peer_message(S, r, n):
    """Handle a message at a live member. Parts from an earlier term are ignored; client requests have no term."""
    message, replica = S.peer_message[n], S.replica[r]
    _charge_message(S, r, n)
    if message.term > replica.term:
        leader = message.sender if message.append or message.heartbeat or message.answer else NONE
        signal_control_plane(S, codes.SIGNAL_TERM, r, leader, message.term, 0)
    replicas.adopt_term(S, r, message.term)
    if message.term == replica.term:
        if message.append or message.heartbeat or message.answer:
            receive_from_leader(S, r, n)
        if replica.leading and (message.ack or message.echo):
            receive_from_follower(S, r, n)
    if message.ask and replica.leading:
        row = messages.peer_row(S, r, message.sender)
        S.peer[row].asked_round = message.ask_round
        replicas.start_read_index(S, r, row)
        replicas.confirm_read_indexes(S, r)
    if message.forwarded != NONE:
        proposals.propose_forwarded(S, r, message.forwarded)
        message.forwarded = NONE
    proposals.schedule_member_loop(S, r)


@kernel(void, STATE, i8)
def handle_lost_message(S, n):
    """Handle a message that was lost with its connection.

    A leader goes back to the receiver's match index. Read index requests and responses are resent, if the system does
    so.
    """
    message = S.peer_message[n]
    replica, peer = S.replica[message.sender], S.peer[messages.peer_row(S, message.sender, message.receiver)]
    if replica.deaths != message.deaths:
        return
    if replica.leading and message.append and peer.probing == 0:
        copy_position(peer.next, peer.match)
        peer.probing = 1
        peer.probed = 0
    if S.group[replica.group].asks_again:
        if message.ask and message.ask_round == replica.round_number and replica.reading == codes.ASKED:
            replica.asking = 1
            proposals.schedule_member_loop(S, message.sender)
        if message.answer and message.answer_round == peer.asked_round:
            peer.answer = 1
            proposals.schedule_member_loop(S, message.sender)


@kernel(void, STATE, i8)
def deliver_peer_message(S, n):
    r = S.peer_message[n].receiver
    if S.peer_message[n].void:
        handle_lost_message(S, n)
    elif is_instance_up(S, S.replica[r].instance):
        replicas.reset_if_crashed(S, r)
        receive_peer_message(S, r, n)
    messages.unlink_proposals(S, S.peer_message[n].forwarded)
    messages.free_peer_message(S, n)


@kernel(void, STATE, i8, i8, i8, f8, i8)
def submit_request(S, r, task, number, bytes_, is_read):
    """Start a write or a linearizable read for a task or for the control plane."""
    replicas.reset_if_crashed(S, r)
    p = messages.new_proposal(S, r, task, number, bytes_)
    proposals.schedule_expiry(S, r)
    if is_read:
        annex(S).proposal[p].index = NONE
        annex(S).proposal[p].listed = 1
        replicas.append_read(S.replica[r], annex(S).proposal, p)
    else:
        proposals.propose_write(S, r, p)
    proposals.schedule_member_loop(S, r)


LOG = CompilationUnit("log")


@LOG.entry(*HOOK)
def handle_raft_log_operation(address, row, key, value, bytes_, operation):
    """Handle a kernel operation on a Raft group.

    - For an event, `row` is a peer message or a replica, and `value` is its generation; inverted after CPU work.
    - For a task's write or read, `row` is the task.
    - For a role change by the control plane, `row` is the replica, `value` the term, and `key` the leader's row + 1.
    - For the reply to a daemon's heartbeat, `row` is the leader and `value` the follower.
    - For a command or read by the control plane, `row` is the replica, `value` its number, and `bytes_` its size.
    """
    S = state_at(address)
    if operation == codes.PEER_MESSAGE:
        n = messages.deliverable_messages(S, row)
        while n != NONE:
            if not S.peer_message[n].void:
                observe(S, LOG_DELIVERED, n, S.peer_message[n].receiver)
            following = S.peer_message[n].next
            deliver_peer_message(S, n)
            n = following
        return 0
    if operation in (codes.PROPOSE, codes.READ_INDEX):
        submit_request(
            S, replicas.replica_row_for_task(S, row), row, NONE, S.step[S.task[row].pc].x, operation == codes.READ_INDEX
        )
        return 0
    if operation in (codes.COMMAND, codes.READ):
        submit_request(S, row, NONE, value, bytes_, operation == codes.READ)
        return 0
    replicas.reset_if_crashed(S, row)
    if operation == codes.LEAD:
        if is_instance_up(S, S.replica[row].instance):
            replicas.become_leader(S, row, value)
    elif operation == codes.FOLLOW:
        if is_instance_up(S, S.replica[row].instance):
            replicas.become_follower(S, row, np.int64(key) - 1, value)
    elif operation == codes.HEARTBEAT_REPLY:
        heartbeats.resend_to_follower(S, row, value)
    elif operation == codes.HAND_OVER:
        S.replica[row].handing = value
    elif S.replica[row].generation != max(value, ~value) or not is_instance_up(S, S.replica[row].instance):
        return 0
    elif operation == codes.MEMBER_LOOP and S.replica[row].cpu_owed > 0.0:
        start_io_job(S, row, ~value, S.replica[row].instance, codes.LOG_PC, S.replica[row].cpu_owed)
        S.replica[row].cpu_owed = 0.0
    elif operation == codes.MEMBER_LOOP or value < 0:
        run_member_loop(S, row)
    elif operation == codes.FLUSHED:
        S.replica[row].flushing = codes.DONE_FLUSH
        proposals.schedule_member_loop(S, row)
    elif operation == codes.TICK:
        send_heartbeats(S, row)
    elif operation == codes.SWEEP:
        proposals.expire_timed_out_proposals(S, row)
    elif operation == codes.HANG:
        check_flush_stall(S, row)
    return 0
