"""The page's cache for one version of the scenario file: the runs of each requested combination of settings, the
controls, and the warm-up time."""

import asyncio
import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any

from sim.engine.observed.run import Run
from sim.experiment.metrics.outlooks import outlook_if_shown
from sim.experiment.running.warmup import Warmup, final_plan, find_warmup, pilot_plan
from sim.model import Model
from sim.scenario import Scenario
from sim.ui.page.content.view_data import SimulatedState
from sim.ui.page.controls.injected_faults import scenario_of_state
from sim.ui.page.controls.knobs import Knob, overlaps_any, variant_controls
from sim.ui.page.controls.probe import probe
from sim.ui.page.controls.suggested import suggested_controls
from sim.ui.page.controls.values import slider_for_number
from sim.ui.page.running.pool import Watch, WorkerPool

State = dict[str, Any]

MOST_WINDOWS = 600
"""Maximum number of time series windows per run on the page, equal to a scenario's default. Fault impact and saturation
time are measured in windows, so longer windows would make the page disagree with the terminal."""
LATEST, MOST_SCOPES = 6, 10_000
"""Cache limits: the `LATEST` most recent entries are always kept, and older ones only while all cached runs hold at
most `MOST_SCOPES` sets of measurements (about 300 MB)."""


@dataclass(eq=False)
class CachedState(SimulatedState):
    """The simulation results for one combination of page settings, shared between browser tabs: one tab simulates while
    the others wait."""

    growing: asyncio.Lock = field(default_factory=asyncio.Lock)
    estimating: asyncio.Lock = field(default_factory=asyncio.Lock)
    """Held while a tab waits for the long run."""
    watching: list[Watch] = field(default_factory=list)
    """Callbacks of the browser tabs that are waiting for the first run with these settings."""

    def prepare_answer(self) -> None:
        """Compute the parts of the answer that need no run, so that this can overlap with the first run."""
        _ = self.outline
        if self.outlook is None and self.scenario is not None:
            self.outlook = outlook_if_shown(self.scenario, self.model.variant)


class StateCache:
    """Cached simulation results for one version of the scenario file; `before` is the cache of the previous version.
    Slow work runs once, in a thread."""

    def __init__(self, scenario: Scenario, workers: WorkerPool, before: StateCache | None = None) -> None:
        self.scenario, self._workers, self._before = scenario, workers, before
        if before:
            before._before = None  # two are enough
        self._tasks: dict[str, asyncio.Task[Any]] = {}
        self._matter: dict[str, list[Knob]] = {}

    async def find(self, state: State) -> CachedState:
        """Return the cache entry for a combination of page settings, with the runs that it has so far. Raises:
        DsimError if the settings are invalid."""
        found: CachedState = await self._once(_cache_key(state), lambda: _new_state(self.scenario, state))
        if found.model.run.warmup_auto:
            found.warmup = await self._find_warmup()
            found.model = replace(found.model, run=final_plan(found.model.run, found.warmup))
        is_new = not found.runs and not found.growing.locked()
        if is_new and (was := self._recall_before(found)) and was.model == found.model:
            found.runs += was.runs  # the edit did not affect this state
            if was.given == found.given:  # a fix names keys of the file
                found.keep_causes(was.causes)
        return found

    def follow(self, before: StateCache) -> None:
        """Compare results from now on with those of `before`, the cache of the scenario's previous text."""
        if before is not self:
            self._before, before._before = before, None

    def state_before_edit(self, now: CachedState) -> CachedState | None:
        """Return the results for the same page settings from before the scenario file was edited, or None if the edit
        did not affect them."""
        was = self._recall_before(now)
        return was if was and was.model != now.model else None

    def _recall_before(self, now: CachedState) -> CachedState | None:
        task = self._before._tasks.get(_cache_key(now.state)) if self._before else None
        return None if task is None else _cached_result(task)

    async def knobs(self, variant: str, sliders: Mapping[str, int]) -> list[Knob]:
        """Return the page's controls for a variant, with the user-added sliders first. `sliders` maps each scenario key
        to the index of the number within its value that the slider changes."""
        known: list[Knob] = await self._once(f"knobs of {variant}", lambda: variant_controls(self.scenario, variant))
        suggested: list[Knob] = await self._once(
            f"suggestions for {variant}", partial(suggested_controls, self.scenario, variant, known)
        )
        keys = [knob["key"] for knob in suggested]
        probed = [knob for knob in self._matter.get(variant, ()) if not overlaps_any(knob["key"], keys)]
        known = variant_controls(self.scenario, variant, [*suggested, *probed])
        made = [
            await self._once(f"slider of {variant} {item}", partial(slider_for_number, self.scenario, variant, *item))
            for item in sliders.items()
        ]
        added = {knob["key"]: knob for knob in made if knob}
        return [*added.values(), *(knob for knob in known if not overlaps_any(knob["key"], added))]

    async def probe(self, variant: str) -> bool:
        """Run the sensitivity probe on a variant, at most once, and return whether it found more controls for the
        page."""
        if variant in self._matter:
            return False
        self._matter[variant] = await probe(self.scenario, variant, self._workers.more)
        return bool(self._matter[variant])

    async def _find_warmup(self) -> Warmup:
        """Return the warm-up time detected in the baseline's first run. All page settings use that warm-up, so that
        their results stay comparable."""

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
        scopes = {name: _memory_cost(task) for name, task in self._tasks.items()}
        for oldest in list(scopes)[:-LATEST]:
            if sum(scopes.values()) > MOST_SCOPES:
                del self._tasks[oldest], scopes[oldest]
        return await asyncio.shield(task)


def adapt_model_for_page(model: Model) -> Model:
    """Return the model with no more windows than the page can draw, and with request recording off."""
    plan = model.run
    return replace(model, run=replace(plan, window_s=max(plan.window_s, plan.duration_s / MOST_WINDOWS), record="none"))


def _cache_key(state: State) -> str:
    return json.dumps(state, sort_keys=True)


def _new_state(scenario: Scenario, state: State) -> CachedState:
    found, variant = scenario_of_state(scenario, state), state["variant"]
    model, given = adapt_model_for_page(found.resolve(variant)), found.forms[variant].given
    found = replace(found, expectations=scenario.expectations)  # selecting a variant drops them
    # The analysis finds the invalid values of unknowns. Without any, it can wait until the first run has been started.
    outlook = outlook_if_shown(found, variant) if found.unknowns_in(variant) else None
    return CachedState(state, model, [], [], given=given, outlook=outlook, scenario=found)


def _cached_result(task: asyncio.Task[Any]) -> CachedState | None:
    is_there = task.done() and not task.cancelled() and not task.exception()
    return task.result() if is_there and isinstance(task.result(), CachedState) else None


def _memory_cost(task: asyncio.Task[Any]) -> int:
    """Return a measure of the memory that a cache entry uses. An entry with a model but no runs counts too, since
    moving a slider leaves many such entries."""
    found = _cached_result(task)
    return len(found.model.nodes) + sum(len(run.scopes) for run in found.runs) if found else 0
