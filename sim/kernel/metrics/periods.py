"""Measure each flow by period, with histograms that can be merged.

A *series* is one flow for the users of one traffic class in one region. An item counts in the period in which its
request began, whenever it ends, so the periods add up to the measured requests of the whole run.
"""

import numpy as np

from sim.core.compiled.histogram import latency_bin_index
from sim.core.compiled.jit import f8, i8, kernel, void
from sim.kernel.metrics.measure import count_offered_request, count_outcome
from sim.kernel.state.codes import NONE, OK
from sim.kernel.state.period_tables import BLOCK_BINS, MERGED_BINS, PERIOD_CELL
from sim.kernel.state.tables import CAPACITY, STATE, annex

LAST_BLOCK = CAPACITY["period_bins"] - BLOCK_BINS


@kernel(i8, STATE, f8)
def period_at(S, time_s):
    """Return the period that contains a past time."""
    low, high = 0, S.periods.current
    if time_s >= S.periods.started:
        return high
    while low < high:
        middle = (low + high + 1) // 2
        if annex(S).period_start[middle] <= time_s:
            low = middle
        else:
            high = middle - 1
    return low


@kernel(i8, STATE, i8, i8, inline=True)
def series_of(S, stat, source):
    return annex(S).stat_series[stat] + annex(S).source_series[source + 1]


@kernel(void, STATE, PERIOD_CELL, f8, inline=True)
def add_success(S, cell, latency_s):
    fine_bin, weight = latency_bin_index(latency_s), S.periods.weight
    merged_bin = np.uint64(fine_bin) // np.uint64(MERGED_BINS)  # unsigned, so that each division is a shift
    octave = merged_bin // np.uint64(BLOCK_BINS)
    if cell.block[octave] == 0 and S.periods.used_bins < LAST_BLOCK:
        S.periods.used_bins += BLOCK_BINS
        cell.block[octave] = S.periods.used_bins
    annex(S).period_bins[np.uint64(cell.block[octave]) + merged_bin % np.uint64(BLOCK_BINS)] += np.uint32(weight)
    cell.outcome[OK] += weight
    cell.latency_total += weight * latency_s


@kernel(void, STATE, i8, i8, i8, f8, f8)
def count_in_any_period(S, series, outcome, measured, started_s, slo_s):
    weight, latency_s = S.periods.weight, S.now - started_s
    good = weight if latency_s <= slo_s else 0
    if outcome == OK and S.now >= S.cohort_start:
        ended_in = annex(S).period_cell[S.periods.first_cell + series]
        ended_in.ok_shift += weight
        ended_in.good_shift += good
    if not measured:
        return
    began_in = annex(S).period_cell[period_at(S, started_s) * S.periods.series + series]
    if outcome == OK:
        add_success(S, began_in, latency_s)
        began_in.late += weight - good
        began_in.ok_shift -= weight
        began_in.good_shift -= good
    else:
        began_in.outcome[outcome] += weight


@kernel(void, STATE, i8, i8, i8, f8, f8, inline=True)
def count_in_period(S, series, outcome, measured, started_s, slo_s):
    """Count an item that ends now. Nearly all succeed in time within their own period, which needs no search."""
    if outcome == OK and measured and started_s >= S.periods.started and S.now - started_s <= slo_s:
        add_success(S, annex(S).period_cell[S.periods.first_cell + series], S.now - started_s)
    else:
        count_in_any_period(S, series, outcome, measured, started_s, slo_s)


@kernel(void, STATE, i8, i8, f8, i8, inline=True)
def add_unfinished(S, stat, source, started_s, count):
    if S.periods.series:
        first_cell = S.periods.first_cell
        if started_s < S.periods.started:
            first_cell = period_at(S, started_s) * S.periods.series
        annex(S).period_cell[first_cell + series_of(S, stat, source)].unfinished += count


@kernel(void, STATE, i8, i8, i8, f8, inline=True)
def begin_work(S, stat, source, measured, started_s):
    """Count a job, or all work of a request, as offered. `started_s` is when the request began."""
    count_offered_request(S, stat, measured)
    add_unfinished(S, stat, source, started_s, measured)


@kernel(void, STATE, i8, i8, i8, f8, i8, inline=True)
def end_work(S, stat, source, measured, started_s, outcome):
    """Count the outcome of what `begin_work` has counted."""
    count_outcome(S, stat, outcome, measured, S.now - started_s, np.inf, NONE)
    if S.periods.series:
        add_unfinished(S, stat, source, started_s, -measured)
        count_in_period(S, series_of(S, stat, source), outcome, measured, started_s, np.inf)


@kernel(void, STATE, i8, f8, i8)
def count_job_wait(S, edge, since_s, measured):
    """Count the wait of a job whose work begins now. One from the warm-up counts only towards the longest wait."""
    if S.periods.series:
        waits = annex(S).period_wait[period_at(S, since_s) * S.periods.flows + annex(S).flow[edge].position]
        waits.total += measured * S.periods.weight * (S.now - since_s)
        waits.count += measured * S.periods.weight
        waits.longest = max(waits.longest, S.now - since_s)


@kernel(void, STATE)
def close_period(S):
    """Keep a copy of each flow's running counters, and start the next period."""
    periods = S.periods
    for position in range(periods.flows):
        annex(S).period_flow[periods.current * periods.flows + position] = annex(S).flow[annex(S).flow_edge[position]]
    periods.current += 1
    periods.first_cell += periods.series
    periods.started = annex(S).period_start[periods.current] = S.now
