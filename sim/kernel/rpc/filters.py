"""What stands between a caller and the wire: the kernel's side of filters (`sim.model.filters`).

An edge lists its filters, outermost first. Each client of the edge has a cell for each of them, with the filter's
records. An edge without filters of a kind pays for one comparison.
"""

from __future__ import annotations

import numpy as np

from sim.core.compiled.addresses import address_of, invoke
from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import b1, f8, i8, kernel, u8, void
from sim.core.compiled.keys import VERSION_WORD
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import CAPACITY, STATE

ADMITS, HIDES, REPEATS, FOLLOWS, HEDGES, COPIES, TIES, PLACES = 1, 2, 4, 8, 16, 32, 64, 128
"""Bits of an edge, by the hooks of its filters: `admit`; `candidates`; `next_attempt`; `on_send` or `on_response`;
`next_attempt` of a filter that `hedges`; `may_copy`; any of a filter that `ties` its copies; `admit_to`."""
ANOTHER, UNTRIED, ONCE = 256, 512, 1024
"""Bits of an edge whose retries avoid the server that has just failed; all that the call has tried; or go to no server
a second time."""
AVOIDS = ANOTHER | UNTRIED | ONCE
STICKS, KEYED = 2048, 4096
"""Bits of an edge whose calls may belong to one server: by their session (the stage `stick`); by their key, for which
the balancer chooses it."""
NO_OTHER, CANCEL_OTHERS, AS_PLANNED = -1.0, -2.0, -3.0
"""What `next_attempt` returns instead of seconds."""
ZERO = np.uint64(0)
SCRATCH = CAPACITY["listing"] - 1
"""The row in `listing` for a view that filters have cut."""
SCRATCH_START = CAPACITY["member"] - CAPACITY["instance"]
"""Where its members stand."""
PEERS_START = SCRATCH_START - CAPACITY["instance"]
"""Where those stand that are listed on a call's side of a roll-out. The members of all other lists end here."""


@kernel(i8, STATE, i8)
def cells_of(S, call_row):
    """The first cell of a call's client."""
    call = S.call[call_row]
    return S.source[call.source].cells if call.client == NONE else S.instance[call.client].cells


def _asking(name):
    """A function that asks this hook of a call's filters whether the next attempt may leave, until one says no. It
    returns 0: yes. Above: seconds after which to ask again. Below: -1 - outcome."""

    @kernel(f8, STATE, i8, u8, i8)
    def ask(S, call_row, key, endpoint):
        edge, cells = S.edge[S.call[call_row].edge], cells_of(S, call_row)
        for number in range(edge.filters, edge.filters + edge.filter_count):
            hook = S.filter[number][name]
            if hook:
                bits = invoke(hook, address_of(S), call_row, key, cells + S.filter[number].cell, 0.0, endpoint)
                answer = np.int64(bits).view(np.float64)
                if answer != 0.0:
                    return answer
        return 0.0

    return ask


ask_to_send, ask_to_go = _asking("admit"), _asking("admit_to")


@kernel(f8, STATE, i8, i8)
def ask_for_another(S, call_row, outcome):
    """Seconds until another attempt leaves; or NO_OTHER; or CANCEL_OTHERS."""
    edge, cells = S.edge[S.call[call_row].edge], cells_of(S, call_row)
    key = derive(S.call[call_row].fresh, np.uint64(S.call[call_row].attempt - 1))
    wait = NO_OTHER
    for number in range(edge.filters, edge.filters + edge.filter_count):
        hook = S.filter[number].next_attempt
        if hook:
            bits = invoke(hook, address_of(S), call_row, key, cells + S.filter[number].cell, wait, outcome)
            wait = np.int64(bits).view(np.float64)
    return wait


@kernel(f8, STATE, i8)
def ask_to_copy(S, call_row):
    """0: the copy that is due may leave. Above: seconds until it leaves. Below: the call does without it."""
    edge, cells = S.edge[S.call[call_row].edge], cells_of(S, call_row)
    key = derive(S.call[call_row].fresh, np.uint64(S.call[call_row].attempt))
    longest = 0.0
    for number in range(edge.filters, edge.filters + edge.filter_count):
        hook = S.filter[number].may_copy
        if hook:
            bits = invoke(hook, address_of(S), call_row, key, cells + S.filter[number].cell, 0.0, NONE)
            wait = np.int64(bits).view(np.float64)
            if wait < 0.0:
                return wait
            longest = max(longest, wait)
    return longest


@kernel(i8, STATE, i8, inline=True)
def endpoint_of(S, row):
    """The instance that an attempt was sent to, by ordinal in its service."""
    return S.task[row].picked


def _telling(name):
    """A function that calls this hook of all filters of an attempt."""

    @kernel(void, STATE, i8, i8)
    def tell(S, row, outcome):
        edge, cells = S.edge[S.task[row].edge], cells_of(S, S.task[row].call)
        for number in range(edge.filters, edge.filters + edge.filter_count):
            hook = S.filter[number][name]
            if hook:
                invoke(hook, address_of(S), row, ZERO, cells + S.filter[number].cell, 0.0, outcome)

    return tell


tell_of_sending, tell_of_outcome = _telling("on_send"), _telling("on_response")


@kernel(i8, STATE, i8, i8, i8)
def choose_version(S, call_row, listing_row, start):
    """Write only the canaries of a list to the members from `start` on, or only the others; returns their number.

    All attempts of a call go to the same side, as with Envoy's weighted clusters. A higher share moves only calls that
    went to the others.
    """
    call, known = S.call[call_row], S.listing[listing_row]
    service, labels = S.service[S.edge[call.edge].service], 0
    if call.source != NONE:
        labels = S.source[call.source].labels
    to_canary = (labels & service.canary_labels) != 0 or uniform(call.kept, VERSION_WORD) < service.canary_share
    count = 0
    for place in range(known.start, known.start + known.count):
        member = S.member[place]
        if (service.first_new <= member < service.canary_end) == to_canary:
            S.member[start + count] = member
            count += 1
    return count


@kernel(u8, i8)
def bit_of(endpoint):
    """The bit of a server in a call's `tried`."""
    return np.uint64(1) << np.uint64(endpoint & 63)


@kernel(void, STATE, i8, i8)
def remember_tried(S, call_row, endpoint):
    """The call's retries avoid this server from now on."""
    call = S.call[call_row]
    if call.attempt == 1 or S.edge[call.edge].hooks & ANOTHER:
        call.tried = ZERO
    call.tried |= bit_of(endpoint)


@kernel(b1, STATE, i8, i8, i8)
def has_tried(S, call_row, endpoint, rules):
    """Has a call tried this server, on an edge with one of these rules (bits of AVOIDS)?"""
    call = S.call[call_row]
    return bool(S.edge[call.edge].hooks & rules and call.attempt > 0 and call.tried & bit_of(endpoint))


@kernel(b1, STATE, i8, i8)
def avoids(S, call_row, endpoint):
    """Shall the next attempt go to another server, because this one has failed, or is being asked already?"""
    if has_tried(S, call_row, endpoint, AVOIDS):
        return True
    row = S.call[call_row].first_attempt
    while row != NONE and endpoint_of(S, row) != endpoint:
        row = S.task[row].sibling_next
    return row != NONE


@kernel(i8, STATE, i8, i8, i8)
def leave_others(S, call_row, listing_row, picked):
    """If a call avoids the picked server, leave only those in the cut view that it does not avoid; returns their
    number, or 0 where it may go to the picked one.

    A copy is for another server (Dean & Barroso, "The Tail at Scale", 2013; gRFC A6, "Hedging Policy").
    """
    if not avoids(S, call_row, picked):
        return 0
    known, left, count = S.listing[listing_row], S.listing[SCRATCH], 0
    start, end = known.start, known.start + known.count
    left.start = SCRATCH_START
    for place in range(start, end):
        member = S.member[place]
        if not avoids(S, call_row, member):
            S.member[SCRATCH_START + count] = member
            count += 1
    left.count = count
    return count


@kernel(i8, STATE, i8, i8, u8)
def cut_view(S, call_row, listing_row, seed):
    """The row of what a roll-out and the filters leave of a view."""
    edge, cells = S.edge[S.call[call_row].edge], cells_of(S, call_row)
    known, left = S.listing[listing_row], S.listing[SCRATCH]
    left.start, left.count, left.mark = SCRATCH_START, known.count, ZERO
    members = S.member  # read once, so that the loop copies several at a time
    whole, room = members[known.start : known.start + known.count], members[SCRATCH_START:]
    for place in range(len(whole)):
        room[place] = whole[place]
    if S.service[edge.service].first_new < S.service[edge.service].canary_end:
        left.count = choose_version(S, call_row, SCRATCH, SCRATCH_START)
    for number in range(edge.filters, edge.filters + edge.filter_count):
        hook = S.filter[number].candidates
        if hook:
            left.count = invoke(hook, address_of(S), call_row, seed, cells + S.filter[number].cell, 0.0, NONE)
    return SCRATCH


@kernel(void, STATE, i8)
def reset_cell(S, row):
    """Give a cell its initial records; its client restarts."""
    cell = S.cell[row]
    for word in range(cell.words):
        S.arena[cell.client + word] = S.arena[cell.template + word]
