"""Look up the bodies of the messages that proxies stream (`sim.kernel.links.proxies`)."""

import numpy as np

from sim.core.compiled.jit import b1, f8, i8, kernel
from sim.kernel.state.codes import NONE, REQUEST, RESPONSE
from sim.kernel.state.payloads import attempt_before_proxy
from sim.kernel.state.tables import CAPACITY, STATE, annex

USABLE_ROWS = CAPACITY["body"] - 1
STALLED_RATE = 2.0**-10
"""Bytes per second of an upload that its proxy does not read. It is not 0, so that the transfer has finite times."""


@kernel(i8, STATE, i8, inline=True)
def body_row(S, row):
    """Return the row of the latest body of a task's row, or the empty row 0."""
    index = annex(S).task_body[row]
    return index if annex(S).body[index].task == row + 1 else 0


@kernel(i8, STATE, i8)
def claim_body_row(S, row):
    """Return the row for an attempt's body, reusing those of attempts that have ended. Without room, stop the run."""
    if body_row(S, row) != 0:
        return body_row(S, row)
    for _ in range(USABLE_ROWS):
        S.network.last_body = S.network.last_body % USABLE_ROWS + 1
        body = annex(S).body[S.network.last_body]
        if body.task == 0 or (body.packet == 0 and body.generation != S.task[body.task - 1].generation):
            body.task, body.bytes = row + 1, 0.0
            annex(S).task_body[row] = S.network.last_body
            return S.network.last_body
    S.network.is_full, S.unchecked = 1, 0
    return 0


@kernel(i8, STATE, i8, inline=True)
def body_under_way(S, row):
    """Return the packet of an attempt's body that has not arrived yet, or -1."""
    body = annex(S).body[body_row(S, row)]
    return body.packet - 1 if body.generation == S.task[row].generation else NONE


@kernel(f8, STATE, i8, i8)
def body_bytes(S, row, kind):
    """Return the bytes of an attempt's request or response that travel, or have travelled, as a body."""
    body = annex(S).body[body_row(S, row)]
    return body.bytes if body.generation == S.task[row].generation and body.kind == kind else 0.0


@kernel(i8, STATE, i8)
def upload_before_proxy(S, row):
    """Return an attempt that proxies forward as this one, and whose upload is still under way, or -1."""
    earlier = attempt_before_proxy(S, row)
    while earlier != NONE and (body_under_way(S, earlier) == NONE or body_bytes(S, earlier, REQUEST) == 0.0):
        earlier = attempt_before_proxy(S, earlier)
    return earlier


@kernel(b1, STATE, i8, inline=True)
def is_downloading(S, row):
    """Return whether the body of an attempt's response is under way."""
    return body_under_way(S, row) != NONE and body_bytes(S, row, RESPONSE) > 0.0


@kernel(b1, STATE, i8, inline=True)
def is_stalled(S, row):
    """Return whether the body of an attempt stands still, because the buffers of its proxies are full."""
    p = body_under_way(S, row)
    return p != NONE and annex(S).envelope[p].transfer != 0 and annex(S).envelope[p].max_rate == STALLED_RATE


@kernel(b1, STATE, i8)
def has_waiter(S, owner):
    """Return whether an attempt that its caller has not given up waits for the body of the attempt `owner`."""
    body = annex(S).body[body_row(S, owner)]
    if body.waiter == NONE:
        return False
    return S.task[body.waiter].generation == body.waiter_generation and S.task[body.waiter].call != NONE


@kernel(b1, STATE, i8)
def has_backpressure(S, row):
    """Return whether a proxy has stopped reading the response of an attempt, because a client before it is slow."""
    earlier = attempt_before_proxy(S, row)
    while earlier != NONE and not (is_downloading(S, earlier) and has_waiter(S, earlier)):
        earlier = attempt_before_proxy(S, earlier)
    return earlier != NONE


@kernel(f8, STATE, i8)
def upload_end_s(S, row):
    """Return when the streamed uploads that an attempt forwards have arrived: now if one has not, -inf without any."""
    if upload_before_proxy(S, row) != NONE:
        return S.now
    earlier, end_s = attempt_before_proxy(S, row), -np.inf
    while earlier != NONE:
        body = annex(S).body[body_row(S, earlier)]
        if body.bytes > 0.0 and body.generation == S.task[earlier].generation:
            end_s = max(end_s, body.uploaded)
        earlier = attempt_before_proxy(S, earlier)
    return end_s
