"""Compiled code that starts requests: open-loop arrivals, closed-loop users and control-plane probes."""

from __future__ import annotations

import numpy as np

from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import i8, kernel, u8, void
from sim.core.compiled.keys import CLIENT_GROUP_WORD, MIX_WORD
from sim.core.traffic.kernel import next_arrival
from sim.kernel.rpc import calls
from sim.kernel.state import codes
from sim.kernel.state.codes import DATA, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.hooks import call_unit, data_of
from sim.kernel.state.rows import new_call
from sim.kernel.state.tables import STATE
from sim.kernel.state.traces import REQUESTED

FAR = np.inf


@kernel(i8, STATE, i8, i8, u8)
def choose_crowd(S, source_row, user, key):
    """The row of the clients who send a request: a user is always one of the same."""
    source, data = S.source[source_row], data_of(S)
    who = key if user == NONE else derive(source.key, np.uint64(user - source.first_user))
    share, crowd = uniform(who, CLIENT_GROUP_WORD), 0
    while crowd < source.client_groups - 1 and data[source.group_shares_start + crowd] <= share:
        crowd += 1
    return source_row if crowd == 0 else source.other_groups + crowd - 1


@kernel(i8, STATE, i8, i8, u8, inline=True)
def choose_target(S, source_row, number, key):
    """The branch row of the request's endpoint: the trace's, or one of the mix."""
    source = S.source[source_row]
    if source.scripted >= 0:
        return source.targets + int(data_of(S)[source.scripted + number])
    target = source.targets
    if source.target_count == 1:
        return target
    last = source.targets + source.target_count - 1
    share = uniform(key, MIX_WORD)
    while target < last and S.branch[target].cumulative <= share:
        target += 1
    return target


@kernel(void, STATE, i8, i8, i8, u8)
def issue(S, source_row, user, index, key):
    source = S.source[source_row]
    crowd = source_row if source.client_groups < 2 else choose_crowd(S, source_row, user, key)
    target = choose_target(S, crowd, source.issued, key)
    measured = 1 if S.cohort_start <= S.now <= S.cohort_end else 0
    call_row = new_call(S, NONE, crowd, S.branch[target].pc)
    call = S.call[call_row]
    call.user = user
    call.measured = measured
    call.depth = 1
    call.index = index
    call.fresh = key
    call.kept = key
    source.issued += 1
    S.in_flight += 1
    if S.in_flight > S.in_flight_limit:
        S.unchecked = 0
    S.cohort_open += measured
    call_unit(S, S.tracer, REQUESTED, call_row, 0)
    call_unit(S, S.queues, codes.REQUESTED, call_row, 0)
    calls.start_call(S, call_row)


@kernel(void, STATE, i8)
def schedule_arrival(S, row):
    """Let a source's next request arrive when its arrival process says."""
    source = S.source[row]
    time = next_arrival(source.arrival, S.distribution[source.arrival.gap], data_of(S))
    if time < FAR:
        schedule(S, max(time, S.now), DATA, codes.ARRIVE, row, 0)


@kernel(void, STATE, i8, inline=True)
def arrive(S, row):
    """A request of an open source arrives."""
    source = S.source[row]
    issue(S, row, NONE, source.issued, derive(source.key, np.uint64(source.issued)))
    schedule_arrival(S, row)


@kernel(void, STATE, i8, inline=True)
def end_thinking(S, row):
    """A closed user issues a request."""
    user = S.user[row]
    source = S.source[user.source]
    number = row - source.first_user
    person = derive(source.key, np.uint64(number))
    issue(S, user.source, row, user.cycle * source.users + number, derive(person, np.uint64(user.cycle)))


@kernel(void, STATE, i8, i8, i8, i8, u8, inline=True)
def probe(S, edge_row, client, number, endpoint, key):
    """A request of the control plane's sets out, to one instance; no traffic's, so nobody's cohort."""
    call_row = new_call(S, max(client, NONE), NONE if client >= 0 else -1 - client, edge_row)
    call = S.call[call_row]
    call.ticket = number
    call.endpoint = endpoint
    call.measured = 0
    call.depth = 1
    call.index = number
    call.fresh = key
    call.kept = key
    calls.start_call(S, call_row)
