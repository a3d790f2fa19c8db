"""Simulate for the page in this process, because Pyodide has neither threads nor processes.

Where the browser can suspend WebAssembly (JSPI), a run pauses regularly, so that the page's other requests are answered
and can cancel it. Elsewhere they wait for the end of the run.
"""

import asyncio
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from importlib import import_module
from itertools import count
from typing import Any

from sim.core.compiled.wasm import IN_BROWSER
from sim.core.errors import DsimError
from sim.engine.observed.blame import default_tracing
from sim.engine.observed.run import Run
from sim.engine.observed.traces import Tracing
from sim.experiment.long_run.budget import LongRun
from sim.experiment.running.pool import JobCancelled
from sim.model import Model
from sim.ui.page.content.inside import LogWindow, event_log_json
from sim.ui.page.content.long_run import estimate_for_page
from sim.ui.page.running.pool import Watch, WorkerPool
from sim.ui.page.running.worker import simulate_for_page

IsWanted = Callable[[], bool]
PAUSE_EVERY_S = 0.05
PAUSE_TURNS = 6
"""The turns of the event loop in each pause. A request takes several."""
SEARCH_SLICE_S = 2.0
"""How long a search may block a browser that cannot suspend it."""
OUT_OF_MEMORY = "This system needs more memory than the browser gives. Make it smaller, or use the installed dsim."


class InProcessPool(WorkerPool):
    """Runs one simulation at a time, since each needs a set of the kernel's tables."""

    def __init__(self) -> None:
        super().__init__()
        self._running, self._background = asyncio.Lock(), asyncio.Lock()
        self._callers = 0

    async def start(self, count: int = 0) -> None:
        """Do nothing: there are no processes to start."""

    async def first(self, model: Model, replication: int, on_part: Watch, tracing: Tracing | None = None) -> Run:
        return await self.run_exclusively(partial(simulate_for_page, model, replication, tracing, on_part))

    async def event_log(self, model: Model, replication: int, window: LogWindow) -> dict[str, Any]:
        return await self.run_exclusively(partial(event_log_json, model, replication, window))

    async def more(self, model: Model, replication: int, tracing: Tracing | None = None) -> Run:
        async with self._background:  # at most one of these runs is ahead of an urgent one
            return await self.first(model, replication, lambda windows: None, tracing)

    async def _long_run(self, model: Model) -> LongRun:
        async with self._background:
            return await self.run_exclusively(partial(estimate_for_page, model))

    async def run_search(self, search: Callable[[Callable[[Model, int], Run]], object]) -> None:
        """Run a deterministic search. It ends early to let other work in, and starts again with the runs so far."""
        runs: list[Run] = []

        def attempt(is_wanted: IsWanted) -> bool:
            numbers, known, ends_s = count(), len(runs), time.perf_counter() + SEARCH_SLICE_S

            def simulate(model: Model, replication: int) -> Run:
                if (number := next(numbers)) == len(runs):
                    if number > known and (self._callers > 1 if _can_pause() else time.perf_counter() > ends_s):
                        raise JobCancelled
                    runs.append(
                        simulate_for_page(model, replication, default_tracing(model), lambda _: None, is_wanted)
                    )
                return runs[number]

            search(simulate)
            return True

        while not await self.run_exclusively(attempt):
            pass

    async def run_exclusively[T](self, work: Callable[[IsWanted], T]) -> T:
        """Call `work` with a function that it must poll, and that returns False once the caller is cancelled."""
        is_cancelled, pause_at_s = False, 0.0

        def is_wanted() -> bool:
            nonlocal pause_at_s
            if time.perf_counter() > pause_at_s and _can_pause():
                import_module("pyodide.ffi").run_sync(_serve_requests())
                pause_at_s = time.perf_counter() + PAUSE_EVERY_S
            return not is_cancelled

        async def run() -> Any:
            async with self._running:
                await _serve_requests()
                with suppress(JobCancelled):
                    return None if is_cancelled else work(is_wanted)

        self._callers += 1
        try:
            result: T = await asyncio.shield(run())
        except MemoryError:
            raise DsimError(OUT_OF_MEMORY) from None
        finally:
            self._callers -= 1
            is_cancelled = True
        return result


async def _serve_requests() -> None:
    for _ in range(PAUSE_TURNS):
        await asyncio.sleep(0)


def _can_pause() -> bool:
    return IN_BROWSER and import_module("pyodide.ffi").can_run_sync()
