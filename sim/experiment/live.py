"""Run a single replication, either with live progress by window or with request tracing."""

import math
import time
from collections.abc import Callable
from dataclasses import replace
from datetime import timedelta
from functools import partial
from typing import TYPE_CHECKING

from sim.core.errors import DsimError
from sim.core.memory import collect_until_freed, watch_memory
from sim.engine import simulate
from sim.engine.observed.run import Run
from sim.engine.observed.series import Series
from sim.engine.observed.traces import Traced, Tracing
from sim.engine.simulation import Simulation
from sim.experiment.replays.replay import check_same_run, replay_model
from sim.experiment.results import Results
from sim.experiment.running.pool import JobCancelled
from sim.model import Model

if TYPE_CHECKING:
    from sim.scenario import ScenarioLike

EVERY_S = 0.04
"""Wall time between two callbacks with new windows, in seconds."""
SLICE_EVENTS = 1 << 14
"""Events between two checks of the wall clock: a few milliseconds' worth, even in overload."""
LOOK_EVERY_S = 0.005
"""Wall-clock seconds between two checks for live progress updates, in runs that spend most of their time in the control
plane."""


def follow(
    model: "Model | ScenarioLike",
    watch: Callable[[Series], None],
    replication: int = 0,
    *,
    is_wanted: Callable[[], bool] = lambda: True,
    tracing: Tracing | None = None,
    is_brief: bool = False,
) -> Run:
    """Run one replication and report its traffic live. The results are identical to those of `sim.run`.

    Args:
        model: a model from `scenario.resolve(variant)`. For a scenario, a path or a gallery name, the baseline is run.
        watch: called up to 25 times a second with the finished windows of each traffic class (see `Run.windows`).
            An exception that it raises ends the run.
        is_wanted: polled every few milliseconds; the run is cancelled when it returns False.
        tracing: which requests to trace (`Run.traced`).
        is_brief: omit the latency quantiles of servers, and keep only a `sample` of the traces.

    Returns: the run; its requests are not recorded.
    Raises: Cancelled if `is_wanted` returns False; DsimError if the model cannot be run.
    """
    if not isinstance(model, Model):
        from sim.scenario import scenario_of

        scenario = scenario_of(model)
        model = scenario.resolve(scenario.baseline)
    model = replace(model, run=replace(model.run, record="none"))
    simulation = Simulation(model, replication, slice_events=SLICE_EVENTS, tracing=tracing)
    seen, due_s = 0, time.perf_counter() + EVERY_S / 4

    def look(simulation: Simulation) -> None:
        nonlocal seen, due_s
        if not is_wanted():
            raise JobCancelled
        if simulation.observer is None or time.perf_counter() < due_s:
            return
        windows = simulation.observer.series_of_sources()
        if len(windows) > seen:
            watch(windows)
            seen, due_s = len(windows), time.perf_counter() + EVERY_S

    simulation.env.on_look, simulation.env.look_every_s = partial(look, simulation), LOOK_EVERY_S
    memory = watch_memory(simulation.tables.state)
    try:
        run = simulation.run(is_brief=is_brief)
    finally:
        simulation.tables.release_memory()
    del simulation
    collect_until_freed(memory)
    return run


def trace_requests(
    scenario: "ScenarioLike | Results",
    variant: str | None = None,
    replication: int = 0,
    *,
    from_s: float | timedelta = 0.0,
    to_s: float | timedelta = math.inf,
    one_in: int = 1,
) -> Traced:
    """Run one replication and trace every attempt of every call that its requests cause.

    The results are identical to those of `sim.run`. The returned `.spans` and `.requests` are tables.

    Args:
        scenario: a scenario; or fresh or loaded results, to replay one of their runs with its seed and warm-up.
        variant: the variant to run; by default the baseline.
        from_s, to_s: trace the requests that start in this interval, in seconds; it is capped at the end of the run.
        one_in: the sampling ratio; 10 traces every tenth request.

    Raises: DsimError if the scenario cannot be run or traced, or if a replay differs from the original run.
    """
    from sim.scenario import scenario_of

    if scenario is None:
        raise DsimError("trace: got no scenario; if results.scenario is None, sim.trace(results) says why")
    if isinstance(scenario, Results):
        original = scenario.run_of(variant or scenario.variants[0], replication)
        model = replay_model(scenario, original, "trace")
    else:
        scenario = scenario_of(scenario)
        model = scenario.resolve(variant or scenario.baseline)
    from_s, to_s = (at.total_seconds() if isinstance(at, timedelta) else at for at in (from_s, to_s))
    end_s = model.run.duration_s
    if not 0.0 <= from_s < min(to_s, end_s):
        raise DsimError(f"trace: got from_s={from_s:g}, to_s={to_s:g}; must be a part of the run, 0 to {end_s:g}")
    for name, number, least in (("replication", replication, 0), ("one_in", one_in, 1)):
        if number < least:
            raise DsimError(f"trace: got {name}={number}; must be at least {least}")
    model = replace(model, run=replace(model.run, record="none"))
    run = simulate(model, replication, tracing=Tracing(from_s, min(to_s, end_s), one_in))
    if isinstance(scenario, Results):
        check_same_run(scenario, original, run, "trace")
    assert run.traced is not None
    return run.traced
