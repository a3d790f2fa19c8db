"""Send a server's response to the caller, or leave the caller without one."""

from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.rpc.latency import attempt_latency
from sim.kernel.rpc.size_limits import refuses_message
from sim.kernel.state import codes
from sim.kernel.state.codes import DATA, NONE
from sim.kernel.state.events import schedule
from sim.kernel.state.hooks import call_compiled_unit
from sim.kernel.state.rows import free_task
from sim.kernel.state.tables import STATE


@kernel(void, STATE, i8, i8)
def send_response(S, row, outcome):
    """Send the response of a task that has left its instance, or free the task if the caller no longer waits."""
    task = S.task[row]
    if task.call == NONE:
        free_task(S, row)
        return
    is_limited = outcome == codes.OK and S.edge[task.edge].max_response_bytes > 0.0
    if is_limited and refuses_message(S, row, codes.RESPONSE_TOO_LARGE):
        outcome = codes.ERROR
    task.state = codes.REPLYING
    task.result = outcome
    if S.edge[task.edge].route != codes.BY_NETWORK:
        schedule(S, S.now, DATA, codes.REPLY, row, task.generation)
    elif S.transport_unit:
        call_compiled_unit(S, S.transport_unit, codes.SEND_RESPONSE, row, outcome)
    else:
        schedule(S, S.now + attempt_latency(S, row, 1), DATA, codes.REPLY, row, task.generation)


@kernel(void, STATE, i8)
def drop_response(S, row):
    """Mark a request at a server as one that never gets a response. Its table row is kept until the caller stops
    waiting."""
    if S.task[row].call == NONE:
        free_task(S, row)
    else:
        S.task[row].state = codes.SILENT
