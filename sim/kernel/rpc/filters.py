"""The kernel's side of call filters (`sim.model.filters`): client-side policies such as retries and hedging.

An edge lists its filters, outermost first. Each client of the edge has one *cell* per filter, which holds the filter's
state. An edge without filters of some kind pays only one comparison for that kind.
"""

import numpy as np

from sim.core.compiled.addresses import address_of, call_by_address
from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import b1, f8, i8, kernel, u8, void
from sim.core.compiled.keys import VERSION_WORD
from sim.kernel.rpc import server_lists as lists
from sim.kernel.state.codes import NONE
from sim.kernel.state.rows import allocate_row, forget_tried_servers
from sim.kernel.state.tables import CAPACITY, STATE, annex

ADMITS, HIDES, REPEATS, FOLLOWS, HEDGES, COPIES, TIES, PLACES = 1, 2, 4, 8, 16, 32, 64, 128
"""Bit flags in `edge.hooks` that say which hooks the filters of a call edge define, in order: `admit`; `candidates`;
`next_attempt`; `on_send` or `on_response`; `next_attempt` of a filter that `hedges`; `may_copy`; any hook of a filter
that `ties` its copies; `admit_to`."""
ANOTHER, UNTRIED, ONCE = 256, 512, 1024
"""Flags in `edge.hooks` for retries: avoid the server that just failed; avoid all servers tried; never try a server
twice."""
AVOIDS = ANOTHER | UNTRIED | ONCE
STICKS, KEYED = 2048, 4096
"""Flags in `edge.hooks` for calls pinned to one server: by session (the `stick` stage), or by the hash of their key."""
KEEPS_SLOT = 16384
"""Flag in `edge.hooks`: a call that the filter with the queue has admitted keeps its slot there until it ends."""
NO_OTHER, CANCEL_OTHERS, AS_PLANNED = -1.0, -2.0, -3.0
"""Special values that a filter's `next_attempt` hook returns instead of a delay in seconds: make no further attempt;
cancel the call's other attempts; keep the attempts as planned."""
ZERO = np.uint64(0)
_MASK_BITS = 64
SCRATCH = CAPACITY["listing"] - 1
"""The row of the server list table (`listing`) that is reserved as scratch space for a list that call filters have
narrowed."""
PEERS = SCRATCH - 1
"""The row of `listing` for the registered servers on a call's side of a canary split."""
KEEP_ALL, UNCACHED, WRITTEN = -1, -2, -3
"""Special results of a filter's `_cache_key` hook: it keeps all servers; `candidates` must run; it has written
`WRITTEN - result` servers to `room` itself."""
LOCALITY, OUTER_SUBSET = 1, 2
"""Values of `filter.role`: a locality filter, and a subset within which a locality filter chooses."""
SCRATCH_START = lists.CACHE_START - CAPACITY["instance"]
"""Index in the array of all server lists (`member`) at which the scratch space for a list narrowed by call filters
starts."""
_SAVED_START = SCRATCH_START - CAPACITY["instance"]
"""Start index, in the `member` table, of a list that is kept while the scratch space holds another."""
PEERS_START = _SAVED_START - CAPACITY["instance"]
"""Start index, in the `member` table, of the scratch list of servers that a call may use under a canary split. All
ordinary server lists end before it."""


@kernel(i8, STATE, i8)
def first_filter_cell(S, call_row):
    """Return the first row of the filter state table that belongs to a call's client. Each of the call's filters has
    one row."""
    call = S.call[call_row]
    return S.source[call.source].cells if call.client == NONE else S.instance[call.client].cells


def _make_admission_check(name):
    """Return a function that calls the hook `name` of a call's filters until one of them blocks the next attempt.

    That function returns 0 to send, a positive delay in seconds to try again later, or -1 - outcome to fail.
    """

    @kernel(f8, STATE, i8, u8, i8)
    def ask(S, call_row, key, endpoint):
        edge, cells = S.edge[S.call[call_row].edge], first_filter_cell(S, call_row)
        for number in range(edge.filters, edge.filters + edge.filter_count):
            hook = S.filter[number][name]
            if hook and not (S.filter[number].cell == edge.client_queue and annex(S).waiter[call_row].has_slot):
                bits = call_by_address(hook, address_of(S), call_row, key, cells + S.filter[number].cell, 0.0, endpoint)
                answer = np.int64(bits).view(np.float64)
                if answer != 0.0:
                    return answer
        return 0.0

    return ask


check_admit, check_admit_to = _make_admission_check("admit"), _make_admission_check("admit_to")


@kernel(f8, STATE, i8, i8)
def next_attempt_delay(S, call_row, outcome):
    """Return the seconds until a call's next attempt, or NO_OTHER, or CANCEL_OTHERS."""
    edge, cells = S.edge[S.call[call_row].edge], first_filter_cell(S, call_row)
    key = derive(S.call[call_row].fresh, np.uint64(S.call[call_row].attempt - 1))
    wait = NO_OTHER
    for number in range(edge.filters, edge.filters + edge.filter_count):
        hook = S.filter[number].next_attempt
        if hook:
            bits = call_by_address(hook, address_of(S), call_row, key, cells + S.filter[number].cell, wait, outcome)
            wait = np.int64(bits).view(np.float64)
    return wait


@kernel(f8, STATE, i8)
def hedge_delay(S, call_row):
    """Return 0 if the due hedged copy may be sent, a positive delay in seconds, or a negative value to skip it."""
    edge, cells = S.edge[S.call[call_row].edge], first_filter_cell(S, call_row)
    key = derive(S.call[call_row].fresh, np.uint64(S.call[call_row].attempt))
    longest = 0.0
    for number in range(edge.filters, edge.filters + edge.filter_count):
        hook = S.filter[number].may_copy
        if hook:
            bits = call_by_address(hook, address_of(S), call_row, key, cells + S.filter[number].cell, 0.0, NONE)
            wait = np.int64(bits).view(np.float64)
            if wait < 0.0:
                return wait
            longest = max(longest, wait)
    return longest


@kernel(i8, STATE, i8, inline=True)
def attempt_server_ordinal(S, row):
    """Return the instance that an attempt was sent to, as an ordinal in its service."""
    return S.task[row].picked


def _make_filter_notifier(name):
    """Return a function that calls the hook `name` of all filters of an attempt."""

    @kernel(void, STATE, i8, i8)
    def tell(S, row, outcome):
        edge, cells = S.edge[S.task[row].edge], first_filter_cell(S, S.task[row].call)
        for number in range(edge.filters, edge.filters + edge.filter_count):
            hook = S.filter[number][name]
            if hook:
                call_by_address(hook, address_of(S), row, ZERO, cells + S.filter[number].cell, 0.0, outcome)

    return tell


notify_send, notify_outcome = _make_filter_notifier("on_send"), _make_filter_notifier("on_response")


@kernel(b1, STATE, i8)
def _goes_to_canary(S, call_row):
    call = S.call[call_row]
    service, labels = S.service[S.edge[call.edge].service], 0
    if call.source != NONE:
        labels = S.source[call.source].labels
    return (labels & service.canary_labels) != 0 or uniform(call.kept, VERSION_WORD) < service.canary_share


@kernel(i8, STATE, i8, i8, i8)
def select_canary_or_stable_servers(S, call_row, listing_row, start):
    """Copy either the canaries or the other servers of a list to `member[start:]`, and return their number.

    All attempts of a call go to the same side, as with Envoy's weighted clusters. Raising the canary share never moves
    a call away from the canaries.
    """
    service, known = S.service[S.edge[S.call[call_row].edge].service], S.listing[listing_row]
    to_canary, count = _goes_to_canary(S, call_row), 0
    for index in range(known.start, known.start + known.count):
        member = S.member[index]
        if (service.canary_start <= member < service.canary_end) == to_canary:
            S.member[start + count] = member
            count += 1
    return count


@kernel(u8, i8)
def tried_server_bit(endpoint):
    """Return the bit of one of the first 64 servers in the mask `call.tried`."""
    return np.uint64(1) << np.uint64(endpoint & 63)


@kernel(void, STATE, i8, i8)
def mark_server_tried(S, call_row, endpoint):
    """Mark a server as tried, so that the call's retries avoid it."""
    call = S.call[call_row]
    if S.edge[call.edge].hooks & ANOTHER:
        forget_tried_servers(S, call_row)
    if endpoint < _MASK_BITS:
        call.tried |= tried_server_bit(endpoint)
    else:
        row = allocate_row(S.tried_servers, annex(S).tried_server)
        entry = annex(S).tried_server[row]
        entry.endpoint, entry.next = endpoint, call.more_tried - 1
        call.more_tried = row + 1


@kernel(b1, STATE, i8, i8, i8, inline=True)
def has_tried_server(S, call_row, endpoint, rules):
    """Return whether a call has already tried this server and its retry policy has one of the server-avoidance flags in
    `rules` (bits of AVOIDS)."""
    call = S.call[call_row]
    if not S.edge[call.edge].hooks & rules or endpoint == NONE:
        return False
    if endpoint < _MASK_BITS:
        return bool(call.tried & tried_server_bit(endpoint))
    row = call.more_tried - 1
    while row != NONE and annex(S).tried_server[row].endpoint != endpoint:
        row = annex(S).tried_server[row].next
    return row != NONE


@kernel(b1, STATE, i8)
def has_no_server_left(S, call_row):
    """Return whether a call may try each server only once, and has tried all of its view. It then ends with the failure
    of its last attempt, as in nginx (`ngx_http_upstream_tries`)."""
    view = S.listing[S.channel[S.call[call_row].channel].listing]
    for index in range(view.start, view.start + view.count):
        if not has_tried_server(S, call_row, S.member[index], ONCE):
            return False
    return view.count > 0


@kernel(b1, STATE, i8, i8)
def should_avoid_server(S, call_row, endpoint):
    """Return whether the next attempt should avoid a server that has failed or already has an attempt of this call."""
    if has_tried_server(S, call_row, endpoint, AVOIDS):
        return True
    row = S.call[call_row].first_attempt
    while row != NONE and attempt_server_ordinal(S, row) != endpoint:
        row = S.task[row].sibling_next
    return row != NONE


@kernel(i8, STATE, i8, i8, i8)
def exclude_avoided_servers(S, call_row, listing_row, picked):
    """If a call should avoid the picked server, write the acceptable servers to SCRATCH and return their number.

    Return 0 if the picked server is acceptable. A hedged copy must go to another server (Dean & Barroso, "The Tail at
    Scale", 2013; gRFC A6, "Hedging Policy").
    """
    if not should_avoid_server(S, call_row, picked):
        return 0
    known, left, count = S.listing[listing_row], S.listing[SCRATCH], 0
    start, end = known.start, known.start + known.count
    left.start = SCRATCH_START
    for index in range(start, end):
        member = S.member[index]
        if not should_avoid_server(S, call_row, member):
            S.member[SCRATCH_START + count] = member
            count += 1
    left.count, left.mark, left.identity = count, ZERO, ZERO
    return count


@kernel(void, STATE, i8, i8, i8)
def _apply_canary_split(S, call_row, row, start):
    service, servers = S.service[S.edge[S.call[call_row].edge].service], S.listing[row]
    side = service.canary_start << 32 | service.canary_end << 1 | _goes_to_canary(S, call_row)
    identity = lists.derived_identity(servers.identity, np.uint64(side))
    if not lists.load_list(S, row, identity):
        servers.count = select_canary_or_stable_servers(S, call_row, row, start)
        servers.start = start
        lists.store_list(S, row, identity)


@kernel(u8, STATE, inline=True)
def _filter_inputs(S):
    """Return a hash of the server lists that a filter sees, or 0 if they are not identified."""
    return lists.derived_identity(S.listing[SCRATCH].identity, S.listing[PEERS].identity)


@kernel(void, STATE, i8, i8, i8, u8, inline=True)
def _apply_filter(S, call_row, number, cell, seed):
    """Narrow the list SCRATCH by one filter. Its `candidates` hook runs only if the result is not cached."""
    hooks, left, key, identity = S.filter[number], S.listing[SCRATCH], UNCACHED, ZERO
    if hooks._cache_key:
        key = call_by_address(hooks._cache_key, address_of(S), call_row, seed, cell, 0.0, NONE)
    if key >= 0:
        identity = lists.derived_identity(_filter_inputs(S), derive(np.uint64(key), np.uint64(S.cell[cell].template)))
    if key <= WRITTEN:
        left.start, left.count, left.mark, left.identity = SCRATCH_START, WRITTEN - key, ZERO, ZERO
    elif key != KEEP_ALL and not lists.load_list(S, SCRATCH, identity):
        members = S.member  # read once, so that the loop copies several at a time
        whole, room = members[left.start : left.start + left.count], members[SCRATCH_START:]
        for index in range(len(whole)):
            room[index] = whole[index]
        left.start = SCRATCH_START
        left.count = call_by_address(hooks.candidates, address_of(S), call_row, seed, cell, 0.0, NONE)
        lists.store_list(S, SCRATCH, identity)


@kernel(void, STATE, i8, i8, i8, u8)
def _narrow(S, call_row, number, cell, seed):
    """Call `_apply_filter` without inlining it."""
    _apply_filter(S, call_row, number, cell, seed)


@kernel(void, STATE, i8)
def _vacate_scratch(S, start):
    """Move the list SCRATCH to `member[start:]` if the next filter would overwrite it."""
    left = S.listing[SCRATCH]
    if left.start == SCRATCH_START:
        for index in range(left.count):
            S.member[start + index] = S.member[SCRATCH_START + index]
        left.start = start


@kernel(void, STATE, i8, i8, i8, u8)
def _apply_outer_subset(S, call_row, number, cell, seed):
    """Narrow the healthy and the registered servers to a subset, so that locality judges the health of that alone.

    Envoy gives each subset its own priority levels and balancer (`PrioritySubsetImpl` in subset_lb.cc).
    """
    left, peers = S.listing[SCRATCH], S.listing[PEERS]
    _narrow(S, call_row, number, cell, seed)
    _vacate_scratch(S, _SAVED_START)
    healthy = left.start, left.count, left.mark, left.identity
    lists.share_list(left, peers)
    _narrow(S, call_row, number, cell, seed)
    _vacate_scratch(S, PEERS_START)
    lists.share_list(peers, left)
    left.start, left.count, left.mark, left.identity = healthy


@kernel(b1, STATE, i8, i8, i8)
def _avoids_all(S, call_row, start, count):
    """Return whether a call should avoid every server in `member[start : start + count]`."""
    index = 0
    while index < count and should_avoid_server(S, call_row, S.member[start + index]):
        index += 1
    return index == count


@kernel(void, STATE, i8, i8, i8, u8)
def _apply_locality_again(S, call_row, number, cell, seed):
    """Choose the locality of a retry or a copy. If it has only servers to avoid, choose as if those were unhealthy."""
    left = S.listing[SCRATCH]
    _vacate_scratch(S, _SAVED_START)
    start, count = left.start, left.count
    _narrow(S, call_row, number, cell, seed)
    if (
        left.count > 0
        and _avoids_all(S, call_row, left.start, left.count)
        and not _avoids_all(S, call_row, start, count)
    ):
        avoided = S.member[left.start]
        left.start, left.count = start, count
        exclude_avoided_servers(S, call_row, SCRATCH, avoided)
        _narrow(S, call_row, number, cell, seed)


@kernel(i8, STATE, i8, i8, u8)
def filter_candidates(S, call_row, listing_row, seed):
    """Narrow a call's list of candidate servers by the canary split and the call's filters, and return the table row of
    the resulting list."""
    edge, cells = S.edge[S.call[call_row].edge], first_filter_cell(S, call_row)
    listed = S.channel[S.call[call_row].channel].listed
    lists.clear_if_full(S)
    lists.view_identity(S, listed)
    lists.share_list(S.listing[PEERS], S.listing[listed])
    if listing_row != SCRATCH:
        lists.view_identity(S, listing_row)
        lists.share_list(S.listing[SCRATCH], S.listing[listing_row])
    if S.service[edge.service].canary_start < S.service[edge.service].canary_end:
        _apply_canary_split(S, call_row, SCRATCH, SCRATCH_START)
        _apply_canary_split(S, call_row, PEERS, PEERS_START)
    for number in range(edge.filters, edge.filters + edge.filter_count):
        if not S.filter[number].candidates:
            continue
        role, cell = S.filter[number].role, cells + S.filter[number].cell
        if role == OUTER_SUBSET:
            _apply_outer_subset(S, call_row, number, cell, seed)
        elif role == LOCALITY and S.call[call_row].attempt > 0:
            _apply_locality_again(S, call_row, number, cell, seed)
        else:
            _apply_filter(S, call_row, number, cell, seed)
    return SCRATCH


@kernel(void, STATE, i8)
def reset_filter_state(S, row):
    """Restore the initial state of one call filter, such as a circuit breaker, when its client restarts."""
    cell = S.cell[row]
    for word in range(cell.words):
        S.arena[cell.client + word] = S.arena[cell.template + word]
