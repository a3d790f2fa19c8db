"""Admission control at a server: concurrency limits, the worker queue, priorities, and the release of workers."""

from __future__ import annotations

import numpy as np

from sim.core.compiled.addresses import address_of, invoke
from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.metrics.measure import count_offered, count_outcome
from sim.kernel.resources.memory import weigh
from sim.kernel.resources.processors import (
    append,
    change_speed,
    leave_processor,
    meld,
    settle,
    start_burst,
    unqueue,
)
from sim.kernel.rpc import tied_requests
from sim.kernel.rpc.responses import answer, fall_silent
from sim.kernel.state import codes, traces
from sim.kernel.state.codes import DATA, NONE, OK
from sim.kernel.state.events import schedule, wake
from sim.kernel.state.hooks import ask
from sim.kernel.state.rows import move_in, move_out
from sim.kernel.state.tables import STATE

NO_SLO = float("inf")


@kernel(i8, STATE, i8, i8, i8, i8, f8)
def ask_limit(S, row, number, what, outcome, seconds):
    """What one of the limits of a task's instance says of it; TAKE where it has no such hook."""
    instance = S.instance[S.task[row].instance]
    hook = S.limit[S.service[instance.service].limits + number].hook[what]
    if not hook:
        return codes.TAKE
    return invoke(hook, address_of(S), row, np.uint64(0), instance.cells + instance.limit + number, seconds, outcome)


@kernel(i8, STATE, i8, i8, i8, f8)
def ask_limits(S, row, what, outcome, seconds):
    """What the limits of a task's instance say of it: the first answer other than 0, which is TAKE."""
    instance = S.instance[S.task[row].instance]
    if instance.limit != NONE:
        for number in range(S.service[instance.service].limit_count):
            answer = ask_limit(S, row, number, what, outcome, seconds)
            if answer != codes.TAKE:
                return answer
    return codes.TAKE


# Arrival ------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8)
def admit(S, row):
    host = S.task[row].instance
    settle(S, host)
    S.instance[host].in_system += 1
    move_in(S, row)
    S.task[row].arrived = S.now
    if S.instance[host].slowest:
        change_speed(S, host)
    if S.instance[host].weighed:
        weigh(S, host)


@kernel(f8, STATE, i8)
def rank_of(S, row):
    """A free worker takes the request of highest rank."""
    return np.int64(ask_limits(S, row, codes.RANK, OK, 0.0)).view(np.float64)


@kernel(void, STATE, i8, i8, i8)
def line_up(S, host, row, order):
    """Put a task into its instance's queue by its rank, and among equal ones by `order`."""
    instance, task = S.instance[host], S.task[row]
    task.finish = -rank_of(S, row)
    task.burst_order = order
    instance.queue_head = meld(S, instance.queue_head, row)
    instance.queue_length += 1
    traces.note(S, traces.WAITS, row, 0)


@kernel(void, STATE, i8, inline=True)
def begin(S, row):
    """An instance begins to work on a request."""
    wake(S, row)
    if S.ties:
        tied_requests.call_others_off(S, row)


@kernel(void, STATE, i8)
def take(S, row):
    """A worker takes a request out of the queue; one that was interrupted goes on."""
    task = S.task[row]
    task.holds_worker = 1
    if task.state == codes.INTERRUPTED:
        start_burst(S, row, np.int64(-task.burst_order).view(np.float64))
    else:
        ask_limits(S, row, codes.ON_START, OK, S.now - task.arrived)
        ask(S, S.reports, codes.TAKEN_UP, row, 0)
        begin(S, row)


@kernel(i8, STATE, i8)
def least_important(S, host):
    """The request of lowest rank on an instance's CPU, of equal ones the last that came; -1: there is none."""
    top, found, lowest = S.instance[host].top, NONE, 0.0
    row = top
    while row != NONE:
        task = S.task[row]
        if task.edge != NONE:
            rank = rank_of(S, row)
            if found == NONE or rank < lowest or (rank == lowest and task.arrived >= S.task[found].arrived):
                found, lowest = row, rank
        if task.child != NONE:
            row = task.child
            continue
        while row != top and S.task[row].next == NONE:  # up to the next one that has a younger sibling
            while S.task[S.task[row].previous].child != row:
                row = S.task[row].previous
            row = S.task[row].previous
        row = NONE if row == top else S.task[row].next
    return found


@kernel(void, STATE, i8)
def interrupt(S, host):
    """The first request in the queue takes the worker of the least important one on the CPU, if that is less important
    than itself. The interrupted one waits before all others of its rank."""
    first, row = S.instance[host].queue_head, least_important(S, host)
    if first == NONE or row == NONE or rank_of(S, row) >= -S.task[first].finish:
        return
    settle(S, host)
    left = max(S.task[row].finish - S.instance[host].clock, 0.0)
    if S.instance[host].scheduled:
        left += S.rest[row]
    leave_processor(S, row)
    unqueue(S, host, first)
    take(S, first)
    S.task[row].holds_worker = 0
    S.task[row].state = codes.INTERRUPTED
    line_up(S, host, row, -np.float64(left).view(np.int64))


@kernel(b1, STATE, i8)
def has_room(S, host):
    """Can another request run, or wait for a worker?"""
    instance = S.instance[host]
    if instance.workers == 0 or instance.busy_workers < instance.workers:
        return True
    return instance.queue_bound < 0 or instance.queue_length < instance.queue_bound


@kernel(void, STATE, i8, i8)
def seat(S, host, row):
    """An admitted request runs, or waits for a worker."""
    instance, task = S.instance[host], S.task[row]
    ask(S, S.reports, codes.SEATED, row, 0)
    if instance.workers > 0:
        if instance.busy_workers == instance.workers:
            task.state = codes.QUEUED
            if instance.ranked:
                S.sequence += 1
                line_up(S, host, row, S.sequence)
                if instance.ranked > 1:
                    interrupt(S, host)
            else:
                append(S, host, row)
            return
        instance.busy_workers += 1
        task.holds_worker = 1
    if instance.limit != NONE:
        ask_limits(S, row, codes.ON_START, OK, 0.0)
    begin(S, row)


@kernel(void, STATE, i8, i8)
def turn_away(S, row, outcome):
    """A task ends at its instance, which never took it or has died."""
    traces.note(S, traces.ENDED, row, outcome)
    count_outcome(S, S.task[row].stat, outcome, S.task[row].measured, 0.0, NO_SLO, -1)


@kernel(b1, STATE, i8)
def passes_limits(S, row):
    """Do an instance's limits take a request now? If not, it is answered, or taken later."""
    for number in range(S.service[S.instance[S.task[row].instance].service].limit_count):
        if ask_limit(S, row, number, codes.ON_ARRIVAL, OK, 0.0) == codes.REFUSE:
            for other in range(number):
                ask_limit(S, row, other, codes.ON_DONE, codes.SHED, 0.0)
            turn_away(S, row, codes.SHED)
            answer(S, row, codes.SHED)
            return False
    delay_s = np.int64(ask_limits(S, row, codes.DELAY, OK, 0.0)).view(np.float64)
    if delay_s <= 0.0:
        return True
    admit(S, row)
    S.instance[S.task[row].instance].held_back += 1
    S.task[row].state = codes.HELD_BACK
    traces.note(S, traces.WAITS, row, 0)
    schedule(S, S.now + delay_s, DATA, codes.DELIVER, row, S.task[row].generation)
    return False


@kernel(void, STATE, i8)
def let_in(S, row):
    """A request has waited for as long as a limit wants. Now it is taken, if there is room."""
    host = S.task[row].instance
    settle(S, host)
    S.instance[host].held_back -= 1
    if has_room(S, host):
        seat(S, host, row)
        traces.note(S, traces.GOES_ON, row, 0)
    else:
        leave(S, row, codes.SHED)
        answer(S, row, codes.SHED)


@kernel(void, STATE, i8, inline=True)
def deliver(S, row):
    """A request message reaches its instance; or a limit has held it back for long enough."""
    task = S.task[row]
    host = task.instance
    instance = S.instance[host]
    if task.state == codes.HELD_BACK:
        let_in(S, row)
        return
    count_offered(S, task.stat, task.measured)
    if S.node[instance.node].down:
        turn_away(S, row, codes.LOST)
        fall_silent(S, row)
    elif instance.down or instance.closed:
        turn_away(S, row, codes.REFUSED)
        answer(S, row, codes.REFUSED)
    elif S.ties and tied_requests.is_called_off(S, row):
        turn_away(S, row, codes.CANCELLED)
        answer(S, row, codes.CANCELLED)
    elif instance.limit == NONE or passes_limits(S, row):
        if has_room(S, host):
            admit(S, row)
            seat(S, host, row)
        else:
            ask_limits(S, row, codes.ON_DONE, codes.SHED, 0.0)
            turn_away(S, row, codes.SHED)
            answer(S, row, codes.SHED)
    traces.note(S, traces.ARRIVED, row, 0)


# Departure ----------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8, i8)
def leave(S, row, outcome):
    """A task leaves its settled instance, and is counted."""
    task = S.task[row]
    instance = S.instance[task.instance]
    instance.in_system -= 1
    is_warm_now = False
    if instance.cold_requests and outcome != codes.SHED:
        instance.cold_requests -= 1
        is_warm_now = instance.cold_requests == 0
    if instance.slowest or is_warm_now:
        change_speed(S, task.instance)
    move_out(S, row)
    count_outcome(S, task.stat, outcome, task.measured, S.now - task.arrived, NO_SLO, -1)
    traces.note(S, traces.ENDED, row, outcome)
    if S.instance[task.instance].limit != NONE:
        ask_limits(S, row, codes.ON_DONE, outcome, S.now - task.arrived)


@kernel(i8, STATE, i8)
def choose_next(S, host):
    """The waiting request that a free worker takes, out of its queue; -1: none. A limit may drop some first."""
    instance = S.instance[host]
    while instance.queue_head != NONE:
        following = instance.queue_head
        wanted = ask_limits(S, following, codes.NEXT, OK, S.now - S.task[following].arrived)
        if wanted == codes.TAKE_NEWEST and not instance.ranked:
            following = instance.queue_tail
        unqueue(S, host, following)
        if wanted != codes.DROP_OLDEST:
            return following
        leave(S, following, codes.SHED)
        answer(S, following, codes.SHED)
    return NONE


@kernel(void, STATE, i8, inline=True)
def release_worker(S, host):
    """A worker of a settled instance takes the next request, or idles."""
    following = choose_next(S, host)
    if following == NONE:
        S.instance[host].busy_workers -= 1
    else:
        take(S, following)


@kernel(void, STATE, i8, i8, inline=True)
def depart(S, row, outcome):
    """A handler leaves its instance: counted, its worker freed."""
    task = S.task[row]
    settle(S, task.instance)
    leave(S, row, outcome)
    if task.holds_worker:
        task.holds_worker = 0
        release_worker(S, task.instance)
    ask(S, S.reports, codes.LEFT, row, outcome)
