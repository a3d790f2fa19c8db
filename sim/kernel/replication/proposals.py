"""Client requests to a replicated log: propose or forward them, complete the committed ones, expire the others."""

from __future__ import annotations

from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.replication.epochs import holds, put
from sim.kernel.replication.messages import forget_proposal, mark_appended, unlist
from sim.kernel.rpc.call_completion import resume
from sim.kernel.state import codes
from sim.kernel.state.codes import DATA, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.lists import first_in_first_out
from sim.kernel.state.rows import note_for_control, tell_control
from sim.kernel.state.tables import STATE

append_outgoing, take_outgoing = first_in_first_out("outgoing_head", "outgoing_tail", "next")


@kernel(void, STATE, i8)
def stir(S, r):
    """Let a member's loop take a turn, after all that arrives at this time."""
    replica = S.replica[r]
    if replica.turning == 0 and replica.flushing != codes.RUNS_FLUSH:
        replica.turning = 1
        schedule(S, S.now, DATA, codes.TURN, r, replica.generation)


@kernel(void, STATE, i8, i8)
def finish(S, p, outcome):
    """A request has its answer: its task goes on, if it still is there; or the control plane hears of it, except for a
    command that it hears to be applied."""
    proposal = S.proposal[p]
    task = proposal.task
    if task == NONE:
        if outcome != codes.OK or proposal.index == NONE:
            tell_control(S, codes.SIGNAL_ANSWERED, proposal.replica, 0, proposal.number, outcome)
    elif S.task[task].generation == proposal.task_generation:
        resume(S, task, outcome == codes.OK)
    forget_proposal(S, p)


@kernel(void, STATE, i8, i8)
def end_round(S, r, outcome):
    """The reads of a round are answered."""
    replica = S.replica[r]
    p = replica.round_head
    replica.round_head = NONE
    replica.reading = codes.IDLE
    while p != NONE:
        following = S.proposal[p].next
        if S.proposal[p].done == 0:
            finish(S, p, outcome)
        unlist(S, p)
        p = following


@kernel(void, STATE, i8)
def apply_committed(S, r):
    """Answer the writes that were made at this member and are committed. Other writes in the list are not in its log
    any more: they wait until they time out, as in etcd."""
    replica = S.replica[r]
    if replica.applied < S.group[replica.group].commanded:
        tell_control(S, codes.SIGNAL_APPLIED, r, replica.commit.epoch, replica.commit.index, 0)
    replica.applied = replica.commit.index
    p = replica.appended_head
    while p != NONE:
        proposal = S.proposal[p]
        following = proposal.appended_next
        if holds(S, replica.last, proposal.epoch, proposal.index):
            if proposal.index > replica.applied:
                return
            finish(S, p, codes.OK)
        p = following


@kernel(void, STATE, i8)
def sweep_later(S, r):
    """Look again when the request that has waited for the longest has waited for too long."""
    replica = S.replica[r]
    if replica.sweeping == 0 and replica.pending_head != NONE:
        replica.sweeping = 1
        due = S.proposal[replica.pending_head].started + S.group[replica.group].patience
        schedule(S, due, DATA, codes.SWEEP, r, replica.generation)


@kernel(void, STATE, i8)
def sweep(S, r):
    """Requests that have waited for too long are answered with an error; what was proposed may yet be committed."""
    replica = S.replica[r]
    replica.sweeping = 0
    patience = S.group[replica.group].patience
    while replica.pending_head != NONE and S.proposal[replica.pending_head].started + patience <= S.now:
        finish(S, replica.pending_head, codes.TIMEOUT)
    p = replica.round_head
    while p != NONE and S.proposal[p].done:
        p = S.proposal[p].next
    if replica.reading == codes.ASKED and p == NONE:
        end_round(S, r, codes.TIMEOUT)
        stir(S, r)
    sweep_later(S, r)


@kernel(void, STATE, i8, i8)
def call_for(S, r, row):
    """A leader sends entries to a peer in its next turn; a probe has those that there are now."""
    peer = S.peer[row]
    if peer.probing == 0:
        peer.force = 1
    elif peer.probed == 0:
        peer.probed = 1
        peer.probe = 1
        put(peer.upto, S.replica[r].last)


@kernel(void, STATE, i8)
def call_for_probes(S, r):
    """Send a leader's new entries also to peers that it only probes."""
    replica = S.replica[r]
    for row in range(replica.peers, replica.peers + S.group[replica.group].count):
        if S.peer[row].probing:
            call_for(S, r, row)


@kernel(void, STATE, i8, i8)
def propose(S, r, p):
    """A leader appends a write; another forwards it, or waits for a leader. One that hands over drops it, and says so
    where it was made there (etcd: ErrProposalDropped)."""
    replica, proposal = S.replica[r], S.proposal[p]
    if replica.leading == 0:
        proposal.listed = 1
        append_outgoing(replica, S.proposal, p)
        return
    if replica.handing:
        if proposal.replica == r and proposal.done == 0:
            finish(S, p, codes.REFUSED)
        return
    replica.last.index += 1
    replica.last.offset += proposal.bytes
    proposal.index = replica.last.index
    if proposal.task == NONE:
        S.group[replica.group].commanded = proposal.index
        note_for_control(S, codes.SIGNAL_COMMAND, r, replica.last.epoch, proposal.number, proposal.index)
    if proposal.done == 0:
        mark_appended(S, p, replica.last.epoch)
    call_for_probes(S, r)


@kernel(void, STATE, i8, i8)
def take_forwarded(S, r, p):
    """Writes from another member come in, in the list that begins with `p`."""
    while p != NONE:
        proposal = S.proposal[p]
        following = proposal.next
        proposal.listed = 0
        proposal.next = NONE
        done = proposal.done
        propose(S, r, p)
        if done and S.replica[r].leading:
            unlist(S, p)
        p = following
