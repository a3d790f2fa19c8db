"""What is known of a file as it is: the states that were asked for with their runs, the knobs, the warm-up."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any

from sim.engine.observed.run import Run
from sim.experiment.outlooks import outlook_if_shown
from sim.experiment.warmup import Warmup, final_plan, find_warmup, pilot_plan
from sim.model import Model
from sim.scenario import Scenario
from sim.ui.page.controls import Knob, knobs, overlaps_any
from sim.ui.page.injected_faults import scenario_of_state
from sim.ui.page.probe import probe
from sim.ui.page.values import slider
from sim.ui.page.view_data import Seen
from sim.ui.page.workers import Watch, Workers

State = dict[str, Any]

MOST_WINDOWS = 600
"""As many as a file has that does not say how long a window is. What a fault did, and how long a machine was full, is
counted in windows: with longer ones the page would say something else than the terminal."""
LATEST, MOST_SCOPES = 6, 10_000
"""So many answers stay in memory whatever they take, and others while their runs have no more scopes: about 300 MB."""


@dataclass(eq=False)
class Shared(Seen):
    """Several tabs may ask for the same: then one simulates, and the others wait."""

    growing: asyncio.Lock = field(default_factory=asyncio.Lock)
    watching: list[Watch] = field(default_factory=list)
    """Those who wait for its first run."""


class Known:
    """Of one reading of the file; `before` is the one before it. What takes a while is done once, in a thread."""

    def __init__(self, scenario: Scenario, workers: Workers, before: Known | None = None) -> None:
        self.scenario, self._workers, self._before = scenario, workers, before
        if before:
            before._before = None  # two are enough
        self._tasks: dict[str, asyncio.Task[Any]] = {}
        self._matter: dict[str, list[Knob]] = {}

    async def find(self, state: State) -> Shared:
        """A state with what was simulated of it. Raises: DsimError where it is none that can run."""
        found: Shared = await self._once(_name(state), lambda: _look_up(self.scenario, state))
        if found.model.run.warmup_auto:
            found.warmup = await self._find_warmup()
            found.model = replace(found.model, run=final_plan(found.model.run, found.warmup))
        is_new = not found.runs and not found.growing.locked()
        if is_new and (was := self._recall_before(found)) and was.model == found.model:
            found.runs += was.runs  # the edit had nothing to do with it
        return found

    def as_it_was(self, now: Shared) -> Shared | None:
        """The same state before the file was edited, if that changed it."""
        was = self._recall_before(now)
        return was if was and was.model != now.model else None

    def _recall_before(self, now: Shared) -> Shared | None:
        task = self._before._tasks.get(_name(now.state)) if self._before else None
        return None if task is None else _result(task)

    async def knobs(self, variant: str, sliders: Mapping[str, int]) -> list[Knob]:
        """`sliders` were added by hand: keys, each with the place of a number in its value. They come first."""
        known: list[Knob] = await self._once(f"knobs of {variant}", lambda: knobs(self.scenario, variant))
        if variant in self._matter:
            known = knobs(self.scenario, variant, self._matter[variant])
        made = [
            await self._once(f"slider of {variant} {of}", partial(slider, self.scenario, variant, *of))
            for of in sliders.items()
        ]
        added = {knob["key"]: knob for knob in made if knob}
        return [*added.values(), *(knob for knob in known if not overlaps_any(knob["key"], added))]

    async def probe(self, variant: str) -> bool:
        """Look for more knobs when all else is done, once for each variant; tells whether there are any."""
        if variant in self._matter:
            return False
        self._matter[variant] = await probe(self.scenario, variant, self._workers.more)
        return bool(self._matter[variant])

    async def _find_warmup(self) -> Warmup:
        """The same for all states, so that they stay comparable: that of the baseline's first run."""

        async def run_pilot() -> Run:
            model = self.scenario.resolve(self.scenario.baseline)
            return await self._workers.more(replace(model, run=pilot_plan(model.run)), 0)

        if "warm-up" not in self._tasks:
            self._tasks["warm-up"] = asyncio.create_task(run_pilot())
        run = await asyncio.shield(self._tasks["warm-up"])
        return find_warmup({run.variant: [run]})

    async def _once(self, name: str, work: Callable[[], Any]) -> Any:
        task = self._tasks.pop(name, None) or asyncio.create_task(asyncio.to_thread(work))
        self._tasks[name] = task  # the latest comes last
        scopes = {name: _scopes(task) for name, task in self._tasks.items()}
        for oldest in list(scopes)[:-LATEST]:
            if sum(scopes.values()) > MOST_SCOPES:
                del self._tasks[oldest], scopes[oldest]
        return await asyncio.shield(task)


def for_page(model: Model) -> Model:
    """Without more windows than a page can draw; rows of requests are not written."""
    plan = model.run
    return replace(model, run=replace(plan, window_s=max(plan.window_s, plan.duration_s / MOST_WINDOWS), record="none"))


def _name(state: State) -> str:
    return json.dumps(state, sort_keys=True)


def _look_up(scenario: Scenario, state: State) -> Shared:
    found, variant = scenario_of_state(scenario, state), state["variant"]
    model, given = for_page(found.resolve(variant)), found.forms[variant].given
    return Shared(state, model, [], [], given=given, outlook=outlook_if_shown(found, variant))


def _result(task: asyncio.Task[Any]) -> Shared | None:
    is_there = task.done() and not task.cancelled() and not task.exception()
    return task.result() if is_there and isinstance(task.result(), Shared) else None


def _scopes(task: asyncio.Task[Any]) -> int:
    """How much a state holds in memory; a model without runs counts too, as a slider leaves many."""
    found = _result(task)
    return len(found.model.nodes) + sum(len(run.scopes) for run in found.runs) if found else 0
