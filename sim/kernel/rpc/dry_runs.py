"""Calls that are never sent. They let filters and balancers place a connection that no request has asked for."""

import numpy as np

from sim.core.compiled.addresses import address_of, call_by_address
from sim.core.compiled.jit import i8, kernel, u8, void
from sim.kernel.state.codes import NONE, OK
from sim.kernel.state.requests import request_key
from sim.kernel.state.rows import new_call
from sim.kernel.state.tables import STATE


@kernel(i8, STATE, i8, i8, i8, i8, u8)
def new_unsent_call(S, client, source, edge, index, key):
    """Allocate a call of request `index`, as it is before its first attempt. The caller must free it."""
    row = new_call(S, client, source, edge)
    call = S.call[row]
    call.index, call.fresh, call.kept = index, key, key
    call.key = request_key(S, source, index)
    call.attempt, call.first_attempt, call.started = 0, NONE, S.now
    return row


@kernel(void, STATE, i8, i8)
def report_instant_success(S, channel_row, endpoint):
    """Tell a balancer that a server has answered at once. Some balancers move on to the next server only then."""
    policy = S.policy[S.channel[channel_row].policy]
    if policy.on_send:
        call_by_address(policy.on_send, address_of(S), channel_row, np.uint64(0), endpoint, 0.0, NONE)
    if policy.on_response:
        call_by_address(policy.on_response, address_of(S), channel_row, np.uint64(0), endpoint, S.now, OK)
