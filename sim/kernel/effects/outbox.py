"""The relay of a transactional outbox: one background task that handles committed rows in order.

It saves its position only after it has handled them. After a crash it continues from the saved position, and so
handles some rows twice.
"""

import numpy as np

from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.effects.log import (
    WAITS,
    append_for_task,
    is_running,
    live_instance,
    log_of,
    sleep,
    start_background_task,
    takes_work,
    work_for,
)
from sim.kernel.effects.visibility import current_state
from sim.kernel.messaging.completion import find_completion_tracker, finish_async_part
from sim.kernel.messaging.request_starts import start_of_request
from sim.kernel.metrics import periods
from sim.kernel.metrics.flows import count_wait
from sim.kernel.metrics.measure import count_offered_request, count_outcome
from sim.kernel.state import effect_tables as fx
from sim.kernel.state import path_codes
from sim.kernel.state.codes import ERROR, IN_IO, NONE, OK
from sim.kernel.state.events import wake_task
from sim.kernel.state.request_tables import STEP
from sim.kernel.state.tables import STATE, annex
from sim.kernel.state.tracing import trace_if

FLUSH_WAIT_S, RETRY_S = 0.001, 1.0
"""The pause of a log-tailing relay before it reads a new row, and after a failure."""
FAILED = -1
"""The value of `fetched` after a query or a row has failed."""


@kernel(i8, STATE, i8, inline=True)
def flow_of_row(S, e):
    return annex(S).flow[log_of(S)[e].position].counted_at


@kernel(void, STATE, i8)
def add_row(S, e):
    """Append a committed row to its outbox. Its request is not complete until the row is handled.

    The entry's `position` is the call edge that counts the rows, and its `task` the request's completion tracker.
    """
    entry = log_of(S)[e]
    relay = annex(S).effect_block[entry.subject]
    if relay.last == 0:
        relay.first = e
    else:
        log_of(S)[relay.last].next = e
    relay.last = e
    count_offered_request(S, S.edge[entry.position].stat, entry.owner % 2)
    S.edge[entry.position].started += 1
    source = int(entry.owner) // 2 - 1
    entry.task = find_completion_tracker(S, source, entry.index)
    sent_s = start_of_request(S, entry.task, source, entry.index, entry.time)
    periods.begin_work(S, S.edge[flow_of_row(S, e)].stat, source, entry.owner % 2, sent_s)
    trace_if(S, entry.path, path_codes.ROW_COMMITTED, e, 0)
    if entry.task != NONE:
        S.origin[entry.task].open += 1
    if relay.is_idle and is_running(S, relay.task, relay.generation):
        relay.is_idle = 0
        wake_task(S, relay.task)


@kernel(i8, STATE, fx.BLOCK, i8, inline=True)
def row_after(S, relay, e):
    return relay.first if e == 0 else log_of(S)[e].next


@kernel(void, STATE, fx.BLOCK, b1)
def finish_row(S, relay, is_handled):
    """Move past a row that was handled, or that the database has lost."""
    is_newest = relay.started == relay.handled  # a row that the database has lost is never started
    relay.handled = row_after(S, relay, relay.handled)
    if is_newest:
        relay.started = relay.handled
    relay.remaining -= 1
    entry, outcome = log_of(S)[relay.handled], OK if is_handled else ERROR
    if entry.ended == np.inf:
        entry.ended = S.now
        S.edge[entry.position].attempt[outcome] += 1
        count_outcome(S, S.edge[entry.position].stat, outcome, entry.owner % 2, S.now - entry.time, np.inf, -1)
        source, stat = int(entry.owner) // 2 - 1, S.edge[flow_of_row(S, relay.handled)].stat
        sent_s = start_of_request(S, entry.task, source, entry.index, entry.time)
        periods.end_work(S, stat, source, entry.owner % 2, sent_s, outcome)
        trace_if(S, entry.path, path_codes.ROW_ENDS, relay.handled, outcome)
        if entry.task != NONE:
            finish_async_part(S, entry.task, is_handled)
    elif is_handled:
        annex(S).flow[flow_of_row(S, relay.handled)].duplicates += entry.owner % 2


@kernel(b1, STATE, fx.BLOCK)
def is_checkpoint_due(S, relay):
    return relay.handled != relay.saved and S.now >= relay.saved_at + relay.checkpoint


@kernel(i8, STATE, fx.BLOCK)
def relay_host(S, relay):
    """Return the first running instance that may run a relay; -1 if there is none."""
    if relay.hosts == 0:
        return live_instance(S, relay.service, 0)
    service = S.service[relay.service]
    for ordinal in range(service.instance_count):
        if S.arena[relay.hosts + ordinal] and takes_work(S, service.first_instance + ordinal):
            return service.first_instance + ordinal
    return NONE


@kernel(void, STATE, fx.BLOCK)
def restart_relay(S, relay):
    """Start a relay on a live instance of its service, unless it is running. An idle one wakes for its checkpoint."""
    if is_running(S, relay.task, relay.generation):
        if relay.is_idle and is_checkpoint_due(S, relay):
            relay.is_idle = 0
            wake_task(S, relay.task)
        return
    host = relay_host(S, relay)
    if host != NONE:
        relay.task = start_background_task(S, host, 0, relay.restart)
        relay.generation = S.task[relay.task].generation
        relay.handled, relay.fetched, relay.is_idle = relay.saved, 0, 0


@kernel(i8, STATE, i8, fx.BLOCK)
def await_rows(S, row, relay):
    """Wait for the next poll, or for the next commit. After a full batch there is no wait."""
    work_for(S, row, 0)
    if relay.fetched == relay.batch:
        return sleep(S, row, 0.0)
    if relay.interval > 0.0:
        phase = uniform(derive(S.lookup_key, relay.phase_salt), 0)
        return sleep(S, row, (np.floor(S.now / relay.interval - phase + 1e-6) + 1.0 + phase) * relay.interval - S.now)
    if relay.handled != relay.last:
        return sleep(S, row, RETRY_S if relay.fetched == FAILED else FLUSH_WAIT_S)
    relay.is_idle, S.task[row].state = 1, IN_IO
    return WAITS


@kernel(void, STATE, i8, fx.BLOCK)
def fetch_rows(S, row, relay):
    """Count the rows that the relay's query has returned."""
    relay.fetched = 0 if S.task[row].result == OK else FAILED
    e = row_after(S, relay, relay.handled)
    while e != 0 and 0 <= relay.fetched < relay.batch and current_state(S, e) != fx.UNFLUSHED:
        relay.fetched += 1
        e = log_of(S)[e].next
    relay.remaining = relay.fetched


@kernel(void, STATE, i8, fx.BLOCK)
def count_row_start(S, row, relay):
    """Count the wait of the row on which the relay starts, or that it is a repetition."""
    e, measured = row_after(S, relay, relay.handled), S.task[row].measured
    flow = flow_of_row(S, e)
    trace_if(S, log_of(S)[e].path, path_codes.ROW_TAKEN, e, row)
    if S.has_payloads:
        annex(S).task_payload[row].flow = flow
    if e != row_after(S, relay, relay.started):
        annex(S).flow[flow].redelivered += measured
        return
    relay.started = e
    if measured:
        annex(S).flow[flow].started += 1
        count_wait(S, flow, S.now - log_of(S)[e].time)
        periods.count_job_wait(S, flow, log_of(S)[e].time, 1)


@kernel(void, STATE, i8, fx.BLOCK, STEP)
def next_row(S, row, relay, step):
    """Start on the next row of the batch. After the last one, save the position if that is due."""
    task = S.task[row]
    while relay.remaining > 0 and current_state(S, row_after(S, relay, relay.handled)) == fx.ABORTED:
        finish_row(S, relay, False)
    if relay.remaining > 0:
        work_for(S, row, row_after(S, relay, relay.handled))
        task.kept = derive(task.kept, np.uint64(log_of(S)[row_after(S, relay, relay.handled)].epoch))
        append_for_task(S, row, fx.RELAYED, step.b)
        task.depth, task.arrived = task.depth + 1, S.now
        count_row_start(S, row, relay)
        return
    work_for(S, row, 0)
    task.pc = step.d if is_checkpoint_due(S, relay) else relay.restart


@kernel(void, STATE, i8, fx.BLOCK)
def end_row(S, row, relay):
    """Count a row as a request to the relay's endpoint. A failure ends the batch, so that the order is kept."""
    task = S.task[row]
    stat, is_handled = S.instance[task.instance].stats + relay.endpoint, task.join_needed == 0
    count_offered_request(S, stat, task.measured)
    count_outcome(S, stat, OK if is_handled else ERROR, task.measured, S.now - task.arrived, np.inf, -1)
    e = row_after(S, relay, relay.handled)
    trace_if(S, log_of(S)[e].path, path_codes.ROW_RETURNED, e, row)
    if is_handled:
        finish_row(S, relay, True)
    else:
        relay.fetched, relay.remaining = FAILED, 0


@kernel(i8, STATE, i8, STEP)
def run_relay_step(S, row, step):
    relay, task = annex(S).effect_block[step.b], S.task[row]
    if step.a == fx.AWAIT_ROWS:
        return await_rows(S, row, relay)
    if step.a == fx.FETCH_ROWS:
        fetch_rows(S, row, relay)
    elif step.a == fx.NEXT_ROW:
        next_row(S, row, relay, step)
    elif step.a == fx.END_ROW:
        end_row(S, row, relay)
        task.pc = step.d
    else:
        if task.result == OK:
            relay.saved, relay.saved_at = relay.handled, S.now
        task.pc = relay.restart
    return 0
