"""The client side of RPC: start calls and send their attempts. `sim.kernel.rpc.call_completion` ends them.

A call row exists from the start of a call to its outcome. A task row represents one attempt, from sending until all
work that it caused has ended. While the caller waits, `task.call` and the call's attempt list link the two; an
abandoned attempt has no call.
"""

import numpy as np

from sim.core.compiled.addresses import address_of, call_by_address
from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import f8, i8, kernel, u8, void
from sim.core.compiled.keys import MIRROR, step_key
from sim.kernel.metrics.measure import count_offered_request
from sim.kernel.resources.timeouts import apply_clock_drift, start_deadline_timer, start_timer, timeout_list_for_attempt
from sim.kernel.rpc import caches, filters, functions, read_timeouts, same_server, shards, tied_requests
from sim.kernel.rpc.call_completion import end_attempt, finish_call
from sim.kernel.rpc.channels import ZERO, pick_ready_server, pick_server, reset_channel
from sim.kernel.rpc.client_queues import (
    cold_start_wait,
    count_attempt_sent,
    leave_client_queue,
    schedule_attempt,
    wait_in_client_queue,
)
from sim.kernel.rpc.latency import attempt_latency
from sim.kernel.state import client_tables, codes, path_codes, payloads, traces
from sim.kernel.state.codes import DATA, NONE, OK
from sim.kernel.state.events import schedule
from sim.kernel.state.hooks import call_compiled_unit
from sim.kernel.state.observations import COMMIT_SENT, observe
from sim.kernel.state.rows import count_retry, new_call, new_task
from sim.kernel.state.tables import STATE, annex
from sim.kernel.state.tracing import trace_if

NEVER = np.inf


@kernel(void, STATE, i8)
def deliver_in_process(S, row):
    """Deliver an attempt inside its client's process, to a local handler or to a broker's client library."""
    task = S.task[row]
    task.connection = NONE
    if S.edge[task.edge].route == codes.IN_PROCESS:
        schedule(S, S.now, DATA, codes.DELIVER, row, task.generation)
    else:
        call_compiled_unit(S, S.queues, codes.PUBLISH, row, 0)
        S.sequence += 1  # reserve a sequence number for the timer


@kernel(f8, STATE, i8)
def _propagated_deadline(S, call_row):
    """Return the deadline that a call passes on: the earlier of its own and the one inherited from its caller."""
    call = S.call[call_row]
    own = call.started + apply_clock_drift(S, call.client, S.edge[call.edge].deadline)
    return own if call.task == NONE else min(own, S.task[call.task].due)


@kernel(void, STATE, i8, i8, u8, inline=True)
def send_attempt(S, call_row, endpoint, attempt_key):
    """Send an attempt to an endpoint."""
    call = S.call[call_row]
    edge = S.edge[call.edge]
    if call.waits_at:
        same_server.end_assignment(S, call_row)
    row = new_task(S)
    call.endpoint = endpoint
    if call.first_attempt == NONE:
        call.first_attempt = row
    else:
        last = call.first_attempt
        while S.task[last].sibling_next != NONE:
            last = S.task[last].sibling_next
        S.task[last].sibling_next = row
    task = S.task[row]
    task.sibling_next = NONE
    if S.ties:
        task.tied = tied_requests.UNNOTIFIED
    task.sent = S.now
    task.state = codes.FLYING
    task.call = call_row
    task.carries = call.message
    if S.has_payloads:
        payloads.pass_arguments(annex(S).call_payload[call_row], annex(S).task_payload[row])
    task.edge = call.edge
    service = S.service[edge.service]
    task.picked = endpoint
    task.instance = service.first_instance + endpoint
    task.client_instance = call.client
    task.stat = S.instance[task.instance].stats + edge.endpoint
    task.pc = edge.entry if endpoint < service.first_new else annex(S).handler_entry[task.stat]
    task.depth = call.depth
    task.measured = call.measured
    task.source = call.source
    task.index = call.index
    task.key = call.key
    task.due = _propagated_deadline(S, call_row) if S.deadlines and edge.total_timeout else call.due
    task.visit = ZERO
    task.fresh = attempt_key
    task.kept = derive(call.kept, ZERO)
    if S.carries_versions and edge.about != NONE and not edge.asks:  # it takes a response to a shared cache
        S.task_versions[row].response = S.task_versions[call.task].received
    if service.is_cache:
        caches.prefetch_bucket(S, row, service.cache + endpoint)
    if S.effects_unit:
        annex(S).task_context[row] = 0 if call.task == NONE else annex(S).task_context[call.task]
        if annex(S).task_context[row] < 0:
            observe(S, COMMIT_SENT, row, -annex(S).task_context[row])
    trace_if(S, call.path, traces.SENT, row, call_row)
    S.channel[call.channel].active += 1
    if edge.client_queue != NONE:
        count_attempt_sent(S, call_row)
    hook = S.policy[S.channel[call.channel].policy].on_send
    if hook:
        call_by_address(hook, address_of(S), call.channel, ZERO, endpoint, 0.0, NONE)
    if edge.hooks & filters.FOLLOWS:
        filters.notify_send(S, row, NONE)
    if edge.hooks & filters.AVOIDS:
        filters.mark_server_tried(S, call_row, endpoint)
    if S.read_timeouts:
        read_timeouts.reset_progress(S, row)
    if edge.route != codes.BY_NETWORK:
        deliver_in_process(S, row)
    elif S.transport_unit:
        call_compiled_unit(S, S.transport_unit, codes.SEND_REQUEST, row, OK)
        S.sequence += 1  # for the timer: the transport may have created no event, or several
    else:
        schedule(S, S.now + attempt_latency(S, row, 0), DATA, codes.DELIVER, row, task.generation)
    if S.read_timeouts and edge.read_timeout:
        read_timeouts.start_read_timer(S, row)
    elif edge.timer != NONE:
        task.deadline = S.now + apply_clock_drift(S, task.client_instance, edge.timeout)
        if task.deadline <= call.due:
            start_timer(S, timeout_list_for_attempt(S, call.edge, row), row)
    if S.deadlines and task.timed == codes.UNTIMED and call.due < NEVER:
        start_deadline_timer(S, row)
    call_compiled_unit(S, S.reports, codes.SENT, row, 0)


@kernel(i8, STATE, i8, u8, inline=True)
def choose_server(S, call_row, attempt_key):
    """Return the server for a call's next attempt, or -1 if there is none.

    In order of precedence, this is the control plane's choice, the server to which a retry returns, the server of an
    open connection, or the balancer's pick.
    """
    call = S.call[call_row]
    if call.pinned != NONE:
        if S.channel[call.channel].client == 0:
            reset_channel(S, call.channel)
        return call.pinned
    if call.attempt == 0 and call.endpoint != NONE:
        return call.endpoint
    if call.waits_at:
        return call.waits_at - 1
    if S.clients_unit and call.source != NONE and annex(S).client_class[call.source].over != NONE:
        pinned = call_by_address(S.clients_unit, address_of(S), call_row, ZERO, 0, 0.0, client_tables.FIND_SERVER)
        if pinned != client_tables.UNPINNED:
            return pinned
    if S.channel[call.channel].connects_ahead:
        return pick_ready_server(S, call_row, attempt_key)
    endpoint = NONE
    if S.edge[call.edge].by_connection:
        endpoint = call_by_address(S.transport_unit, address_of(S), call_row, ZERO, NONE, 0.0, codes.FIND_CONNECTED)
    return pick_server(S, call_row, attempt_key) if endpoint == NONE else endpoint


@kernel(void, STATE, i8)
def start_attempt(S, call_row):
    """Pick an instance and send an attempt. Fail immediately without servers, beyond the depth limit or the
    deadline."""
    call = S.call[call_row]
    edge = S.edge[call.edge]
    attempt_key = derive(call.fresh, np.uint64(call.attempt))
    if edge.cache != NONE and S.flight[call_row].role == caches.ANSWERED:
        finish_call(S, call_row, S.flight[call_row].outcome)
        return
    if S.now >= call.due:
        if call.first_attempt == NONE:
            finish_call(S, call_row, codes.TIMEOUT)
        return
    if call.copies:
        call.copies = 0
        wait_s = filters.hedge_delay(S, call_row)
        if wait_s < 0.0:
            return
        count_retry(S, call_row, 1)
        if wait_s > 0.0:
            schedule_attempt(S, call_row, wait_s)
            return
    answer = cold_start_wait(S, call_row) if S.service[edge.service].holds_for else 0.0
    if answer > 0.0:
        trace_if(S, call.path, path_codes.CALL_WAITS, call_row, path_codes.COLD_START)
        schedule_attempt(S, call_row, answer)
        return
    if answer == 0.0 and edge.hooks & filters.ADMITS:
        answer = filters.check_admit(S, call_row, attempt_key, NONE)
    endpoint = wanted = NONE
    is_function = S.service[edge.service].function_slots != 0
    is_invocation = is_function and (call.attempt > 0 or call.endpoint == NONE)
    if is_invocation and answer == 0.0 and call.depth <= S.depth_limit:
        endpoint = functions.claim_instance(S, call_row)
        if endpoint == functions.STARTING:
            trace_if(S, call.path, path_codes.CALL_WAITS, call_row, path_codes.COLD_START)
            return
        if endpoint < 0:
            answer = -1.0 - (codes.SHED if endpoint == functions.THROTTLED else codes.TIMEOUT)
        functions.prepare_channel(S, call_row)
    elif answer == 0.0 and call.depth <= S.depth_limit:
        endpoint = choose_server(S, call_row, attempt_key)
        if edge.hooks & filters.PLACES and endpoint != NONE:
            answer = filters.check_admit_to(S, call_row, attempt_key, endpoint)
            is_only = S.listing[filters.SCRATCH].count == 1
            if call.waits_at or edge.hooks & filters.KEYED or (edge.hooks & filters.STICKS and is_only):
                wanted = endpoint
    if answer > 0.0:
        trace_if(S, call.path, path_codes.CALL_WAITS, call_row, path_codes.CLIENT_LIMIT)
        if edge.client_queue == NONE:
            schedule_attempt(S, call_row, answer)
        else:
            wait_in_client_queue(S, call_row, answer, wanted)
        return
    if edge.client_queue != NONE:
        leave_client_queue(S, call_row)
    edge.started += 1
    call.attempt += 1
    call.retry_after = 0
    if call.depth > S.depth_limit:
        end_attempt(S, call_row, NONE, codes.TOO_DEEP)
        return
    if answer < 0.0:
        end_attempt(S, call_row, NONE, int(-1.0 - answer))
        return
    if endpoint == NONE:
        end_attempt(S, call_row, NONE, codes.UNAVAILABLE)
        return
    send_attempt(S, call_row, endpoint, attempt_key)
    if is_function and (is_invocation or call.ticket < NONE):  # a queue's message occupies its instance too
        functions.record_invocation(S, call_row)
    if edge.hooks & filters.HEDGES:
        wait_s = filters.next_attempt_delay(S, call_row, codes.UNDER_WAY)
        if wait_s >= 0.0:
            schedule_attempt(S, call_row, wait_s)
            call.copies = edge.hooks & filters.COPIES


@kernel(f8, STATE, i8)
def call_deadline(S, call_row):
    """Return the time at which a call that starts now is given up: by a deadline, or by its total timeout."""
    call, due_s = S.call[call_row], _propagated_deadline(S, call_row)
    total_s = S.edge[call.edge].total_timeout
    return min(due_s, S.now + apply_clock_drift(S, call.client, total_s)) if total_s else due_s


@kernel(i8, STATE, i8, inline=True)
def new_call_for_step(S, task_row):
    """Allocate the call that a handler's current step makes; the step's field `a` names the call edge. Nothing waits
    for the call yet."""
    task = S.task[task_row]
    step = S.step[task.pc]
    row = new_call(S, task.instance, task.source, step.a)
    call = S.call[row]
    call.measured = task.measured
    call.depth = task.depth + 1
    call.index = task.index
    call.key = task.key
    call.fresh = step_key(task.fresh, step.salt, task.visit)
    call.kept = step_key(task.kept, step.salt, task.visit)
    if S.has_payloads:
        payloads.pass_arguments(annex(S).task_payload[task_row], annex(S).call_payload[row])
    traces.trace_event(S, traces.CALLED, row, task_row)
    return row


@kernel(void, STATE, i8)
def mirror_call(S, call_row):
    """Send a copy of a call along the mirror edge, if the call is sampled. Nothing waits for the response."""
    call, edge = S.call[call_row], S.edge[S.call[call_row].edge]
    if uniform(derive(call.kept, MIRROR), 0) >= edge.mirror_share:
        return
    mirror = np.int64(edge.mirror)
    if edge.mirror_routes:
        shard = shards.owner_of_key(S, S.service[S.edge[mirror].service].shard_map, call.key)
        mirror = S.arena[edge.mirror_routes - 1 + shard]
    row = new_call(S, call.client, call.source, mirror)
    copy = S.call[row]
    copy.ticket = codes.MIRRORED
    trace_if(S, call.path, path_codes.CALL_MIRRORED, row, call_row)
    if S.has_payloads:
        payloads.pass_arguments(annex(S).call_payload[call_row], annex(S).call_payload[row])
    copy.measured = call.measured
    copy.depth = call.depth
    copy.index = call.index
    copy.key = call.key
    copy.fresh = derive(call.fresh, MIRROR)
    copy.kept = derive(call.kept, MIRROR)
    copy.started = S.now
    copy.due = call_deadline(S, row) if S.deadlines else NEVER
    copy.attempt = 0
    copy.first_attempt = NONE
    count_offered_request(S, S.edge[mirror].stat, copy.measured)
    wait_s = shards.direct_call_wait_s(S, row)
    if wait_s > 0.0:
        trace_if(S, copy.path, path_codes.CALL_WAITS, row, path_codes.RESHARDING)
    schedule_attempt(S, row, wait_s)


@kernel(void, STATE, i8)
def start_call(S, call_row):
    """Start a call whose row has been filled in."""
    call = S.call[call_row]
    call.started = S.now
    call.due = call_deadline(S, call_row) if S.deadlines else NEVER
    call.attempt = 0
    call.copies = 0
    call.first_attempt = NONE
    count_offered_request(S, S.edge[call.edge].stat, call.measured)
    if S.edge[call.edge].cache != NONE and call.ticket == NONE:  # the control plane's requests have no common keys
        role = caches.look_up_cache(S, call_row)
        if role == caches.ANSWERED:
            finish_call(S, call_row, OK)
        if role != caches.LEADS:
            trace_if(S, call.path, path_codes.CALL_WAITS, call_row, path_codes.COALESCED)
            return
    if S.edge[call.edge].mirror != NONE:
        mirror_call(S, call_row)
    if S.reshards:
        wait_s = shards.direct_call_wait_s(S, call_row)
        if wait_s > 0.0:
            trace_if(S, call.path, path_codes.CALL_WAITS, call_row, path_codes.RESHARDING)
            schedule_attempt(S, call_row, wait_s)
            return
    start_attempt(S, call_row)
