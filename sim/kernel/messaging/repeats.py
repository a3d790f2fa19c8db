"""The messages of a queue that wait for another delivery, after a failure or a visibility timeout.

They return in any order, so a pairing heap finds the oldest. It serves only to measure the backlog.
"""

import numpy as np

from sim.core.compiled.jit import f8, i8, kernel, void
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import STATE, annex


@kernel(f8, STATE, i8, inline=True)
def oldest_repeat_s(S, q):
    """Return when the oldest of these messages entered its queue, or infinity if there is none."""
    return annex(S).delivery[S.queue[q].oldest_repeat].entered if S.queue[q].repeats else np.inf


@kernel(i8, STATE, i8, inline=True)
def waits_for_repeat(S, m):
    return annex(S).repeat[m].is_waiting if S.queue[S.message[m].queue].repeats else 0


@kernel(i8, STATE, i8, i8)
def _meld(S, root, other):
    """Join two heaps, either of which may be empty, and return the root. A root's `before` and `after` are unused."""
    if root == NONE or other == NONE:
        return other if root == NONE else root
    nodes = annex(S).repeat
    if annex(S).delivery[other].entered < annex(S).delivery[root].entered:
        root, other = other, root
    nodes[other].before, nodes[other].after = root, nodes[root].child
    if nodes[root].child != NONE:
        nodes[nodes[root].child].before = other
    nodes[root].child = other
    return root


@kernel(i8, STATE, i8)
def _meld_children(S, m):
    """Join a node's children in pairs, and then the pairs from the last to the first. Return the root."""
    nodes = annex(S).repeat
    first, pairs, root = np.int64(nodes[m].child), np.int64(NONE), np.int64(NONE)
    while first != NONE:
        second = nodes[first].after
        following = NONE if second == NONE else nodes[second].after
        pair = _meld(S, first, second)
        nodes[pair].after = pairs
        first, pairs = following, pair
    while pairs != NONE:
        pair, pairs = pairs, nodes[pairs].after
        root = _meld(S, root, pair)
    return root


@kernel(void, STATE, i8)
def add_repeat(S, m):
    """Note that a message waits for another delivery, unless it already does."""
    if waits_for_repeat(S, m):
        return
    queue, node = S.queue[S.message[m].queue], annex(S).repeat[m]
    node.is_waiting, node.child = 1, NONE
    queue.oldest_repeat = _meld(S, queue.oldest_repeat, m) if queue.repeats else m
    queue.repeats += 1


@kernel(void, STATE, i8)
def remove_repeat(S, m):
    """Note that a message is delivered or leaves its queue, whether or not it has been delivered before."""
    if not waits_for_repeat(S, m):
        return
    queue, nodes = S.queue[S.message[m].queue], annex(S).repeat
    before, after = nodes[m].before, nodes[m].after
    nodes[m].is_waiting = 0
    queue.repeats -= 1
    if m == queue.oldest_repeat:
        queue.oldest_repeat = _meld_children(S, m)
        return
    if nodes[before].child == m:
        nodes[before].child = after
    else:
        nodes[before].after = after
    if after != NONE:
        nodes[after].before = before
    queue.oldest_repeat = _meld(S, queue.oldest_repeat, _meld_children(S, m))
