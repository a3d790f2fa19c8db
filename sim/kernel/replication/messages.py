"""Messages between the members of a replica group, and the rows of client requests (proposals).

A *peer message* combines everything that one member sends to another at one time. Members use TCP (etcd's rafthttp), so
messages arrive in order. A latency-only network loses none. With the transport model each message is a packet. A lost
one is retransmitted after 200 ms with exponential backoff, until the connection counts as broken after 5 s (rafthttp's
read and write timeouts). The message is then dropped, and its sender is notified.
"""

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import f8, i8, kernel, u8, void
from sim.kernel.rpc.latency import instance_latency
from sim.kernel.state.codes import DATA, NONE, PEER_MESSAGE, SEND_PEER_MESSAGE, SIGNAL_COMMAND
from sim.kernel.state.events import schedule
from sim.kernel.state.hooks import call_compiled_unit
from sim.kernel.state.lists import doubly_linked_list, fifo_list
from sim.kernel.state.observations import LOG_SENT, observe
from sim.kernel.state.rows import allocate_row, free_row, queue_signal
from sim.kernel.state.tables import STATE, annex

HEADER_BYTES = 200.0
"""Size of a peer message without entries, in bytes."""
MESSAGE_SALT = np.uint64(0x4E4F5445)
append_in_flight, _ = fifo_list("first", "last", "behind")
append_pending, remove_pending = doubly_linked_list("pending_head", "pending_tail", "pending_next", "pending_previous")
append_written, remove_written = doubly_linked_list(
    "appended_head", "appended_tail", "appended_next", "appended_previous"
)


@kernel(i8, STATE, i8, i8)
def peer_row(S, r, other):
    """Return the row that holds replica `r`'s state about another member of its group."""
    return S.replica[r].peers + other - S.group[S.replica[r].group].first


@kernel(u8, STATE, i8)
def next_random_key(S, r):
    """Return the key for a replica's next random draw."""
    replica = S.replica[r]
    replica.draws += 1
    return derive(replica.key, np.uint64(replica.draws))


@kernel(i8, STATE, i8, i8)
def new_peer_message(S, sender, receiver):
    """Allocate an empty peer message."""
    n = allocate_row(S.peer_messages, S.peer_message)
    message = S.peer_message[n]
    message.sender = sender
    message.receiver = receiver
    message.deaths = S.replica[sender].deaths
    message.term = S.replica[sender].term
    message.next = NONE
    message.behind = NONE
    message.in_transport = 0
    message.here = 0
    message.void = 0
    message.bytes = HEADER_BYTES
    message.append = 0
    message.ack = 0
    message.heartbeat = 0
    message.echo = 0
    message.ask = 0
    message.answer = 0
    message.forwarded = NONE
    return n


@kernel(void, STATE, i8)
def free_peer_message(S, n):
    S.peer_message[n].generation += 1
    free_row(S.peer_messages, S.peer_message, n)


@kernel(void, STATE, i8)
def send_peer_message(S, n):
    message = S.peer_message[n]
    message.key = derive(next_random_key(S, message.sender), MESSAGE_SALT)
    message.sent = S.now
    observe(S, LOG_SENT, n, 0)
    stream = S.peer[peer_row(S, message.sender, message.receiver)]
    if S.transport_unit:
        message.in_transport = 1
        append_in_flight(stream, S.peer_message, n)
        call_compiled_unit(S, S.transport_unit, SEND_PEER_MESSAGE, n, 0)
    else:
        sender, receiver = S.replica[message.sender].instance, S.replica[message.receiver].instance
        stream.arrives = max(S.now + instance_latency(S, sender, receiver, message.key), stream.arrives)
        schedule(S, stream.arrives, DATA, PEER_MESSAGE, n, message.generation)


@kernel(i8, STATE, i8)
def abort_stream(S, n):
    """Abort the connection of message `n`. Other messages in flight are lost, and are freed as their packets arrive.

    Return the messages that have already arrived, linked by `next` and followed by `n`.
    """
    stream = S.peer[peer_row(S, S.peer_message[n].sender, S.peer_message[n].receiver)]
    other, head, tail = stream.first, n, NONE
    stream.first = NONE
    while other != NONE:
        message = S.peer_message[other]
        message.void = 1
        message.in_transport = 0
        if message.here:
            if tail == NONE:
                head = other
            else:
                S.peer_message[tail].next = other
            tail = other
            message.next = n
        other = message.behind
    return head


@kernel(void, STATE, i8, i8)
def close_stream(S, r, other):
    """Drop the old connection when a member reconnects to a peer.

    Messages in flight are lost without notifying the sender, and are freed as their packets arrive.
    """
    stream = S.peer[peer_row(S, r, other)]
    n = stream.first
    stream.first = NONE
    while n != NONE:
        message = S.peer_message[n]
        following = message.behind
        message.void = 1
        message.in_transport = 0
        message.deaths = NONE
        if message.here:
            free_peer_message(S, n)
        n = following


@kernel(i8, STATE, i8)
def deliverable_messages(S, n):
    """Record that message `n` has arrived, and return the messages that can now be delivered in order.

    The result is the head of a list linked by `next`, or -1 if earlier messages are still missing.
    """
    message = S.peer_message[n]
    message.next = NONE
    if message.in_transport == 0:
        return n
    if message.void:
        return abort_stream(S, n)
    message.here = 1
    stream = S.peer[peer_row(S, message.sender, message.receiver)]
    head, tail = stream.first, NONE
    while stream.first != NONE and S.peer_message[stream.first].here:
        tail = stream.first
        stream.first = S.peer_message[tail].behind
        S.peer_message[tail].next = stream.first
    if tail == NONE:
        return NONE
    S.peer_message[tail].next = NONE
    return head


# Requests -----------------------------------------------------------------------------------------------------------


@kernel(i8, STATE, i8, i8, i8, f8)
def new_proposal(S, r, task, number, bytes_):
    """Allocate a write or read (a proposal) for a request handler, or for the control plane if `task` is -1, and add it
    to the replica's pending list."""
    p = allocate_row(S.proposals, annex(S).proposal)
    proposal = annex(S).proposal[p]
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
    append_pending(S.replica[r], annex(S).proposal, p)
    return p


@kernel(void, STATE, i8)
def free_proposal(S, p):
    if annex(S).proposal[p].task == NONE and annex(S).proposal[p].index == 0:
        queue_signal(S, SIGNAL_COMMAND, NONE, NONE, annex(S).proposal[p].number, 0)
    free_row(S.proposals, annex(S).proposal, p)


@kernel(void, STATE, i8)
def unlink_proposal(S, p):
    """Mark a proposal (a client's write or read) as removed from its linked list, and free its row if it is done."""
    proposal = annex(S).proposal[p]
    proposal.listed = 0
    proposal.next = NONE
    if proposal.done:
        free_proposal(S, p)


@kernel(void, STATE, i8, i8)
def mark_appended(S, p, epoch):
    """Record that a write has been appended to a log in `epoch`."""
    annex(S).proposal[p].epoch = epoch
    append_written(S.replica[annex(S).proposal[p].replica], annex(S).proposal, p)


@kernel(void, STATE, i8)
def release_proposal(S, p):
    """Stop waiting for a client's write or read (a proposal). Its table row stays allocated while a linked list still
    contains it."""
    proposal = annex(S).proposal[p]
    replica = S.replica[proposal.replica]
    remove_pending(replica, annex(S).proposal, p)
    if proposal.epoch != NONE:
        remove_written(replica, annex(S).proposal, p)
    proposal.done = 1
    if proposal.listed == 0:
        free_proposal(S, p)


@kernel(void, STATE, i8)
def unlink_proposals(S, first):
    """Unlink all client writes and reads (proposals) from the linked list that starts at `first`."""
    while first != NONE:
        following = annex(S).proposal[first].next
        unlink_proposal(S, first)
        first = following
