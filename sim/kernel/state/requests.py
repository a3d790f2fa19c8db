"""Request attributes (key, size, priority, labels), computed on demand from a request's traffic class and number.

Every call, task and branch of a request carries these two numbers, so unused attributes cost nothing.
"""

from __future__ import annotations

import math

import numpy as np

from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import KERNEL, f8, i8, kernel, u8
from sim.core.compiled.keys import CLIENT_GROUP_WORD, KEY_WORD, PRIORITY_WORD
from sim.kernel.state.codes import NONE
from sim.kernel.state.hooks import distribution_data, state_at
from sim.kernel.state.tables import CAPACITY, STATE

KNOWN_KEY_MASK = CAPACITY["known_key"] - 1


@kernel(u8, STATE, i8, i8)
def request_key(S, source_row, index):
    """Return a request's key. If its traffic has no `key:`, every request has a unique key."""
    if source_row == NONE:
        return np.uint64(index)
    source, data = S.source[source_row], distribution_data(S)
    own = derive(source.key, np.uint64(index))
    if source.key_count == 0:
        return own
    if source.key_count < 0:
        return np.float64(data[source.key_start + index % source.arrival.length]).view(np.uint64)
    known = S.known_key[index & KNOWN_KEY_MASK]
    if known.request == own:
        return known.key
    share, low, high = uniform(own, KEY_WORD), 0, source.key_count - 1
    while low < high:
        middle = (low + high) // 2
        if data[source.key_start + 3 * middle] <= share:
            low = middle + 1
        else:
            high = middle
    at = source.key_start + 3 * low
    before = data[at - 3] if low > 0 else 0.0
    offset = math.floor((share - before) / (data[at] - before) * data[at + 2])
    key = int(data[at + 1] + min(offset, data[at + 2] - 1.0))
    if source.key_stay > 0:
        key = (key + index // source.key_stay * source.key_step) % source.key_space
    known.request, known.key = own, np.uint64(key)
    return np.uint64(key)


@kernel(f8, STATE, i8, i8, f8)
def response_size_bytes(S, source_row, index, usual):
    """Return the size of a request's response in bytes: the recorded size, or else `usual`."""
    if source_row == NONE or S.source[source_row].sizes == NONE:
        return usual
    source = S.source[source_row]
    return max(distribution_data(S)[source.sizes + index % source.arrival.length], 1.0)


@kernel(i8, STATE, i8, i8)
def request_priority(S, source_row, index):
    """Return a request's priority; higher is more important."""
    if source_row == NONE or S.source[source_row].priority_count == 0:
        return 0
    source, data = S.source[source_row], distribution_data(S)
    share, at = uniform(derive(source.key, np.uint64(index)), PRIORITY_WORD), source.priority_start
    while data[at] <= share:
        at += 2
    return int(data[at + 1])


@kernel(i8, STATE, i8)
def request_labels(S, source_row):
    """Return the bit mask of the labels that a traffic class gives its requests."""
    return 0 if source_row == NONE else S.source[source_row].labels


@kernel(i8, STATE, i8, i8, u8)
def choose_client_group(S, source_row, user, key):
    """Choose the client group that sends a request, and return its row in the traffic table. A user always stays in the
    same group."""
    source, data = S.source[source_row], distribution_data(S)
    client_key = key if user == NONE else derive(source.key, np.uint64(user - source.first_user))
    share, group = uniform(client_key, CLIENT_GROUP_WORD), 0
    while group < source.client_groups - 1 and data[source.group_shares_start + group] <= share:
        group += 1
    return source_row if group == 0 else source.other_groups + group - 1


@KERNEL.entry(u8, u8, i8)
def key_of_task(address, row):
    """Return the key of a task's request; an entry point for Python, which cannot read tables by their address."""
    S = state_at(address)
    return request_key(S, S.task[row].source, S.task[row].index)


@KERNEL.entry(i8, u8, i8)
def priority_of_task(address, row):
    """Return the priority of a task's request; an entry point for Python."""
    S = state_at(address)
    return request_priority(S, S.task[row].source, S.task[row].index)
