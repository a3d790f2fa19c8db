"""Does a simulation confirm a suspicion? The system as it is, under a trial, and with a cure, on the same requests."""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Literal

from sim.answer.linting.assumptions import Assumptions, assumptions_of
from sim.answer.linting.budget import SETUP_EVENTS, Budget
from sim.answer.linting.figures import CURED_PART
from sim.answer.linting.rule import Changes, Cure, Suspicion, Trial
from sim.answer.linting.system import System
from sim.answer.linting.trials import as_written, calm
from sim.answer.trends import stuck
from sim.core.errors import DsimError, ScenarioErrors
from sim.engine.measures.availability import good_share
from sim.engine.observed.run import Run
from sim.engine.observed.windows import windows_of
from sim.experiment import run_scenario
from sim.experiment.execution import Progress

CALM_RUNS = 3
OUT_OF_TIME, OUT_OF_WORK = "out of time", "over the budget"
PILOT_FACTOR = 3.0
"""With `warmup: auto`, progress also counts a first pass, which is not charged to the budget."""
LAST_PART, LOST = 0.15, 0.5
"""A run is lost if less than this share of its requests is answered well in this last part of it."""


@dataclass(frozen=True)
class Seen:
    """A figure, and how many of so many runs never recovered."""

    value: float
    stuck: int
    runs: int
    sources: Mapping[str, float]
    """The availability of each class of traffic."""


@dataclass(frozen=True)
class Finding:
    """A suspicion that was confirmed. `calm` is None where the file as it is was the trial."""

    suspicion: Suspicion
    trial: Trial
    cure: Cure | None
    calm: Seen | None
    tried: Seen
    cured: Seen | None
    harm: float
    """From 0 to 1."""
    assumptions: Assumptions = field(default_factory=Assumptions)


@dataclass(frozen=True)
class Dropped:
    """A suspicion that is no finding."""

    suspicion: Suspicion
    outcome: Literal["harmless", "not_cured", "not_tried"]
    why: str

    @property
    def is_late(self) -> bool:
        return self.why in (OUT_OF_TIME, OUT_OF_WORK)


class _TooLongError(Exception):
    """Runs were given up."""


@dataclass(frozen=True)
class _Runs:
    runs: Sequence[Run]
    stuck: int

    def seen(self, trial: Trial) -> Seen:
        sources = {name: good_share(self.runs, name) for name in _sources(self.runs[0])}
        return Seen(trial.figure.of(self.runs), self.stuck, len(self.runs), sources)


@dataclass
class Prover:
    """Runs trials until the budget is spent. `plan` holds options of `run_scenario`."""

    system: System
    budget: Budget
    plan: dict[str, Any]
    _tick: Callable[[], None] = field(default=lambda: None)
    _done: dict[object, _Runs | None] = field(default_factory=dict)

    def judge(self, suspicion: Suspicion, tick: Callable[[], None]) -> Finding | Dropped:
        """`tick` is called again and again meanwhile."""
        self._tick, dropped = tick, []
        for trial in suspicion.trials:
            try:
                found = self._try(suspicion, trial)
            except _TooLongError:
                found = Dropped(suspicion, "not_tried", OUT_OF_WORK if math.isinf(self.budget.seconds) else OUT_OF_TIME)
            except DsimError as error:
                first = error.messages[0] if isinstance(error, ScenarioErrors) else str(error)
                found = Dropped(suspicion, "not_tried", f"the trial does not fit this file ({first})")
            if isinstance(found, Finding):
                return found
            dropped.append(found)
        return max(dropped, key=lambda of: ("harmless", "not_cured", "not_tried").index(of.outcome))

    def availability(self) -> float:
        """Of the file as it is; nan where the time is up."""
        trial = as_written(self.system)
        try:
            return trial.figure.of(self._run(trial.runs, trial.changes).runs)
        except _TooLongError:
            return math.nan

    def _try(self, suspicion: Suspicion, trial: Trial) -> Finding | Dropped:
        figure, tried = trial.figure, self._run(trial.runs, trial.changes)
        before = self._run(CALM_RUNS, calm(self.system)) if trial.text else None
        assumed = assumptions_of(self.system, suspicion)
        phrase = partial(figure.phrase, is_rough=assumed.is_guess)
        told = f"{phrase(figure.of(tried.runs))} {f'when {trial.text}' if before else 'as it is'}"
        if not _hurts(trial, tried, before):
            if before and _is_lost(before):
                return Dropped(suspicion, "not_tried", "the system fails also without the trial")
            return Dropped(suspicion, "harmless", f"{told}, and it recovers" if trial.lasting else told)
        seen, as_it_is = tried.seen(trial), before.seen(trial) if before else None
        harm = figure.harm(seen.value, as_it_is.value if as_it_is else float(figure.kind == "share"))
        if not suspicion.cures:
            return Finding(suspicion, trial, None, as_it_is, seen, None, harm, assumed)
        for cure in suspicion.cures:
            cured = self._run(trial.runs, trial.changes, cure.changes)
            gain = figure.harm(seen.value, figure.of(cured.runs))
            if gain >= CURED_PART * harm and _helps(trial, tried, cured):
                return Finding(suspicion, trial, cure, as_it_is, seen, cured.seen(trial), gain, assumed)
        after = f"{told}, and {phrase(figure.of(cured.runs))} with {cure.text}"
        return Dropped(suspicion, "not_cured" if before else "harmless", after)

    def _run(self, count: int, *parts: Changes) -> _Runs:
        """With some changes, one after the other. Raises: _TooLongError, DsimError."""
        texts = tuple(f"{key}={value}" for part in parts for key, value in part.items())
        if (texts, count) not in self._done:
            self._done[texts, count] = self._simulate(texts, count)
        if (found := self._done[texts, count]) is None:
            raise _TooLongError
        return found

    def _simulate(self, changes: Sequence[str], count: int) -> _Runs | None:
        """Return None if the runs exceed their part of the budget.

        The work of runs counts in full whether they are simulated, stored or cut short, so the outcome does not depend
        on the machine, the number of workers or the store of runs.
        """
        deadline_s, allowed = self.budget.next_part()
        variant, model = self.system.variant, self.system.model
        setup = SETUP_EVENTS * count * sum(len(service.all_instances) for service in model.services)
        give_up_at = (allowed - setup) * (PILOT_FACTOR if model.run.warmup_auto else 1.0)

        def watch(progress: Progress | None = None) -> None:
            self._tick()
            if time.perf_counter() > deadline_s or (progress.events if progress else 0) > give_up_at:
                raise _TooLongError

        try:
            watch()
            scenario = self.system.scenario.changed(changes, [variant])
            results = run_scenario(scenario, replications=count, progress=watch, **self.plan)
            events = float(setup + sum(run.events for run in results.runs))
        except _TooLongError:
            events = math.inf
        if math.isinf(events) or events > allowed:
            self.budget.spent_events += allowed if math.isfinite(allowed) else 0.0
            return None
        self.budget.spent_events += events
        never = stuck(results, variant)
        return _Runs(results.of(variant), never.runs if never else 0)


def _hurts(trial: Trial, tried: _Runs, before: _Runs | None) -> bool:
    figure = trial.figure
    if trial.lasting:
        return _is_lost(tried) and not (before and _is_lost(before))
    if before is not None:
        return figure.is_worse(tried.runs, before.runs)
    return figure.kind != "share" or 1.0 - figure.of(tried.runs) >= figure.least


def _helps(trial: Trial, tried: _Runs, cured: _Runs) -> bool:
    """A collapse is a matter of luck, so not every run has to show it."""
    return not _is_lost(cured) if trial.lasting else trial.figure.is_worse(tried.runs, cured.runs)


def _is_lost(of: _Runs) -> bool:
    return of.stuck > 0 or any(run.stopped or _ends_badly(run) for run in of.runs)


def _ends_badly(run: Run) -> bool:
    """Also where users wait for ever, and so send nothing more."""
    windows = [windows_of(run, "source", name) for name in _sources(run)]
    last = windows[0].start_s >= run.duration_s - LAST_PART * run.measured_s
    good, offered = (sum(getattr(of, column)[last].sum() for of in windows) for column in ("good", "offered"))
    is_waiting = any(run.scope("source", name).not_ok for name in _sources(run))
    return bool(last.any() and is_waiting and good <= LOST * offered)


def _sources(run: Run) -> list[str]:
    return [scope.name for scope in run.scopes if scope.kind == "source"]
