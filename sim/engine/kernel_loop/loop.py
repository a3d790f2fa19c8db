"""The kernel's main loop and its entry points.

`advance` handles events up to a time and returns why it stopped. `control` applies one action of the control plane.
Neither raises or allocates: the tables' capacity is checked before each event.
"""

import numpy as np

from sim.core.compiled.addresses import address_of, call_by_address, integers_at
from sim.core.compiled.jit import KERNEL, b1, f8, i8, kernel, u8
from sim.core.traffic.base import POISSON
from sim.core.traffic.kernel import next_arrival
from sim.engine.kernel_loop.arrivals import NEVER, issue_message, schedule_arrival, send_probe_request
from sim.engine.kernel_loop.dispatch import dispatch_event, expire_attempt
from sim.kernel.metrics.measure import flush_pending_bins
from sim.kernel.metrics.windows import close_window, next_window_end, time_series_at
from sim.kernel.resources.calendar_tuning import tune_calendar
from sim.kernel.resources.io_jobs import start_disk_operation, start_io_job
from sim.kernel.resources.memory import check_memory_limits
from sim.kernel.resources.pauses import pause_instance, pause_node, release_deferred_events, update_core_cap
from sim.kernel.resources.processors import finish_burst, start_burst, update_speed
from sim.kernel.resources.scheduler import handle_scheduler_event
from sim.kernel.resources.timeouts import stop_deadline_timer
from sim.kernel.rpc import call_completion, channels, functions, messages
from sim.kernel.rpc.caches import find_entry
from sim.kernel.rpc.servers import crash_instance
from sim.kernel.state import client_tables, codes, link_tables
from sim.kernel.state.calendar import remove_from_calendar
from sim.kernel.state.codes import NONE, OK
from sim.kernel.state.effect_tables import TASK_STARTS_ITEM
from sim.kernel.state.events import KIND_MASK, READY_MASK, pop_heap, schedule, wake_task
from sim.kernel.state.hooks import cache_entries, call_compiled_unit, distribution_data, state_at
from sim.kernel.state.observations import LOG_CHANGED, observe
from sim.kernel.state.requests import request_key, request_priority
from sim.kernel.state.rows import new_branch
from sim.kernel.state.tables import ATTEMPTS, CAPACITY, STATE, annex
from sim.kernel.state.traces import trace_buffer_needs_draining
from sim.kernel.transport.control_messages import send_control_parcel

TASKS, CALLS, HEAP, READY = CAPACITY["task"], CAPACITY["call"], CAPACITY["heap"], CAPACITY["ready"]
ARENA, HELD, PACKETS = CAPACITY["arena"], CAPACITY["held"], CAPACITY["packet"]
PEER_MESSAGES, PROPOSALS = CAPACITY["peer_message"], CAPACITY["proposal"]
MESSAGES, ORIGINS, CONNECTIONS = CAPACITY["message"], CAPACITY["origin"], CAPACITY["connection"]
_TRIED_SERVERS = CAPACITY["tried_server"]


@kernel(i8, STATE)
def events_until_capacity_check(S):
    """Return how many events can be handled before the tables' capacity must be checked again.

    An event takes at most `reserve` rows of a table. In addition, each row in use may have one pending message or
    wake-up (a crash or cancellation sends all at once), and paused processes have deferred events.
    """
    rows = S.tasks.used + S.calls.used + S.held_length + S.packets.used + S.connections.used + S.peer_messages.used
    rows += S.session_count + S.planned_packets
    spare = min(
        min(TASKS - S.tasks.used, CALLS - S.calls.used),
        min(HEAP - S.heap_length - S.calendar.used, READY - S.ready_length) - rows,
    )
    spare = min(spare, min(PACKETS - S.packets.used - S.planned_packets, CONNECTIONS - S.connections.used))
    spare = min(spare, min(PEER_MESSAGES - S.peer_messages.used, PROPOSALS - S.proposals.used))
    spare = min(spare, min(MESSAGES - S.messages.used, ORIGINS - S.origins.used))
    spare = min(spare, _TRIED_SERVERS - S.tried_servers.used)
    images = (ARENA - S.arena_used) // max(S.channel_words, 1)
    reserve = S.reserve + min(S.extra_prefetch, S.messages.used)
    return max(min(min(spare // (3 * reserve), images), HELD - S.held_length), 0)


@kernel(b1, STATE, inline=True)
def has_event_now(S):
    """Return whether any event is due at the current time."""
    if S.ready_length > 0:
        return True
    if S.heap_length > 0 and S.heap[0].time <= S.now:
        return True
    if S.calendar.first and annex(S).calendar_entry[S.calendar.first].time <= S.now:
        return True
    return S.armed_length > 0 and S.armed[0].time <= S.now


@kernel(i8, STATE)
def stop_status(S):
    """Return why the kernel must stop before the next event, or DUE if it may go on. In that case also reset
    `unchecked`, the number of events until the next check."""
    if S.bad_policy > 0:
        return codes.BROKEN
    signals = S.outbox_length
    # Members at equal distance from their leader apply at the same time; their signals are delivered together.
    may_wait = signals > 0 and S.outbox[signals - 1].kind == codes.SIGNAL_APPLIED and has_event_now(S)
    if signals > 0 and not may_wait:
        return codes.OUTBOX
    if (
        S.spool_length >= call_completion.SPOOL_LIMIT
        or trace_buffer_needs_draining(S)
        or S.effect_log_full
        or S.observations
    ):
        return codes.SPOOL
    if S.in_flight > S.in_flight_limit:
        return codes.LIMIT
    if S.network.is_full:
        return codes.FULL
    if S.draining and S.cohort_open == 0:
        return codes.DONE
    S.unchecked = min(events_until_capacity_check(S), 1) if may_wait else events_until_capacity_check(S)
    return codes.DUE if S.unchecked > 0 else codes.FULL


@kernel(i8, STATE, f8, i8)
def handle_events(S, until, budget):
    """Handle events earlier than `until` (s), at most `budget` of them.

    Returns: a status of `sim.kernel.state.codes`; S.now is the last event's time, or `until` where that was reached
    (DUE).
    """
    if S.goes_on == 0:
        S.unchecked = 0
    S.goes_on = 0
    handled = 0
    while True:
        if S.unchecked <= 0:
            status = stop_status(S)
            if status != codes.DUE:
                S.events += handled
                return status
            tune_calendar(S)
        # The earliest of four: the heap's head, the calendar's, the processors' next end, and what is due at once.
        time, order, queue = NEVER, 0, 0
        if S.heap_length > 0:
            head = S.heap[0]
            time, order, queue = head.time, head.order, 1
        if S.calendar.first:
            entry = annex(S).calendar_entry[S.calendar.first]
            if entry.time < time or (entry.time == time and entry.order < order):
                time, order, queue = entry.time, entry.order, 4
        if S.armed_length > 0:
            armed = S.armed[0]
            if armed.time < time or (armed.time == time and armed.order < order):
                time, order, queue = armed.time, armed.order, 2
        if S.ready_length > 0:
            ready = S.ready[S.ready_head]
            if time > S.now or ready.order < order:
                time, order, queue = ready.time, ready.order, 3
        if time >= until or queue == 0 or handled >= budget or S.recalled != 0:
            S.events += handled
            if time < until and queue != 0:
                if handled >= budget:
                    return codes.SLICE
                S.recalled = 0
                S.goes_on = 1
                return codes.RECALLED
            S.now = max(S.now, until) if until < NEVER else S.now
            return codes.DUE
        handled += 1
        S.unchecked -= 1
        S.now = time
        kind, host = order & KIND_MASK, NONE
        if queue == 3:
            ready = S.ready[S.ready_head]
            slot, generation = ready.slot, ready.generation
            S.ready_length -= 1
            S.ready_head = (S.ready_head + 1) & READY_MASK if S.ready_length else 0
        elif queue == 4:
            entry = annex(S).calendar_entry[S.calendar.first]
            slot, generation = entry.slot, entry.generation
            remove_from_calendar(S, S.calendar.first)
            if slot < 0:
                host = -1 - slot
                S.position[host] = NONE
        elif queue == 2:
            host, slot, generation = S.armed[0].instance, NONE, 0
            if host >= ATTEMPTS:
                stop_deadline_timer(S, host - ATTEMPTS)
                expire_attempt(S, host - ATTEMPTS)
                continue
        else:
            head = S.heap[0]
            slot, generation = head.slot, head.generation
            pop_heap(S)
        if host != NONE:
            slot = handle_scheduler_event(S, host) if S.instance[host].scheduled else finish_burst(S, host)
            if slot == NONE:
                continue
            if has_event_now(S):
                wake_task(S, slot)
                continue
            kind, generation = codes.STEP, S.task[slot].generation
        dispatch_event(S, kind, slot, generation)


@KERNEL.entry(i8, u8, f8, i8)
def advance_until(address, until, budget):
    """Run `handle_events` on the state at an address, and close each time-series window that ends before `until`.

    At equal times a control event comes before the end of a window, except for the first window. After an interrupt
    from Python (RECALLED) the next call continues exactly where it stopped, so no result depends on its timing.
    """
    S = state_at(address)
    if S.goes_on == 0:
        S.last_event = S.events + budget
    while S.time_series != 0:
        series = time_series_at(S.time_series)
        end_s = next_window_end(series)
        if end_s > until or (end_s == until and series.window > 0):
            break
        status = handle_events(S, end_s, S.last_event - S.events)
        if status != codes.DUE:
            return status
        close_window(S, series)
    return handle_events(S, until, S.last_event - S.events)


# Control actions ----------------------------------------------------------------------------------------------------

START, FLUSH, CRASH_INSTANCE, RESTORE_INSTANCE, CRASH_NODE, RESTORE_NODE = range(6)
PAUSE_INSTANCE, RESUME_INSTANCE, PAUSE_NODE, RESUME_NODE = range(6, 10)
SET_SPEED, SET_OWN_SPEED, SET_CORES, WEIGH = range(10, 14)
BURST, CALL, FINISH = range(14, 17)
PROBE, WRITE, RENEW_VIEW = range(17, 20)
TELL_MEMBER, SIGN_OFF, CUT_SESSIONS, SET_PACE, CHANGE_NETWORK, FUNCTION_STARTED, COMPUTE = range(20, 27)
MESSAGE, WORK, ISSUE, GIVE_UP, STEPS, RETURN, PARCEL, SET_BANDWIDTH, EXPAND_PLANS = range(27, 36)


@KERNEL.entry(i8, u8, i8, i8, i8, i8, i8, f8)
def apply_control_action(address, act, row, generation, pc, operation, amount):
    """Apply one control action. Return 1, or 0 if its task is gone, or -1 if the tables are full.

    - BURST, CALL, FINISH: `row` and `generation` identify the task of a behaviour. The `amount` of a CALL is the
      number of its item, or 0.
    - PROBE: along edge `row`, from client `pc` (an instance, or -1 - source), to endpoint `amount`.
    - WRITE: `amount` bytes to the disk of node `row`. COMPUTE: `amount` core-seconds at instance `row`.
    - CUT_SESSIONS: reset the connections of channel `row` to instance `pc`.
    - MESSAGE, WORK, ISSUE, GIVE_UP: `operation` is a message (`sim.kernel.rpc.messages`). The upper half of `pc`
      selects the random draws, and the lower one the callee. STEPS likewise runs an effect.
    - RETURN: FINISH for a process, with the number of its result as `operation`, and its size as `amount`.
    - PARCEL: `amount` bytes from `row` to `pc`, whose arrival ends `operation`.
    - SET_BANDWIDTH: `amount` bytes per second for the resource `row`.
    - EXPAND_PLANS: the network is about to change (`sim.kernel.transport.fast_path`).

    For PROBE and WRITE, `operation` is the id reported at the end, and `generation` the key of the random draws.
    """
    S = state_at(address)
    S.goes_on = 0
    if act == START:
        call_compiled_unit(S, S.clients_unit, client_tables.START, row, 0)
        if S.source[row].users == 0:
            schedule_arrival(S, row)
        for user in range(S.source[row].first_user, S.source[row].first_user + S.source[row].users):
            call_completion.start_thinking(S, user)
    elif act == FLUSH:
        flush_pending_bins(S)
        call_compiled_unit(S, S.queues, codes.UPDATE_AGES, 0, 0)
        call_compiled_unit(S, S.links_unit, link_tables.READ_GAUGES, 0, 0)
    elif act == CRASH_INSTANCE:
        S.instance[row].down += 1
        crash_instance(S, row, S.node[S.instance[row].node].down)
        release_deferred_events(S)
    elif act == RESTORE_INSTANCE:
        S.instance[row].down -= 1
        if S.instance[row].weighed:
            check_memory_limits(S, row)
    elif act == CRASH_NODE:
        if S.node[row].down == 0:
            annex(S).neighbour[row].down_since = S.now
        S.node[row].down += 1
        instance = S.node[row].first_instance
        while instance != NONE:
            if S.instance[instance].service != NONE:
                crash_instance(S, instance, 1)
            instance = S.instance[instance].node_next
        if S.node[row].disk != NONE:
            crash_instance(S, S.node[row].disk, 1)
        release_deferred_events(S)
    elif act == RESTORE_NODE:
        S.node[row].down -= 1
    elif act in (PAUSE_INSTANCE, RESUME_INSTANCE):
        pause_instance(S, row, 1 if act == PAUSE_INSTANCE else -1)
    elif act in (PAUSE_NODE, RESUME_NODE):
        pause_node(S, row, 1 if act == PAUSE_NODE else -1)
    elif act == SET_SPEED:
        S.node[row].speed = amount
        instance = S.node[row].first_instance
        while instance != NONE:
            update_speed(S, instance)
            instance = S.instance[instance].node_next
    elif act == SET_OWN_SPEED:
        S.instance[row].own_speed = amount
        update_speed(S, row)
    elif act == SET_PACE:
        S.instance[row].pace = amount
        update_speed(S, row)
    elif act == SET_CORES:
        S.instance[row].own_cores = amount
        update_core_cap(S, row)
    elif act == WEIGH:
        check_memory_limits(S, row)
    elif act == RENEW_VIEW:
        channels.notify_view_change(S, row)
    elif act in (PROBE, WRITE, COMPUTE, MESSAGE, WORK, ISSUE, STEPS, PARCEL) and events_until_capacity_check(S) == 0:
        return -1
    elif act == MESSAGE:
        branch = messages.new_operation(S, row, generation, pc >> 32)
        messages.send_message(S, branch, pc & 0xFFFFFFFF, operation, int(amount))
    elif act == WORK:
        messages.start_work(S, messages.new_operation(S, row, generation, pc >> 32), operation, amount)
    elif act == STEPS:
        messages.start_steps(S, messages.new_operation(S, row, generation, pc >> 32), pc & 0xFFFFFFFF, operation)
    elif act == ISSUE:
        issue_message(S, row, generation, pc >> 32, pc & 0xFFFFFFFF, operation, int(amount))
    elif act == GIVE_UP:
        messages.give_up(S, operation, pc, amount)
    elif act == PROBE:
        send_probe_request(S, row, pc, operation, int(amount), np.uint64(generation))
    elif act == WRITE:
        start_disk_operation(S, operation, 0, row, codes.REPORT_PC, amount, 1, np.uint64(generation), operation)
    elif act == PARCEL:
        send_control_parcel(S, row, pc, operation, amount)
    elif act == SET_BANDWIDTH:
        call_by_address(S.links_unit, address_of(S), row, np.uint64(0), 0, amount, link_tables.SET_CAPACITY)
    elif act == EXPAND_PLANS:
        call_compiled_unit(S, S.transport_unit, codes.EXPAND_PLANS, 0, 0)
    elif act == COMPUTE:
        start_io_job(S, operation, 0, row, codes.REPORT_PC, amount)
    elif act == CUT_SESSIONS:
        call_completion.reset_connections_to(S, row, pc)
    elif act == FUNCTION_STARTED:
        functions.resume_waiting_call(S, row)
    elif act == CHANGE_NETWORK:
        pass  # the caller has changed the network's tables; the units below are notified
    elif act == SIGN_OFF:
        if pc == 0:  # 1: the process will exit without closing its consumers
            call_compiled_unit(S, S.queues, codes.SIGN_OFF, row, 0)
        call_compiled_unit(S, S.transport_unit, codes.STOPPING, row, 0)
        call_compiled_unit(S, S.clients_unit, client_tables.STOPPING, row, 0)
    elif act == TELL_MEMBER:
        observe(S, LOG_CHANGED, S.replica[row].group, 0)
        rules = S.group[S.replica[row].group].rules
        call_by_address(rules, address_of(S), row, np.uint64(generation), pc, amount, operation)
    elif S.task[row].generation != generation:
        return 0
    elif act == RETURN:
        messages.end_coroutine(S, row, pc, operation, amount)
    elif act == FINISH:
        call_completion.resume_task(S, row, pc)
    elif events_until_capacity_check(S) == 0:
        return -1
    else:
        branch = new_branch(S, row)
        S.task[branch].result = OK
        S.task[branch].operation = operation
        S.task[branch].visit = np.uint64(operation)
        S.task[branch].pc = pc
        if act == BURST:
            start_burst(S, branch, amount)
        else:
            if amount != 0.0:
                call_compiled_unit(S, S.effects_unit, TASK_STARTS_ITEM, branch, int(amount))
            wake_task(S, branch)
    if act in (START, RESTORE_INSTANCE, RESTORE_NODE):
        call_compiled_unit(S, S.reports, codes.DETECT_STARTS, 0, 0)
    if act in (CRASH_INSTANCE, CRASH_NODE, CHANGE_NETWORK):
        call_compiled_unit(S, S.links_unit, link_tables.REVIEW, 0, 0)
    if S.queues and (CRASH_INSTANCE <= act <= RESUME_NODE or act == CHANGE_NETWORK):
        call_compiled_unit(S, S.queues, codes.CHECK_LIVENESS, 0, 0)
    return 1


@KERNEL.entry(i8, u8, i8, f8)
def resume_arrivals(address, row, now):
    """Skip the arrivals of a new process that lie before `now`, and schedule its next one."""
    S = state_at(address)
    arrival, time = S.source[row].arrival, -1.0
    if arrival.code == POISSON:  # it has no memory
        arrival.time_s = now
    while time < now:
        time = next_arrival(arrival, S.distribution[arrival.gap], distribution_data(S))
    if time < NEVER:
        schedule(S, time, codes.DATA, codes.ARRIVE, row, 0)
    return 0


@KERNEL.entry(i8, u8, u8, i8, u8, i8, f8, i8)
def call_hook(address, hook, row, seed, place, seconds, code):
    return call_by_address(hook, address, row, seed, place, seconds, code)


@KERNEL.entry(i8, u8, i8, u8, f8)
def has_cache_entry(address, instance, key, time_s):
    S = state_at(address)
    service = S.service[S.instance[instance].service]
    entry = find_entry(S, service.cache + instance - service.first_instance, key)
    return 1 if entry != 0 and cache_entries(S)[entry].expires > time_s else 0


@KERNEL.entry(u8, u8, i8, i8)
def _request_key(address, source, index):
    return request_key(state_at(address), source, index)


@KERNEL.entry(i8, u8, i8, i8)
def _request_priority(address, source, index):
    return request_priority(state_at(address), source, index)


@KERNEL.entry(i8, u8)
def act_and_advance(mailbox):
    """Call `apply_control_action` and then `advance_until`, with the arguments in an array (`Environment.deferred`).

    This takes a third of the time of two calls from Python. Return -1 if the tables are too full for the action.
    """
    words = integers_at(mailbox, 10)
    address = np.uint64(words[0])
    state_at(address).now = np.int64(words[7]).view(np.float64)
    amount = np.int64(words[6]).view(np.float64)
    if apply_control_action(address, words[1], words[2], words[3], words[4], words[5], amount) < 0:
        return -1
    return advance_until(address, np.int64(words[8]).view(np.float64), words[9])
