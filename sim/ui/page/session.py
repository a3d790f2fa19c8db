"""What is simulated when somebody asks: one replication at once, then 2, 4, 8 … to narrow the intervals.

Runs are kept in memory, so that a state that was there before is there again at once. The state before the last change
and that of the file itself are simulated with the same random numbers, for the comparison.
"""

from __future__ import annotations

import asyncio
import math
import sys
import time
import traceback
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import takewhile
from typing import Any

from sim.core.errors import DsimError
from sim.core.plugins import loaded_plugins
from sim.engine.observed.blame import sample_of
from sim.engine.observed.series import Series
from sim.scenario import Scenario
from sim.scenario.notes import MOST_TOLD
from sim.ui.page.injected_faults import available_faults
from sim.ui.page.link import LinkContent, LinkedSource
from sim.ui.page.patch import patch_text, save, save_faults
from sim.ui.page.request_path import around, journey
from sim.ui.page.sequential_comparison import looks, next_look
from sim.ui.page.source_file import Opened
from sim.ui.page.spawn import AHEAD
from sim.ui.page.state_cache import Known, Shared, State
from sim.ui.page.values import numbers
from sim.ui.page.view_data import growing, point
from sim.ui.page.workers import Workers

Line = dict[str, Any]
Tell = Callable[[Line], None]

PATIENCE_S = 0.5
"""After this time without a sign of the first run, the page says why."""
COMPILING = "The simulator is being compiled. This happens once, and takes about 25 s."
STARTING = "The simulator is starting."
SIMULATING = "The first seconds are being simulated. A large system takes a while."
BUG = "This is a bug in dsim, not in your input. The terminal says more: please report it with the scenario file."
MOST_GUESTS = 4
"""Scenarios of links whose runs stay in memory."""


@dataclass(frozen=True, slots=True)
class Wish:
    """What a tab wants to see: a state, compared with the one `before`, and the replication `view` through time."""

    state: State
    before: State | None = None
    view: int | None = None
    sliders: Mapping[str, int] = field(default_factory=dict)
    runs: int = 0
    """So many, if these are more than the file asks for."""
    until_sure: bool = False


class Session:
    """Answers all tabs of a browser. Each tab has one question at a time: a later one ends it."""

    def __init__(self, opened: Opened | LinkedSource, workers: Workers) -> None:
        self.opened, self._workers = opened, workers
        self._read = Known(opened.scenario, workers)
        self.probed = 0
        """How often a probe has found more knobs."""
        self._asked: dict[str, asyncio.Task[None]] = {}
        self._saving = asyncio.Lock()
        self._guests: dict[LinkContent, Session] = {}

    def start(self) -> None:
        async def start_others() -> None:
            with suppress(DsimError):  # a tab gets the same error when it asks for a run
                await asyncio.shield(self._ready)
                await self._workers.start()

        self._ready = asyncio.create_task(self._workers.start(AHEAD))
        self._others = asyncio.create_task(start_others())
        state = {"variant": self._baseline, "set": {}, "acts": []}
        self._ahead = state, asyncio.create_task(self._look_ahead(state))

    async def _look_ahead(self, state: State) -> None:
        """Simulate what the first tab is likely to ask for, while the browser opens."""
        with suppress(Exception):  # a tab gets the same error when it asks for this state
            await self._first_look(await self._known.find(state), lambda line: None)

    def close(self) -> None:
        for task in (self._ready, self._others, self._ahead[1], *self._asked.values()):
            task.cancel()
        self._workers.close()

    async def of_link(self, carried: LinkContent) -> Session:
        """The session of a link's scenario, with the same workers. Raises: DsimError."""
        guest = self._guests.pop(carried, None) or Session(
            await asyncio.to_thread(LinkedSource, carried), self._workers
        )
        guest._ready, guest._asked, guest._ahead = self._ready, self._asked, ({}, self._ahead[1])
        self._guests = dict([*self._guests.items(), (carried, guest)][-MOST_GUESTS:])
        return guest

    @property
    def _known(self) -> Known:
        if self._read.scenario is not self.opened.scenario:
            self._read = Known(self.opened.scenario, self._workers, self._read)
        return self._read

    @property
    def _baseline(self) -> str:
        """The first variant that can run: the baseline, unless its plugin is missing."""
        return next(iter(self.opened.scenario.models))

    # What the page asks for -----------------------------------------------------------------------------------------

    def open(self) -> Line:
        """What the page knows of the file."""
        scenario, baseline = self.opened.scenario, self._baseline
        return {
            "scenario": scenario.name,
            "path": self.opened.name,
            "file": LinkContent.of(scenario).to_dict(),
            "needs_files": bool(loaded_plugins() or scenario.named_files),
            "title": scenario.title,
            "texts": dict(scenario.texts),
            "notes": [str(note) for note in scenario.notes[:MOST_TOLD]],
            "variants": list(scenario.models),
            "baseline": baseline,
            "replications": scenario.models[baseline].run.replications,
            "error": self.opened.error,
            "acts": available_faults(scenario, baseline),
            "can": {"save": isinstance(self.opened, Opened), "act": True, "trace": True},
        }

    async def structure(self, state: State, sliders: Mapping[str, int]) -> Line:
        seen = await self._known.find(state)
        return {**seen.system.to_dict(), "knobs": await self._known.knobs(state["variant"], sliders)}

    async def numbers(self, state: State) -> Line:
        """Those of the file that a slider can be added for."""
        found = await asyncio.to_thread(numbers, self.opened.scenario, state["variant"])
        return {"numbers": [number.to_dict() for number in found]}

    async def ask(self, tab: str, wish: Wish) -> AsyncIterator[Line]:
        """The lines of an answer, until all replications are done or the tab asks again."""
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
        """The way of one request that ended in the window at `at_s`, of the run that is shown."""
        model = (await self._known.find(state)).model
        window_s = model.run.window_s
        at_s = math.floor(at_s / window_s + 1e-9) * window_s  # where the window begins
        run = await self._workers.first(model, view, lambda windows: None, around(model, at_s, window_s))
        assert run.traced is not None
        return await asyncio.to_thread(journey, run.traced, at_s, window_s, slow)

    async def patch(self, state: State) -> Line:
        """What was changed, as YAML for the file."""
        return {"text": await asyncio.to_thread(patch_text, self.opened.scenario, state)}

    async def save(self, state: State, name: str) -> Line:
        """Write the state into the file, as a variant. Raises: DsimError where nothing was written."""
        return {"variant": await self._write(lambda scenario: save(scenario, state, name))}

    async def save_faults(self, state: State) -> Line:
        """Write the faults of the state into the file. Raises: DsimError where nothing was written."""
        return {"faults": await self._write(lambda scenario: save_faults(scenario, state))}

    async def _write(self, write: Callable[[Scenario], object]) -> object:
        opened = self.opened
        if isinstance(opened, LinkedSource):
            raise DsimError("This scenario came in a link, and has no file here. Copy its text into one first.")
        if opened.is_of_gallery:
            copy = f"dsim new mine --from {opened.path.stem}"
            raise DsimError(
                f"This scenario belongs to dsim. Make a copy of your own first: {copy}, then dsim play mine"
            )
        async with self._saving:  # two tabs may save at the same time
            await asyncio.to_thread(opened.read)  # somebody may have edited it a moment ago
            if opened.error:
                raise DsimError(f"Nothing was saved, because the file has a mistake. {opened.error}")
            written = await asyncio.to_thread(write, opened.scenario)
            await asyncio.to_thread(opened.read)
        return written

    # How it is found ------------------------------------------------------------------------------------------------

    async def _answer(self, wish: Wish, tell: Tell) -> None:
        try:
            known, state, before = self._known, wish.state, wish.before
            now = await known.find(state)
            await self._first_look(now, tell)
            now.knobs = await known.knobs(state["variant"], wish.sliders)  # for their labels
            was = await self._other(now, before) if before else known.as_it_was(now)
            file = await self._other(now, {**state, "set": {}, "acts": []})
            await self._look_closer(now, was, None if file is was else file, wish, tell)
            has_found = await known.probe(state["variant"])
            self.probed += has_found  # read after the wait: another tab may have counted meanwhile
        except DsimError as error:
            tell({"error": str(error)})
        except Exception:
            traceback.print_exc(file=sys.stderr)
            tell({"error": BUG})

    async def _other(self, now: Shared, state: State) -> Shared | None:
        """What to compare with, unless it is the same or cannot run (any more)."""
        try:
            other = await self._known.find(state)
        except DsimError:
            return None
        return None if other is now else other

    async def _first_look(self, seen: Shared, tell: Tell) -> None:
        busy = asyncio.create_task(self._say_why(tell))

        def grow(windows: Series) -> None:
            busy.cancel()
            tell(growing(seen.model, windows))

        def tell_all(windows: Series) -> None:
            for watch in seen.watching:
                watch(windows)

        seen.watching.append(grow)
        try:
            await asyncio.shield(self._ready)
            async with seen.growing:
                if not seen.runs:
                    loop = asyncio.get_running_loop()
                    loop.call_soon(loop.run_in_executor, None, lambda: seen.outline)  # once the job is sent
                    seen.runs.append(await self._workers.first(seen.model, 0, tell_all, sample_of(seen.model)))
        finally:
            busy.cancel()
            seen.watching.remove(grow)

    async def _say_why(self, tell: Tell) -> None:
        """Why nothing is to be seen yet, after a while."""
        said = ""
        while True:
            await asyncio.sleep(PATIENCE_S)
            why = SIMULATING if self._ready.done() else STARTING
            why = COMPILING if self._workers.compiling else why
            if why != said:
                tell({"busy": why})
                said = why

    async def _look_closer(
        self, now: Shared, before: Shared | None, file: Shared | None, wish: Wish, tell: Tell
    ) -> None:
        """As many runs as the file asks for; on request more, until the comparisons are sure or the budget ends."""
        levels = looks(now.model.run.replications)
        wanted: int | None = max(runs for runs in levels if runs <= max(wish.runs, min(levels)))
        began_s = time.perf_counter()
        while wanted:
            since_s = time.perf_counter()
            if wanted > min(levels):  # verdicts come at the looks only, never between them
                await asyncio.gather(*(self._add(of, wanted) for of in (now, before, file) if of))
            found = await self._narrow(now, before, file, wish.view, (wanted, levels[wanted]), tell)
            if not (wish.until_sure and found["unsure"]):
                return
            now_s = time.perf_counter()
            wanted = next_look(list(levels), wanted, now_s - began_s, now_s - since_s)

    async def _narrow(
        self,
        now: Shared,
        before: Shared | None,
        file: Shared | None,
        view: int | None,
        look: tuple[int, float],
        tell: Tell,
    ) -> Line:
        """Points after 1, 2, 4 … replications; at once with all that there are. Returns the last."""
        wanted = look[0]
        others = [of for of in (before, file) if of is not None]
        while True:
            async with now.growing:
                done = min(len(now.runs), wanted)
                ready = [of if of and len(of.runs) >= done else None for of in (before, file)]
                tell(found := await asyncio.to_thread(point, now, ready[0], ready[1], view, *look))
            if done >= wanted and sum(of is not None for of in ready) == len(others):
                return found
            await asyncio.gather(*(self._add(of, min(2 * done, wanted)) for of in (now, *others)))

    async def _add(self, seen: Shared, replications: int) -> None:
        """Simulate so many in all. What has ended stays when nobody waits for the rest."""
        async with seen.growing:
            missing = range(len(seen.runs), replications)
            tasks = [
                asyncio.create_task(self._workers.more(seen.model, number, sample_of(seen.model))) for number in missing
            ]
            try:
                await asyncio.gather(*tasks)
            finally:
                for task in tasks:
                    task.cancel()
                ended = takewhile(lambda task: task.done() and not task.cancelled() and not task.exception(), tasks)
                seen.runs.extend(task.result() for task in ended)
