"""What every flow counts, whether its items are requests or jobs: waits and stale reads."""

from sim.core.compiled.jit import b1, f8, i8, kernel, void
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import STATE, annex


@kernel(void, STATE, i8, f8, inline=True)
def count_wait(S, edge, wait_s):
    """Count how long a measured item of a flow has waited until its work began."""
    flow = annex(S).flow[edge]
    flow.wait_total += wait_s
    flow.wait_max = max(flow.wait_max, wait_s)


@kernel()
def count_read_of(S, payload, measured, is_stale):
    """Count a read for the flow of a call or a task."""
    if S.has_payloads and payload.flow != NONE:
        annex(S).flow[payload.flow].reads += measured
        annex(S).flow[payload.flow].stale_reads += measured if is_stale else 0


@kernel(void, STATE, i8, b1, inline=True)
def count_read(S, row, is_stale):
    count_read_of(S, annex(S).task_payload[row], S.task[row].measured, is_stale)
