"""Retries at the same server (`retry.server: same`).

During its back-off, the call stays assigned to that server, so a balancer that compares load still counts it there.
Source: HAProxy 2.6.12, `stream_choose_redispatch`, which calls `sess_change_server` only to go elsewhere.
"""

import numpy as np

from sim.core.compiled.addresses import address_of, call_by_address
from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.state.codes import CANCELLED, NONE
from sim.kernel.state.tables import STATE

SAME_SERVER = 8192
"""Flag in `edge.hooks`, beside those of `sim.kernel.rpc.filters`."""
_NO_SEED = np.uint64(0)


@kernel(b1, STATE, i8, inline=True)
def returns_to_server(S, call_row):
    """Return whether a call's next attempt goes to the server that it asked last. A hedged copy never does."""
    call = S.call[call_row]
    return bool(S.edge[call.edge].hooks & SAME_SERVER) and call.endpoint != NONE and call.first_attempt == NONE


@kernel(void, STATE, i8)
def stay_assigned(S, call_row):
    """Tell the balancer that a call still occupies its server."""
    call = S.call[call_row]
    if call.waits_at:
        return
    call.waits_at = 1 + call.endpoint
    hook = S.policy[S.channel[call.channel].policy].on_send
    if hook:
        call_by_address(hook, address_of(S), call.channel, _NO_SEED, call.endpoint, 0.0, NONE)


@kernel(void, STATE, i8)
def end_assignment(S, call_row):
    """Undo `stay_assigned`. The balancer sees a cancelled attempt, which is neither a success nor a failure."""
    call = S.call[call_row]
    endpoint, call.waits_at = call.waits_at - 1, 0
    hook = S.policy[S.channel[call.channel].policy].on_response
    if hook:
        call_by_address(hook, address_of(S), call.channel, _NO_SEED, endpoint, S.now, CANCELLED)
