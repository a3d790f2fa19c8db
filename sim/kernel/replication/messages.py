"""Notes: all that one member of a group has to tell another at one time, as one message.

Members talk over TCP (etcd's rafthttp): notes come in the order in which they were sent. A network of mere latencies
loses none. On the wire each is a packet; what is lost is sent again after 200 ms, then after twice as long and so on,
until the connection counts as broken, after 5 s (rafthttp's read and write timeouts): then the note is given up, and
its sender knows.
"""

from __future__ import annotations

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import f8, i8, kernel, u8, void
from sim.kernel.rpc.latency import instance_latency
from sim.kernel.state.codes import DATA, NONE, NOTE, SEND_NOTE, SIGNAL_COMMAND
from sim.kernel.state.events import schedule
from sim.kernel.state.hooks import ask
from sim.kernel.state.lists import first_in_first_out, linked
from sim.kernel.state.rows import give_back, note_for_control, take
from sim.kernel.state.tables import STATE

OWN_BYTES = 200.0
"""Of a note without entries."""
NOTE_SALT = np.uint64(0x4E4F5445)
append_note, _ = first_in_first_out("first", "last", "behind")
append_pending, remove_pending = linked("pending_head", "pending_tail", "pending_next", "pending_previous")
append_written, remove_written = linked("appended_head", "appended_tail", "appended_next", "appended_previous")


@kernel(i8, STATE, i8, i8)
def peer_of(S, r, other):
    """The row that holds what a replica knows of another one of its group."""
    return S.replica[r].peers + other - S.group[S.replica[r].group].first


@kernel(u8, STATE, i8)
def next_key(S, r):
    """The key of a replica's next draw."""
    replica = S.replica[r]
    replica.draws += 1
    return derive(replica.key, np.uint64(replica.draws))


@kernel(i8, STATE, i8, i8)
def new_note(S, sender, receiver):
    """A note that says nothing yet."""
    n = take(S.notes, S.note)
    note = S.note[n]
    note.sender = sender
    note.receiver = receiver
    note.deaths = S.replica[sender].deaths
    note.term = S.replica[sender].term
    note.next = NONE
    note.behind = NONE
    note.wired = 0
    note.here = 0
    note.void = 0
    note.bytes = OWN_BYTES
    note.append = 0
    note.ack = 0
    note.beat = 0
    note.echo = 0
    note.ask = 0
    note.answer = 0
    note.forwarded = NONE
    return n


@kernel(void, STATE, i8)
def free_note(S, n):
    S.note[n].generation += 1
    give_back(S.notes, S.note, n)


@kernel(void, STATE, i8)
def send_note(S, n):
    note = S.note[n]
    note.key = derive(next_key(S, note.sender), NOTE_SALT)
    note.sent = S.now
    stream = S.peer[peer_of(S, note.sender, note.receiver)]
    if S.wire:
        note.wired = 1
        append_note(stream, S.note, n)
        ask(S, S.wire, SEND_NOTE, n, 0)
    else:
        sender, receiver = S.replica[note.sender].instance, S.replica[note.receiver].instance
        stream.arrives = max(S.now + instance_latency(S, sender, receiver, note.key), stream.arrives)
        schedule(S, stream.arrives, DATA, NOTE, n, note.generation)


@kernel(i8, STATE, i8)
def give_up_stream(S, n):
    """With a note its connection is given up: what else was on its way is lost, and ends as its packets come in.
    Returns those that have, linked by `next`, and the note itself behind them."""
    stream = S.peer[peer_of(S, S.note[n].sender, S.note[n].receiver)]
    other, head, tail = stream.first, n, NONE
    stream.first = NONE
    while other != NONE:
        note = S.note[other]
        note.void = 1
        note.wired = 0
        if note.here:
            if tail == NONE:
                head = other
            else:
                S.note[tail].next = other
            tail = other
            note.next = n
        other = note.behind
    return head


@kernel(void, STATE, i8, i8)
def close_stream(S, r, other):
    """A member opens a new connection to another one. What is on its way in the old one is lost, and no news: it ends
    as its packets come in."""
    stream = S.peer[peer_of(S, r, other)]
    n = stream.first
    stream.first = NONE
    while n != NONE:
        note = S.note[n]
        following = note.behind
        note.void = 1
        note.wired = 0
        note.deaths = NONE
        if note.here:
            free_note(S, n)
        n = following


@kernel(i8, STATE, i8)
def arrivals(S, n):
    """A note comes in, on the wire after all that was sent before it. Returns the first of those that can be taken
    now, linked by `next`; -1: there is none."""
    note = S.note[n]
    note.next = NONE
    if note.wired == 0:
        return n
    if note.void:
        return give_up_stream(S, n)
    note.here = 1
    stream = S.peer[peer_of(S, note.sender, note.receiver)]
    head, tail = stream.first, NONE
    while stream.first != NONE and S.note[stream.first].here:
        tail = stream.first
        stream.first = S.note[tail].behind
        S.note[tail].next = stream.first
    if tail == NONE:
        return NONE
    S.note[tail].next = NONE
    return head


# Requests -----------------------------------------------------------------------------------------------------------


@kernel(i8, STATE, i8, i8, i8, f8)
def new_proposal(S, r, task, number, bytes_):
    """A request that a task makes at a replica, or the control plane (`task` is -1); it stands in the list of those
    that wait there."""
    p = take(S.proposals, S.proposal)
    proposal = S.proposal[p]
    proposal.replica = r
    proposal.task = task
    proposal.task_generation = S.task[task].generation if task != NONE else 0
    proposal.number = number
    proposal.bytes = bytes_
    proposal.started = S.now
    proposal.epoch = NONE
    proposal.index = 0
    proposal.next = NONE
    proposal.listed = 0
    proposal.done = 0
    append_pending(S.replica[r], S.proposal, p)
    return p


@kernel(void, STATE, i8)
def free_proposal(S, p):
    if S.proposal[p].task == NONE and S.proposal[p].index == 0:
        note_for_control(S, SIGNAL_COMMAND, NONE, NONE, S.proposal[p].number, 0)
    give_back(S.proposals, S.proposal, p)


@kernel(void, STATE, i8)
def unlist(S, p):
    """A request leaves its list by `next`."""
    proposal = S.proposal[p]
    proposal.listed = 0
    proposal.next = NONE
    if proposal.done:
        free_proposal(S, p)


@kernel(void, STATE, i8, i8)
def mark_appended(S, p, epoch):
    """A write stands in a log, under its index."""
    S.proposal[p].epoch = epoch
    append_written(S.replica[S.proposal[p].replica], S.proposal, p)


@kernel(void, STATE, i8)
def forget_proposal(S, p):
    """Nobody waits for a request any more; its row stays for as long as it stands in a list by `next`."""
    proposal = S.proposal[p]
    replica = S.replica[proposal.replica]
    remove_pending(replica, S.proposal, p)
    if proposal.epoch != NONE:
        remove_written(replica, S.proposal, p)
    proposal.done = 1
    if proposal.listed == 0:
        free_proposal(S, p)


@kernel(void, STATE, i8)
def unlist_all(S, first):
    """A list by `next` is given up."""
    while first != NONE:
        following = S.proposal[first].next
        unlist(S, first)
        first = following
