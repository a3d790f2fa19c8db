"""Add the path of a finished request or job to the totals of its flow, its ending and its latency class."""

import numpy as np

from sim.core.compiled.draws import GOLDEN
from sim.core.compiled.histogram import latency_bin_index
from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.paths.items import keep_item, new_entry
from sim.kernel.paths.sampling import evenly_spread
from sim.kernel.paths.tables import (
    BINS_PER_CLASS,
    BUCKETS,
    KEPT_PATHS,
    KIND_MASK,
    SUBJECT_SHIFT,
    TOTALS,
    paths_of,
    with_ending,
)
from sim.kernel.state.codes import NONE, OK
from sim.kernel.state.path_codes import ITEMS, STEP, UNSAMPLED
from sim.kernel.state.tables import STATE

LONG_PATH, FEW_ITEMS = 512.0, 256.0
"""The jobs of one bulk request share a path that grows with each of them. Beyond these sizes they are sampled again,
since walking every path would take quadratic time."""
KEPT_PER_FLOW = 4
ROUNDING_S = 1e-9
"""Work that ends this close to the end of its node has not waited."""


@kernel(i8, STATE, i8, i8, f8)
def add_amount(S, group, label, amount):
    """Add to a total, and return its row."""
    paths = paths_of(S)
    mixed = (np.uint64(group) * GOLDEN + np.uint64(label)) * GOLDEN
    bucket = np.int64(mixed >> np.uint64(48)) & (BUCKETS - 1)
    row = np.int64(paths.bucket[bucket])
    while row != 0 and (paths.total[row].label != label or paths.total[row].group != group):
        row = paths.total[row].next
    if row == 0 and paths.totals < TOTALS:
        row = paths.totals
        paths.totals += 1
        paths.total[row].group, paths.total[row].label, paths.total[row].next = group, label, paths.bucket[bucket]
        paths.bucket[bucket] = row
    paths.total[row].amount += amount
    paths.total[row].samples += 1
    return row


@kernel(i8, STATE, i8, inline=True)
def label_of_row(S, label):
    """Return one label for all steps that share a row, so that a call with several of them counts once in it."""
    first = paths_of(S).same_step[label >> SUBJECT_SHIFT] if label & KIND_MASK == STEP else 0
    return label & ((1 << SUBJECT_SHIFT) - 1) | np.int64(first) << SUBJECT_SHIFT if first else label


@kernel(void, STATE, i8, i8, i8, f8, f8, b1)
def add_time(S, group, label, call, length_s, weight, is_kept):
    """Add a piece of the newest item's time. The pieces that one call has with one label follow each other."""
    paths, row = paths_of(S), add_amount(S, group, label_of_row(S, label), weight * length_s)
    total = paths.total[row]
    is_new_call = total.last_item != paths.added_items or total.last_call != call
    if is_kept and total.last_item != paths.added_items:
        total.entry = new_entry(S, row)
    total.last_item, total.last_call = paths.added_items, call
    total.calls += weight * is_new_call
    if is_kept:
        paths.entry[total.entry].calls += is_new_call
        paths.entry[total.entry].seconds += length_s


@kernel(void, STATE, i8, i8, f8, f8, b1)
def add_times(S, group, path, started_s, weight, is_kept):
    """Charge each instant from `started_s` until now to the node that covers it."""
    end_s = S.now
    while end_s > started_s:
        node = paths_of(S).node[path]
        start_s = min(max(node.time, started_s), end_s)
        length_s, work_s = end_s - start_s, node.work
        if work_s > 0.0 and length_s > 0.0:
            work_s = length_s if work_s + ROUNDING_S >= length_s else work_s
            add_time(S, group, node.work_label, node.call, work_s, weight, is_kept)
        if length_s > work_s:
            add_time(S, group, node.label, node.call, length_s - work_s, weight, is_kept)
        path, end_s = node.previous, start_s


@kernel(b1, STATE, f8)
def is_selected_time(S, time_s):
    paths = paths_of(S)
    for row in range(paths.time_ranges):
        if time_s < paths.time_range[row, 1]:
            return time_s >= paths.time_range[row, 0]
    return paths.time_ranges == 0


@kernel(void, STATE, i8, i8, i8, f8, i8)
def keep_path(S, path, stat, users, started_s, ending):
    """Keep a path for a waterfall. Of many jobs of one flow, these are the first few and the last."""
    paths, row, alike = paths_of(S), 0, 0
    while row < paths.kept_paths:
        alike += paths.kept_path[row].stat == stat and paths.kept_path[row].users == users
        if alike == KEPT_PER_FLOW:
            break
        row += 1
    if row < KEPT_PATHS:
        kept, paths.kept_paths = paths.kept_path[row], max(paths.kept_paths, row + 1)
        kept.node, kept.stat, kept.users, kept.ending = path, stat, users, ending
        kept.started, kept.ended = started_s, S.now


@kernel(void, STATE, i8, i8, i8, i8, f8, i8, i8)
def add_item(S, path, stat, source, index, started_s, ending, failure):
    """Count an item that ends now. A failure without a label is placed where the item is."""
    paths = paths_of(S)
    last, users = paths.node[path], paths.users[source + 1]
    has_room = paths.totals < TOTALS // 2  # the other half is for the labels of this item
    if path <= UNSAMPLED or last.weight == 0.0 or not has_room or not is_selected_time(S, started_s):
        return
    paths.stat[stat].items += 1
    if paths.only_index != NONE:
        keep_path(S, path, stat, users, started_s, ending)
    share = min(max(LONG_PATH / last.depth, FEW_ITEMS / paths.stat[stat].items), 1.0)
    if evenly_spread(paths.stat[stat].items) >= share:
        return
    weight, latency_s = np.float64(last.weight) / share, S.now - started_s
    latency_class = latency_bin_index(latency_s) // BINS_PER_CLASS
    group = (stat << 36) | (np.int64(users) << 16) | (ending << 10) | latency_class
    items_row = add_amount(S, group, ITEMS, weight)
    items = paths.total[items_row]
    items.stat, items.users, items.ending, items.latency_class = stat, users, ending, latency_class
    if latency_s >= items.longest:
        items.longest, items.index = latency_s, index
    if ending != OK:
        add_amount(S, group, failure if failure else with_ending(last.label, ending), weight)
    paths.added_items += 1
    add_times(S, group, path, started_s, weight, keep_item(S, path, items_row, index, started_s, weight))
