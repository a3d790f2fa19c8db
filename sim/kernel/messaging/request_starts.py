"""When the most recently completed requests began.

A handler continues after its caller has given up, and can hand on a job when the request is already complete. Such a
job is timed from the start of its request like any other; otherwise a shorter timeout would make jobs look faster.
"""

from sim.core.compiled.jit import f8, i8, kernel, void
from sim.kernel.rpc.versions import find_write, insert_tag
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import STATE, annex

SOURCE_STRIDE = (1 << 48) + 40_503
"""Larger than any request number, so tags are unique. Its low bits spread the traffic sources over the buckets."""


@kernel(void, STATE, i8)
def remember_start(S, origin_row):
    """Keep the start time of a request whose origin row is about to be freed. A full table forgets its oldest row."""
    origin, starts = S.origin[origin_row], annex(S).request_start
    tag = origin.source * SOURCE_STRIDE + origin.index
    row = insert_tag(S.request_starts, starts, annex(S).request_start_bucket, tag)
    starts[row].started = origin.started


@kernel(f8, STATE, i8, i8, i8, f8)
def start_of_request(S, origin_row, source, index, default_s):
    """Return when a request began, or `default_s` if that is not known. `origin_row` is -1 once it is complete."""
    if origin_row != NONE:
        return S.origin[origin_row].started
    if source == NONE:
        return default_s
    starts = annex(S).request_start
    row = find_write(S.request_starts, starts, annex(S).request_start_bucket, source * SOURCE_STRIDE + index)
    return default_s if row == 0 else starts[row].started
