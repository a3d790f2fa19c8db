"""Client requests to a replicated log: propose or forward them, complete the committed ones, expire the others."""

from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.replication.epochs import contains_entry, copy_position
from sim.kernel.replication.messages import mark_appended, release_proposal, unlink_proposal
from sim.kernel.rpc.call_completion import resume_task
from sim.kernel.state import codes
from sim.kernel.state.codes import DATA, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.lists import fifo_list
from sim.kernel.state.rows import queue_signal, signal_control_plane
from sim.kernel.state.tables import STATE, annex

append_outgoing, take_outgoing = fifo_list("outgoing_head", "outgoing_tail", "next")


@kernel(void, STATE, i8)
def schedule_member_loop(S, r):
    """Schedule an iteration of a Raft member's processing loop, after all other events that are due now."""
    replica = S.replica[r]
    if replica.turning == 0 and replica.flushing != codes.RUNS_FLUSH:
        replica.turning = 1
        schedule(S, S.now, DATA, codes.MEMBER_LOOP, r, replica.generation)


@kernel(void, STATE, i8, i8)
def complete_proposal(S, p, outcome):
    """Complete a request: resume its task if it still exists, or signal the control plane.

    A successful command is not signalled here, because the control plane is told when it is applied.
    """
    proposal = annex(S).proposal[p]
    task = proposal.task
    if task == NONE:
        if outcome != codes.OK or proposal.index == NONE:
            signal_control_plane(S, codes.SIGNAL_ANSWERED, proposal.replica, 0, proposal.number, outcome)
    elif S.task[task].generation == proposal.task_generation:
        resume_task(S, task, outcome == codes.OK)
    release_proposal(S, p)


@kernel(void, STATE, i8, i8)
def finish_read_batch(S, r, outcome):
    """Complete all reads of the current batch with `outcome`."""
    replica = S.replica[r]
    p = replica.round_head
    replica.round_head = NONE
    replica.reading = codes.IDLE
    while p != NONE:
        following = annex(S).proposal[p].next
        if annex(S).proposal[p].done == 0:
            complete_proposal(S, p, outcome)
        unlink_proposal(S, p)
        p = following


@kernel(void, STATE, i8)
def apply_committed(S, r):
    """Answer the committed writes that were submitted at this member.

    Writes that are no longer in its log wait until they time out, as in etcd.
    """
    replica = S.replica[r]
    if replica.applied < S.group[replica.group].commanded:
        signal_control_plane(S, codes.SIGNAL_APPLIED, r, replica.commit.epoch, replica.commit.index, 0)
    replica.applied = replica.commit.index
    p = replica.appended_head
    while p != NONE:
        proposal = annex(S).proposal[p]
        following = proposal.appended_next
        if contains_entry(S, replica.last, proposal.epoch, proposal.index):
            if proposal.index > replica.applied:
                return
            complete_proposal(S, p, codes.OK)
        p = following


@kernel(void, STATE, i8)
def schedule_expiry(S, r):
    """Schedule a check for the time at which the oldest pending request times out."""
    replica = S.replica[r]
    if replica.sweeping == 0 and replica.pending_head != NONE:
        replica.sweeping = 1
        due = annex(S).proposal[replica.pending_head].started + S.group[replica.group].patience
        schedule(S, due, DATA, codes.SWEEP, r, replica.generation)


@kernel(void, STATE, i8)
def expire_timed_out_proposals(S, r):
    """Fail the requests that have timed out. A write that was already proposed may still be committed."""
    replica = S.replica[r]
    replica.sweeping = 0
    patience = S.group[replica.group].patience
    while replica.pending_head != NONE and annex(S).proposal[replica.pending_head].started + patience <= S.now:
        complete_proposal(S, replica.pending_head, codes.TIMEOUT)
    p = replica.round_head
    while p != NONE and annex(S).proposal[p].done:
        p = annex(S).proposal[p].next
    if replica.reading == codes.ASKED and p == NONE:
        finish_read_batch(S, r, codes.TIMEOUT)
        schedule_member_loop(S, r)
    schedule_expiry(S, r)


@kernel(void, STATE, i8, i8)
def request_append(S, r, row):
    """Make the Raft leader send log entries to a follower in its next loop iteration. If the follower is being probed,
    the message carries the entries that exist now."""
    peer = S.peer[row]
    if peer.probing == 0:
        peer.force = 1
    elif peer.probed == 0:
        peer.probed = 1
        peer.probe = 1
        copy_position(peer.upto, S.replica[r].last)


@kernel(void, STATE, i8)
def request_probe_appends(S, r):
    """Send a leader's new log entries also to the followers that are in the probe state."""
    replica = S.replica[r]
    for row in range(replica.peers, replica.peers + S.group[replica.group].count):
        if S.peer[row].probing:
            request_append(S, r, row)


@kernel(void, STATE, i8, i8)
def propose_write(S, r, p):
    """Append a write at the leader; at a follower, forward it or hold it until there is a leader.

    A leader that is transferring leadership drops the write, and fails it if it was submitted there (etcd:
    ErrProposalDropped).
    """
    replica, proposal = S.replica[r], annex(S).proposal[p]
    if replica.leading == 0:
        proposal.listed = 1
        append_outgoing(replica, annex(S).proposal, p)
        return
    if replica.handing:
        if proposal.replica == r and proposal.done == 0:
            complete_proposal(S, p, codes.REFUSED)
        return
    replica.last.index += 1
    replica.last.offset += proposal.bytes
    proposal.index = replica.last.index
    if proposal.task == NONE:
        S.group[replica.group].commanded = proposal.index
        queue_signal(S, codes.SIGNAL_COMMAND, r, replica.last.epoch, proposal.number, proposal.index)
    if proposal.done == 0:
        mark_appended(S, p, replica.last.epoch)
    request_probe_appends(S, r)


@kernel(void, STATE, i8, i8)
def propose_forwarded(S, r, p):
    """Propose the writes that another member forwarded, in the list that starts at `p`."""
    while p != NONE:
        proposal = annex(S).proposal[p]
        following = proposal.next
        proposal.listed = 0
        proposal.next = NONE
        done = proposal.done
        propose_write(S, r, p)
        if done and S.replica[r].leading:
            unlink_proposal(S, p)
        p = following
