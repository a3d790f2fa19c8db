"""Test the cause of a page state's harm, with reruns in the page's worker processes."""

from sim.answer.diagnosis import needs_reruns
from sim.search.causes.why import prove_cause
from sim.ui.page.content.view_data import SimulatedState
from sim.ui.page.running.pool import WorkerPool


async def prove_state_cause(state: SimulatedState, workers: WorkerPool) -> bool:
    """Make the reruns that a state needs, and return whether its cause has changed. Cancelling this cancels them."""
    results, variant = state.first_runs(min(len(state.runs), state.model.run.replications)).results, state.model.variant
    if state.causes or not needs_reruns(results, variant):
        return False
    await workers.run_search(lambda simulate: prove_cause(results, variant, simulate))
    state.keep_causes(results.causes)
    return bool(state.causes)
