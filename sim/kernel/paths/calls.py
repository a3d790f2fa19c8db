"""The paths of calls, attempts and the steps of handlers."""

import numpy as np

from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.paths.nodes import (
    edge_label,
    extended_at,
    extended_by_call,
    extended_by_task,
    in_call,
    kind_of,
    main_label,
    relabelled,
    task_label,
    with_work,
)
from sim.kernel.paths.tables import (
    ENDING_SHIFT,
    FIRST_CAUSE,
    KIND_MASK,
    UNFINISHED,
    make_label,
    paths_of,
    with_ending,
    with_kind,
)
from sim.kernel.paths.totals import add_item
from sim.kernel.rpc.latency import network_site
from sim.kernel.state import codes
from sim.kernel.state import path_codes as kinds
from sim.kernel.state.bodies import body_under_way
from sim.kernel.state.codes import NONE, OK
from sim.kernel.state.tables import STATE
from sim.kernel.transport.packets import client_location, is_host_down, is_reachable

LAST_CALL_NUMBER = (1 << 31) - 1

# Work that has not finished


@kernel(i8, STATE, i8)
def awaited_task(S, row):
    """Return the attempt, branch or work item for which a task waits, or -1. Of several, it is the last started."""
    task = S.task[row]
    if task.state == codes.IN_CALL and task.awaits != NONE:
        return S.call[task.awaits].first_attempt
    if task.state == codes.IN_JOIN or (task.state == codes.IN_BEHAVIOUR and kind_of(S, task.path) != kinds.NAMED):
        return task.first_branch
    if task.state == codes.IN_WORK:
        work_row = paths_of(S).awaited_work[row]
        work = S.task[work_row]
        is_same = work.edge == NONE and work.carries == row and work.carries_generation == task.generation
        if work.state != codes.FREE and work.holds_worker and is_same:
            return work_row
    return NONE


@kernel(f8, STATE, i8)
def remaining_work_s(S, row):
    """Return how long the rest of a task's CPU burst would take on a core of its own."""
    task, instance = S.task[row], S.instance[S.task[row].instance]
    work = task.finish if task.state == codes.CPU_WAIT else 0.0
    if task.state == codes.ON_CPU:
        clock = instance.clock + instance.rate * (S.now - instance.settled)
        work = task.finish - clock + (S.rest[row] if instance.scheduled else 0.0)
    return work / instance.speed if instance.speed > 0.0 else 0.0


@kernel(b1, STATE, i8)
def is_in_transit(S, row):
    """Return whether the request or the response of an attempt is on its way, and nothing keeps it from arriving."""
    task = S.task[row]
    if task.state != codes.FLYING and task.state != codes.REPLYING:
        return False
    client, server = client_location(S, row), S.instance[task.instance].node
    if is_host_down(S, server):
        return False
    if network_site(S, client) == NONE:
        return True
    return is_reachable(S, client, server) if task.state == codes.FLYING else is_reachable(S, server, client)


@kernel(i8, STATE, i8)
def first_loss(S, path):
    """Return the node at which the tries of a message began to be lost; its newest node if it is on its first try."""
    nodes = paths_of(S).node
    lost_label = with_kind(nodes[path].label, kinds.RETRANSMISSION)
    while kind_of(S, path) in (kinds.NETWORK, kinds.RETRANSMISSION) and nodes[nodes[path].previous].label == lost_label:
        path = nodes[path].previous
    return path


@kernel(i8, STATE, i8)
def path_so_far(S, row):
    """Return the path of a task that is given up, down to the place where its work is now."""
    below = awaited_task(S, row)
    while below != NONE and S.task[below].path > kinds.UNSAMPLED:
        row, below = below, awaited_task(S, below)
    task = S.task[row]
    if task.state == codes.IN_CALL and task.awaits != NONE and S.call[task.awaits].path:
        return S.call[task.awaits].path
    last = paths_of(S).node[task.path]
    if kind_of(S, task.path) in (kinds.NETWORK, kinds.RETRANSMISSION) and not is_in_transit(S, row):
        return relabelled(S, first_loss(S, task.path), with_kind(last.label, kinds.NO_RESPONSE))
    if kind_of(S, task.path) == kinds.CORE:
        done_s = max(last.work - remaining_work_s(S, row), 0.0)
        return with_work(S, relabelled(S, task.path, last.label), last.work_label, done_s)
    return task.path


@kernel(i8, STATE, i8)
def call_path_so_far(S, call_row):
    call = S.call[call_row]
    return call.path if call.first_attempt == NONE else path_so_far(S, call.first_attempt)


@kernel(i8, STATE, i8, i8)
def failure_at(S, path, ending):
    """Return the label of a failure that is placed where a path is now."""
    last = paths_of(S).node[path]
    is_mostly_work = 2.0 * last.work > S.now - last.time
    return with_ending(last.work_label if is_mostly_work else last.label, ending)


# Steps


@kernel(i8, STATE, i8, inline=True)
def step_label(S, row):
    return make_label(kinds.STEP, S.instance[S.task[row].instance].service, S.task[row].pc)


@kernel(void, STATE, i8)
def begin_burst(S, row):
    """Charge a burst's own length to computing, and the rest to waiting for a core. `task.finish` has its work."""
    task, speed = S.task[row], S.instance[S.task[row].instance].speed
    if kind_of(S, task.path) != kinds.CORE:  # otherwise, it continues after a preemption
        path = extended_by_task(S, task.path, task_label(S, kinds.CORE, row), row)
        work_s = task.finish / speed if speed > 0.0 else np.inf
        task.path = with_work(S, path, task_label(S, kinds.COMPUTING, row), work_s)


@kernel(void, STATE, i8)
def begin_disk_operation(S, row):
    task = S.task[row]
    speed = S.instance[S.node[S.instance[task.instance].node].disk].speed
    path = extended_by_task(S, task.path, task_label(S, kinds.DISK_QUEUE, row), row)
    task.path = with_work(S, path, task_label(S, kinds.DISK, row), task.finish / speed if speed > 0.0 else np.inf)


@kernel(void, STATE, i8, i8, i8, f8)
def begin_wait_on_edge(S, row, kind, edge, time_s):
    task = S.task[row]
    if task.state == codes.IN_IO and kind in (kinds.BANDWIDTH, kinds.CALL_BANDWIDTH):
        # It moves a body, whose step has the name "upload" or "download", and has already advanced `pc`.
        label = make_label(kinds.STEP, S.instance[task.instance].service, task.pc - 1)
    elif kind >= kinds.NETWORK:
        label = edge_label(S, kind, edge)
    elif kind == kinds.PAUSED and task.state == codes.REPLYING:
        label = make_label(kind, S.instance[task.client_instance].service, 0)
    else:
        label = task_label(S, kind, row)
    task.path = in_call(S, extended_at(S, task.path, label, time_s), paths_of(S).task_call[row])


@kernel(void, STATE, i8, i8, f8)
def begin_wait(S, row, kind, time_s):
    begin_wait_on_edge(S, row, kind, S.task[row].edge, time_s)


@kernel(void, STATE, i8, i8)
def begin_wait_for_body(S, row, owner):
    """Charge the wait for a body that proxies stream to the leg on which that body travels."""
    begin_wait_on_edge(S, row, S.packet[body_under_way(S, owner)].wait, S.task[owner].edge, S.now)


@kernel(void, STATE, i8)
def waste_try(S, row):
    """Charge the flight of a lost packet to its retransmission. Only the try that arrives counts as latency."""
    task = S.task[row]
    if task.path > kinds.UNSAMPLED and kind_of(S, task.path) == kinds.NETWORK:
        task.path = relabelled(S, first_loss(S, task.path), edge_label(S, kinds.RETRANSMISSION, task.edge))


@kernel(void, STATE, i8)
def begin_queueing(S, row):
    """Name the queue that a task has entered. A wait for the CPU is already part of its burst."""
    state = S.task[row].state
    if state == codes.QUEUED:
        begin_wait(S, row, kinds.WORKER, S.now)
    elif state == codes.HELD_BACK:
        begin_wait(S, row, kinds.ADMISSION, S.now)
    elif state == codes.IN_IO:
        begin_wait(S, row, kinds.BATCH, S.now)


@kernel(void, STATE, i8, i8, i8)
def resume_after(S, waiter_row, path, failure):
    """Let a task take over the path of work that has ended. It may then go on waiting for other work."""
    paths, waiter = paths_of(S), S.task[waiter_row]
    if waiter.path > kinds.UNSAMPLED:
        waiter.path = extended_by_task(S, path, paths.node[waiter.path].label, waiter_row)
        if failure:
            paths.task_failure[waiter_row] = failure


@kernel(void, STATE, i8, i8)
def end_branch(S, row, succeeded):
    branch = S.task[row]
    is_operation = branch.operation != NONE
    if S.task[branch.parent].state == (codes.IN_BEHAVIOUR if is_operation else codes.IN_JOIN):
        failure = paths_of(S).task_failure[row] if is_operation or not succeeded else 0
        resume_after(S, branch.parent, branch.path, failure)


# Attempts and calls


@kernel(void, STATE, i8, i8)
def begin_call(S, call_row, path):
    """Let a call continue a path, under a number of its own."""
    paths = paths_of(S)
    paths.calls += 1
    S.call[call_row].path, paths.call_failure[call_row] = path, 0
    paths.call_number[call_row] = paths.calls & LAST_CALL_NUMBER


@kernel(void, STATE, i8, i8)
def begin_attempt(S, row, call_row):
    """Start the path of an attempt. Until a hedge is sent, its caller has waited for the first attempt."""
    call = S.call[call_row]
    path = call.path if call.first_attempt == row else call_path_so_far(S, call_row)
    kind = kinds.BATCH if S.edge[call.edge].route == codes.BY_LIBRARY else kinds.NETWORK
    S.task[row].path = extended_by_call(S, path, kind, call_row)
    paths_of(S).task_failure[row], paths_of(S).task_call[row] = 0, paths_of(S).call_number[call_row]


@kernel(i8, STATE, i8, i8, i8)
def attempt_failure(S, row, path, outcome):
    """Return where an attempt's failure arose. An error may only have been passed on."""
    noted = paths_of(S).task_failure[row]
    is_connection_failure = (noted >> ENDING_SHIFT) & KIND_MASK >= FIRST_CAUSE
    if noted and (outcome == codes.ERROR or is_connection_failure):
        return noted
    if outcome == codes.TIMEOUT or outcome == codes.CANCELLED:  # its last step may only have got what time was left
        return with_ending(main_label(S, path, S.task[row].sent), outcome)
    if outcome == UNFINISHED:
        return failure_at(S, path, outcome)
    return with_ending(edge_label(S, kinds.FAILED_ATTEMPT, S.task[row].edge), outcome)


@kernel(void, STATE, i8, i8, i8)
def count_at_server(S, row, path, outcome):
    task = S.task[row]
    if paths_of(S).stat[task.stat].is_watched and task.measured:
        # A request that was rejected on arrival has no time of arrival of its own.
        started_s = S.now if task.state == codes.FLYING else task.arrived
        if S.edge[task.edge].route == codes.BY_LIBRARY:
            started_s = task.sent
        failure = attempt_failure(S, row, path, outcome)
        add_item(S, path, task.stat, task.source, task.index, started_s, outcome, failure)


@kernel(void, STATE, i8, i8)
def end_at_server(S, row, outcome):
    count_at_server(S, row, S.task[row].path, outcome)
    begin_wait(S, row, kinds.NETWORK, S.now)


@kernel(void, STATE, i8, i8)
def end_attempt(S, row, outcome):
    """Let a call take over the path of its attempt. Any time until its next attempt is back-off."""
    paths, task, call = paths_of(S), S.task[row], S.call[S.task[row].call]
    is_decided = kind_of(S, call.path) == kinds.BACKOFF and paths.node[call.path].time == S.now
    if outcome == codes.CANCELLED and is_decided:
        return
    has_response = task.state == codes.REPLYING and task.result == outcome
    path = task.path if has_response else path_so_far(S, row)
    paths.call_failure[task.call] = 0 if outcome == OK else attempt_failure(S, row, path, outcome)
    call.path = extended_by_call(S, path, kinds.BACKOFF, task.call)


@kernel(void, STATE, i8, i8)
def end_unsent_attempt(S, call_row, outcome):
    call = S.call[call_row]
    failure = with_ending(edge_label(S, kinds.UNSENT_ATTEMPT, call.edge), outcome)
    paths_of(S).call_failure[call_row] = failure_at(S, call.path, outcome) if outcome == codes.TIMEOUT else failure
    call.path = extended_by_call(S, call.path, kinds.BACKOFF, call_row)


@kernel(i8, STATE, i8, i8)
def call_failure(S, call_row, outcome):
    """Return where the failure of a call arose, or 0 if it has succeeded."""
    failure = paths_of(S).call_failure[call_row]
    if outcome == OK:
        return 0
    if (failure >> ENDING_SHIFT) & KIND_MASK == codes.CANCELLED:  # its caller has ended it, such as for a timeout
        return with_ending(failure & ~(KIND_MASK << ENDING_SHIFT), outcome)
    return failure if failure else failure_at(S, S.call[call_row].path, outcome)


@kernel(void, STATE, i8, i8, i8, i8)
def count_call(S, call_row, path, ending, failure):
    """Add a request, or a call that was selected, to the totals."""
    call, stat = S.call[call_row], S.edge[S.call[call_row].edge].stat
    is_request = call.task == NONE and call.ticket == NONE
    if call.measured and (is_request or paths_of(S).stat[stat].is_watched):
        add_item(S, path, stat, call.source, call.index, call.started, ending, failure)


@kernel(void, STATE, i8, i8)
def end_call(S, call_row, outcome):
    call, failure = S.call[call_row], call_failure(S, call_row, outcome)
    count_call(S, call_row, call.path, outcome, failure)
    if call.task != NONE:
        S.task[call.task].path = call.path
        if failure and not S.step[S.task[call.task].pc].optional:
            paths_of(S).task_failure[call.task] = failure
        if call.message > 0 and S.task[call.task].parent != NONE:
            end_branch(S, call.task, outcome == OK)  # the process gets the reply, and may end, before this branch does
