"""The paths of messages, of the items in Go channels, of batches and of the rows in outboxes.

A job is timed from the start of its request, so its path continues that of the step which handed it over.
"""

from sim.core.compiled.jit import f8, i8, kernel, void
from sim.kernel.effects.log import log_of
from sim.kernel.messaging.request_starts import start_of_request
from sim.kernel.paths.calls import begin_call, failure_at, path_so_far, resume_after
from sim.kernel.paths.nodes import continued_like, edge_label, extended, kind_of, new_path, task_label, with_work
from sim.kernel.paths.sampling import sampled_path
from sim.kernel.paths.tables import UNFINISHED, make_label, paths_of
from sim.kernel.paths.totals import add_item
from sim.kernel.state import codes
from sim.kernel.state import path_codes as kinds
from sim.kernel.state.codes import NONE, OK
from sim.kernel.state.tables import CAPACITY, STATE, annex
from sim.kernel.state.traces import trace_at

MESSAGES = CAPACITY["message"]


@kernel(void, STATE, i8, i8)
def sample_job_without_request(S, row, edge):
    """Decide whether to follow a job that background work hands over."""
    task, sampler = S.task[row], paths_of(S).sampler[edge]
    if task.path == 0 and task.source == NONE and paths_of(S).only_index == NONE:
        number = sampler.slice + sampler.requests
        task.path = sampled_path(S, sampler, number, task_label(S, kinds.BACKGROUND, row))
        trace_at(S.tracing).task[row] = paths_of(S).task_failure[row] = 0


@kernel(void, STATE, i8)
def sample_background_task(S, row):
    """Decide whether to follow a task that nobody waits for, such as a saga's recovery. It may hand over jobs."""
    task, paths = S.task[row], paths_of(S)
    paths.task_failure[row] = 0
    if task.source != NONE or paths.least_share == 1.0:
        task.path = sampled_path(S, paths.background, task.index, task_label(S, kinds.BACKGROUND, row))


# Messages


@kernel(void, STATE, i8, i8)
def publish(S, m, row):
    task = S.task[row]
    kind = kinds.BATCH if S.edge[task.edge].route == codes.BY_LIBRARY else kinds.COMMIT
    S.message[m].path = extended(S, task.path, task_label(S, kind, row))
    paths_of(S).message_failure[m] = 0


@kernel(void, STATE, i8, i8)
def leave_producer(S, m, kind):
    """Let a message wait for its commit, or first for a limit of the network if its publisher waits too."""
    message = S.message[m]
    label = make_label(kinds.COMMIT, S.instance[S.broker[S.queue[message.queue].broker].instance].service, 0)
    if kind != kinds.COMMIT and message.task != NONE:
        label = edge_label(S, kind, S.task[message.task].edge)
    message.path = extended(S, message.path, label)
    if message.task != NONE:
        S.task[message.task].path = extended(S, S.task[message.task].path, label)


@kernel(void, STATE, i8, i8)
def change_upload_wait(S, m, kind):
    if kinds.NETWORK <= kind_of(S, S.message[m].path) <= kinds.RETRANSMISSION:
        leave_producer(S, m, kind)


@kernel(void, STATE, i8, f8)
def wait_in_queue(S, m, delay_s):
    flow = annex(S).delivery[m].flow
    path = extended(S, S.message[m].path, edge_label(S, kinds.QUEUE, flow))
    S.message[m].path = with_work(S, path, edge_label(S, kinds.RETRY_DELAY, flow), delay_s)


@kernel(void, STATE, i8, i8)
def deliver(S, call_row, m):
    """Start the path of a delivery. The message's own path counts only if the broker never hears how that ended."""
    call, message = S.call[call_row], S.message[m]
    begin_call(S, call_row, message.path)
    paths_of(S).call_number[call_row] = 0  # all deliveries of a message are one job
    message.path = extended(S, message.path, edge_label(S, kinds.NO_RESPONSE, call.edge))


@kernel(i8, STATE, i8)
def delivered_message(S, call_row):
    """Return the message that a call delivers, or -1."""
    m = -2 - S.call[call_row].ticket
    return m if S.call[call_row].task == NONE and 0 <= m < MESSAGES else NONE


@kernel(void, STATE, i8, i8, i8)
def end_delivery(S, m, call_row, failure):
    S.message[m].path, paths_of(S).message_failure[m] = S.call[call_row].path, failure
    trace_at(S.tracing).returned[m] = S.now
    if failure:
        wait_in_queue(S, m, 0.0)
    else:  # only the record of a windowed join goes on waiting
        S.message[m].path = extended(S, S.message[m].path, edge_label(S, kinds.WINDOW, S.call[call_row].edge))


@kernel(void, STATE, i8, i8)
def end_message(S, m, ending):
    message, delivery, failure = S.message[m], annex(S).delivery[m], paths_of(S).message_failure[m]
    if ending == UNFINISHED or failure == 0:
        failure = failure_at(S, message.path, ending)
    if message.measured:
        add_item(S, message.path, delivery.stat, message.source, message.index, delivery.sent, ending, failure)


# Go channels


@kernel(void, STATE, i8)
def accept_work(S, row):
    work, flow = S.task[row], annex(S).job[row].flow
    sample_job_without_request(S, row, flow)
    work.path = extended(S, work.path, edge_label(S, kinds.QUEUE, flow))
    if work.path and work.carries != NONE and S.task[work.carries].generation == work.carries_generation:
        paths_of(S).awaited_work[work.carries] = row


@kernel(void, STATE, i8, i8)
def end_work(S, row, ending):
    work, job, path = S.task[row], annex(S).job[row], path_so_far(S, row)
    failure = 0 if ending == OK else paths_of(S).task_failure[row]
    if work.pc != codes.FAILED_PC and ending != OK:
        failure = failure_at(S, path, UNFINISHED if ending == UNFINISHED else codes.KILLED)
    if work.measured:
        add_item(S, path, S.edge[job.flow].stat, work.source, work.index, job.sent, ending, failure)
    if work.carries != NONE and S.task[work.carries].generation == work.carries_generation:
        resume_after(S, work.carries, path, failure)


# Batches


@kernel(void, STATE, i8)
def follow_leader(S, leader):
    """Follow the task that runs a batch, for the sake of another item. Without a weight, it is not counted itself."""
    task = S.task[leader]
    if task.path == 0:
        trace_at(S.tracing).task[leader] = paths_of(S).task_failure[leader] = 0
    if task.path <= kinds.UNSAMPLED:
        task.path = new_path(S, task_label(S, kinds.BATCH, leader), 0.0)


@kernel(void, STATE, i8, i8)
def end_batch(S, row, leader):
    if row != leader:
        S.task[row].path = continued_like(S, S.task[row].path, S.task[leader].path)
        paths_of(S).task_failure[row] = paths_of(S).task_failure[leader]


# Outboxes


@kernel(i8, STATE, i8, inline=True)
def flow_of_entry(S, e):
    return annex(S).flow[log_of(S)[e].position].counted_at


@kernel(void, STATE, i8, i8)
def wait_in_outbox(S, e, path):
    log_of(S)[e].path = extended(S, path, edge_label(S, kinds.QUEUE, flow_of_entry(S, e)))


@kernel(void, STATE, i8, i8)
def return_row(S, e, relay):
    """Let a row take over the path of the relay that has worked on it."""
    wait_in_outbox(S, e, S.task[relay].path)
    S.task[relay].path = kinds.UNSAMPLED if trace_at(S.tracing).task[relay] else 0


@kernel(void, STATE, i8, i8)
def end_row(S, e, ending):
    entry, stat = log_of(S)[e], S.edge[flow_of_entry(S, e)].stat
    source = int(entry.owner) // 2 - 1
    if entry.owner % 2:
        started_s = start_of_request(S, entry.task, source, entry.index, entry.time)
        add_item(S, entry.path, stat, source, entry.index, started_s, ending, 0)
    entry.path = 0
