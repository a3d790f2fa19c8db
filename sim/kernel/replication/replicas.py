"""Members of a group: what they append, acknowledge and commit (Raft, Ongaro & Ousterhout; as etcd's raft does it).

Terms, leaders and votes are the control plane's, whose elections look at these logs: it tells each member what that
member has learnt, and is told of newer terms that the member hears of first. This module has roles, flushes and read
rounds, `sim.kernel.replication.proposals` has client requests, and `sim.kernel.replication.append_entries` replicates
entries: a leader sends what it has appended without waiting for answers (`next` runs ahead of `match`), until one is
refused or given up; then it probes, one message at a time. An entry is committed when a quorum has it on its disk, the
leader counted once its own flush is done, and only by a leader in whose term an entry is (section 5.4.2).
"""

from __future__ import annotations

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.replication.append_entries import (  # noqa: F401 (re-exported)
    INFLIGHT,
    commit_more,
    free_one,
    has_quorum,
    may_send,
    take_acceptance,
    take_answer,
    take_entries,
)
from sim.kernel.replication.epochs import holds, meet, put
from sim.kernel.replication.messages import forget_proposal, free_note, unlist, unlist_all
from sim.kernel.replication.proposals import (  # noqa: F401 (re-exported)
    append_outgoing,
    apply_committed,
    call_for,
    call_for_probes,
    end_round,
    finish,
    propose,
    stir,
    sweep,
    sweep_later,
    take_forwarded,
    take_outgoing,
)
from sim.kernel.resources.io_jobs import disk_time, occupy
from sim.kernel.state import codes
from sim.kernel.state.codes import DATA, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.lists import first_in_first_out
from sim.kernel.state.rows import deaths_of
from sim.kernel.state.tables import STATE

FLUSHES = np.uint64(0x464C555348)
"""Salt of the keys of flushes. Entries count them, so that a flush takes as long however many messages went before."""
append_read, _ = first_in_first_out("reads_head", "reads_tail", "next")


@kernel(i8, STATE, i8)
def replica_of(S, task_row):
    """The member that a task runs at."""
    host = S.task[task_row].instance
    service = S.service[S.instance[host].service]
    return S.group[service.group].first + host - service.first_instance


@kernel(i8, STATE, i8)
def begin_flush(S, r):
    """Write the entries appended since the last flush to the disk, and flush it. RUNS_FLUSH: this takes time."""
    put(S.replica[r].writing, S.replica[r].last)
    return begin_partial_flush(S, r)


@kernel(i8, STATE, i8)
def begin_partial_flush(S, r):
    """The same, of the log up to `writing`."""
    replica = S.replica[r]
    replica.flushing_since = S.now
    node = S.instance[replica.instance].node
    if S.node[node].disk == NONE:
        return codes.DONE_FLUSH
    size_bytes = max(replica.writing.offset - replica.stable.offset, 0.0)
    key = derive(derive(replica.key, FLUSHES), np.uint64(replica.writing.index))
    work = disk_time(S, node, size_bytes, 1, key, 0)
    occupy(S, r, replica.generation, S.node[node].disk, codes.LOG_PC, work)
    return codes.RUNS_FLUSH


# Roles --------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8)
def forget_duties(S, r):
    """Forget the answers that a member owed in an earlier term or life."""
    replica = S.replica[r]
    for row in range(replica.peers, replica.peers + S.group[replica.group].count):
        peer = S.peer[row]
        peer.ack = 0
        peer.acked.index = 0
        peer.echo = 0
        peer.beat = 0
        peer.force = 0
        peer.probe = 0
        peer.answer = 0
        peer.asked = codes.IDLE


@kernel(void, STATE, i8)
def drop_overdue(S, r):
    """Writes that have waited for a leader until nobody waits for them any more are not proposed to it."""
    replica = S.replica[r]
    while replica.outgoing_head != NONE and S.proposal[replica.outgoing_head].done:
        unlist(S, take_outgoing(replica, S.proposal))


@kernel(void, STATE, i8, i8)
def set_leader(S, r, leader):
    """A member learns whom to follow. A round of reads that still waits for the old leader's word fails (etcd:
    ErrLeaderChanged)."""
    replica = S.replica[r]
    if replica.leader == leader:
        return
    replica.leader = leader
    if leader != NONE:
        if replica.reading == codes.ASKED:
            end_round(S, r, codes.RESET)
        drop_overdue(S, r)
        stir(S, r)


@kernel(void, STATE, i8, i8)
def adopt(S, r, term):
    """A member learns of a term; it neither leads nor follows anybody in it yet."""
    replica = S.replica[r]
    if term > replica.term:
        forget_duties(S, r)
        replica.term = term
        replica.leader = NONE
        replica.leading = 0
        replica.handing = 0


@kernel(void, STATE, i8, i8)
def forget_all(S, r, now_dead):
    """A member begins its next life with what is on its disk."""
    replica = S.replica[r]
    replica.generation += 1
    replica.deaths = now_dead
    replica.leading = 0
    replica.handing = 0
    replica.leader = NONE
    put(replica.last, replica.stable)
    if replica.commit.index > replica.stable.index:
        put(replica.commit, replica.stable)
    replica.applied = replica.commit.index
    replica.flushing = codes.IDLE
    replica.watched = 0
    replica.hangs = 0
    replica.turning = 0
    replica.ticking = 0
    replica.sweeping = 0
    replica.reading = codes.IDLE
    replica.asking = 0
    forget_duties(S, r)
    while replica.outbox != NONE:
        n = replica.outbox
        replica.outbox = S.note[n].next
        unlist_all(S, S.note[n].forwarded)
        free_note(S, n)
    while replica.pending_head != NONE:
        forget_proposal(S, replica.pending_head)
    unlist_all(S, replica.outgoing_head)
    unlist_all(S, replica.reads_head)
    unlist_all(S, replica.round_head)
    replica.outgoing_head = NONE
    replica.reads_head = NONE
    replica.round_head = NONE


@kernel(void, STATE, i8)
def notice_death(S, r):
    """Let a member that has died meanwhile begin anew."""
    now_dead = deaths_of(S, S.replica[r].instance)
    if S.replica[r].deaths != now_dead:
        forget_all(S, r, now_dead)


@kernel(void, STATE, i8)
def tick_later(S, r):
    """A leader's next heartbeat, at its start + k periods."""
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
def lead(S, r, term):
    """A member has been elected: it appends an entry without content, and finds out what the others have."""
    replica = S.replica[r]
    if term < replica.term or (replica.leading and term == replica.term):
        return
    adopt(S, r, term)
    group = S.group[replica.group]
    if not holds(S, replica.last, group.committed.epoch, group.committed.index):
        group.lost += group.committed.index
        meet(S, group.committed, group.committed, replica.last)
        group.lost -= group.committed.index
    for row in range(replica.peers, replica.peers + group.count):
        peer = S.peer[row]
        peer.match.epoch = NONE
        peer.match.index = 0
        peer.match.offset = 0.0
        put(peer.next, replica.last)
        peer.probing = 1
        peer.probed = 0
        peer.sent = 0
        peer.seen = 0
        peer.told_commit = 0
        peer.heard = 0
    epoch = S.epochs
    S.epochs += 1
    S.epoch[epoch].term = term
    put(S.epoch[epoch].origin, replica.last)
    replica.last.epoch = epoch
    replica.last.index += 1
    replica.first_index = replica.last.index
    group.commanded = max(group.commanded, replica.first_index)
    call_for_probes(S, r)
    put(S.peer[replica.peers + r - group.first].match, replica.stable)
    replica.leading = 1
    replica.led_since = S.now
    replica.context = 0
    set_leader(S, r, r)
    p = replica.outgoing_head
    replica.outgoing_head = NONE
    take_forwarded(S, r, p)
    stir(S, r)


@kernel(void, STATE, i8, i8, i8)
def follow(S, r, leader, term):
    """A member is told of a term, and whom it follows in it (-1: nobody)."""
    replica = S.replica[r]
    if term < replica.term:
        return
    adopt(S, r, term)
    if leader == NONE or leader != replica.leader:
        if replica.leading:
            replica.leading = 0
            replica.handing = 0
            forget_duties(S, r)
        set_leader(S, r, leader)


# What reads need of a leader ----------------------------------------------------------------------------------------


@kernel(void, STATE, i8, i8)
def open_round(S, r, row):
    """A leader begins to make sure, for the reads of a member (`row`: what it knows of it), that it still leads; once
    an entry of its term is committed, so that it knows what is (thesis, section 6.4)."""
    replica, peer = S.replica[r], S.peer[row]
    if replica.commit.index < replica.first_index:
        peer.asked = codes.POSTPONED
        return
    replica.context += 1
    peer.asked = codes.ASKED
    peer.asked_context = replica.context
    peer.asked_index = replica.commit.index
    for other in range(replica.peers, replica.peers + S.group[replica.group].count):
        S.peer[other].beat = 1


@kernel(void, STATE, i8)
def close_rounds(S, r):
    """A leader's commit, or an answered heartbeat, may let it answer."""
    replica = S.replica[r]
    group = S.group[replica.group]
    own = replica.peers + r - group.first
    for row in range(replica.peers, replica.peers + group.count):
        peer = S.peer[row]
        if peer.asked == codes.POSTPONED:
            open_round(S, r, row)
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
        stir(S, r)
