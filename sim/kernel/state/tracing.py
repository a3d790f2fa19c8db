"""The check with which the kernel skips the tracer for rows that are not traced."""

from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.state.hooks import call_compiled_unit
from sim.kernel.state.tables import STATE


@kernel(void, STATE, i8, i8, i8, i8, inline=True)
def trace_if(S, path, event, row, value):
    """Pass an event to the tracer if `path`, the field of a task, a call or a message, is set."""
    if path:
        call_compiled_unit(S, S.tracer, event, row, value)
