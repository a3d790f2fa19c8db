"""Test the cause of a page state's harm, with reruns in the page's worker processes."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from threading import Event

from sim.answer.diagnosis import needs_reruns
from sim.engine.observed.blame import default_tracing
from sim.engine.observed.run import Run
from sim.experiment._running.pool import JobCancelled
from sim.model import Model
from sim.search.causes.why import prove_cause
from sim.ui.page.view_data import SimulatedState
from sim.ui.page.workers import WorkerPool

POLL_S = 0.05


async def prove_state_cause(state: SimulatedState, workers: WorkerPool) -> bool:
    """Make the reruns that a state needs, and return whether its cause has changed. Cancelling this cancels them."""
    results, variant = state.first_runs(min(len(state.runs), state.model.run.replications)).results, state.model.variant
    if state.causes or not needs_reruns(results, variant):
        return False
    loop, is_over = asyncio.get_running_loop(), Event()

    def simulate(model: Model, replication: int) -> Run:
        if not is_over.is_set():
            job = asyncio.run_coroutine_threadsafe(workers.more(model, replication, default_tracing(model)), loop)
            while not is_over.is_set():
                with suppress(TimeoutError):
                    return job.result(POLL_S)
            job.cancel()
        raise JobCancelled

    try:
        await asyncio.to_thread(prove_cause, results, variant, simulate)
    finally:
        is_over.set()
    state.keep_causes(results.causes)
    return bool(state.causes)
