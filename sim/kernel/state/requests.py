"""Request attributes: key, size, priority and labels.

Calls, tasks and queue messages carry their key. The other attributes are computed on demand from the request's traffic
class and number, so unused ones cost nothing.
"""

import math

import numpy as np

from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import KERNEL, f8, i8, kernel, u8
from sim.core.compiled.keys import CLIENT_GROUP_WORD, KEY_WORD, PRIORITY_WORD
from sim.kernel.state.codes import NONE
from sim.kernel.state.hooks import distribution_data, state_at
from sim.kernel.state.tables import STATE, annex


@kernel()
def _draw_key(S, keys, random_key, index):
    """Draw from the distribution of a traffic class's main key, or of one of its named keys."""
    data = distribution_data(S)
    share, low, high = uniform(random_key, KEY_WORD), 0, keys.key_count - 1
    while low < high:
        middle = (low + high) // 2
        if data[keys.key_start + 3 * middle] <= share:
            low = middle + 1
        else:
            high = middle
    at = keys.key_start + 3 * low
    before = data[at - 3] if low > 0 else 0.0
    offset = math.floor((share - before) / (data[at] - before) * data[at + 2])
    key = int(data[at + 1] + min(offset, data[at + 2] - 1.0))
    if keys.key_stay > 0:
        key = (key + index // keys.key_stay * keys.key_step) % keys.key_space
    return np.uint64(key)


@kernel(u8, STATE, i8, i8)
def request_key(S, source_row, index):
    """Return the main key that its traffic class gives a request. Without `key:`, every request has a unique key."""
    if source_row == NONE:
        return np.uint64(index)
    source = S.source[source_row]
    own = derive(source.key, np.uint64(index))
    if source.key_count == 0:
        return own
    if source.key_count < 0:
        return np.float64(distribution_data(S)[source.key_start + index % source.arrival.length]).view(np.uint64)
    return _draw_key(S, source, own, index)


@kernel(u8, STATE, i8, u8)
def named_key(S, row, name):
    """Return the key of a task's request whose name has this hash, or the task's own key if there is none."""
    task = S.task[row]
    if task.source != NONE:
        source = S.source[task.source]
        own = derive(source.key, np.uint64(task.index))
        for number in range(source.named_keys, source.named_keys + source.named_key_count):
            keys = annex(S).named_key[number]
            if keys.name == name:
                return _draw_key(S, keys, own if keys.is_main else derive(own, name), task.index)
    return task.key


@kernel(u8, STATE, u8, inline=True)
def take_given_key(S, usual):
    """Return the key that Python has given to the call that it starts, or else `usual`."""
    is_given, S.has_given_key = S.has_given_key, 0
    return S.given_key if is_given else usual


@kernel()
def has_shared_key(S, carrier):
    """Return whether other requests can have the key of a task or queue message too."""
    if carrier.source != NONE and S.source[carrier.source].key_count != 0:
        return True
    return carrier.key != request_key(S, carrier.source, carrier.index)


@kernel(u8, u8, u8, inline=True)
def _key_in_table(key, table):
    return derive(key, table) if table else key


@kernel(u8, STATE, i8, inline=True)
def table_of(S, row):
    """Return the table that the call to a task names, or 0."""
    edge = S.task[row].edge
    return np.uint64(0) if edge == NONE else S.edge[edge].table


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
    """Return the key of a task; an entry point for Python."""
    return state_at(address).task[row].key


@KERNEL.entry(i8, u8, i8)
def task_has_shared_key(address, row):
    S = state_at(address)
    return 1 if has_shared_key(S, S.task[row]) else 0


@KERNEL.entry(i8, u8, i8)
def priority_of_task(address, row):
    """Return the priority of a task's request; an entry point for Python."""
    S = state_at(address)
    return request_priority(S, S.task[row].source, S.task[row].index)
