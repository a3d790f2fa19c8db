"""Client-side load balancing: reset a balancer (channel), update its list of servers, pick a server and notify the
balancing policy."""

import numpy as np

from sim.core.compiled.addresses import address_of, call_by_address
from sim.core.compiled.draws import derive
from sim.core.compiled.jit import i8, kernel, u8, void
from sim.core.compiled.keys import BALANCE, CANDIDATES
from sim.kernel.rpc import filters
from sim.kernel.state.codes import CANCEL_BACKOFFS, CLOSE_REMOVED, CONNECT_AHEAD, NONE
from sim.kernel.state.hooks import call_compiled_unit
from sim.kernel.state.rows import crash_count
from sim.kernel.state.tables import STATE

ZERO = np.uint64(0)


@kernel(void, STATE, i8)
def reset_channel(S, row):
    """Reset a channel's load balancer to its initial state. This happens on first use, and when the client restarts."""
    channel = S.channel[row]
    channel.ready_pool = NONE
    if channel.failed_pools:
        call_compiled_unit(S, S.transport_unit, CANCEL_BACKOFFS, row, 0)
    if channel.client == 0:
        channel.client = S.arena_used
        channel.servers = S.arena_used + channel.client_words
        S.arena_used += channel.words
    for word in range(channel.words):
        S.arena[channel.client + word] = S.arena[channel.template + word]
    hook = S.policy[channel.policy].on_view_change
    if hook:
        call_by_address(hook, address_of(S), row, ZERO, NONE, 0.0, NONE)


@kernel(void, STATE, i8)
def notify_view_change(S, row):
    """Notify a channel's balancing policy that the client's list of servers has changed."""
    channel = S.channel[row]
    if channel.failed_pools:
        call_compiled_unit(S, S.transport_unit, CANCEL_BACKOFFS, row, 1)
    if channel.closes_removed:
        call_compiled_unit(S, S.transport_unit, CLOSE_REMOVED, row, 0)
    hook = S.policy[channel.policy].on_view_change
    if hook and channel.client != 0:
        call_by_address(hook, address_of(S), row, ZERO, NONE, 0.0, NONE)


@kernel(i8, STATE, i8, u8)
def _ready_candidates(S, call_row, seed):
    """Return the list of a call's candidate servers that are not in reconnect back-off, or of all if none is left."""
    channel, has_filters = S.channel[S.call[call_row].channel], S.edge[S.call[call_row].edge].hooks & filters.HIDES
    view, ready = S.listing[channel.listing], S.listing[filters.SCRATCH]
    ready.start, ready.count, ready.mark, ready.identity = filters.SCRATCH_START, 0, ZERO, ZERO
    for index in range(view.start, view.start + view.count):
        if S.pool[channel.pools + S.member[index]].failed_dials == 0:
            S.member[ready.start + ready.count] = S.member[index]
            ready.count += 1
    if has_filters and ready.count > 0:
        filters.filter_candidates(S, call_row, filters.SCRATCH, seed)
    if ready.count > 0:
        return filters.SCRATCH
    return filters.filter_candidates(S, call_row, channel.listing, seed) if has_filters else channel.listing


@kernel(i8, STATE, i8, i8)
def _connected_candidates(S, call_row, listing_row):
    """Return the list of a call's candidates without those that are still connecting, or all if none is left."""
    channel, deaths = S.channel[S.call[call_row].channel], crash_count(S, S.call[call_row].client)
    start, count, kept = S.listing[listing_row].start, S.listing[listing_row].count, 0
    for index in range(start, start + count):
        pool = S.pool[channel.pools + S.member[index]]
        if not 0 < pool.dialling == pool.open or pool.failed_dials > 0 or pool.client_deaths != deaths:
            S.member[filters.SCRATCH_START + kept] = S.member[index]
            kept += 1
    channel.is_connecting = kept < count
    if not 0 < kept < count:
        return listing_row
    ready = S.listing[filters.SCRATCH]
    ready.start, ready.count, ready.mark, ready.identity = filters.SCRATCH_START, kept, ZERO, ZERO
    return filters.SCRATCH


@kernel(i8, STATE, i8, u8, inline=True)
def pick_server(S, call_row, attempt_key):
    """Return the server that the caller's balancer picks, as an ordinal in its service, or -1 if there is none."""
    call = S.call[call_row]
    channel = S.channel[call.channel]
    whole = left = channel.listing
    if channel.failed_pools and channel.skips_failed:
        left = _ready_candidates(S, call_row, derive(attempt_key, CANDIDATES))
    elif S.edge[call.edge].hooks & filters.HIDES:
        left = filters.filter_candidates(S, call_row, whole, derive(attempt_key, CANDIDATES))
    if channel.is_connecting:
        left = _connected_candidates(S, call_row, left)
    known = S.listing[left]
    if channel.client == 0 and known.count > 0:
        reset_channel(S, call.channel)
    if known.count < 2:
        only = S.member[known.start] if known.count == 1 else NONE
        return NONE if only != NONE and filters.has_tried_server(S, call_row, only, filters.ONCE) else only
    channel.listing = left
    seed = derive(attempt_key, BALANCE)
    picked = call_by_address(S.policy[channel.policy].pick, address_of(S), call.channel, seed, call_row, 0.0, NONE)
    if call.first_attempt != NONE or (call.attempt > 0 and S.edge[call.edge].hooks & filters.AVOIDS):
        others = filters.exclude_avoided_servers(S, call_row, left, picked)
        if others == 0 and filters.has_tried_server(S, call_row, picked, filters.ONCE):
            picked = NONE
        elif others == 1:
            picked = S.member[S.listing[filters.SCRATCH].start]
        elif others > 1:
            channel.listing = filters.SCRATCH
            seed = derive(seed, BALANCE)
            picked = call_by_address(
                S.policy[channel.policy].pick, address_of(S), call.channel, seed, call_row, 0.0, NONE
            )
    channel.listing = whole
    if picked < NONE or picked >= S.service[channel.service].instance_count:
        S.bad_pick = picked
        S.bad_policy = channel.policy + 1
        S.unchecked = 0
        return NONE
    return picked


@kernel(i8, STATE, i8, u8)
def pick_ready_server(S, call_row, attempt_key):
    """Return the server that a gRPC client picks: one with an open connection, if there is any."""
    endpoint = pick_server(S, call_row, attempt_key)
    for _ in range(S.listing[S.channel[S.call[call_row].channel].listing].count):  # each turn rules a server out
        if endpoint == NONE:
            break
        if not call_by_address(S.transport_unit, address_of(S), call_row, attempt_key, endpoint, 0.0, CONNECT_AHEAD):
            break
        endpoint = pick_server(S, call_row, attempt_key)
    return endpoint


@kernel(void, STATE, i8, i8, inline=True)
def notify_response(S, row, outcome):
    """Report an attempt's outcome to its client's balancer and filters."""
    task = S.task[row]
    channel = S.call[task.call].channel
    hook = S.policy[S.channel[channel].policy].on_response
    if hook:
        call_by_address(
            hook, address_of(S), channel, np.uint64(row), filters.attempt_server_ordinal(S, row), task.sent, outcome
        )
    if S.edge[task.edge].hooks & filters.FOLLOWS:
        filters.notify_outcome(S, row, outcome)
