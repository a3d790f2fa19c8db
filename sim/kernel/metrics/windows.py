"""Counting a window of the time series: what everything that is measured gained since the last window."""

from __future__ import annotations

import numpy as np

from sim.core.compiled.addresses import counts_at, floats_at, integers_at, record_at
from sim.core.compiled.histogram import BINS, BINS_PER_OCTAVE
from sim.core.compiled.jit import KERNEL, f8, i8, kernel, u4s, u8, void
from sim.core.compiled.row_types import row
from sim.kernel.metrics.measure import count_pending
from sim.kernel.state.codes import ADD_UP, ALL, CANCELLED, OK
from sim.kernel.state.hooks import ask, bins_of, state_at
from sim.kernel.state.request_tables import OUTCOME_COUNT
from sim.kernel.state.tables import STATE

COUNTS = ("offered", "ok", "good", "failed", "cancelled")
AREAS = ("in_system", "queue", "busy")
COUNT_COLUMNS, AREA_COLUMNS = len(COUNTS), len(AREAS)
FAILED = COUNTS.index("failed")
QUANTILES = (0.5, 0.99)
TAIL_MINIMUM = 1
"""Requests beyond a quantile that a window must hold before the quantile is shown. One is enough for what happened in
this window; whoever estimates what usually happens needs more."""

BOOK = row(
    ("window", "i8"),  # windows counted so far
    ("windows", "i8"),  # in all; the last one ends with the run
    ("window_s", "f8"),
    ("stats", "i8"),  # stat rows
    ("flows", "i8"),  # things that requests flow through
    ("places", "i8"),  # instance rows
    ("gauged", "i8"),  # things that have areas
    ("roots", "i8"),  # edges of sources
    ("sources", "i8"),
    # Addresses of arrays, with their shapes.
    ("ends_s", "u8"),  # (windows + 1,), that of no window first
    ("flow_of", "u8"),  # (stats, 2): the things that a row counts for; -1 for none
    ("counts", "u8"),  # (windows, flows, COUNTS), since the start of the run
    ("latency_s", "u8"),  # (windows, flows), of the ok requests of each window
    ("latency_seen_s", "u8"),  # (stats,), of all windows so far
    ("gauged_of", "u8"),  # (places, 2)
    ("areas", "u8"),  # (windows, gauged, AREAS), integrals over each window
    ("areas_seen", "u8"),  # (places, AREAS)
    ("root", "u8"),  # (roots, 3): source, and two rows of histograms that together hold its latencies
    ("bins", "u8"),  # (BINS,), for work
    ("bins_seen", "u8"),  # (sources, BINS)
    ("quantiles", "u8"),  # (windows, sources, QUANTILES): their bins; -1 for too few requests, BINS among the failures
)
"""What is known of the windows of a run."""
book_at = record_at(BOOK)


@kernel(void, STATE, BOOK)
def count_flows(S, book):
    flow_of, seen_s = integers_at(book.flow_of, 2 * book.stats), floats_at(book.latency_seen_s, book.stats)
    end = (book.window + 1) * book.flows
    counts, latency_s = integers_at(book.counts, end * COUNT_COLUMNS), floats_at(book.latency_s, end)
    for stat_row in range(book.stats):
        stat = S.stat[stat_row]
        ended = 0
        for outcome in range(OUTCOME_COUNT):
            ended += stat.outcome[outcome, ALL]
        ok, cancelled = stat.outcome[OK, ALL], stat.outcome[CANCELLED, ALL]
        gained_s = stat.flow_total - seen_s[stat_row]
        seen_s[stat_row] = stat.flow_total
        for column in range(2):
            if flow_of[2 * stat_row + column] >= 0:
                thing = book.window * book.flows + flow_of[2 * stat_row + column]
                latency_s[thing] += gained_s
                at = thing * COUNT_COLUMNS
                counts[at] += stat.offered[ALL]
                counts[at + 1] += ok
                counts[at + 2] += stat.good[ALL]
                counts[at + 3] += ended - ok - cancelled
                counts[at + 4] += cancelled


@kernel(void, STATE, BOOK)
def count_places(S, book):
    """An instance is not settled for this: that would split the sums of its virtual clock, and so change the last bits
    of its results."""
    gauged_of, seen = integers_at(book.gauged_of, 2 * book.places), floats_at(book.areas_seen, 3 * book.places)
    areas = floats_at(book.areas, (book.window + 1) * book.gauged * AREA_COLUMNS)
    for place_row in range(book.places):
        place = S.instance[place_row]
        since_s = S.now - place.settled
        totals = (
            place.in_system_area + place.in_system * since_s,
            place.queue_area + (place.queue_length + place.held_back) * since_s,
            place.busy_area + place.share * since_s,
        )
        for area in range(AREA_COLUMNS):
            gained = totals[area] - seen[3 * place_row + area]
            seen[3 * place_row + area] = totals[area]
            for column in range(2):
                if gauged_of[2 * place_row + column] >= 0:
                    thing = book.window * book.gauged + gauged_of[2 * place_row + column]
                    areas[thing * AREA_COLUMNS + area] += gained


@kernel(void, u4s, u4s, u4s)
def gather(one, other, to):
    for place in range(len(to)):
        to[place] += one[place] + other[place]


@kernel(i8, u4s, u4s)
def keep_gains(counts, seen):
    """Turn counts since the start into counts since the last window; returns their sum."""
    gained = 0
    for place in range(len(counts)):
        count = counts[place]
        counts[place] = count - seen[place]
        gained += np.int64(counts[place])
        seen[place] = count
    return gained


@kernel(void, STATE, BOOK)
def find_quantiles(S, book):
    histograms, counts, seen = bins_of(S), counts_at(book.bins, BINS), counts_at(book.bins_seen, book.sources * BINS)
    root = integers_at(book.root, 3 * book.roots)
    found = integers_at(book.quantiles, (book.window + 1) * book.sources * len(QUANTILES))
    totals = integers_at(book.counts, (book.window + 1) * book.flows * COUNT_COLUMNS)
    for source in range(book.sources):
        counts[:] = 0
        for edge in range(book.roots):
            if root[3 * edge] == source:
                one, other = root[3 * edge + 1] * BINS, root[3 * edge + 2] * BINS
                gather(histograms[one : one + BINS], histograms[other : other + BINS], counts)
        answered = keep_gains(counts, seen[source * BINS : (source + 1) * BINS])
        thing = book.window * book.flows + source  # sources are the first things
        total = answered + totals[thing * COUNT_COLUMNS + FAILED]
        if book.window > 0:
            total -= totals[(thing - book.flows) * COUNT_COLUMNS + FAILED]
        block, below = 0, np.int64(0)
        for number in range(len(QUANTILES)):
            to = (book.window * book.sources + source) * len(QUANTILES) + number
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


@kernel(f8, BOOK)
def next_end(book):
    """When the present window ends; infinite for the last one."""
    if book.window + 1 >= book.windows:
        return np.inf
    last_s = floats_at(book.ends_s, book.windows + 1)[book.window]
    return last_s + ((book.window + 1) * book.window_s - last_s)


@kernel(void, STATE, BOOK)
def count_window(S, book):
    """The present window ends now."""
    count_pending(S)
    ask(S, S.queues, ADD_UP, 0, 0)
    count_flows(S, book)
    count_places(S, book)
    find_quantiles(S, book)
    book.window += 1
    floats_at(book.ends_s, book.windows + 1)[book.window] = S.now


@KERNEL.entry(void, u8)
def end_last_window(address):
    S = state_at(address)
    count_window(S, book_at(S.book))
