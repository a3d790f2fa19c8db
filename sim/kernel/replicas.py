"""Members of a group: what they append, acknowledge and commit (Raft, Ongaro & Ousterhout; as etcd's raft does it).

Terms, leaders and votes are the control plane's, whose elections look at these logs: it tells each member what that
member has learnt, and is told of newer terms that the member hears of first. Here are entries:
a leader sends what it has appended without waiting for answers (`next` runs ahead of `match`), until one is refused or
given up; then it probes, one message at a time. An entry is committed when a quorum has it on its disk, the leader
counted once its own flush is done, and only by a leader in whose term an entry is (section 5.4.2).
"""

from __future__ import annotations

import numpy as np

from sim.compiled.draws import derive
from sim.compiled.jit import b1, i8, kernel, void
from sim.kernel import codes
from sim.kernel.calls import resume
from sim.kernel.codes import DATA, NONE
from sim.kernel.epochs import holds, meet, put
from sim.kernel.errands import disk_time, occupy
from sim.kernel.events import schedule
from sim.kernel.lists import first_in_first_out
from sim.kernel.notes import forget_proposal, free_note, mark_appended, unlist, unlist_all
from sim.kernel.rows import deaths_of, note_for_control, tell_control
from sim.kernel.tables import STATE

INFLIGHT = 512
"""Messages with entries that may be unanswered (etcd's maxInflightMsgs)."""
FLUSHES = np.uint64(0x464C555348)
"""Salt of the keys of flushes. Entries count them, so that a flush takes as long however many messages went before."""
append_outgoing, take_outgoing = first_in_first_out("outgoing_head", "outgoing_tail", "next")
append_read, _ = first_in_first_out("reads_head", "reads_tail", "next")


@kernel(void, STATE, i8)
def stir(S, r):
    """Let a member's loop take a turn, after all that arrives at this time."""
    replica = S.replica[r]
    if replica.turning == 0 and replica.flushing != codes.RUNS_FLUSH:
        replica.turning = 1
        schedule(S, S.now, DATA, codes.TURN, r, replica.generation)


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


# Requests -----------------------------------------------------------------------------------------------------------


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
