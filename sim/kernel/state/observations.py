"""Report the steps of compiled protocols to the event log (`sim.engine.inspection`), while one is recorded."""

from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.state.tables import CAPACITY, STATE, annex

LOG_SENT, LOG_DELIVERED, LOG_CHANGED, COMMIT_SENT, TRANSACTION_CHANGED = range(5)
"""The row is a peer message, a peer message, a replica group, an attempt, and an entry of the effect log."""
STORE_SENT, STORE_DELIVERED, STORE_APPLIED = range(5, 8)
"""The row is a message in a store's own tables, and the value identifies the store."""
OBSERVATIONS = CAPACITY["observation"]


@kernel(void, STATE, i8, i8, i8, inline=True)
def observe(S, kind, row, value):
    """Make the kernel return to Python after this event, so that the row can be read. No result depends on this."""
    if S.is_observed and S.observations < OBSERVATIONS:
        observation = annex(S).observation[S.observations]
        observation.kind, observation.row, observation.value = kind, row, value
        S.observations += 1
        S.unchecked = 0
