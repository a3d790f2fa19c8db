"""Two-level CPU sharing: a node divides its cores among instances, and each instance among its CPU bursts.

An instance's *clock* is virtual time: the core-seconds that a continuously running burst would have received. A burst
of work w that starts at clock v ends at clock v + w, whatever the rates in between. A rate change (another burst,
another instance, a speed change, a crash) therefore updates only the instance, never its bursts.

Bursts are kept in a pairing heap ordered by their end clock (Fredman et al. 1986), linked through their task rows. Each
instance's earliest end is kept in an indexed heap, `armed`, and updated in place. The clock restarts at 0 when the
instance becomes idle.
"""

import numpy as np

from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.state import path_codes
from sim.kernel.state.calendar import add_to_calendar, remove_from_calendar
from sim.kernel.state.codes import CPU_WAIT, NONE, ON_CPU, THREADS
from sim.kernel.state.events import earliest_child, is_earlier, next_event_order
from sim.kernel.state.hooks import distribution_data
from sim.kernel.state.lists import doubly_linked_list
from sim.kernel.state.tables import STATE
from sim.kernel.state.traces import GOES_ON, WAITS, trace_event

TOLERANCE = 1e-12
"""Relative tolerance when a node's CPU demand is compared with its cores, to allow for rounding in sums of fractional
CPU limits."""
PREEMPTION_SLACK_S = 1e-9
"""Tolerance in seconds: a CPU burst that would end this soon after its CPU quota or time slice expires is not
interrupted."""
GOLDEN_STEP = 0.6180339887498949
add_last, remove = doubly_linked_list("queue_head", "queue_tail", "next", "previous")
add_to_loop, remove_from_loop = doubly_linked_list("loop_head", "loop_tail", "next", "previous")

# Pairing heap of an instance's bursts -------------------------------------------------------------------------------


@kernel(b1, STATE, i8, i8)
def burst_ends_before(S, a, b):
    """Return whether burst `a` ends before burst `b`. Ties end in the order in which they started."""
    x, y = S.task[a], S.task[b]
    return x.finish < y.finish or (x.finish == y.finish and x.burst_order < y.burst_order)


@kernel(i8, STATE, i8, i8, inline=True)
def meld_pairing_heaps(S, a, b):
    """Merge two pairing heaps and return the new root. Either may be -1 (empty)."""
    if a == NONE:
        return b
    if b == NONE:
        return a
    if burst_ends_before(S, b, a):
        a, b = b, a
    root, under = S.task[a], S.task[b]
    under.next = root.child
    if root.child != NONE:
        S.task[root.child].previous = b
    under.previous = a
    root.child = b
    root.next = NONE
    root.previous = NONE
    return a


@kernel(i8, STATE, i8)
def merge_heap_siblings(S, first):
    """Merge a list of siblings into one heap: pair them from left to right, then merge the pairs from right to left."""
    pairs = NONE
    while first != NONE:
        a = first
        b = S.task[a].next
        first = NONE
        if b != NONE:
            first = S.task[b].next
            S.task[b].next = NONE
        S.task[a].next = NONE
        pair = meld_pairing_heaps(S, a, b)
        S.task[pair].next = pairs
        pairs = pair
    root = NONE
    while pairs != NONE:
        rest = S.task[pairs].next
        S.task[pairs].next = NONE
        root = meld_pairing_heaps(S, root, pairs)
        pairs = rest
    return root


@kernel(i8, STATE, i8, i8, inline=True)
def remove_from_heap(S, top, row):
    """Remove burst `row` from the heap with root `top`, and return the new root."""
    task = S.task[row]
    rest = NONE if task.child == NONE else merge_heap_siblings(S, task.child)
    task.child = NONE
    if row == top:
        top = rest
    else:
        if S.task[task.previous].child == row:
            S.task[task.previous].child = task.next
        else:
            S.task[task.previous].next = task.next
        if task.next != NONE:
            S.task[task.next].previous = task.previous
        top = meld_pairing_heaps(S, top, rest)
    task.next = NONE
    task.previous = NONE
    return top


# Indexed heap of the instances' next ends ---------------------------------------------------------------------------


@kernel(void, STATE, i8, i8, i8, i8)
def set_heap_entry(S, position, bits, order, instance):
    entry = S.armed[position]
    entry.bits = bits
    entry.order = order
    entry.instance = instance
    S.position[instance] = position


@kernel(void, STATE, i8, i8, i8, i8, inline=True)
def sift_heap_entry(S, hole, bits, order, instance):
    """Insert an entry at a hole in the heap of scheduled CPU and timer events (`armed`): move the hole down along the
    earliest children, then sift up."""
    armed = S.armed
    while 4 * hole + 1 < S.armed_length:
        below = earliest_child(armed, 4 * hole + 1, S.armed_length)
        entry = armed[below]
        set_heap_entry(S, hole, entry.bits, entry.order, entry.instance)
        hole = below
    while hole > 0:
        parent = (hole - 1) >> 2
        above = armed[parent]
        if is_earlier(above.bits, above.order, bits, order):
            break
        set_heap_entry(S, hole, above.bits, above.order, above.instance)
        hole = parent
    set_heap_entry(S, hole, bits, order, instance)


@kernel(void, STATE, i8, inline=True)
def unschedule_burst_end(S, instance):
    position = S.position[instance]
    if position == NONE:
        return
    S.position[instance] = NONE
    if position < NONE:
        remove_from_calendar(S, -1 - position)
        return
    S.armed_length -= 1
    last = S.armed[S.armed_length]
    if position < S.armed_length:
        sift_heap_entry(S, position, last.bits, last.order, last.instance)


@kernel(b1, STATE, i8, f8, i8)
def _reschedule_in_calendar(S, row, time, order):
    """Cancel an instance's next CPU event, and return whether the calendar takes the new one."""
    unschedule_burst_end(S, row)
    if 0.0 <= time - S.now < S.calendar.horizon:
        S.position[row] = -1 - add_to_calendar(S, time, order, -1 - row, 0)
    return S.position[row] != NONE


@kernel(f8, STATE, i8, f8)
def apply_cpu_quota(S, row, end):
    """Charge an instance's CPU use against its quota, and return the time of its next CPU event.

    That is the end of its next burst (`end`; inf for none), or an earlier time at which the quota runs out or is
    refilled.
    """
    scheduler, share = S.scheduler[row], S.instance[row].share
    if scheduler.quota == 0.0:
        return end
    if S.now >= scheduler.period_end:
        scheduler.period_end += scheduler.period * (np.floor((S.now - scheduler.period_end) / scheduler.period) + 1.0)
        scheduler.used, scheduler.charged = 0.0, scheduler.period_end - scheduler.period
    scheduler.used += scheduler.share * (S.now - scheduler.charged)
    scheduler.charged, scheduler.share, scheduler.is_due = S.now, share, 1
    if scheduler.throttled:
        return scheduler.free_at
    if share > 0.0:
        used_up, scheduler.free_at = S.now + max(scheduler.quota - scheduler.used, 0.0) / share, scheduler.period_end
        if used_up + PREEMPTION_SLACK_S >= scheduler.free_at:
            used_up, scheduler.free_at = (
                scheduler.period_end + scheduler.quota / share,
                scheduler.period_end + scheduler.period,
            )
        if used_up + PREEMPTION_SLACK_S < min(scheduler.free_at, end):
            return used_up
    scheduler.is_due = 0
    return end


@kernel(void, STATE, i8, inline=True)
def schedule_burst_end(S, row):
    """Schedule the event for the end of an instance's next CPU burst, at its current share of the cores."""
    instance, time = S.instance[row], np.inf
    if instance.top != NONE and instance.rate > 0.0:
        left = S.task[instance.top].finish - instance.clock
        time = S.now + max(left, 0.0) / instance.rate
    if instance.scheduled:
        time = apply_cpu_quota(S, row, time)
    if time == np.inf:
        unschedule_burst_end(S, row)
        return
    order = next_event_order(S, 0, 0)
    if S.calendar.horizon > 0.0 and _reschedule_in_calendar(S, row, time, order):
        return
    hole = S.position[row]
    if hole == NONE:
        hole = S.armed_length
        S.armed_length += 1
    sift_heap_entry(S, hole, np.float64(time).view(np.int64), order, row)


# Shares -------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8, inline=True)
def update_accounting(S, row):
    """Bring an instance's virtual clock and time integrals up to the current time. The instance is then *settled*."""
    instance = S.instance[row]
    elapsed = S.now - instance.settled
    if elapsed > 0.0:
        instance.settled = S.now
        instance.in_system_area += instance.in_system * elapsed
        instance.queue_area += (instance.queue_length + instance.held_back) * elapsed
        instance.busy_area += instance.share * elapsed
        instance.core_wait_area += (instance.running + instance.waiting_bursts - instance.share) * elapsed
        instance.clock += instance.rate * elapsed


@kernel(f8, STATE, i8)
def core_demand(S, row):
    """Return the number of cores that an instance requests."""
    instance = S.instance[row]
    return min(instance.cores, 1.0 * instance.running)


@kernel(void, STATE, i8, f8, inline=True)
def grant_cores(S, row, share):
    """Set an instance's share of its node's cores, and reschedule the end of its next CPU burst. Its CPU accounting
    must be up to date."""
    instance = S.instance[row]
    instance.share = share
    if instance.running > 0:
        instance.rate = share / instance.running * instance.speed
    else:
        instance.rate = 0.0
        instance.clock = 0.0
    schedule_burst_end(S, row)


@kernel(f8, STATE, i8, inline=True)
def max_min_fair_level(S, node_row):
    """Return the max-min fair level: each instance gets the smaller of its demand and the level times its weight.

    Starts from equal shares, and redistributes unused capacity until no further instance is satisfied.
    """
    node = S.node[node_row]
    level, satisfied = 0.0, NONE
    while True:
        left, unmet_weight, met = node.cores, 0.0, 0
        row = node.first_instance
        while row != NONE:
            wanted, weight = core_demand(S, row), S.instance[row].weight
            if wanted > level * weight:
                unmet_weight += weight
            elif wanted > 0.0:
                met += 1
                left -= wanted
            row = S.instance[row].node_next
        if unmet_weight == 0.0 or met == satisfied:
            return level
        satisfied = met
        level = left / unmet_weight


@kernel(void, STATE, i8, i8)
def redistribute_cores(S, node_row, changed):
    """Recompute the core shares of a node's instances. `changed` (or -1) is rescheduled even if its share is the
    same."""
    node = S.node[node_row]
    level = max_min_fair_level(S, node_row) if node.tight else node.cores
    row = node.first_instance
    while row != NONE:
        update_accounting(S, row)
        share = min(core_demand(S, row), level * S.instance[row].weight if node.tight else level)
        if row == changed or share != S.instance[row].share:
            grant_cores(S, row, share)
        row = S.instance[row].node_next


@kernel(void, STATE, i8, f8, inline=True)
def update_core_demand(S, row, before_):
    """Update a node's core shares after an instance's demand may have changed from `before_` cores. The instance's CPU
    accounting must be up to date."""
    instance = S.instance[row]
    node = S.node[instance.node]
    after = core_demand(S, row)
    node.demand += after - before_
    tight = 1 if node.demand > node.cores * (1.0 + TOLERANCE) else 0
    if tight or node.tight:
        node.tight = tight
        redistribute_cores(S, instance.node, row)
    else:
        grant_cores(S, row, after)


@kernel(void, STATE, i8, i8, inline=True)
def adjust_running_bursts(S, row, by):
    """Add `by` to an instance's count of running CPU bursts. Its CPU accounting and the root of its burst heap (`top`)
    must be up to date."""
    before_ = core_demand(S, row)
    S.instance[row].running += by
    update_core_demand(S, row, before_)


@kernel(void, STATE, i8)
def update_speed(S, row):
    """Recompute an instance's speed from its node's speed, its own speed and its load-dependent slowdown."""
    update_accounting(S, row)
    instance = S.instance[row]
    own_speed = min(instance.own_speed, instance.cold_speed) if instance.cold_requests else instance.own_speed
    instance.speed = S.node[instance.node].speed * own_speed * instance.pace
    if instance.slowest:
        instance.speed /= distribution_data(S)[instance.slowdown + min(instance.in_system, instance.slowest)]
    grant_cores(S, row, instance.share)


# An instance's queue holds requests that wait for a worker, or bursts that wait for the CPU. An instance with both
# `workers` and `burst_slots` keeps the bursts in a separate list. A thread that waits for the CPU counts as busy.


@kernel(void, STATE, i8, i8, inline=True)
def enqueue_task(S, row, task_row):
    """Append a task to an instance's queue. The instance's CPU accounting must be up to date (settled)."""
    if S.task[task_row].state == CPU_WAIT and S.instance[row].workers > 0:
        add_to_loop(S.instance[row], S.task, task_row)
        S.instance[row].held_back += S.instance[row].model != THREADS
    else:
        add_last(S.instance[row], S.task, task_row)
        S.instance[row].queue_length += 1
    trace_event(S, WAITS, task_row, 0)


@kernel(void, STATE, i8, i8)
def dequeue_task(S, row, task_row):
    """Remove a task from any position in an instance's queue. The instance's CPU accounting must be up to date."""
    instance = S.instance[row]
    trace_event(S, GOES_ON, task_row, 0)
    instance.waiting_bursts -= S.task[task_row].state == CPU_WAIT
    if S.task[task_row].state == CPU_WAIT and instance.workers > 0:
        instance.held_back -= instance.model != THREADS
        remove_from_loop(instance, S.task, task_row)
        return
    instance.queue_length -= 1
    if instance.ranked and S.task[task_row].state != CPU_WAIT:
        instance.queue_head = remove_from_heap(S, instance.queue_head, task_row)
    else:
        remove(instance, S.task, task_row)


# Bursts -------------------------------------------------------------------------------------------------------------


@kernel(f8, STATE, i8, inline=True)
def time_slice(S, row):
    """Return the seconds for which a CPU burst may run before it is preempted; 0 means that it is never preempted.

    With a timer tick, the slice ends at the first tick after it has expired. The waits for that tick are spread evenly
    (a Weyl sequence), so that bursts of exactly one tick do not resonate with it. A burst that leaves another core free
    is then not preempted at all, which saves the events of most bursts that nobody waits for.
    """
    scheduler, instance = S.scheduler[row], S.instance[row]
    if scheduler.tick == 0.0:
        return scheduler.slice
    if instance.running + 1 < instance.burst_slots:
        return 0.0
    scheduler.tick_phase += GOLDEN_STEP
    scheduler.tick_phase -= np.floor(scheduler.tick_phase)
    return scheduler.slice + scheduler.tick_phase * scheduler.tick


@kernel(void, STATE, i8, inline=True)
def add_running_burst(S, row):
    """Add a CPU burst to the set that is running on its instance. On entry, `task.finish` holds the burst's amount of
    work."""
    task = S.task[row]
    instance = S.instance[task.instance]
    update_accounting(S, task.instance)
    task.state = ON_CPU
    if instance.scheduled:
        piece, S.rest[row] = time_slice(S, task.instance) * instance.speed, 0.0
        if piece > 0.0 and task.finish > piece + PREEMPTION_SLACK_S:
            task.finish, S.rest[row] = piece, task.finish - piece
    task.finish += instance.clock
    S.sequence += 1
    task.burst_order = S.sequence
    instance.top = meld_pairing_heaps(S, instance.top, row)
    adjust_running_bursts(S, task.instance, 1)


@kernel(void, STATE, i8, f8)
def start_burst(S, row, work):
    """Start a CPU burst of `work` core-seconds for a task, or queue it if its instance already runs as many bursts as
    it may."""
    task = S.task[row]
    task.finish = work
    trace_event(S, path_codes.BURST_BEGINS, row, 0)
    instance = S.instance[task.instance]
    if instance.burst_slots > 0 and instance.running >= instance.burst_slots:
        update_accounting(S, task.instance)
        task.state = CPU_WAIT
        instance.waiting_bursts += 1
        enqueue_task(S, task.instance, row)
    else:
        add_running_burst(S, row)


@kernel(void, STATE, i8, inline=True)
def remove_running_burst(S, row):
    """Take a burst off the CPU, finished or not, and start the next waiting burst."""
    task = S.task[row]
    host = task.instance
    instance = S.instance[host]
    update_accounting(S, host)
    instance.top = remove_from_heap(S, instance.top, row)
    adjust_running_bursts(S, host, -1)
    if instance.running < instance.burst_slots:
        following = instance.loop_head if instance.workers > 0 else instance.queue_head
        if following != NONE:
            dequeue_task(S, host, following)
            add_running_burst(S, following)


@kernel(i8, STATE, i8)
def finish_burst(S, row):
    """Finish the instance's burst that ends now, and return its task row."""
    instance = S.instance[row]
    update_accounting(S, row)
    done = instance.top
    instance.clock = S.task[done].finish
    remove_running_burst(S, done)
    return done
