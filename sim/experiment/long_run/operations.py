"""Measure how long rare jobs, rollouts and node drains take, so that they can be put on the timeline."""

import math
from collections.abc import Callable
from dataclasses import replace

import numpy as np

from sim.core.spans import merged_spans
from sim.engine.observed.run import Run
from sim.experiment.long_run.excerpts import Excerpts
from sim.experiment.long_run.planned_work import Change
from sim.experiment.long_run.timeline import NO_TIMELINE, Timeline, Track
from sim.model import Model
from sim.systems.rollouts.strategy import ROLLOUTS

PILOT_S = 30.0
JOB_DRAIN_S, JOB_MARGIN = 1200.0, 1.5
FIRST_TRIAL_S, LONGER_TRIAL, OPERATION_MARGIN = 200.0, 4.0, 1.2
LONGEST_OPERATION_S = 86400.0
"""An operation that has not ended after this time, or after the scenario's own run, is taken to be stuck."""

Simulate = Callable[[Model], Run]


def slowest_s(run: Run, kind: str = "source", name: str | None = None) -> float:
    """Return the longest latency of a traffic class, or of any."""
    scopes = (scope for scope in run.scopes if scope.kind == kind and name in (None, scope.name))
    return max((scope.latency.max_s for scope in scopes if scope.latency.count), default=0.0)


def job_kind(name: str) -> str:
    return f"job {name}"


def job_track(name: str, excerpts: Excerpts, simulate: Simulate) -> Track:
    """Return the track of a rare job. It is active from just before each round until the round is surely done."""
    curve = excerpts.loads.curves[name]
    assert curve.rounds_s is not None
    sending_s = float(curve.times_s[1] - curve.times_s[0])
    starts_s = curve.rounds_s - 1.0
    trial = excerpts.window(NO_TIMELINE, float(starts_s[0]), sending_s + PILOT_S, JOB_DRAIN_S, 0)
    run = simulate(trial.model)
    length_s = min(2.0 + sending_s + JOB_MARGIN * slowest_s(run, run.all_work, name), curve.cycle_s / 2.0)
    return Track(job_kind(name), None, merged_spans(starts_s, starts_s + length_s), curve.cycle_s)


def measured_track(track: Track, excerpts: Excerpts, affordable_s: float, simulate: Simulate) -> Track:
    """Return the track of an operation with its length. One that does not end gets that of the scenario's own run."""
    assert track.fault is not None and track.pattern_s is not None
    at_s, own_s = float(track.pattern_s[0, 0]), excerpts.model.run.duration_s
    names = track.fault.episodes if isinstance(track.fault, Change) else [track.fault.name]
    longest_s = min(max(min(affordable_s, LONGEST_OPERATION_S), own_s), track.cycle_s)
    alone, trial_s = Timeline([track], [track.pattern_s]), FIRST_TRIAL_S
    while True:
        excerpt = excerpts.window(alone, at_s, min(trial_s, longest_s), 0.0, 0)
        run = simulate(excerpt.model)
        ends_s = {name: end_s for name, _, end_s in run.faults}
        taken_s = max(ends_s.get(name, math.inf) for name in names) - excerpts.warmup_s
        if math.isfinite(taken_s) or trial_s >= longest_s or run.stopped:
            break
        trial_s *= LONGER_TRIAL
    length_s = OPERATION_MARGIN * taken_s + 1.0 if math.isfinite(taken_s) else max(own_s - at_s, FIRST_TRIAL_S)
    pattern_s = np.array([[at_s, at_s + min(length_s, track.cycle_s)]])
    is_completed = math.isfinite(taken_s) and not run.logged("rolled_back", ROLLOUTS)
    return replace(track, pattern_s=pattern_s, is_unfinished=math.isinf(taken_s), is_completed=is_completed)
