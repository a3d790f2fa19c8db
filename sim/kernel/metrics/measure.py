"""Counters for offered requests, their outcomes and their latencies."""

import numpy as np

from sim.core.compiled.addresses import prefetch
from sim.core.compiled.histogram import BINS, latency_bin_index
from sim.core.compiled.jit import KERNEL, f8, i8, kernel, u8, void
from sim.kernel.state.codes import ALL, COHORT, OK, PENDING, TIMEOUT
from sim.kernel.state.hooks import histogram_bins, state_at
from sim.kernel.state.tables import STATE, annex

_ONE = np.uint32(1)
_PREFETCH_DISTANCE = 32


@kernel(void, STATE, i8, i8, inline=True)
def count_offered_request(S, stat_row, measured):
    stat = S.stat[stat_row]
    stat.offered[ALL] += 1
    stat.offered[COHORT] += measured


@kernel(void, STATE, i8, f8, inline=True)
def increment_histogram_bin_deferred(S, row, latency_s):
    """Note a histogram bin, which `flush_pending_bins` increments.

    With many servers a bin is rarely in the CPU's cache. In a batch the misses overlap, and evict the requests' rows
    only once.
    """
    annex(S).pending[S.pending_next] = row * BINS + latency_bin_index(latency_s)
    S.pending_next += 1
    if S.pending_next == PENDING:
        flush_pending_bins(S)


@kernel(void, STATE)
def flush_pending_bins(S):
    """Apply all deferred histogram increments."""
    bins, pending, count = histogram_bins(S), annex(S).pending, S.pending_next
    for k in range(count):
        prefetch(bins, pending[min(k + _PREFETCH_DISTANCE, count - 1)])
        bins[pending[k]] += _ONE
    S.pending_next = 0


@KERNEL.entry(i8, u8)
def flush_histograms(address):
    flush_pending_bins(state_at(address))
    return 0


@kernel(void, STATE, i8, f8, inline=True)
def count_latency(S, stat_row, latency_s):
    """Add the latency of a successful measured request to the moments and the histogram."""
    stat = S.stat[stat_row]
    if stat.outcome[OK, COHORT] == 1:
        stat.shift = latency_s
        stat.minimum = latency_s
        stat.maximum = latency_s
    difference = latency_s - stat.shift
    stat.total += difference
    stat.square_total += difference * difference
    stat.minimum = min(stat.minimum, latency_s)
    stat.maximum = max(stat.maximum, latency_s)
    increment_histogram_bin_deferred(S, stat_row, latency_s)


@kernel(void, STATE, i8, i8, i8, f8, f8, i8, inline=True)
def count_outcome(S, stat_row, outcome, measured, latency_s, slo_s, other_bins):
    """Count a finished request. A successful request that started outside the measured interval goes to the histogram
    `other_bins`, if there is one."""
    stat = S.stat[stat_row]
    stat.outcome[np.uint64(outcome), ALL] += 1  # an unsigned index needs no check for a negative one
    stat.outcome[np.uint64(outcome), COHORT] += measured
    if outcome != OK:
        return
    stat.flow_total += latency_s
    if latency_s <= slo_s:
        stat.good[ALL] += 1
        stat.good[COHORT] += measured
    if measured:
        count_latency(S, stat_row, latency_s)
    elif other_bins >= 0:
        increment_histogram_bin_deferred(S, other_bins, latency_s)


@kernel(void, STATE, i8, i8, inline=True)
def count_for_caller(S, stat_row, outcome):
    """Count an attempt at its server, as it has ended for its caller. A server that is down counts nothing itself."""
    stat = S.stat[stat_row]
    stat.caller_ended += 1
    if outcome != OK:
        stat.caller_failed += 1
        stat.caller_timeouts += outcome == TIMEOUT
