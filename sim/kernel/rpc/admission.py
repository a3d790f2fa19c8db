"""Admission control at a server: concurrency limits, the worker queue, priorities, and the release of workers."""

import numpy as np

from sim.core.compiled.addresses import address_of, call_by_address
from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.metrics.flows import count_wait
from sim.kernel.metrics.measure import count_offered_request, count_outcome
from sim.kernel.resources.memory import check_memory_limits
from sim.kernel.resources.processors import (
    dequeue_task,
    enqueue_task,
    meld_pairing_heaps,
    remove_running_burst,
    start_burst,
    update_accounting,
    update_speed,
)
from sim.kernel.rpc import resends, tied_requests
from sim.kernel.rpc.responses import drop_response, send_response
from sim.kernel.rpc.size_limits import refuses_message
from sim.kernel.state import client_tables, codes, link_tables, traces
from sim.kernel.state.codes import DATA, NONE, OK
from sim.kernel.state.events import schedule, wake_task
from sim.kernel.state.hooks import call_compiled_unit
from sim.kernel.state.rows import attach_to_instance, detach_from_instance
from sim.kernel.state.tables import STATE, annex

NO_SLO = float("inf")
_ERROR_SALT = np.uint64(0x4552524F52)
"""Derives the draw of the fault `errors` from the random key of an attempt."""


@kernel(i8, STATE, i8, i8, i8, i8, f8)
def call_limit_hook(S, row, number, hook_index, outcome, seconds):
    """Call one hook of one admission limit on the instance that handles a request, and return its result, or TAKE
    (admit) if the limit lacks that hook."""
    instance = S.instance[S.task[row].instance]
    hook = S.limit[S.service[instance.service].limits + number].hook[hook_index]
    if not hook:
        return codes.TAKE
    return call_by_address(
        hook, address_of(S), row, np.uint64(0), instance.cells + instance.limit + number, seconds, outcome
    )


@kernel(i8, STATE, i8, i8, i8, f8, inline=True)
def call_limit_hooks(S, row, hook_index, outcome, seconds):
    """Call a hook of each admission limit on the instance that handles a request, and return the first result other
    than TAKE (0, admit)."""
    instance = S.instance[S.task[row].instance]
    if instance.limit != NONE:
        for number in range(S.service[instance.service].limit_count):
            answer = call_limit_hook(S, row, number, hook_index, outcome, seconds)
            if answer != codes.TAKE:
                return answer
    return codes.TAKE


# Arrival ------------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8, inline=True)
def admit_request(S, row):
    host = S.task[row].instance
    update_accounting(S, host)
    S.instance[host].in_system += 1
    attach_to_instance(S, row)
    S.task[row].arrived = S.now
    if S.instance[host].slowest:
        update_speed(S, host)
    if S.instance[host].weighed:
        check_memory_limits(S, host)


@kernel(f8, STATE, i8)
def request_rank(S, row):
    """Return a request's rank, its priority in the server's queue. A free worker takes the request with the highest
    rank."""
    return np.int64(call_limit_hooks(S, row, codes.RANK, OK, 0.0)).view(np.float64)


@kernel(void, STATE, i8, i8, i8)
def enqueue_by_rank(S, host, row, order):
    """Insert a task into its instance's queue by rank, breaking ties by `order`."""
    instance, task = S.instance[host], S.task[row]
    task.finish = -request_rank(S, row)
    task.burst_order = order
    instance.queue_head = meld_pairing_heaps(S, instance.queue_head, row)
    instance.queue_length += 1
    traces.trace_event(S, traces.WAITS, row, 0)


@kernel(void, STATE, i8, inline=True)
def start_handler(S, row):
    """Start running a request's handler. If copies of the request were sent to other servers (tied requests), cancel
    them."""
    wake_task(S, row)
    if S.ties:
        tied_requests.cancel_tied_copies(S, row)


@kernel(void, STATE, i8, inline=True)
def assign_worker(S, row):
    """Assign a worker to a request that has left the queue. A request that was preempted resumes its CPU work."""
    task = S.task[row]
    task.holds_worker = 1
    if task.state == codes.INTERRUPTED:
        start_burst(S, row, np.int64(-task.burst_order).view(np.float64))
    else:
        if task.measured:
            count_wait(S, task.edge, S.now - task.arrived)
        call_limit_hooks(S, row, codes.ON_START, OK, S.now - task.arrived)
        call_compiled_unit(S, S.reports, codes.DEQUEUED, row, 0)
        start_handler(S, row)


@kernel(i8, STATE, i8)
def lowest_ranked_running(S, host):
    """Return the lowest-ranked request on an instance's CPU (the latest arrival among equals), or -1 if none."""
    top, found, lowest = S.instance[host].top, NONE, 0.0
    row = top
    while row != NONE:
        task = S.task[row]
        if task.edge != NONE:
            rank = request_rank(S, row)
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
def preempt_lower_ranked_request(S, host):
    """Let the first queued request take the worker of the lowest-ranked running request, if it outranks it.

    The preempted request is queued ahead of all others of its rank.
    """
    first, row = S.instance[host].queue_head, lowest_ranked_running(S, host)
    if first == NONE or row == NONE or request_rank(S, row) >= -S.task[first].finish:
        return
    update_accounting(S, host)
    left = max(S.task[row].finish - S.instance[host].clock, 0.0)
    if S.instance[host].scheduled:
        left += S.rest[row]
    remove_running_burst(S, row)
    dequeue_task(S, host, first)
    assign_worker(S, first)
    S.task[row].holds_worker = 0
    S.task[row].state = codes.INTERRUPTED
    enqueue_by_rank(S, host, row, -np.float64(left).view(np.int64))


@kernel(b1, STATE, i8)
def has_capacity(S, host):
    """Return whether an instance has a free worker or room in its queue."""
    instance = S.instance[host]
    if instance.workers == 0 or instance.busy_workers < instance.workers:
        return True
    return instance.queue_bound < 0 or instance.queue_length < instance.queue_bound


@kernel(void, STATE, i8, i8, inline=True)
def run_or_enqueue(S, host, row):
    """Start an admitted request, or queue it until a worker is free."""
    instance, task = S.instance[host], S.task[row]
    call_compiled_unit(S, S.reports, codes.ADMITTED, row, 0)
    if instance.workers > 0:
        if instance.busy_workers == instance.workers:
            task.state = codes.QUEUED
            if instance.ranked:
                S.sequence += 1
                enqueue_by_rank(S, host, row, S.sequence)
                if instance.ranked > 1:
                    preempt_lower_ranked_request(S, host)
            else:
                enqueue_task(S, host, row)
            return
        instance.busy_workers += 1
        task.holds_worker = 1
    if instance.limit != NONE:
        call_limit_hooks(S, row, codes.ON_START, OK, 0.0)
    start_handler(S, row)


@kernel(void, STATE, i8, i8)
def count_unserved_request(S, row, outcome):
    """Count a request that its instance rejected, or lost in a crash."""
    traces.trace_event(S, traces.ENDED, row, outcome)
    count_outcome(S, S.task[row].stat, outcome, S.task[row].measured, 0.0, NO_SLO, -1)


@kernel(b1, STATE, i8)
def passes_limits(S, row):
    """Return whether an instance's limits admit a request now. If not, the request has been shed or delayed."""
    for number in range(S.service[S.instance[S.task[row].instance].service].limit_count):
        if call_limit_hook(S, row, number, codes.ON_ARRIVAL, OK, 0.0) == codes.REFUSE:
            if S.task[row].call != NONE:
                S.call[S.task[row].call].retry_after = call_limit_hook(S, row, number, codes.RETRY_AFTER, OK, 0.0)
            for other in range(number):
                call_limit_hook(S, row, other, codes.ON_DONE, codes.SHED, 0.0)
            count_unserved_request(S, row, codes.SHED)
            send_response(S, row, codes.SHED)
            return False
    delay_s = np.int64(call_limit_hooks(S, row, codes.DELAY, OK, 0.0)).view(np.float64)
    if delay_s <= 0.0:
        return True
    admit_request(S, row)
    S.instance[S.task[row].instance].held_back += 1
    S.task[row].state = codes.HELD_BACK
    traces.trace_event(S, traces.WAITS, row, 0)
    schedule(S, S.now + delay_s, DATA, codes.DELIVER, row, S.task[row].generation)
    return False


@kernel(void, STATE, i8)
def admit_delayed(S, row):
    """Admit a request after an admission limit, such as a rate limiter, has delayed it, or shed it if the instance has
    no capacity."""
    host = S.task[row].instance
    update_accounting(S, host)
    S.instance[host].held_back -= 1
    if has_capacity(S, host):
        run_or_enqueue(S, host, row)
        traces.trace_event(S, traces.GOES_ON, row, 0)
    else:
        remove_from_instance(S, row, codes.SHED)
        send_response(S, row, codes.SHED)


@kernel(b1, STATE, i8)
def _has_no_connection_slot(S, row):
    """Return whether a request would open a long-lived connection beyond its server's limit."""
    if annex(S).slots[S.task[row].instance].limit == 0:
        return False
    return call_by_address(S.clients_unit, address_of(S), row, np.uint64(0), 0, 0.0, client_tables.ARRIVED) != 0


@kernel(b1, STATE, i8, inline=True)
def _fails_on_arrival(S, row):
    """Return whether a request is too large for its server, or meets the fault `errors`."""
    task = S.task[row]
    if S.edge[task.edge].max_request_bytes > 0.0 and refuses_message(S, row, codes.REQUEST_TOO_LARGE):
        return True
    error_share = S.instance[task.instance].error_share
    return error_share != 0.0 and uniform(derive(task.fresh, _ERROR_SALT), 0) < error_share


@kernel(void, STATE, i8)
def _lose_at_dead_host(S, row):
    """Handle a request that arrives at a dead host. It counts as lost once, however often it is sent again."""
    if not resends.has_met_dead_host(S, row):
        count_offered_request(S, S.task[row].stat, S.task[row].measured)
        count_unserved_request(S, row, codes.LOST)
        traces.trace_event(S, traces.ARRIVED, row, 0)
    resends.start_resend_timer(S, row)
    drop_response(S, row)


@kernel(b1, STATE, i8, inline=True)
def _waits_for_upload(S, row):
    """Return whether the proxy that forwards a request has not received all of it yet."""
    if S.links_unit == 0 or not annex(S).edge_messages[S.task[row].edge].is_forwarded:
        return False
    return call_by_address(S.links_unit, address_of(S), row, np.uint64(0), 0, 0.0, link_tables.HOLD_REQUEST) != 0


@kernel(void, STATE, i8, inline=True)
def deliver_request(S, row):
    """Handle a request that arrives at its instance, whose delay by a limit is over, or that is to be sent again."""
    task = S.task[row]
    host = task.instance
    instance = S.instance[host]
    if task.state == codes.HELD_BACK:
        admit_delayed(S, row)
        return
    if task.state == codes.SILENT and resends.has_met_dead_host(S, row):
        resends.resend_request(S, row)
        return
    if S.node[instance.node].down:
        _lose_at_dead_host(S, row)
        return
    if not instance.down and _waits_for_upload(S, row):
        return
    count_offered_request(S, task.stat, task.measured)
    if instance.down or instance.closed or (S.clients_unit and _has_no_connection_slot(S, row)):
        count_unserved_request(S, row, codes.REFUSED)
        send_response(S, row, codes.REFUSED)
    elif S.ties and tied_requests.has_started_elsewhere(S, row):
        count_unserved_request(S, row, codes.CANCELLED)
        send_response(S, row, codes.CANCELLED)
    elif _fails_on_arrival(S, row):
        count_unserved_request(S, row, codes.ERROR)
        send_response(S, row, codes.ERROR)
    elif S.edge[task.edge].in_transaction:
        admit_request(S, row)
        call_compiled_unit(S, S.reports, codes.ADMITTED, row, 0)
        start_handler(S, row)
    elif instance.limit == NONE or passes_limits(S, row):
        if has_capacity(S, host):
            admit_request(S, row)
            run_or_enqueue(S, host, row)
        else:
            call_limit_hooks(S, row, codes.ON_DONE, codes.SHED, 0.0)
            count_unserved_request(S, row, codes.SHED)
            send_response(S, row, codes.SHED)
    traces.trace_event(S, traces.ARRIVED, row, 0)


# Departure ----------------------------------------------------------------------------------------------------------


@kernel(void, STATE, i8, i8)
def remove_from_instance(S, row, outcome):
    """Remove a task from its instance and count its outcome. The instance's CPU accounting must be up to date."""
    task = S.task[row]
    instance = S.instance[task.instance]
    instance.in_system -= 1
    is_warm_now = False
    if instance.cold_requests and outcome != codes.SHED:
        instance.cold_requests -= 1
        is_warm_now = instance.cold_requests == 0
    if instance.slowest or is_warm_now:
        update_speed(S, task.instance)
    detach_from_instance(S, row)
    count_outcome(S, task.stat, outcome, task.measured, S.now - task.arrived, NO_SLO, -1)
    traces.trace_event(S, traces.ENDED, row, outcome)
    if S.instance[task.instance].limit != NONE:
        call_limit_hooks(S, row, codes.ON_DONE, outcome, S.now - task.arrived)


@kernel(i8, STATE, i8, inline=True)
def dequeue_next_request(S, host):
    """Dequeue and return the next request for a free worker, or -1 if none. A limit may drop some requests first."""
    instance = S.instance[host]
    while instance.queue_head != NONE:
        following = instance.queue_head
        wanted = call_limit_hooks(S, following, codes.NEXT, OK, S.now - S.task[following].arrived)
        if wanted == codes.TAKE_NEWEST and not instance.ranked:
            following = instance.queue_tail
        dequeue_task(S, host, following)
        if wanted != codes.DROP_OLDEST:
            return following
        remove_from_instance(S, following, codes.SHED)
        send_response(S, following, codes.SHED)
    return NONE


@kernel(void, STATE, i8, inline=True)
def release_worker(S, host):
    """Give a worker that has become free the next queued request, or mark it idle. The instance's CPU accounting must
    be up to date."""
    following = dequeue_next_request(S, host)
    if following == NONE:
        S.instance[host].busy_workers -= 1
    else:
        assign_worker(S, following)


@kernel(void, STATE, i8, i8, inline=True)
def finish_handler(S, row, outcome):
    """Remove a handler from its instance, count its outcome and release its worker."""
    task = S.task[row]
    update_accounting(S, task.instance)
    remove_from_instance(S, row, outcome)
    if task.holds_worker:
        task.holds_worker = 0
        release_worker(S, task.instance)
    call_compiled_unit(S, S.reports, codes.LEFT, row, outcome)
