"""The replicated log: committed writes and linearizable reads as kernel traffic. The kernel's entry to groups.

Compiled apart from the main loop, which knows it by its address only, as it knows the wire: scenarios without a group
neither compile it nor pay for it.

A member works in turns, as etcd 3.4 and 3.5 do (server/etcdserver/raft.go, `start`, and raft's `Ready`). A turn answers
what is known to be committed, sends, and flushes what has been appended since the last one, with one fsync. What comes
in during a flush waits for the next turn. A leader sends before its flush, in parallel with it (thesis, section
10.2.1); a follower only after it, whatever it has to say. Where nothing is to be flushed a turn takes no time.

Departures: what etcd sends as several messages at once goes as one note; a follower is told of a commit at once only
where somebody waits there for it, and else with the next entries; heartbeats that nobody waits for are the control
plane's, not sent here; entries are not cut into messages of 1 MB, and a member that is far behind gets them all, never
a snapshot; members' work is no CPU time.
"""

from __future__ import annotations

import numpy as np

from sim.core.compiled.jit import Unit, f8, i8, kernel, void
from sim.kernel.replication import append_entries, messages, proposals, replicas
from sim.kernel.replication.epochs import is_same, meet, put
from sim.kernel.state import codes
from sim.kernel.state.codes import DATA, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.hooks import HOOK, state_at
from sim.kernel.state.rows import is_up, tell_control
from sim.kernel.state.tables import STATE

# What a note says ---------------------------------------------------------------------------------------------------


@kernel(i8, STATE, i8, i8)
def write_entries(S, n, row):
    """Put a leader's entries for a peer into a note. Returns 1; 0 if there are none, or they may not leave yet."""
    note, peer = S.note[n], S.peer[row]
    replica = S.replica[note.sender]
    if replica.commit.index > peer.told_commit and (
        S.replica[note.receiver].pending_head != NONE or peer.told_commit < S.group[replica.group].commanded
    ):
        proposals.call_for(S, note.sender, row)
    if peer.probe:
        put(note.last, peer.upto)
    elif append_entries.may_send(S, row) and (peer.force or peer.next.index < replica.last.index):
        put(note.last, replica.last)
    else:
        return 0
    note.append = 1
    put(note.previous, peer.next)
    put(note.commit, replica.commit)
    note.bytes += max(note.last.offset - peer.next.offset, 0.0)
    peer.force = 0
    peer.probe = 0
    peer.told_commit = replica.commit.index
    peer.sent += 1
    note.number = peer.sent
    if peer.probing == 0:
        put(peer.next, note.last)
    return 1


@kernel(i8, STATE, i8, i8)
def write_leading(S, n, row):
    """Put into a note all that a leader has to tell a peer. Returns how many things that are."""
    note, peer = S.note[n], S.peer[row]
    things = write_entries(S, n, row)
    if peer.beat:
        peer.beat = 0
        note.beat = 1
        note.context = S.replica[note.sender].context
        things += 1
    if peer.answer:
        peer.answer = 0
        note.answer = 1
        note.answer_round = peer.asked_round
        note.answer_index = peer.asked_index
        things += 1
    if things:
        replicas.tick_later(S, note.sender)
    return things


@kernel(i8, STATE, i8, i8)
def write_following(S, n, row):
    """Put into a note all answers of a member to a peer, and its questions if the peer leads. Returns how many things
    that are."""
    note, peer, things = S.note[n], S.peer[row], 0
    if peer.ack:
        note.ack = peer.ack
        put(note.acked, peer.acked)
        note.refused = peer.refused
        note.ack_number = peer.ack_number
        peer.ack = 0
        things += 1
    if peer.echo:
        peer.echo = 0
        note.echo = 1
        note.echoed = peer.echoed
        things += 1
    replica = S.replica[note.sender]
    if replica.leader != note.receiver:
        return things
    if replica.asking:
        replica.asking = 0
        note.ask = 1
        note.ask_round = replica.round_number
        things += 1
    if replica.outgoing_head != NONE:
        note.forwarded = replica.outgoing_head
        replica.outgoing_head = NONE
        p = note.forwarded
        while p != NONE:
            note.bytes += S.proposal[p].bytes
            p = S.proposal[p].next
        things += 1
    return things


@kernel(void, STATE, i8)
def write_notes(S, r):
    """Put a note into a member's outbox for each peer that it has something to tell."""
    replica = S.replica[r]
    group = S.group[replica.group]
    for other in range(group.first, group.first + group.count):
        if other == r:
            continue
        n, row = messages.new_note(S, r, other), messages.peer_of(S, r, other)
        things = write_following(S, n, row)
        if replica.leading:
            things += write_leading(S, n, row)
        if things:
            S.note[n].next = replica.outbox
            replica.outbox = n
        else:
            messages.free_note(S, n)


@kernel(void, STATE, i8)
def send_notes(S, r):
    replica = S.replica[r]
    while replica.outbox != NONE:
        n = replica.outbox
        replica.outbox = S.note[n].next
        S.note[n].next = NONE
        messages.send_note(S, n)


# Turns --------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8)
def begin_round(S, r):
    """Make one round of all reads that have come meanwhile (etcd's linearizableReadLoop: one round at a time)."""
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
        row = messages.peer_of(S, r, r)
        S.peer[row].asked_round = replica.round_number
        replicas.open_round(S, r, row)
        replicas.close_rounds(S, r)


@kernel(void, STATE, i8)
def answer_requests(S, r):
    """Resume tasks whose write is committed or whose read is confirmed."""
    replica = S.replica[r]
    if replica.commit.index > replica.applied:
        proposals.apply_committed(S, r)
    if replica.reading == codes.CONFIRMED and replica.applied >= replica.read_index:
        proposals.end_round(S, r, codes.OK)


@kernel(void, STATE, i8)
def end_flush(S, r):
    """The entries of a flush are on the disk. A leader counts itself for them from now on."""
    replica = S.replica[r]
    replica.flushing = codes.IDLE
    if replica.hangs:
        replica.hangs = 0
        tell_control(S, codes.SIGNAL_HANGS, r, 0, 0, 0)
    meet(S, replica.stable, replica.writing, replica.last)
    if replica.leading:
        put(S.peer[messages.peer_of(S, r, r)].match, replica.stable)
        append_entries.commit_more(S, r)
        replicas.close_rounds(S, r)
    send_notes(S, r)


@kernel(void, STATE, i8)
def watch_flush(S, r):
    """Check whether a flush still runs a heartbeat after it began. If so, the control plane is told: in etcd the loop
    that waits for the disk also sends the heartbeats."""
    replica = S.replica[r]
    if replica.flushing == codes.RUNS_FLUSH and replica.watched == 0:
        replica.watched = 1
        due = replica.flushing_since + S.group[replica.group].heartbeat
        schedule(S, due, DATA, codes.HANG, r, replica.generation)


@kernel(void, STATE, i8)
def look_at_flush(S, r):
    replica = S.replica[r]
    replica.watched = 0
    if replica.flushing == codes.RUNS_FLUSH and S.now >= replica.flushing_since + S.group[replica.group].heartbeat:
        replica.hangs = 1
        tell_control(S, codes.SIGNAL_HANGS, r, 0, 0, 1)
    else:
        watch_flush(S, r)


@kernel(void, STATE, i8)
def turn(S, r):
    """One turn of a member's loop."""
    replica = S.replica[r]
    replica.turning = 0
    while replica.flushing != codes.RUNS_FLUSH:
        if replica.flushing == codes.DONE_FLUSH:
            end_flush(S, r)
        begin_round(S, r)
        answer_requests(S, r)
        write_notes(S, r)
        if replica.leading:
            send_notes(S, r)
        if not is_same(replica.last, replica.stable):
            replica.flushing = replicas.begin_flush(S, r)
            watch_flush(S, r)
            continue
        send_notes(S, r)
        if replica.reading != codes.IDLE or replica.reads_head == NONE:
            return


@kernel(void, STATE, i8)
def tick(S, r):
    """Send a leader's heartbeat to members that are behind, or whose answer a read waits for. Their answers repair what
    was lost; those of other members would change nothing."""
    replica = S.replica[r]
    replica.ticking = 0
    if replica.leading == 0:
        return
    group = S.group[replica.group]
    reads = 0
    for row in range(replica.peers, replica.peers + group.count):
        reads += S.peer[row].asked
    for other in range(group.first, group.first + group.count):
        peer = S.peer[messages.peer_of(S, r, other)]
        if other != r and (peer.match.index < replica.last.index or reads):
            peer.beat = 1
            proposals.stir(S, r)


# What comes in ------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8, i8)
def hear_leader(S, r, n):
    """Entries, a heartbeat or a read index come from the leader of the member's term."""
    note = S.note[n]
    row = messages.peer_of(S, r, note.sender)
    replicas.set_leader(S, r, note.sender)
    replica = S.replica[r]
    if note.append:
        append_entries.take_entries(S, r, n, row)
    if note.beat:
        S.peer[row].echo = 1
        S.peer[row].echoed = max(S.peer[row].echoed, note.context)
    if note.answer and replica.reading == codes.ASKED and note.answer_round == replica.round_number:
        replica.reading = codes.CONFIRMED
        replica.read_index = note.answer_index


@kernel(void, STATE, i8, i8)
def hear_follower(S, r, n):
    """A leader hears from a member that follows it."""
    note = S.note[n]
    row = messages.peer_of(S, r, note.sender)
    if note.ack:
        append_entries.take_answer(S, r, n, row)
    if note.echo:
        peer = S.peer[row]
        peer.heard = max(peer.heard, note.echoed)
        append_entries.free_one(S, row)
        if peer.match.index < S.replica[r].last.index:
            proposals.call_for(S, r, row)
    replicas.close_rounds(S, r)


@kernel(void, STATE, i8, i8)
def hear(S, r, n):
    """A note reaches a living member. Parts of an earlier term are ignored; requests of clients belong to no term."""
    note, replica = S.note[n], S.replica[r]
    if note.term > replica.term:
        leader = note.sender if note.append or note.beat or note.answer else NONE
        tell_control(S, codes.SIGNAL_TERM, r, leader, note.term, 0)
    replicas.adopt(S, r, note.term)
    if note.term == replica.term:
        if note.append or note.beat or note.answer:
            hear_leader(S, r, n)
        if replica.leading and (note.ack or note.echo):
            hear_follower(S, r, n)
    if note.ask and replica.leading:
        row = messages.peer_of(S, r, note.sender)
        S.peer[row].asked_round = note.ask_round
        replicas.open_round(S, r, row)
        replicas.close_rounds(S, r)
    if note.forwarded != NONE:
        proposals.take_forwarded(S, r, note.forwarded)
        note.forwarded = NONE
    proposals.stir(S, r)


@kernel(void, STATE, i8)
def learn_of_loss(S, n):
    """A note was lost with its connection. A leader goes back to the last entry that it knows the receiver to have.
    Questions and answers about reads are sent again, in systems that do so."""
    note = S.note[n]
    replica, peer = S.replica[note.sender], S.peer[messages.peer_of(S, note.sender, note.receiver)]
    if replica.deaths != note.deaths:
        return
    if replica.leading and note.append and peer.probing == 0:
        put(peer.next, peer.match)
        peer.probing = 1
        peer.probed = 0
    if S.group[replica.group].asks_again:
        if note.ask and note.ask_round == replica.round_number and replica.reading == codes.ASKED:
            replica.asking = 1
            proposals.stir(S, note.sender)
        if note.answer and note.answer_round == peer.asked_round:
            peer.answer = 1
            proposals.stir(S, note.sender)


@kernel(void, STATE, i8)
def take_note(S, n):
    r = S.note[n].receiver
    if S.note[n].void:
        learn_of_loss(S, n)
    elif is_up(S, S.replica[r].instance):
        replicas.notice_death(S, r)
        hear(S, r, n)
    messages.unlist_all(S, S.note[n].forwarded)
    messages.free_note(S, n)


@kernel(void, STATE, i8, i8, i8, f8, i8)
def request(S, r, task, number, bytes_, is_read):
    """Begin a write or a linearizable read, of a task or of the control plane."""
    replicas.notice_death(S, r)
    p = messages.new_proposal(S, r, task, number, bytes_)
    proposals.sweep_later(S, r)
    if is_read:
        S.proposal[p].index = NONE
        S.proposal[p].listed = 1
        replicas.append_read(S.replica[r], S.proposal, p)
    else:
        proposals.propose(S, r, p)
    proposals.stir(S, r)


LOG = Unit("log")


@LOG.entry(*HOOK)
def log(address, row, key, value, bytes_, what):
    """The kernel's one way in: an event of a member (`row` is a note or a replica, `value` its generation), a task that
    waits (`row`), or an act of the control plane on a replica (`row`; `value` is a term, `key` a replica and one; of a
    command or a read `value` is its number, and it has so many `bytes_`)."""
    S = state_at(address)
    if what == codes.NOTE:
        n = messages.arrivals(S, row)
        while n != NONE:
            following = S.note[n].next
            take_note(S, n)
            n = following
        return 0
    if what in (codes.PROPOSE, codes.READ_INDEX):
        request(S, replicas.replica_of(S, row), row, NONE, S.step[S.task[row].pc].x, what == codes.READ_INDEX)
        return 0
    if what in (codes.COMMAND, codes.READ):
        request(S, row, NONE, value, bytes_, what == codes.READ)
        return 0
    replicas.notice_death(S, row)
    if what == codes.LEAD:
        if is_up(S, S.replica[row].instance):
            replicas.lead(S, row, value)
    elif what == codes.FOLLOW:
        if is_up(S, S.replica[row].instance):
            replicas.follow(S, row, np.int64(key) - 1, value)
    elif what == codes.HAND_OVER:
        S.replica[row].handing = value
    elif S.replica[row].generation != value or not is_up(S, S.replica[row].instance):
        return 0
    elif what == codes.TURN:
        turn(S, row)
    elif what == codes.FLUSHED:
        S.replica[row].flushing = codes.DONE_FLUSH
        proposals.stir(S, row)
    elif what == codes.TICK:
        tick(S, row)
    elif what == codes.SWEEP:
        proposals.sweep(S, row)
    elif what == codes.HANG:
        look_at_flush(S, row)
    return 0
