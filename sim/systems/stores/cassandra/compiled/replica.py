"""A replica: it queues reads and writes, works on a limited number of each, and drops those that have expired.

The work is an unmeasured task of the kernel without a caller, so it competes for the server's CPU.
"""

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.core.distributions.base import CONSTANT
from sim.kernel.metrics.measure import count_offered_request, count_outcome
from sim.kernel.resources.processors import add_running_burst
from sim.kernel.rpc.admission import NO_SLO, admit_request, deliver_request
from sim.kernel.rpc.tied_requests import UNNOTIFIED
from sim.kernel.state import codes
from sim.kernel.state.codes import NONE
from sim.kernel.state.rows import new_task
from sim.kernel.state.tables import STATE, annex
from sim.model.steps.cpu import run_cpu_step
from sim.systems.stores.cassandra.compiled import tables
from sim.systems.stores.cassandra.compiled.requests import (
    append,
    new_message,
    release_request,
    remove,
    send_response,
    transmit,
)
from sim.systems.stores.cassandra.compiled.tables import STORE


@kernel(void, STATE, i8, inline=True)
def start_cpu_work(S, row):
    """Run a task's `cpu` step. The usual one is constant and never queues, which saves the draw and two calls."""
    task = S.task[row]
    work = S.distribution[S.step[task.pc].distribution]
    if work.code == CONSTANT and S.instance[task.instance].burst_slots == 0:
        task.pc, task.finish = task.pc + 1, work.a
        add_running_burst(S, row)
    else:
        run_cpu_step(S, row)


@kernel(b1, STATE, STORE, i8, i8, inline=True)
def start_task(S, store, m, operation):
    """Start the work for a message, and return whether the server has admitted it."""
    message, row = tables.messages(store)[m], new_task(S)
    task, edge = S.task[row], S.edge[store.operation[operation].edge]
    task.edge, task.pc, task.state, task.carries = store.operation[operation].edge, edge.entry, codes.FLYING, m
    task.instance = task.client_instance = tables.servers(store)[message.server].instance
    task.stat = S.instance[task.instance].stats + edge.endpoint
    task.depth, task.measured, task.index, task.sent, task.due = 1, 0, store.jobs, S.now, np.inf
    task.key = np.uint64(task.index)
    task.source = task.connection = task.sibling_next = NONE
    task.fresh = task.kept = derive(message.key, np.uint64(1))
    task.visit, task.tied = np.uint64(0), UNNOTIFIED
    store.jobs += 1
    if S.effects_unit:
        annex(S).task_context[row] = 0
    edge.started += 1
    count_offered_request(S, edge.stat, 0)
    instance = S.instance[task.instance]
    if instance.closed or instance.workers or instance.limit != NONE or S.reports:
        deliver_request(S, row)
    else:  # nothing can delay the task, so it needs no event to start
        count_offered_request(S, task.stat, 0)
        admit_request(S, row)
        start_cpu_work(S, row)
    return task.state != codes.FREE


@kernel(void, STATE, STORE, i8, i8, f8, inline=True)
def count_work(S, store, operation, outcome, taken_s):
    """Count the end of a replica's work as that of a call from the server to itself."""
    edge = S.edge[store.operation[operation].edge]
    edge.attempt[outcome] += 1
    count_outcome(S, edge.stat, outcome, 0, taken_s, NO_SLO, NONE)


@kernel(void, STATE, STORE, tables.STAGE, i8, i8)
def start_work(S, store, stage, m, operation):
    messages = tables.messages(store)
    if tables.requests(store)[messages[m].request].expires_s < S.now:
        release_request(store, messages[m].request)
    elif start_task(S, store, m, operation):
        append(stage.running, messages, m)
        stage.running_count += 1
    else:
        count_work(S, store, operation, codes.REFUSED, 0.0)
        send_response(S, store, m, NONE)


@kernel(i8, i8, inline=True)
def operation_in(phase):
    return tables.READ if phase < tables.WRITING else tables.WRITE


@kernel(void, STATE, STORE, i8, inline=True)
def enqueue(S, store, m):
    message = tables.messages(store)[m]
    operation = operation_in(message.phase)
    stage = tables.servers(store)[message.server].stage[operation]
    if stage.running_count < store.concurrency:
        start_work(S, store, stage, m, operation)
    else:
        append(stage.waiting, tables.messages(store), m)


@kernel(void, STATE, STORE, i8, i8, inline=True)
def ask_replica(S, store, r, position):
    """Send the message of a request's current phase to one replica."""
    m = new_message(S, store, r, position)
    if tables.messages(store)[m].server == tables.requests(store)[r].coordinator:
        enqueue(S, store, m)
    else:
        transmit(S, store, m)


@kernel(i8, STATE, STORE, i8, f8, inline=True)
def finish_work(S, store, m, taken_s):
    """Apply a write, start the next waiting message, and return the version that the replica now has."""
    message, stored = tables.messages(store)[m], tables.versions(store)
    request, server, operation = tables.requests(store)[message.request], message.server, operation_in(message.phase)
    stage, slot = tables.servers(store)[server].stage[operation], request.row * store.replicas + message.position
    remove(stage.running, tables.messages(store), m)
    stage.running_count -= 1
    if operation == tables.WRITE:
        stored[slot] = max(stored[slot], request.version)
    count_work(S, store, operation, codes.OK, taken_s)
    while stage.waiting.head != NONE and stage.running_count < store.concurrency:
        following = stage.waiting.head
        remove(stage.waiting, tables.messages(store), following)
        start_work(S, store, stage, following, operation)
    return stored[slot]


@kernel(void, STORE, tables.LIST)
def drop_messages(store, queue):
    """Drop the messages of a replica that has crashed. Their coordinators notice at the timeout."""
    while queue.head != NONE:
        m = queue.head
        remove(queue, tables.messages(store), m)
        release_request(store, tables.messages(store)[m].request)
