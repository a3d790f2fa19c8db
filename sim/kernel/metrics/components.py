"""Record the meters, the requests of each instance and queue, and the attempts of calls, when a time window ends."""

from sim.core.compiled.addresses import floats_at, integers_at, make_record_accessor
from sim.core.compiled.jit import i8, kernel, u8, void
from sim.core.compiled.row_types import row
from sim.kernel.metrics.meters import LEVEL
from sim.kernel.state.codes import ALL, CANCELLED, LOST, OK, REFUSED, SHED
from sim.kernel.state.hooks import arena_records
from sim.kernel.state.request_tables import OUTCOME_COUNT
from sim.kernel.state.tables import STATE

TOTALS = ("offered", "ok", "failed", "rejected", "latency_s", "caller_ended", "caller_failed", "caller_timeouts")
"""`rejected` are the failed requests that were never served, and `latency_s` is the sum over the successes. The last
three count attempts as their callers saw them."""
TOTAL_COUNT = len(TOTALS)
OFFERED, SUCCEEDED, FAILED, REJECTED, LATENCY, CALLER_ENDED, CALLER_FAILED, CALLER_TIMEOUTS = range(TOTAL_COUNT)
CALL_TOTALS = ("attempts", "hits")
"""`attempts` are those that have left their client."""
CALL_TOTAL_COUNT = len(CALL_TOTALS)
ATTEMPTS, HITS = range(CALL_TOTAL_COUNT)

COMPONENT_SERIES = row(
    ("stats", "i8"),  # stat rows
    ("components", "i8"),  # instances and queues
    ("instances", "i8"),
    ("edges", "i8"),
    ("calls", "i8"),  # each has one or more edges
    ("first_meter", "i8"),  # arena offset
    ("levels", "i8"),  # of all meters, which are adjacent
    # Addresses of arrays, with their shapes.
    ("component_of", "u8"),  # (stats,); -1: none
    ("totals", "u8"),  # (windows, components, TOTALS), since the start of the run
    ("instance_rows", "u8"),  # (instances,)
    ("core_waits", "u8"),  # (windows, instances), in s since the start of the run
    ("call_of", "u8"),  # (edges,); -1: none
    ("call_totals", "u8"),  # (windows, calls, CALL_TOTALS), since the start of the run
    ("integrals", "u8"),  # (windows, levels), since the start of the run
)
component_series_at = make_record_accessor(COMPONENT_SERIES)


@kernel(void, STATE, u8, i8)
def record_core_waits(S, address, window):
    series = component_series_at(address)
    rows = integers_at(series.instance_rows, series.instances)
    waits_s = floats_at(series.core_waits, (window + 1) * series.instances)
    for number in range(series.instances):
        instance = S.instance[rows[number]]
        waiting = instance.running + instance.waiting_bursts - instance.share
        waits_s[window * series.instances + number] = instance.core_wait_area + waiting * (S.now - instance.settled)


@kernel(void, STATE, u8, i8)
def record_components(S, address, window):
    series = component_series_at(address)
    component_of = integers_at(series.component_of, series.stats)
    totals = floats_at(series.totals, (window + 1) * series.components * TOTAL_COUNT)
    for stat_row in range(series.stats):
        stat = S.stat[stat_row]
        if component_of[stat_row] < 0 or stat.offered[ALL] + stat.caller_ended == 0:
            continue
        ended = 0
        for outcome in range(OUTCOME_COUNT):
            ended += stat.outcome[outcome, ALL]
        at = (window * series.components + component_of[stat_row]) * TOTAL_COUNT
        totals[at + OFFERED] += stat.offered[ALL]
        totals[at + SUCCEEDED] += stat.outcome[OK, ALL]
        totals[at + FAILED] += ended - stat.outcome[OK, ALL] - stat.outcome[CANCELLED, ALL]
        totals[at + REJECTED] += stat.outcome[SHED, ALL] + stat.outcome[REFUSED, ALL] + stat.outcome[LOST, ALL]
        totals[at + LATENCY] += stat.flow_total
        totals[at + CALLER_ENDED] += stat.caller_ended
        totals[at + CALLER_FAILED] += stat.caller_failed
        totals[at + CALLER_TIMEOUTS] += stat.caller_timeouts
    record_core_waits(S, address, window)
    if series.calls:
        call_of = integers_at(series.call_of, series.edges)
        call_totals = integers_at(series.call_totals, (window + 1) * series.calls * CALL_TOTAL_COUNT)
        for edge_row in range(series.edges):
            if call_of[edge_row] >= 0:
                at = (window * series.calls + call_of[edge_row]) * CALL_TOTAL_COUNT
                call_totals[at + ATTEMPTS] += S.edge[edge_row].started - S.edge[edge_row].unsent
                call_totals[at + HITS] += S.edge[edge_row].hits
    if series.levels:
        levels = arena_records(S, series.first_meter, series.levels, LEVEL)
        integrals = floats_at(series.integrals, (window + 1) * series.levels)
        for number in range(series.levels):
            integrals[window * series.levels + number] = levels[number].offset + levels[number].value * S.now
