"""Refuse messages that are larger than their receiver accepts. The attempt ends as an `error`."""

from sim.core.compiled.jit import b1, i8, kernel
from sim.kernel.state import codes, path_codes, payloads, traces
from sim.kernel.state.tables import STATE


@kernel(b1, STATE, i8, i8)
def refuses_message(S, row, cause):
    """Return whether the request or the response of an attempt exceeds the limit that `cause` names, and count it."""
    edge = S.edge[S.task[row].edge]
    if cause == codes.REQUEST_TOO_LARGE:
        is_too_large = payloads.request_bytes(S, row) > edge.max_request_bytes
    else:
        is_too_large = payloads.response_bytes(S, row) > edge.max_response_bytes
    if is_too_large and S.task[row].call != codes.NONE:
        edge.cause[cause] += 1
        traces.trace_event(S, path_codes.CONNECTION_FAILS, row, cause)
    return is_too_large
