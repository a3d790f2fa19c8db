"""Time series windows: record how much each metric has increased since the previous window."""

import numpy as np

from sim.core.compiled.addresses import counts_at, floats_at, integers_at, make_record_accessor
from sim.core.compiled.histogram import BINS, BINS_PER_OCTAVE
from sim.core.compiled.jit import KERNEL, f8, i8, kernel, u4s, u8, void
from sim.core.compiled.row_types import row
from sim.kernel.metrics import periods
from sim.kernel.metrics.components import record_components
from sim.kernel.metrics.measure import flush_pending_bins
from sim.kernel.state.codes import ALL, CANCELLED, OK, UPDATE_AGES
from sim.kernel.state.hooks import call_compiled_unit, histogram_bins, state_at
from sim.kernel.state.link_tables import READ_GAUGES
from sim.kernel.state.request_tables import OUTCOME_COUNT
from sim.kernel.state.tables import STATE

COUNTS = ("offered", "ok", "good", "failed", "cancelled")
AREAS = ("in_system", "queue", "busy")
COUNT_COLUMNS, AREA_COLUMNS = len(COUNTS), len(AREAS)
SUCCEEDED, FAILED = COUNTS.index("ok"), COUNTS.index("failed")
QUANTILES = (0.5, 0.99)
TAIL_MINIMUM = 1
"""Minimum number of requests above a quantile for a window to report it. One is enough to describe this window; an
estimate of typical behaviour needs more."""

TIME_SERIES = row(
    ("window", "i8"),  # number of windows recorded so far
    ("windows", "i8"),  # total number of windows; the last one ends with the run
    ("window_s", "f8"),
    ("stats", "i8"),  # stat rows
    ("flows", "i8"),  # number of series that count requests
    ("places", "i8"),  # instance rows
    ("gauged", "i8"),  # number of time-weighted gauges
    ("roots", "i8"),  # number of edges that start at a source
    ("sources", "i8"),
    ("first_bin", "i8"),  # all latencies so far lie in the octaves [first_bin, end_bin)
    ("end_bin", "i8"),
    ("components", "u8"),  # address of the COMPONENT_SERIES; 0: none
    # Addresses of arrays, with their shapes.
    ("ends_s", "u8"),  # (windows + 1,): end times, preceded by the start of the first window
    ("flow_of", "u8"),  # (stats, 2): the series that each stat row contributes to; -1 for none
    ("counts", "u8"),  # (windows, flows, COUNTS), since the start of the run
    ("latency_s", "u8"),  # (windows, flows): latency sum of the successful requests of each window
    ("latency_seen_s", "u8"),  # (stats,): latency sum of all windows so far
    ("gauged_of", "u8"),  # (places, 2)
    ("areas", "u8"),  # (windows, gauged, AREAS), integrals over each window
    ("areas_seen", "u8"),  # (places, AREAS)
    ("root", "u8"),  # (roots, 3): source, and the two histogram rows that together hold its latencies
    ("bins", "u8"),  # (2, BINS): scratch space for one source, and for all together
    ("bins_seen", "u8"),  # (sources, BINS)
    ("quantiles", "u8"),  # (windows, sources + 1, QUANTILES): bin; -1 if too few requests, BINS if among the failures
)
"""State of a run's time series: sizes, and the addresses of its arrays."""
time_series_at = make_record_accessor(TIME_SERIES)


@kernel(void, STATE, TIME_SERIES)
def record_request_counts(S, series):
    flow_of, seen_s = integers_at(series.flow_of, 2 * series.stats), floats_at(series.latency_seen_s, series.stats)
    end = (series.window + 1) * series.flows
    counts, latency_s = integers_at(series.counts, end * COUNT_COLUMNS), floats_at(series.latency_s, end)
    for stat_row in range(series.stats):
        stat = S.stat[stat_row]
        ended = 0
        for outcome in range(OUTCOME_COUNT):
            ended += stat.outcome[outcome, ALL]
        ok, cancelled = stat.outcome[OK, ALL], stat.outcome[CANCELLED, ALL]
        gained_s = stat.flow_total - seen_s[stat_row]
        seen_s[stat_row] = stat.flow_total
        for column in range(2):
            if flow_of[2 * stat_row + column] >= 0:
                series_row = series.window * series.flows + flow_of[2 * stat_row + column]
                latency_s[series_row] += gained_s
                at = series_row * COUNT_COLUMNS
                counts[at] += stat.offered[ALL]
                counts[at + 1] += ok
                counts[at + 2] += stat.good[ALL]
                counts[at + 3] += ended - ok - cancelled
                counts[at + 4] += cancelled


@kernel(void, STATE, TIME_SERIES)
def record_gauges(S, series):
    """Record each instance's time-weighted gauges for the current window.

    Instances are not settled here: that would split the sums of their virtual clocks and change the last bits of
    results.
    """
    call_compiled_unit(S, S.links_unit, READ_GAUGES, 0, 0)
    gauged_of, previous = (
        integers_at(series.gauged_of, 2 * series.places),
        floats_at(series.areas_seen, 3 * series.places),
    )
    areas = floats_at(series.areas, (series.window + 1) * series.gauged * AREA_COLUMNS)
    for instance_row in range(series.places):
        instance = S.instance[instance_row]
        since_s = S.now - instance.settled
        totals = (
            instance.in_system_area + instance.in_system * since_s,
            instance.queue_area + (instance.queue_length + instance.held_back) * since_s,
            instance.busy_area + instance.share * since_s,
        )
        for area in range(AREA_COLUMNS):
            gained = totals[area] - previous[3 * instance_row + area]
            previous[3 * instance_row + area] = totals[area]
            for column in range(2):
                if gauged_of[2 * instance_row + column] >= 0:
                    series_row = series.window * series.gauged + gauged_of[2 * instance_row + column]
                    areas[series_row * AREA_COLUMNS + area] += gained


@kernel(void, u4s, u4s, u4s)
def add_histograms(one, other, to):
    for index in range(len(to)):
        to[index] += one[index] + other[index]


@kernel(i8, u4s, u4s)
def convert_to_deltas(counts, previous):
    """Replace cumulative counts with their increase since the last window, and return the total increase."""
    gained = 0
    for index in range(len(counts)):
        count = counts[index]
        counts[index] = count - previous[index]
        gained += np.int64(counts[index])
        previous[index] = count
    return gained


@kernel(i8, STATE, TIME_SERIES, i8, i8, i8)
def fill_window_histogram(S, series, source, first, end):
    """Write the bins [first, end) of a source's latencies in the current window to `series.bins`; return their sum."""
    histograms, counts = histogram_bins(S), counts_at(series.bins, BINS)[first:end]
    previous, root = counts_at(series.bins_seen, series.sources * BINS), integers_at(series.root, 3 * series.roots)
    counts[:] = 0
    for edge in range(series.roots):
        if root[3 * edge] == source:
            one, other = root[3 * edge + 1] * BINS, root[3 * edge + 2] * BINS
            add_histograms(histograms[one + first : one + end], histograms[other + first : other + end], counts)
    return convert_to_deltas(counts, previous[source * BINS + first : source * BINS + end])


@kernel(i8, STATE, TIME_SERIES, i8, i8)
def count_window_latencies(S, series, source, succeeded):
    """Fill `series.bins` with the latencies of a source's `succeeded` requests of this window, and return their number.

    The octaves that were empty so far are read only if some of these requests are not found in the others.
    """
    first, end = series.first_bin, series.end_bin
    found = fill_window_histogram(S, series, source, first, end) if succeeded > 0 else 0
    if found == succeeded:
        return found
    for block in range(0, BINS, BINS_PER_OCTAVE):
        if block < first or block >= end:
            inside = fill_window_histogram(S, series, source, block, block + BINS_PER_OCTAVE)
            if inside > 0:
                found += inside
                series.first_bin = min(series.first_bin, block) if series.end_bin > 0 else block
                series.end_bin = max(series.end_bin, block + BINS_PER_OCTAVE)
    return found


@kernel(void, TIME_SERIES, i8, u4s, i8, i8)
def store_quantiles(series, column, counts, answered, failed):
    """Store the current window's quantiles of the histogram `counts`; failed requests rank after all of it."""
    found = integers_at(series.quantiles, (series.window + 1) * (series.sources + 1) * len(QUANTILES))
    total = answered + failed
    block, below = series.first_bin, np.int64(0)
    for number in range(len(QUANTILES)):
        to = (series.window * (series.sources + 1) + column) * len(QUANTILES) + number
        found[to] = -1
        if total * (1.0 - QUANTILES[number]) < TAIL_MINIMUM:
            continue
        rank = np.int64(np.ceil(QUANTILES[number] * total - 1e-9))
        if rank > answered:
            found[to] = BINS
            continue
        inside = np.int64(counts[block : block + BINS_PER_OCTAVE].sum())
        while below + inside < rank:
            below += inside
            block += BINS_PER_OCTAVE
            inside = np.int64(counts[block : block + BINS_PER_OCTAVE].sum())
        at, reached = block, below + np.int64(counts[block])
        while reached < rank:
            at += 1
            reached += np.int64(counts[at])
        found[to] = at


@kernel(void, STATE, TIME_SERIES)
def find_quantiles(S, series):
    """Store the current window's latency quantiles of each source and, if there are several, of all together."""
    counts, pooled = counts_at(series.bins, BINS), counts_at(series.bins, 2 * BINS)[BINS:]
    totals = integers_at(series.counts, (series.window + 1) * series.flows * COUNT_COLUMNS)
    all_answered, all_failed = np.int64(0), np.int64(0)
    for source in range(series.sources):
        series_row = series.window * series.flows + source  # the sources' series come first
        succeeded, failed = totals[series_row * COUNT_COLUMNS + SUCCEEDED], totals[series_row * COUNT_COLUMNS + FAILED]
        if series.window > 0:
            succeeded -= totals[(series_row - series.flows) * COUNT_COLUMNS + SUCCEEDED]
            failed -= totals[(series_row - series.flows) * COUNT_COLUMNS + FAILED]
        answered = count_window_latencies(S, series, source, succeeded)
        store_quantiles(series, source, counts, answered, failed)
        all_answered += answered
        all_failed += failed
        if answered > 0 and series.sources > 1:
            for index in range(series.first_bin, series.end_bin):
                pooled[index] += counts[index]
    if series.sources > 1:
        store_quantiles(series, series.sources, pooled, all_answered, all_failed)
        pooled[series.first_bin : series.end_bin] = 0


@kernel(f8, TIME_SERIES)
def next_window_end(series):
    """Return the end time of the current window, or infinity for the last window."""
    if series.window + 1 >= series.windows:
        return np.inf
    last_s = floats_at(series.ends_s, series.windows + 1)[series.window]
    return last_s + ((series.window + 1) * series.window_s - last_s)


@kernel(void, STATE, TIME_SERIES)
def close_window(S, series):
    """Record all metrics of the current window and start the next one."""
    flush_pending_bins(S)
    call_compiled_unit(S, S.queues, UPDATE_AGES, 0, 0)
    record_request_counts(S, series)
    record_gauges(S, series)
    if series.components:
        record_components(S, series.components, series.window)
    find_quantiles(S, series)
    series.window += 1
    floats_at(series.ends_s, series.windows + 1)[series.window] = S.now
    if S.periods.series and (series.window % S.periods.windows == 0 or series.window == series.windows):
        periods.close_period(S)


@KERNEL.entry(void, u8)
def close_last_window(address):
    S = state_at(address)
    close_window(S, time_series_at(S.time_series))
