"""Run simulations for the page: one replication at once, then 2, 4, 8, … to narrow the intervals.

Runs are cached in memory, so returning to an earlier state is instant. The previous state and the file's own are
simulated with the same random numbers, for comparison. If the runs see too few faults, the long run follows them.
"""

import asyncio
import math
import sys
import time
import traceback
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, field
from itertools import takewhile
from typing import Any

from sim.core.errors import DsimError
from sim.core.plugins import loaded_plugins
from sim.engine.observed.blame import default_tracing
from sim.engine.observed.run import Run
from sim.engine.observed.series import Series
from sim.experiment import Results
from sim.experiment.selection.breakdown.traced_request import request_traces, without_warmup
from sim.experiment.selection.periods import Span
from sim.model import Model
from sim.scenario import Scenario
from sim.scenario.diagnostics import file_caveats
from sim.scenario.notes import MAX_PRINTED, Caveat, Note
from sim.scenario.resolution.estimates import ADVICE, estimate_caveats
from sim.ui.page.content.evidence import evidence_json, period_json
from sim.ui.page.content.inside import window_around
from sim.ui.page.content.long_run import is_pending
from sim.ui.page.content.part_users import PartUsers
from sim.ui.page.content.request_json import request_json
from sim.ui.page.content.request_path import tracing_for_window
from sim.ui.page.content.sequential_comparison import confidence_by_runs, next_interim_run_count
from sim.ui.page.content.structure import services_of_parts
from sim.ui.page.content.view_data import partial_run_json, state_json
from sim.ui.page.controls.injected_faults import available_faults
from sim.ui.page.controls.values import editable_numbers
from sim.ui.page.editing.in_memory import MemorySource
from sim.ui.page.editing.link import LinkContent, LinkedSource
from sim.ui.page.editing.patch import patch_text, save_as_variant, save_faults
from sim.ui.page.editing.source_file import WatchedFile
from sim.ui.page.editing.view import initial_view
from sim.ui.page.running.causes import prove_state_cause
from sim.ui.page.running.pool import WorkerPool
from sim.ui.page.running.spawn import AHEAD
from sim.ui.page.serving.state_cache import CachedState, State, StateCache

Line = dict[str, Any]
Send = Callable[[Line], None]

NOTICE_AFTER_S = 0.5
"""Seconds without progress in the first run after which the page explains the delay."""
HEAD_START_S = 0.002
"""A tab asks for the structure and the runs of a state together. This pause lets the first run reach its worker before
the layout of the machines occupies the server."""
COMPILING = "The simulator is being compiled. This happens only once."
STARTING = "The simulator is starting."
SIMULATING = "The first seconds of the run are being simulated. A large system takes a while."
BUG = "This is a bug in dsim, not in your input. The terminal says more: please report it with the scenario file."
MAX_LINK_SESSIONS = 4
"""Number of linked scenarios whose runs stay in memory."""


@dataclass(frozen=True, slots=True)
class TabQuery:
    """A browser tab's request to simulate the settings `state`, compare them with the earlier settings `before`, and
    plot the time series of replication number `view`."""

    state: State
    before: State | None = None
    view: int | None = None
    sliders: Mapping[str, int] = field(default_factory=dict)
    runs: int = 0
    """Number of runs, if more are wanted than the file specifies."""
    until_sure: bool = False
    why: bool = False
    """Whether to test the cause of any harm with reruns."""


class PageSession:
    """Serves all tabs of a browser. Each tab has one query at a time; a new one cancels the previous."""

    def __init__(self, opened: WatchedFile | LinkedSource, workers: WorkerPool) -> None:
        self.opened, self._workers = opened, workers
        self._read = StateCache(opened.scenario, workers)
        self.probed = 0
        """Number of times that the sensitivity probe has found more controls for the page."""
        self._asked: dict[str, asyncio.Task[None]] = {}
        self._saving = asyncio.Lock()
        self._guests: dict[LinkContent, PageSession] = {}

    def start(self) -> None:
        async def start_others() -> None:
            with suppress(DsimError):  # a tab gets the same error when it asks for a run
                await asyncio.shield(self._ready)
                await self._workers.start()

        self._ready = asyncio.create_task(self._workers.start(AHEAD))
        self._others = asyncio.create_task(start_others())
        state = {"variant": self._baseline, "set": {}, "acts": []}
        self._ahead = state, asyncio.create_task(self._prefetch(state))

    async def _prefetch(self, state: State) -> None:
        """Run the simulations that the first browser tab is likely to request, while the browser is starting."""
        with suppress(Exception):  # a tab gets the same error when it asks for this state
            await self._run_first_replication(await self.state_cache.find(state), lambda line: None)

    def close(self) -> None:
        for task in (self._ready, self._others, self._ahead[1], *self._asked.values()):
            task.cancel()
        self._workers.close()

    async def for_link(self, carried: LinkContent) -> PageSession:
        """Return the session for a link's scenario, sharing this session's workers. Raises: DsimError."""
        load = self.opened.source_of if isinstance(self.opened, MemorySource) else LinkedSource
        guest = self._guests.pop(carried, None) or PageSession(await asyncio.to_thread(load, carried), self._workers)
        guest._ready, guest._asked, guest._ahead = self._ready, self._asked, ({}, self._ahead[1])
        self._guests = dict([*self._guests.items(), (carried, guest)][-MAX_LINK_SESSIONS:])
        return guest

    def compare_with_text(self, own: PageSession, file_id: str) -> None:
        """Compare the results of this edited text with those of the text before, which `own` or one of its guests
        shows. `file_id` is that text's `id` in `open`."""
        for session in (own, *own._guests.values()):
            if LinkContent.from_scenario(session.opened.scenario).to_dict()["id"] == file_id:
                self.state_cache.follow(session.state_cache)

    @property
    def state_cache(self) -> StateCache:
        if self._read.scenario is not self.opened.scenario:
            self._read = StateCache(self.opened.scenario, self._workers, self._read)
        return self._read

    @property
    def _baseline(self) -> str:
        """Return the first variant that can run: the baseline, unless its plugin is missing."""
        return next(iter(self.opened.scenario.models))

    # What the page asks for -----------------------------------------------------------------------------------------

    def open(self) -> Line:
        """Return the scenario's metadata for the page."""
        scenario, baseline = self.opened.scenario, self._baseline
        return {
            "scenario": scenario.name,
            "path": self.opened.name,
            "file": LinkContent.from_scenario(scenario).to_dict(),
            "needs_files": bool(loaded_plugins() or scenario.named_files),
            "title": scenario.title,
            "texts": dict(scenario.texts),
            "notes": [str(note) for note in _page_notes(scenario)],
            "variants": list(scenario.models),
            "baseline": baseline,
            "parts": len(scenario.models[baseline].services),
            "view": initial_view(scenario),
            "replications": scenario.models[baseline].run.replications,
            "error": self.opened.error,
            "acts": available_faults(scenario, baseline),
            "can": {"save": isinstance(self.opened, WatchedFile), "act": True, "trace": True},
        }

    async def structure(self, state: State, sliders: Mapping[str, int]) -> Line:
        cached = await self.state_cache.find(state)
        await asyncio.sleep(HEAD_START_S)
        drawing = await asyncio.to_thread(cached.structure_json)
        return {**drawing, "knobs": await self.state_cache.knobs(state["variant"], sliders)}

    async def numbers(self, state: State) -> Line:
        """Return the numbers in the file for which a slider can be added."""
        found = await asyncio.to_thread(editable_numbers, self.opened.scenario, state["variant"])
        return {"numbers": [number.to_dict() for number in found]}

    async def ask(self, tab: str, wish: TabQuery) -> AsyncIterator[Line]:
        """Yield the messages that answer a query, until all replications are done or the tab sends a new query."""
        lines: asyncio.Queue[Line | None] = asyncio.Queue()
        task = asyncio.create_task(self._answer(wish, lines.put_nowait))
        task.add_done_callback(lambda _: lines.put_nowait(None))
        if wish.state != self._ahead[0]:
            self._ahead[1].cancel()
        if tab in self._asked:
            self._asked[tab].cancel()
        self._asked[tab] = task
        try:
            while (line := await lines.get()) is not None:
                yield line
        finally:  # also when the browser has gone
            self._ahead[1].cancel()
            task.cancel()
            if self._asked.get(tab) is task:
                del self._asked[tab]

    async def journey(self, state: State, view: int, at_s: float, slow: bool) -> Line:
        """Return the trace of one request that finished in the window at `at_s`, in the displayed run."""
        model = (await self.state_cache.find(state)).model
        window_s = model.run.window_s
        at_s = math.floor(at_s / window_s + 1e-9) * window_s  # where the window begins
        tracing = tracing_for_window(model, at_s, window_s)
        run = await self._workers.first(without_warmup(model), view, lambda windows: None, tracing)
        return await asyncio.to_thread(request_json, request_traces(run), at_s, window_s, slow, model)

    async def event_log(self, state: State, view: int, at_s: float) -> Line:
        """Return the event log of the displayed run around `at_s`."""
        cached = await self.state_cache.find(state)
        if not cached.runs:
            await self._run_first_replication(cached, lambda line: None)
        window = window_around(cached.runs[min(view, len(cached.runs) - 1)], cached.model.run.window_s, at_s)
        return await self._workers.event_log(cached.model, view, window)

    async def _tables(self, wish: TabQuery, period: Span | None) -> Line:
        """Return the tables of the runs that a tab shows, or those of a period. Nothing is simulated."""
        now = await self.state_cache.find(wish.state)
        was = await self._other(now, wish.before) if wish.before else self.state_cache.state_before_edit(now)
        results = _shown_results(now, wish.runs)
        before = _shown_results(was, len(results.runs)) if was and len(was.runs) >= len(results.runs) else None
        if period:
            return await asyncio.to_thread(period_json, results, before, period)
        return await asyncio.to_thread(evidence_json, results, before)

    async def users_of_part(self, wish: TabQuery, part: str, period: Span | None) -> Line:
        """Return the tables of the flows that use a part."""
        now = await self.state_cache.find(wish.state)
        results, services = _shown_results(now, wish.runs), services_of_parts(now.model).get(part, [])
        if drawn := next((one for one in now.machines.parts if one.name == part and one.meters), None):
            return await asyncio.to_thread(lambda: PartUsers(results, period).resource_json(drawn))
        return await asyncio.to_thread(lambda: PartUsers(results, period).tables_json(services))

    async def patch(self, state: State) -> Line:
        """Return the changes made on the page as YAML for the scenario file."""
        return {"text": await asyncio.to_thread(patch_text, self.opened.scenario, state)}

    async def save(self, state: State, name: str) -> Line:
        """Save the page's state to the scenario file as a variant called `name`. Raise DsimError if nothing was
        written."""
        return {"variant": await self._write(lambda scenario: save_as_variant(scenario, state, name))}

    async def save_faults(self, state: State) -> Line:
        """Save the faults of the page's state to the scenario file. Raise DsimError if nothing was written."""
        return {"faults": await self._write(lambda scenario: save_faults(scenario, state))}

    async def _write(self, write: Callable[[Scenario], object]) -> object:
        async with self.writing() as opened:
            if opened.error:
                raise DsimError(f"Nothing was saved, because the file is invalid. {opened.error}")
            return await asyncio.to_thread(write, opened.scenario)

    @asynccontextmanager
    async def writing(self) -> AsyncIterator[WatchedFile]:
        """Give the scenario's file to one writer, and read it before and after. Raises: DsimError if there is none."""
        opened = self.opened
        if isinstance(opened, LinkedSource):
            raise DsimError("This scenario came in a link or was edited here. Use Save or Download above the canvas.")
        if opened.is_in_gallery:
            copy = f"dsim new mine --from {opened.path.stem}"
            raise DsimError(
                f"This scenario is built into dsim. Make a copy of your own first: {copy}, then dsim play mine"
            )
        async with self._saving:  # two tabs may save at the same time
            await asyncio.to_thread(opened.read)  # somebody may have edited it a moment ago
            yield opened
            await asyncio.to_thread(opened.read)

    # How it is found ------------------------------------------------------------------------------------------------

    async def _answer(self, wish: TabQuery, send: Send) -> None:
        try:
            known, state, before = self.state_cache, wish.state, wish.before
            now = await known.find(state)
            await self._run_first_replication(now, send)
            now.knobs = await known.knobs(state["variant"], wish.sliders)  # for their labels
            was = await self._other(now, before) if before else known.state_before_edit(now)
            file = await self._other(now, {**state, "set": {}, "acts": []})
            await self._run_remaining(now, was, None if file is was else file, wish, send)
            has_found = await known.probe(state["variant"])
            self.probed += has_found  # read after the wait: another tab may have counted meanwhile
        except DsimError as error:
            send({"error": str(error)})
        except Exception:
            traceback.print_exc(file=sys.stderr)
            send({"error": BUG})

    async def _other(self, now: CachedState, state: State) -> CachedState | None:
        """Return the cached results to compare the page's current settings with, or None if they are for the same
        settings as `now` or cannot be simulated."""
        try:
            other = await self.state_cache.find(state)
        except DsimError:
            return None
        return None if other is now else other

    async def _run_first_replication(self, cached: CachedState, send: Send) -> None:
        busy = asyncio.create_task(self._explain_delay(send))

        def grow(windows: Series) -> None:
            busy.cancel()
            send(partial_run_json(cached.model, windows))

        def tell_all(windows: Series) -> None:
            for watch in cached.watching:
                watch(windows)

        cached.watching.append(grow)
        try:
            await asyncio.shield(self._ready)
            async with cached.growing:
                if not cached.runs:
                    loop = asyncio.get_running_loop()
                    loop.call_soon(loop.run_in_executor, None, cached.prepare_answer)  # once the job is sent
                    cached.runs.append(await self._first_run(cached.model, tell_all))
        finally:
            busy.cancel()
            cached.watching.remove(grow)

    async def _first_run(self, model: Model, watch: Callable[[Series], None]) -> Run:
        return await self._workers.first(model, 0, watch, default_tracing(model))

    async def _explain_delay(self, send: Send) -> None:
        """After a delay, tell the page why there are no results yet."""
        said = ""
        while True:
            await asyncio.sleep(NOTICE_AFTER_S)
            why = SIMULATING if self._ready.done() else STARTING
            if self._workers.compiling:
                why = self._workers.compiling_progress or COMPILING
            if why != said:
                send({"busy": why})
                said = why

    async def _run_remaining(
        self, now: CachedState, before: CachedState | None, file: CachedState | None, wish: TabQuery, send: Send
    ) -> None:
        """Run the scenario's number of replications. If the user asked for more, add runs until the comparisons are
        decided or the time budget is spent."""
        levels = confidence_by_runs(now.model.run.replications)
        wanted: int | None = max(runs for runs in levels if runs <= max(wish.runs, min(levels)))
        began_s = time.perf_counter()
        while wanted:
            since_s = time.perf_counter()
            if wanted > min(levels):  # verdicts come at the looks only, never between them
                await asyncio.gather(*(self._add(cached, wanted) for cached in (now, before, file) if cached))
            found = await self._stream_estimates(now, before, file, wish.view, (wanted, levels[wanted]), send)
            for cached in filter(None, (now, before, file)):
                if await self._add_long_run(cached, wanted):
                    found = await self._stream_estimates(now, before, file, wish.view, (wanted, levels[wanted]), send)
            if not (wish.until_sure and found["unsure"]):
                if wish.why and await prove_state_cause(now, self._workers):
                    await self._stream_estimates(now, before, file, wish.view, (wanted, levels[wanted]), send)
                return
            now_s = time.perf_counter()
            wanted = next_interim_run_count(list(levels), wanted, now_s - began_s, now_s - since_s)

    async def _stream_estimates(
        self,
        now: CachedState,
        before: CachedState | None,
        file: CachedState | None,
        view: int | None,
        look: tuple[int, float],
        send: Send,
    ) -> Line:
        """Send updated results to the page after 1, 2, 4, … replications, starting with those already cached. Return
        the last results."""
        wanted = look[0]
        others = [other for other in (before, file) if other is not None]
        while True:
            async with now.growing:
                done = min(len(now.runs), wanted)
                ready = [other if other and len(other.runs) >= done else None for other in (before, file)]
                send(found := await asyncio.to_thread(state_json, now, ready[0], ready[1], view, *look))
            if done >= wanted and sum(other is not None for other in ready) == len(others):
                return found
            await asyncio.gather(*(self._add(cached, min(2 * done, wanted)) for cached in (now, *others)))

    async def _add_long_run(self, cached: CachedState, replications: int) -> bool:
        """Estimate a state's long run if its first `replications` runs need one, and return whether they did."""

        def lacks_it() -> bool:
            return is_pending(cached.first_runs(replications).results)

        if not await asyncio.to_thread(lacks_it):
            return False
        async with cached.estimating:
            if lacks_it():  # another tab may have been faster
                cached.keep_long_run(await self._workers._long_run(cached.model))
        return True

    async def _add(self, cached: CachedState, replications: int) -> None:
        """Simulate a state until it has `replications` runs. Finished runs are kept even if the query is cancelled."""
        async with cached.growing:
            missing = range(len(cached.runs), replications)
            tasks = [
                asyncio.create_task(self._workers.more(cached.model, number, default_tracing(cached.model)))
                for number in missing
            ]
            try:
                await asyncio.gather(*tasks)
            finally:
                for task in tasks:
                    task.cancel()
                ended = takewhile(lambda task: task.done() and not task.cancelled() and not task.exception(), tasks)
                cached.runs.extend(task.result() for task in ended)


def _shown_results(cached: CachedState, runs: int) -> Results:
    """Return the first `runs` runs, or with 0 all. Raises: DsimError if there are none."""
    if not cached.runs:
        raise DsimError("These settings have not been simulated yet.")
    return cached.first_runs(min(max(runs, 0) or len(cached.runs), len(cached.runs))).results


def _page_notes(scenario: Scenario) -> list[Note]:
    """Return the first few notes on a file, beginning with any warning that its latencies are estimates."""
    texts = dict.fromkeys(text for model in scenario.models.values() for text in estimate_caveats(model))
    on_files = file_caveats(scenario, list(scenario.models))
    return [*(Caveat(text, "", ADVICE) for text in texts), *on_files, *scenario.notes][:MAX_PRINTED]
