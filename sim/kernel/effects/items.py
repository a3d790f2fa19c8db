"""The items of a request: its separate pieces of work, such as the iterations of a loop.

Items form a tree, whose root 0 is the request itself. Any other item is a log entry, and is found again by its parent
and its number, so a retry or a redelivery works for the same item as the original. Payloads carry the current item.
`sim.model.steps.effects.items` decides where items begin.
"""

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.effects.log import append, item_of_task, log_of, owner_of
from sim.kernel.state import effect_tables as fx
from sim.kernel.state.request_tables import STEP
from sim.kernel.state.tables import CAPACITY, STATE, annex

BUCKET_MASK = np.uint64(CAPACITY["item_bucket"] - 1)


@kernel(i8, STATE, i8, i8, i8, i8)
def find_or_add_item(S, owner, index, parent, number):
    """Return the item of a request that has this parent and this number."""
    log = log_of(S)
    request_hash = derive(derive(S.lookup_key, np.uint64(owner)), np.uint64(index))
    bucket = derive(derive(request_hash, np.uint64(parent)), np.uint64(number)) & BUCKET_MASK
    e = np.int64(annex(S).item_bucket[bucket])
    while e != 0:
        if log[e].index == index and log[e].owner == owner and log[e].item == parent and log[e].position == number:
            return e
        e = log[e].next
    e = append(S, owner, index, fx.ITEM, 0)
    if S.effects.length >= S.effects.capacity:  # an overflow is reported when the kernel stops
        return parent
    log[e].item, log[e].position, log[e].key = parent, number, 0
    log[e].next = annex(S).item_bucket[bucket]
    annex(S).item_bucket[bucket] = e
    return e


@kernel()
def enter_item(S, carrier, payload, number):
    """Let a task or a call work for a child of its current item."""
    owner = owner_of(carrier.source, carrier.measured)
    payload.item = find_or_add_item(S, owner, carrier.index, payload.item, number)


@kernel(void, STATE, i8, STEP)
def run_item_step(S, row, step):
    """Enter or leave an item, or go on to the next. `step.salt` is the mask of the effects that the item can have."""
    task, payload, current = S.task[row], annex(S).task_payload[row], log_of(S)[item_of_task(S, row)]
    if step.a == fx.LEAVE_ITEM:
        payload.item = current.item
        return
    if step.a == fx.ENTER_ITEM:
        number = task.found + 1 if step.b == fx.NUMBER_OF_CALLEE else step.b
    elif task.turn[step.b] > 1:
        payload.item, number = current.item, current.position + 1
    else:
        return  # this was the last iteration of the loop
    enter_item(S, task, payload, number)
    if payload.item != 0:
        log_of(S)[payload.item].key |= step.salt


@kernel(b1, STATE, i8, i8)
def are_related(S, item, other):
    """Return whether two items of a request are the same, or one contains the other."""
    inner, outer = max(item, other), min(item, other)
    while inner > outer:
        inner = log_of(S)[inner].item
    return inner == outer
