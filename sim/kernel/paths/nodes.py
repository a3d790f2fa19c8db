"""Extend, copy and free paths."""

import numpy as np

from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.effects.log import log_of
from sim.kernel.paths.tables import KIND_MASK, NODES, make_label, paths_of
from sim.kernel.state.codes import FREE
from sim.kernel.state.path_codes import UNSAMPLED
from sim.kernel.state.tables import STATE

FIRST_NODE = UNSAMPLED + 1
NODES_BETWEEN_COLLECTIONS = 1 << 12
"""Few enough to stay in the CPU's cache."""
CROWDED = NODES // 4
"""With more live nodes than this, fewer new requests are followed."""
LONG_SHARE = 1.0 / 16.0
"""A node is long if it has this share of some time. At most 16 are, which keeps `main_label` linear."""


@kernel(i8, STATE, i8, i8)
def task_label(S, kind, row):
    return make_label(kind, S.instance[S.task[row].instance].service, 0)


@kernel(i8, STATE, i8, i8)
def edge_label(S, kind, edge):
    return make_label(kind, S.edge[edge].service, edge)


@kernel(i8, STATE, i8, inline=True)
def kind_of(S, path):
    return paths_of(S).node[path].label & KIND_MASK


@kernel(i8, STATE, i8, i8, f8)
def add_node(S, previous, label, time_s):
    """Return a new node. If the table is full, the request drops out of the sample."""
    paths = paths_of(S)
    if paths.nodes == NODES:
        return UNSAMPLED
    node, before = paths.node[paths.nodes], paths.node[previous]
    node.time, node.label, node.work, node.moved_to, node.call = time_s, label, 0.0, 0, before.call
    node.previous, node.depth, node.weight = previous, before.depth + 1, before.weight
    paths.nodes += 1
    return paths.nodes - 1


@kernel(i8, STATE, i8, f8)
def new_path(S, label, weight):
    """Return a root. A job that is timed from before its path began has that time charged to `label`."""
    root = add_node(S, 0, label, -np.inf)
    if root != UNSAMPLED:
        paths_of(S).node[root].weight = weight
    return root


@kernel(i8, STATE, i8, i8, inline=True)
def in_call(S, path, number):
    """Let a new node belong to the call with this number, and return the node."""
    if path > UNSAMPLED:
        paths_of(S).node[path].call = number
    return path


@kernel(i8, STATE, i8, i8, f8, inline=True)
def extended_at(S, path, label, time_s):
    if path <= UNSAMPLED:
        return path
    last = paths_of(S).node[path]
    return in_call(S, add_node(S, last.previous if last.time >= time_s else path, label, time_s), last.call)


@kernel(i8, STATE, i8, i8)
def extended(S, path, label):
    """Return a path that does `label` from now on. Other rows may share the old path, so it stays as it is."""
    return extended_at(S, path, label, S.now)


@kernel(i8, STATE, i8, i8, i8)
def extended_by_task(S, path, label, row):
    """Extend a path with the work of a task, which may just have taken it over from a call of its own."""
    return in_call(S, extended(S, path, label), paths_of(S).task_call[row])


@kernel(i8, STATE, i8, i8, i8)
def extended_by_call(S, path, kind, call_row):
    label = edge_label(S, kind, S.call[call_row].edge)
    return in_call(S, extended(S, path, label), paths_of(S).call_number[call_row])


@kernel(i8, STATE, i8, i8, f8)
def with_work(S, path, work_label, work_s):
    """Give the first `work_s` seconds of a new node another label, and return the node."""
    if path > UNSAMPLED:
        paths_of(S).node[path].work_label, paths_of(S).node[path].work = work_label, work_s
    return path


@kernel(i8, STATE, i8, i8)
def relabelled(S, path, label):
    """Return a path whose newest node has another label."""
    return extended_at(S, path, label, paths_of(S).node[path].time)


@kernel(i8, STATE, i8, i8)
def continued_like(S, path, other):
    """Return `path`, followed by all that `other` has done since the newest node of `path` began."""
    paths = paths_of(S)
    if min(path, other) <= UNSAMPLED:
        return min(path, UNSAMPLED)
    count, row = 0, other
    while paths.node[row].previous != 0 and paths.node[row].time >= paths.node[path].time:
        count, row = count + 1, paths.node[row].previous
    for _ in range(count):
        path = add_node(S, path, 0, 0.0)
    copy_row = path
    for _ in range(count if path != UNSAMPLED else 0):
        copy, original = paths.node[copy_row], paths.node[other]
        copy.time, copy.label = original.time, original.label
        copy.work, copy.work_label = original.work, original.work_label
        copy_row, other = copy.previous, original.previous
    return path


@kernel(f8, STATE, i8, i8, f8)
def time_with_label(S, path, label, since_s):
    total_s, end_s = 0.0, S.now
    while end_s > since_s:
        node = paths_of(S).node[path]
        start_s = min(max(node.time, since_s), end_s)
        work_s = min(node.work, end_s - start_s)
        total_s += work_s if work_s > 0.0 and node.work_label == label else 0.0
        total_s += end_s - start_s - work_s if node.label == label else 0.0
        path, end_s = node.previous, start_s
    return total_s


@kernel(i8, STATE, i8, f8)
def main_label(S, path, since_s):
    """Return the label that has taken the most time since `since_s`, among those of the newest and the long nodes."""
    best, best_s, row, end_s = paths_of(S).node[path].label, 0.0, path, S.now
    while end_s > since_s:
        node = paths_of(S).node[row]
        start_s = min(max(node.time, since_s), end_s)
        if row == path or end_s - start_s >= LONG_SHARE * (S.now - since_s):
            label = node.work_label if 2.0 * node.work > end_s - start_s else node.label
            total_s = time_with_label(S, path, label, since_s)
            if total_s > best_s:
                best, best_s = label, total_s
        row, end_s = node.previous, start_s
    return best


@kernel(i8, STATE, i8, b1)
def visit_root(S, path, is_marking):
    """Mark a path as live, or return the row to which it moves."""
    if path <= UNSAMPLED:
        return path
    if is_marking:
        paths_of(S).node[path].moved_to = path
    return paths_of(S).node[path].moved_to


@kernel(i8, STATE, b1)
def visit_roots(S, is_marking):
    """Visit everything that points to a path, and return the number of rows that were searched."""
    paths, entries = paths_of(S), S.effects.length if S.effects.has_rows else 0
    for row in range(S.tasks.length):
        S.task[row].path = 0 if S.task[row].state == FREE else visit_root(S, S.task[row].path, is_marking)
    for row in range(S.calls.length):
        S.call[row].path = visit_root(S, S.call[row].path, is_marking)
    for row in range(S.messages.length):
        S.message[row].path = visit_root(S, S.message[row].path, is_marking)
    for row in range(entries):
        log_of(S)[row].path = visit_root(S, log_of(S)[row].path, is_marking)
    for row in range(paths.kept_paths):
        paths.kept_path[row].node = visit_root(S, paths.kept_path[row].node, is_marking)
    return S.tasks.length + S.calls.length + S.messages.length + entries


@kernel(void, STATE)
def collect_garbage(S):
    """Free the nodes of finished work by mark and compact, so that memory follows what is in flight."""
    paths = paths_of(S)
    searched = visit_roots(S, True)
    for row in range(paths.nodes - 1, UNSAMPLED, -1):
        if paths.node[row].moved_to:
            visit_root(S, paths.node[row].previous, True)
    live = FIRST_NODE
    for row in range(FIRST_NODE, paths.nodes):
        node = paths.node[row]
        if node.moved_to:
            node.moved_to, node.previous = live, visit_root(S, node.previous, False)
            live += 1
    visit_roots(S, False)
    for row in range(FIRST_NODE, paths.nodes):
        node = paths.node[row]
        if node.moved_to:
            moved = paths.node[node.moved_to]
            moved.time, moved.label, moved.work, moved.work_label = node.time, node.label, node.work, node.work_label
            moved.previous, moved.depth, moved.weight, moved.moved_to = node.previous, node.depth, node.weight, 0
            moved.call = node.call
    paths.nodes = live
    paths.collect_at = live + min(live + searched + NODES_BETWEEN_COLLECTIONS, CROWDED)
    paths.most_share = paths.most_share / 16.0 if live > CROWDED else 1.0
