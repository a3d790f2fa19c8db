"""Compiled code that starts requests: open-loop arrivals, closed-loop users and control-plane probes."""

import numpy as np

from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import i8, kernel, u8, void
from sim.core.compiled.keys import MIX_WORD
from sim.core.traffic.kernel import next_arrival
from sim.kernel.paths.sampling import passes_untraced
from sim.kernel.rpc import calls
from sim.kernel.rpc.shards import route_request
from sim.kernel.state import client_tables, codes, effect_tables, payloads
from sim.kernel.state.codes import DATA, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.hooks import call_compiled_unit, distribution_data
from sim.kernel.state.requests import choose_client_group, request_key, take_given_key
from sim.kernel.state.rows import new_call, signal_control_plane
from sim.kernel.state.tables import STATE, annex
from sim.kernel.state.traces import REQUESTED

NEVER = np.inf


@kernel(i8, STATE, i8, i8, u8, inline=True)
def choose_target(S, source_row, number, key):
    """Choose the endpoint that a new request calls, from the replayed trace or at random from the traffic mix, and
    return the row of that branch of the mix."""
    source = S.source[source_row]
    if source.scripted >= 0:
        return source.targets + int(distribution_data(S)[source.scripted + number % source.arrival.length])
    target = source.targets
    if source.target_count == 1:
        return target
    last = source.targets + source.target_count - 1
    share = uniform(key, MIX_WORD)
    while target < last and S.branch[target].cumulative <= share:
        target += 1
    return target


@kernel(i8, STATE, i8, i8, i8, u8, u8, i8, inline=True)
def _new_request(S, source_row, user, index, key, data_key, position):
    """Return the call of a new request to the endpoint at a position of the traffic's mix; with -1 it is drawn.

    `key` selects the request's random numbers.
    """
    source = S.source[source_row]
    group = source_row if source.client_groups < 2 else choose_client_group(S, source_row, user, key)
    target = choose_target(S, group, source.issued, key) if position == NONE else S.source[group].targets + position
    if source.has_shards and position == NONE:
        target = route_request(S, group, target, data_key)
    measured = 1 if S.cohort_start <= S.now <= S.cohort_end else 0
    call_row = new_call(S, NONE, group, S.branch[target].pc)
    call = S.call[call_row]
    call.user = user
    call.measured = measured
    call.depth = 1
    call.index = index
    call.key = data_key
    call.fresh = key
    call.kept = key
    S.in_flight += 1
    if S.in_flight > S.in_flight_limit:
        S.unchecked = 0
    S.cohort_open += measured
    if S.tracer and not passes_untraced(S, call_row):
        call_compiled_unit(S, S.tracer, REQUESTED, call_row, 0)
    call_compiled_unit(S, S.queues, codes.REQUESTED, call_row, 0)
    call_compiled_unit(S, S.clients_unit, client_tables.REQUESTED, call_row, 0)
    call_compiled_unit(S, S.effects_unit, effect_tables.REQUESTED, call_row, 0)
    return call_row


@kernel(void, STATE, i8, i8, i8, u8, inline=True)
def issue_request(S, source_row, user, index, key):
    if S.source[source_row].is_driven:
        signal_control_plane(S, codes.SIGNAL_DUE, source_row, user, index, codes.OK)
    else:
        calls.start_call(S, _new_request(S, source_row, user, index, key, request_key(S, source_row, index), NONE))
    S.source[source_row].issued += 1


@kernel(void, STATE, i8, i8, i8, i8, i8, i8)
def issue_message(S, source_row, user, index, position, message, pinned):
    """Send a request of a traffic class that Python drives."""
    key = derive(S.source[source_row].key, np.uint64(index))
    row = _new_request(S, source_row, user, index, key, take_given_key(S, request_key(S, source_row, index)), position)
    S.call[row].message, S.call[row].pinned = message, pinned
    payloads.start_payload(annex(S).call_payload[row], message, S.given_bytes)
    calls.start_call(S, row)


@kernel(void, STATE, i8, inline=True)
def schedule_arrival(S, row):
    """Schedule the next request arrival of the traffic class in table row `row`."""
    source = S.source[row]
    time = next_arrival(source.arrival, S.distribution[source.arrival.gap], distribution_data(S))
    if time < NEVER:
        schedule(S, max(time, S.now), DATA, codes.ARRIVE, row, 0)


@kernel(void, STATE, i8, inline=True)
def handle_arrival(S, row):
    """Handle the arrival of a request from an open-loop traffic class."""
    source = S.source[row]
    issue_request(S, row, NONE, source.issued, derive(source.key, np.uint64(source.issued)))
    schedule_arrival(S, row)


@kernel(void, STATE, i8, inline=True)
def end_think_time(S, row):
    """Issue the next request of a closed-loop user."""
    user = S.user[row]
    source = S.source[user.source]
    number = row - source.first_user
    person = derive(source.key, np.uint64(number))
    issue_request(S, user.source, row, user.cycle * source.users + number, derive(person, np.uint64(user.cycle)))


@kernel(void, STATE, i8, i8, i8, i8, u8, inline=True)
def send_probe_request(S, edge_row, client, number, endpoint, key):
    """Send a control-plane request to one instance. It belongs to no traffic class and is not measured."""
    call_row = new_call(S, max(client, NONE), NONE if client >= 0 else -1 - client, edge_row)
    call = S.call[call_row]
    call.ticket = number
    call.endpoint = endpoint
    call.measured = 0
    call.depth = 1
    call.index = number
    call.key = request_key(S, call.source, number)
    call.fresh = key
    call.kept = key
    calls.start_call(S, call_row)
