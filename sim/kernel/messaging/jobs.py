"""The instructions of background work: the start of a job, its batch, and costs for each item.

The handler of a consumer or of channel workers begins with START, or with the four instructions of a batch. This module
is compiled separately from the main loop.
"""

from sim.core.compiled.jit import CompilationUnit, b1, f8, i8, kernel, void
from sim.kernel.messaging import batches
from sim.kernel.messaging.deliveries import JOB_BEGINS, KILLED_AFTER_ACK
from sim.kernel.messaging.work_items import count_work_item
from sim.kernel.metrics import periods
from sim.kernel.metrics.flows import count_wait
from sim.kernel.resources.processors import start_burst
from sim.kernel.state import codes
from sim.kernel.state.codes import NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.hooks import HOOK, call_compiled_unit, state_at
from sim.kernel.state.tables import STATE, annex

START, JOIN, RUN, FINISH, DUE, CPU_FOR_ITEMS, WAIT_FOR_ITEMS = range(7)
"""Operand `a` of the instructions. The last two take `x` seconds for each item."""


@kernel(i8, STATE, i8, inline=True)
def flow_of_task(S, row):
    """Return the edge that counts a task as a job, or -1 if it is none, such as an ordinary request or a branch."""
    task = S.task[row]
    if task.edge != NONE:
        return annex(S).flow[task.edge].counted_at
    return annex(S).job[row].flow if task.holds_worker else NONE


@kernel(i8, STATE, i8, inline=True)
def message_of_task(S, row):
    """Return the message that a consumer's task handles, or -1 if its broker no longer waits for the task."""
    return NONE if S.task[row].call == NONE else -2 - S.call[S.task[row].call].ticket


@kernel(void, STATE, i8, i8, f8, inline=True)
def count_first_start(S, flow, measured, since_s):
    if measured:
        annex(S).flow[flow].started += 1
        count_wait(S, flow, S.now - since_s)
        periods.count_job_wait(S, flow, since_s, 1)
    elif since_s < S.cohort_start < S.now:  # a backlog from the warm-up is still one
        annex(S).flow[flow].wait_max = max(annex(S).flow[flow].wait_max, S.now - since_s)
        periods.count_job_wait(S, flow, since_s, 0)


@kernel(void, STATE, i8, i8, inline=True)
def acknowledge_early(S, m, call_row):
    """Acknowledge a message whose job begins, if its consumer does so and the broker has not taken it back."""
    consumer = S.consumer[annex(S).delivery_call[call_row].consumer]
    if consumer.acks_early and S.message[m].call == call_row:
        rules = S.broker[S.queue[consumer.queue].broker].rules
        call_compiled_unit(S, rules, JOB_BEGINS, m, annex(S).delivery_call[call_row].consumer)


@kernel(void, STATE, i8, i8, inline=True)
def count_start(S, row, flow):
    """Count the wait of a job whose work begins now, unless it has begun before."""
    if batches.is_work_item(S, row):
        count_first_start(S, flow, S.task[row].measured, annex(S).job[row].since)
        annex(S).job[row].since = NONE
        return
    m = message_of_task(S, row)
    if m != NONE:
        acknowledge_early(S, m, S.task[row].call)
    if (
        m != NONE and not annex(S).delivery[m].has_started and annex(S).delivery[m].flow == flow
    ):  # not a dead letter now
        annex(S).delivery[m].has_started = 1
        count_first_start(S, flow, S.task[row].measured, annex(S).delivery[m].entered)


@kernel(i8, STATE, i8)
def collector_of_task(S, row):
    """Return the collector in which a job waits for its batch, or -1 if it runs alone."""
    task = S.task[row]
    if batches.is_work_item(S, row):
        return S.go_channel[task.holds_worker - 1].collector
    delivered = annex(S).flow[task.edge]
    if delivered.first_collector == NONE:
        return NONE
    ordinal = task.instance - S.service[S.instance[task.instance].service].first_instance
    lane = 0 if task.call == NONE else annex(S).delivery_call[task.call].lane
    return delivered.first_collector + ordinal * delivered.lanes + lane


@kernel(b1, STATE, i8, b1)
def begin_job(S, row, has_batches):
    """Begin a handler that may run jobs, and return whether the task waits for a batch."""
    flow = flow_of_task(S, row)
    if flow != NONE:
        if S.has_payloads:
            annex(S).task_payload[row].flow = flow
        collector = collector_of_task(S, row) if has_batches else NONE
        if collector != NONE:
            if not batches.is_work_item(S, row):
                m, job = message_of_task(S, row), annex(S).job[row]
                job.flow, job.sent = flow, S.now if m == NONE else annex(S).delivery[m].sent
            batches.join_batch(S, row, collector)
            return True
        count_start(S, row, flow)
    S.task[row].pc += batches.BODY_OFFSET if has_batches else 1
    return False


@kernel(void, STATE, i8)
def begin_batch(S, leader):
    row = leader
    while row != NONE:
        count_start(S, row, annex(S).job[row].flow)
        row = annex(S).job[row].next
    batches.run_batch(S, leader)


@kernel(void, STATE, i8)
def spend_time_on_items(S, row):
    task = S.task[row]
    step = S.step[task.pc]
    time_s = step.x * (annex(S).task_payload[row].items if S.has_payloads else 1)
    task.pc += 1
    if step.a == CPU_FOR_ITEMS:
        start_burst(S, row, time_s)
    else:
        task.state = codes.IN_IO
        schedule(S, S.now + time_s / S.instance[task.instance].pace, codes.DATA, codes.STEP, row, task.generation)


@kernel(void, STATE, i8)
def kill_jobs(S, host):
    """Count the jobs of a crashing process. Work items are lost, and the brokers decide about messages."""
    row = S.instance[host].first_resident
    while row != NONE:
        task, flow = S.task[row], flow_of_task(S, row)
        if flow != NONE:
            step = S.step[task.pc]
            if step.hook == S.jobs_unit and (step.a == RUN or step.a == FINISH):
                batches.release_batch_origin(S, row)
            if batches.is_work_item(S, row):
                annex(S).flow[flow].killed += task.measured
                annex(S).flow[flow].lost_jobs += task.measured
                count_work_item(S, row, 0)
            elif task.state != codes.QUEUED and task.state != codes.HELD_BACK:
                annex(S).flow[flow].killed += task.measured
                m = message_of_task(S, row)
                if m != NONE and S.message[m].call == task.call and annex(S).delivery[m].is_acknowledged:
                    annex(S).delivery[m].is_acknowledged = KILLED_AFTER_ACK
        row = task.resident_next


JOBS = CompilationUnit("jobs")


@JOBS.entry(*HOOK)
def handle_job_operation(address, row, key, value, unused, operation):
    """Run the instruction of the task in `row` and return whether it now waits, or kill the jobs of instance `row`."""
    S = state_at(address)
    if operation == codes.KILL_JOBS:
        kill_jobs(S, row)
        return 0
    instruction = S.step[S.task[row].pc].a
    if instruction <= JOIN:
        return int(begin_job(S, row, instruction == JOIN))
    if instruction == RUN:
        begin_batch(S, row)
    elif instruction == FINISH:
        batches.finish_batch(S, row)
    elif instruction == DUE:
        batches.handle_due_batch(S, row)
    else:
        spend_time_on_items(S, row)
    return 1
