"""What a consumer does with its deliveries after SIGTERM, unless it simply finishes them all.

A delivery that the consumer gives back ends as CANCELLED, and its broker then puts the message into the queue again.
One that it keeps until it exits gets no response, and its broker takes it back when the process is gone.
"""

from sim.core.compiled.jit import b1, i8, kernel, void
from sim.kernel.messaging.jobs import RUN
from sim.kernel.rpc.admission import finish_handler
from sim.kernel.rpc.responses import drop_response, send_response
from sim.kernel.rpc.servers import cancel_branches, cancel_current_step
from sim.kernel.state import codes
from sim.kernel.state.codes import NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.rows import crash_count, is_instance_up
from sim.kernel.state.tables import STATE, annex

FINISH, REQUEUE, REQUEUE_AT_EXIT = range(3)
"""The values of `consumer.on_stop`."""
ON_STOP = {"finish": FINISH, "requeue": REQUEUE, "requeue_at_exit": REQUEUE_AT_EXIT}
STOP_TIMEOUT = -1
"""The value that marks a SIGNED_OFF event as the end of a consumer's `stop_timeout`."""


@kernel(b1, STATE, i8, inline=True)
def is_stopping(S, c):
    """Return whether the present process of a consumer has got SIGTERM, and gives messages back."""
    return S.consumer[c].stopping == 1 + crash_count(S, S.consumer[c].instance)


@kernel(b1, STATE, i8, i8)
def is_delivery_to(S, row, c):
    """Return whether a task handles a message for consumer `c`, and the broker still waits for it."""
    task = S.task[row]
    if task.edge == NONE or task.call == NONE or annex(S).flow[task.edge].counted_at == NONE:
        return False
    return annex(S).delivery_call[task.call].consumer == c


@kernel(b1, STATE, i8)
def is_prefetched(S, row):
    """Return whether a delivery waits for a worker. A batch that has been collected counts as running."""
    task = S.task[row]
    is_batch = S.step[task.pc].hook == S.jobs_unit and S.step[task.pc].a == RUN
    return (task.state == codes.QUEUED or task.state == codes.HELD_BACK) and not is_batch


@kernel(void, STATE, i8, i8)
def end_without_response(S, row, outcome):
    """Take a task off its instance, wherever it is in its handler."""
    cancel_branches(S, row)
    cancel_current_step(S, row)
    finish_handler(S, row, outcome)
    S.task[row].generation += 1


@kernel(void, STATE, i8, b1)
def withdraw_prefetched(S, c, keeps_until_exit):
    """Take the deliveries of a consumer that have not begun out of its instance's queue."""
    row = S.instance[S.consumer[c].instance].first_resident
    while row != NONE:
        following = S.task[row].resident_next
        if is_delivery_to(S, row, c) and is_prefetched(S, row):
            end_without_response(S, row, codes.CANCELLED)
            if keeps_until_exit:
                drop_response(S, row)
            else:
                send_response(S, row, codes.CANCELLED)
        row = following


@kernel(void, STATE, i8)
def begin_stop(S, c):
    """Apply a consumer's `on_stop`, and start its `stop_timeout`."""
    consumer = S.consumer[c]
    gives_back = consumer.on_stop != FINISH or consumer.stop_timeout > 0.0
    if not gives_back or is_stopping(S, c) or not is_instance_up(S, consumer.instance):
        return
    consumer.stopping = 1 + crash_count(S, consumer.instance)
    if consumer.on_stop != FINISH:
        withdraw_prefetched(S, c, consumer.on_stop == REQUEUE_AT_EXIT)
    if consumer.stop_timeout > 0.0:
        consumer.stop_due = S.now + consumer.stop_timeout
        schedule(S, consumer.stop_due, codes.LATE, codes.SIGNED_OFF, c, STOP_TIMEOUT)


@kernel(void, STATE, i8)
def interrupt_jobs(S, c):
    """End the jobs that a consumer still has when its `stop_timeout` is over, and give their messages back."""
    consumer = S.consumer[c]
    if not is_stopping(S, c) or S.now < consumer.stop_due:  # the timer is that of an earlier process
        return
    withdraw_prefetched(S, c, False)
    row = S.instance[consumer.instance].first_resident
    while row != NONE:
        if is_delivery_to(S, row, c):
            annex(S).flow[annex(S).flow[S.task[row].edge].counted_at].killed += S.task[row].measured
            end_without_response(S, row, codes.KILLED)
            send_response(S, row, codes.CANCELLED)
            row = S.instance[consumer.instance].first_resident  # its branches have left the list too
        else:
            row = S.task[row].resident_next
