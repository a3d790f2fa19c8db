"""Decide which requests to follow.

Each flow has the same budget in each slice of time, so a rare flow is followed in full. A request's probability depends
only on the past, and its weight is the inverse of that probability, so the totals are unbiased. The choice is a hash of
the request's number: it draws no random number, and variants with the same traffic follow the same requests.
"""

import numpy as np

from sim.core.compiled.draws import GOLDEN
from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.paths.nodes import new_path
from sim.kernel.paths.tables import SAMPLER, paths_of
from sim.kernel.state.codes import NONE, OK
from sim.kernel.state.path_codes import UNSAMPLED
from sim.kernel.state.tables import STATE
from sim.kernel.state.traces import trace_at

HARM_FACTOR, HARMED_PER_SLICE = 8.0, 16
"""Once a request of a flow has failed or was late, this many times more are followed, until the slice has enough."""


@kernel(f8, i8, inline=True)
def evenly_spread(number):
    """Map consecutive numbers evenly to [0, 1), without a period that could match that of a round robin."""
    return np.int64((np.uint64(number) * GOLDEN) >> np.uint64(11)) * 2.0**-53


@kernel(i8, STATE, SAMPLER, i8, i8, inline=True)
def sampled_path(S, sampler, index, root_label):
    """Return a new path if the request with this number is to be followed, and otherwise 0."""
    paths = paths_of(S)
    if paths.only_index != NONE:
        return new_path(S, root_label, 1.0) if index == paths.only_index else 0
    if S.now >= (sampler.slice + 1) * paths.slice_s or sampler.requests == 0:
        current = int(S.now / paths.slice_s)
        sampler.requests_before = sampler.requests if current <= sampler.slice + 1 else 0
        sampler.slice, sampler.requests, sampler.late_wanted, sampler.failed_wanted = current, 0, NONE, NONE
    sampler.requests += 1
    share = max(paths.per_slice / max(sampler.requests, sampler.requests_before), paths.least_share)
    if sampler.late_wanted > 0 or sampler.failed_wanted > 0:
        share *= HARM_FACTOR
    sampler.share_bound, sampler.bound_until = share, (sampler.slice + 1) * paths.slice_s
    share = min(share, paths.most_share)
    if evenly_spread(index) >= share:
        return 0
    return new_path(S, root_label, max(S.periods.weight, 1) / share)


@kernel(b1, STATE, i8, inline=True)
def passes_untraced(S, call_row):
    """Count a new request and return True if neither a path nor a span can follow it. That holds for most requests, and
    spares them a call of the tracer."""
    call = S.call[call_row]
    sampler = paths_of(S).sampler[call.edge]
    if S.now >= sampler.bound_until or evenly_spread(call.index) < sampler.share_bound:
        return False
    if np.uint64(call.index) * GOLDEN <= trace_at(S.tracing).most:
        return False
    sampler.requests += 1
    return True


@kernel(void, STATE, i8, i8)
def count_harm(S, call_row, outcome):
    sampler, is_followed = paths_of(S).sampler[S.call[call_row].edge], S.call[call_row].path > UNSAMPLED
    sampler.bound_until = 0.0  # the share may rise
    wanted = sampler.late_wanted if outcome == OK else sampler.failed_wanted
    wanted = HARMED_PER_SLICE if wanted == NONE else max(wanted - is_followed, 0)
    if outcome == OK:
        sampler.late_wanted = wanted
    else:
        sampler.failed_wanted = wanted
