"""Keep followed requests and jobs one by one, so that the same ones can be compared between variants.

When the tables are full, half of the items are dropped. Which half depends on the same hash as the sample itself, so
the items of a run remain a subset of those of any run that keeps more.
"""

from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.paths.sampling import evenly_spread
from sim.kernel.paths.tables import ENTRIES, paths_of
from sim.kernel.state.tables import STATE

LEAST_KEPT_SHARE = 2.0**-20
"""If even this share of the followed items does not fit, none is kept."""
LAST_RANK = 1.0 - 2.0**-20
JOBS_PER_REQUEST = 2
"""Of a request's consecutive jobs, these suffice to show that they cannot be paired."""


@kernel(void, STATE)
def drop_half_of_items(S):
    paths, items, entries, first = paths_of(S), 0, 0, 0
    paths.kept_share = paths.kept_share / 2.0 if paths.kept_share > LEAST_KEPT_SHARE else 0.0
    for row in range(paths.items):
        item, kept, count = paths.item[row], paths.item[items], paths.item[row].entries
        if item.rank < paths.kept_share:
            for offset in range(count):
                entry, moved = paths.entry[first + offset], paths.entry[entries + offset]
                moved.total, moved.calls, moved.seconds = entry.total, entry.calls, entry.seconds
            kept.total, kept.entries, kept.index, kept.rank = item.total, count, item.index, item.rank
            kept.started, kept.latency, kept.weight = item.started, item.latency, item.weight
            items, entries = items + 1, entries + count
        first += count
    paths.items, paths.entries = items, entries


@kernel(b1, STATE, i8, i8, i8, f8, f8)
def keep_item(S, path, total_row, index, started_s, weight):
    """Start the record of an item that ends now, and return whether it is kept. Its entries must follow."""
    paths = paths_of(S)
    stat, last = paths.stat[paths.total[total_row].stat], paths.node[path]
    stat.repeats, stat.last_index = (stat.repeats if stat.last_index == index else 0) + 1, index
    rank = min(evenly_spread(index) * last.weight, LAST_RANK)  # a weight is the inverse of the sampled share
    if stat.repeats > JOBS_PER_REQUEST or rank >= paths.kept_share:
        return False
    while paths.items + paths.entries >= paths.most_kept:
        drop_half_of_items(S)
    if rank >= paths.kept_share or paths.entries + 2 * last.depth > ENTRIES:  # a node has at most two labels
        return False
    item = paths.item[paths.items]
    item.total, item.entries, item.index, item.rank = total_row, 0, index, rank
    item.started, item.latency, item.weight = started_s, S.now - started_s, weight
    paths.items += 1
    return True


@kernel(i8, STATE, i8)
def new_entry(S, total_row):
    """Give the newest item an entry for the label of a total, and return its row."""
    paths = paths_of(S)
    entry = paths.entry[paths.entries]
    entry.total, entry.calls, entry.seconds = total_row, 0, 0.0
    paths.item[paths.items - 1].entries += 1
    paths.entries += 1
    return paths.entries - 1
