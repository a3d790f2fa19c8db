"""One replication by itself: followed window by window while it goes on, or traced request by request."""

from __future__ import annotations

import math
import time
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from sim.core.errors import DsimError
from sim.engine import simulate
from sim.engine.observed.run import Run
from sim.engine.observed.series import Series
from sim.engine.observed.traces import Traced, Tracing
from sim.engine.simulation import Simulation
from sim.experiment.pool import Cancelled
from sim.model import Model

if TYPE_CHECKING:
    from sim.scenario import Scenario

EVERY_S = 0.04
"""Wall time between two calls with new windows."""
SLICE_EVENTS = 1 << 14
"""Events between two looks at the clock: some milliseconds, also in overload."""
LOOK_EVERY_S = 0.005
"""The same for runs with much of a control plane."""


def follow(
    model: Model | Scenario | str | Path,
    watch: Callable[[Series], None],
    replication: int = 0,
    *,
    is_wanted: Callable[[], bool] = lambda: True,
    tracing: Tracing | None = None,
    is_brief: bool = False,
) -> Run:
    """Run one replication, and see what becomes of its traffic while it goes on. The numbers are those of `sim.run`.

    Args:
        model: `scenario.resolve(variant)`; of a scenario, or of a path or a name of the gallery, the baseline.
        watch: called up to 25 times a second with the windows that have ended so far, and the columns of each source
            (see `Run.windows`). What it raises ends the run.
        is_wanted: asked every few milliseconds.
        tracing: which requests are traced (`Run.traced`).
        is_brief: the run has no quantiles of what is inside the system, and only a `sample` of what was traced.
    Returns: the run; its requests are not recorded.
    Raises: Cancelled once the run is not wanted any more; DsimError for what cannot run.
    """
    if not isinstance(model, Model):
        from sim.scenario import scenario_of

        scenario = scenario_of(model)
        model = scenario.resolve(scenario.baseline)
    model = replace(model, run=replace(model.run, record="none"))
    simulation = Simulation(model, replication, slice_events=SLICE_EVENTS, tracing=tracing)
    seen, due_s = 0, time.perf_counter() + EVERY_S / 4

    def look() -> None:
        nonlocal seen, due_s
        if not is_wanted():
            raise Cancelled
        if simulation.observer is None or time.perf_counter() < due_s:
            return
        windows = simulation.observer.series_of_sources()
        if len(windows) > seen:
            watch(windows)
            seen, due_s = len(windows), time.perf_counter() + EVERY_S

    simulation.env.on_look, simulation.env.look_every_s = look, LOOK_EVERY_S
    try:
        return simulation.run(is_brief=is_brief)
    finally:
        simulation.tables.release()


def trace_requests(
    scenario: Scenario | str | Path,
    variant: str | None = None,
    replication: int = 0,
    *,
    from_s: float = 0.0,
    to_s: float = math.inf,
    one_in: int = 1,
) -> Traced:
    """Run one replication, whose numbers are those of `sim.run`, and keep every attempt of every call that requests
    caused: `.spans` and `.requests` are tables.

    Args:
        variant: by default the baseline.
        from_s, to_s: requests that begin in this time are traced, at most up to the end of the run.
        one_in: 10 for a tenth of them, spread evenly.
    Raises: DsimError for what cannot run, or be traced.
    """
    from sim.scenario import scenario_of

    scenario = scenario_of(scenario)
    model = scenario.resolve(variant or scenario.baseline)
    end_s = model.run.duration_s
    if not 0.0 <= from_s < min(to_s, end_s):
        raise DsimError(f"trace: got from_s={from_s:g}, to_s={to_s:g}; must be a part of the run, 0 to {end_s:g}")
    for name, number, least in (("replication", replication, 0), ("one_in", one_in, 1)):
        if number < least:
            raise DsimError(f"trace: got {name}={number}; must be at least {least}")
    model = replace(model, run=replace(model.run, record="none"))
    traced = simulate(model, replication, tracing=Tracing(from_s, min(to_s, end_s), one_in)).traced
    assert traced is not None
    return traced
