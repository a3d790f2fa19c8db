"""PostgreSQL commits: append a WAL record, and acknowledge it when `synchronous_commit` allows.

`sim.systems.stores.postgres.wal` describes the whole model and its sources.
"""

from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.replication import messages, proposals, replicas
from sim.kernel.replication.epochs import contains_entry
from sim.kernel.state import codes
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import STATE, annex

COMMIT_OFF, COMMIT_LOCAL, COMMIT_WRITE, COMMIT_FLUSH, COMMIT_APPLY = range(5)
"""Levels of `synchronous_commit`: wait for nothing, for the primary's disk, or also for standbys to write, flush or
replay."""


@kernel(void, STATE, i8)
def append_commit_record(S, task):
    """Append a task's write to the WAL and wait for its commit. A standby refuses it (read-only transaction)."""
    r = replicas.replica_row_for_task(S, task)
    replicas.reset_if_crashed(S, r)
    replica = S.replica[r]
    p = messages.new_proposal(S, r, task, NONE, S.step[S.task[task].pc].x)
    if replica.leading == 0:
        proposals.complete_proposal(S, p, codes.ERROR)
        return
    replica.last.index += 1
    replica.last.offset += annex(S).proposal[p].bytes
    annex(S).proposal[p].index = replica.last.index
    messages.mark_appended(S, p, replica.last.epoch)
    proposals.schedule_member_loop(S, r)
    if S.group[replica.group].commit == COMMIT_OFF:
        acknowledge_commit(S, p)


@kernel(b1, STATE, i8, i8)
def is_confirmed(S, r, index):
    """Return whether enough synchronous standbys have confirmed the primary's log up to `index`."""
    replica, having = S.replica[r], 0
    for row in range(replica.peers, replica.peers + S.group[replica.group].count):
        peer = S.peer[row]
        if peer.counts and peer.probing == 0 and peer.match.index >= index:
            having += 1
    return having >= replica.needed


@kernel(void, STATE, i8)
def acknowledge_commit(S, p):
    """Acknowledge a commit. It counts as lost if another primary has already been promoted without it."""
    proposal = annex(S).proposal[p]
    group, task = S.group[S.replica[proposal.replica].group], S.task[proposal.task]
    if contains_entry(S, S.replica[group.primary].last, proposal.epoch, proposal.index):
        if proposal.index > group.committed.index:
            group.committed.epoch = proposal.epoch
            group.committed.index = proposal.index
    elif task.generation == proposal.task_generation and task.call != NONE:
        group.lost += 1
    proposals.complete_proposal(S, p, codes.OK)


@kernel(void, STATE, i8)
def acknowledge_commits(S, r):
    """Acknowledge, in log order, the commits that are flushed and confirmed."""
    replica = S.replica[r]
    while replica.appended_head != NONE:
        p = replica.appended_head
        index = annex(S).proposal[p].index
        if index > replica.stable.index or not is_confirmed(S, r, index):
            return
        acknowledge_commit(S, p)
