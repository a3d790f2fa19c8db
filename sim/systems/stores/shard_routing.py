"""The compiled steps that go to a key's shard, or call many shards or instances at once.

An instruction has its operation in `kept`, and the offset of its map or its counters in `distribution`. `a` is its
first branch, `b` whether to cancel the rest, `c` the number of shards, and `d` or `x` the replies that it needs, as a
number or a share. A scatter or broadcast is followed by a GATHER, whose `a` is the number of keys, or the edge.
"""

import math

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.effects.log import CONTINUES, WAITS, log_of, newest_of_task, older_entry, sleep
from sim.kernel.effects.visibility import coordinator_of, store_of
from sim.kernel.rpc.hooked import Hook, register_hook_plugin
from sim.kernel.rpc.shards import (
    CHOSEN_IN_ROUND,
    IS_ACTIVE,
    KEY_SALT,
    KNOWN_VERSION,
    MAX_ORDERED_KEY,
    MOVED_IN_VERSION,
    OWNER,
    PAUSED_UNTIL_NS,
    PREVIOUS_OWNER,
    ROUND,
    VERSION,
    cut_over_wait_s,
    segment_field,
    segment_of,
    shard_column,
)
from sim.kernel.state.codes import FAILED_PC, IN_JOIN, NONE, OK_PC
from sim.kernel.state.effect_tables import TRANSACTION
from sim.kernel.state.events import wake_task
from sim.kernel.state.rows import new_branch
from sim.kernel.state.tables import STATE, annex
from sim.model.steps import hooked

ROUTE, REFRESH_MAP, SCATTER, BROADCAST, GATHER, SKIP_BYSTANDER = range(6)
WAIT_FOR_ALL = -1
"""A number of needed successes that is never reached, so that a join ends with its last branch."""


@kernel(i8, STATE, i8, i8, i8)
def wait_for_cut_over(S, row, table, segment):
    """Let a task repeat its instruction when the cut-over of a segment has ended, if that is in progress."""
    wait_s = cut_over_wait_s(S, table, segment)
    return sleep(S, row, wait_s) if wait_s else CONTINUES


@kernel(i8, STATE, i8)
def route(S, row):
    """Jump to the branch of the key's shard, or with an outdated map to the call that its previous shard rejects."""
    task, step = S.task[row], S.step[S.task[row].pc]
    table = step.distribution
    segment = segment_of(S, table, task.key)
    branch = segment_field(S, table, OWNER, segment)
    if S.arena[table + VERSION]:
        if wait_for_cut_over(S, row, table, segment):
            return WAITS
        known = S.arena[shard_column(S, table, KNOWN_VERSION) + task.instance]
        if known < segment_field(S, table, MOVED_IN_VERSION, segment):
            branch = step.c + segment_field(S, table, PREVIOUS_OWNER, segment)
    task.pc = S.branch[step.a + branch].pc
    return CONTINUES


@kernel(i8, STATE, i8, i8)
def needed_replies(S, pc, asked):
    step = S.step[pc]
    return max(min(step.d, asked) if step.d else math.ceil(step.x * asked - 1e-9), 1)


@kernel(void, STATE, i8, i8, i8)
def start_branch(S, row, branch_row, ordinal):
    branch = new_branch(S, row)
    task = S.task[branch]
    task.pc, task.found = S.branch[branch_row].pc, ordinal
    task.visit = derive(task.visit, np.uint64(ordinal))
    wake_task(S, branch)


@kernel(i8, STATE, i8, i8)
def join(S, row, asked):
    task = S.task[row]
    if asked == 0:
        task.found, task.pc = 0, task.pc + 1
        return CONTINUES
    task.state, task.join_open, task.found = IN_JOIN, asked, asked
    task.join_needed = WAIT_FOR_ALL if S.step[task.pc + 1].b else needed_replies(S, task.pc, asked)
    return WAITS


@kernel(i8, STATE, i8)
def scatter(S, row):
    """Start a branch for each shard that has data, or for the shards of the request's key and of further keys."""
    task, step = S.task[row], S.step[S.task[row].pc]
    table, keys = step.distribution, S.step[task.pc + 1].a
    chosen = shard_column(S, table, CHOSEN_IN_ROUND if keys else IS_ACTIVE)
    S.arena[table + ROUND] += 1
    mark = S.arena[table + ROUND] if keys else 1
    key = task.key
    request = derive(S.source[max(task.source, 0)].key, np.uint64(task.index))
    for number in range(keys):
        segment = segment_of(S, table, key)
        if wait_for_cut_over(S, row, table, segment):
            return WAITS
        S.arena[chosen + segment_field(S, table, OWNER, segment)] = mark
        key = derive(request ^ KEY_SALT, np.uint64(number)) | MAX_ORDERED_KEY
    asked = 0
    for shard in range(step.c):
        if S.arena[chosen + shard] == mark:
            start_branch(S, row, step.a + shard, shard)
            asked += 1
    return join(S, row, asked)


@kernel(i8, STATE, i8)
def broadcast(S, row):
    """Start a branch for each instance that the caller knows."""
    task = S.task[row]
    channel = S.channel[S.instance[task.instance].channels + S.edge[S.step[task.pc + 1].a].channel]
    view = S.listing[channel.listing]
    for index in range(view.start, view.start + view.count):
        start_branch(S, row, S.step[task.pc].a, S.member[index])
    return join(S, row, view.count)


@kernel(void, STATE, i8)
def gather(S, row):
    """Fail the task if it has too few replies. Otherwise count its answer, and whether that is incomplete."""
    task, step = S.task[row], S.step[S.task[row].pc]
    needed = needed_replies(S, task.pc - 1, task.found)
    replies = (WAIT_FOR_ALL if step.b else needed) - task.join_needed if task.found else 0
    if replies < needed and not step.optional:
        task.pc = FAILED_PC
        return
    if task.source != NONE:
        S.arena[step.distribution + 2 * task.source] += 1
        S.arena[step.distribution + 2 * task.source + 1] += replies < max(task.found, 1)
    task.pc += 1


@kernel(void, STATE, i8)
def skip_bystander(S, row):
    """End a branch of a second phase unless the two-phase commit has a transaction in the callee of edge `a`."""
    task, coordinator = S.task[row], abs(annex(S).task_context[row])
    store, entry = S.edge[S.step[task.pc].a].service, newest_of_task(S, row)
    while entry > coordinator:
        is_there = log_of(S)[entry].kind == TRANSACTION and store_of(S, entry) == store
        if is_there and coordinator_of(S, entry) == coordinator:
            task.pc += 1
            return
        entry = older_entry(S, entry)
    task.pc = OK_PC


class ShardHooks(hooked.HookedStep):
    """`enter` runs an instruction, and returns whether its task waits."""

    name = "sharding"
    hooks = {"enter": Hook(int, ("S", "row"))}
    found = {"S": "S", "row": "row"}

    def enter(S, row):
        task, step = S.task[row], S.step[S.task[row].pc]
        if step.kept == ROUTE:
            return route(S, row)
        if step.kept == SCATTER:
            return scatter(S, row)
        if step.kept == BROADCAST:
            return broadcast(S, row)
        if step.kept == GATHER:
            gather(S, row)
        elif step.kept == SKIP_BYSTANDER:
            skip_bystander(S, row)
        else:
            table = step.distribution
            is_cutting_over = S.arena[table + PAUSED_UNTIL_NS] * 1e-9 > S.now
            S.arena[shard_column(S, table, KNOWN_VERSION) + task.instance] = S.arena[table + VERSION] - is_cutting_over
            task.pc = step.a
        return CONTINUES


register_hook_plugin(ShardHooks, hooked.STEPS)  # type: ignore[misc]
