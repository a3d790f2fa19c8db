"""Choose the lengths of the excerpts, and what goes on the timeline, from the cost of a pilot run.

Costs are in units of work (`run_work`), so that the result is the same on every machine.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

import numpy as np

from sim.core._spans import merged_spans
from sim.engine.observed.run import Run
from sim.experiment._long_run.excerpts import Excerpts
from sim.experiment._long_run.load import GRID_POINTS, Loads, load_curve
from sim.experiment._long_run.reaction import SHORTEST_PHASE_S, Reaction
from sim.experiment._long_run.segments import Lengths
from sim.experiment._long_run.subjects import Subjects
from sim.experiment._long_run.timeline import Roles, Timeline, Track, fault_tracks, schedule_cycle_s
from sim.experiment._running.work import run_work
from sim.model import Model

PILOT_S = 30.0
LONGEST_SETTLE_S = 1200.0
LATER_PHASES = 0.15
"""The least length of the steady part and of the recovery, relative to the time that a system needs to react."""
CHEAP_WORK, MOST_WORK = 1e6, 60e6
"""An excerpt is lengthened while it costs less than the first, and shortened if it would cost more than the second."""
WINDOW_WORK = 3e6
"""The work of one window of the timeline, which measures the time without faults and the routine faults."""
EPISODE_WORK = 3000.0
MOST_WINDOW_EPISODES = 250
BACKGROUND_RATIO, BACKGROUND_RATE_PER_S = 1000.0, 1.0 / 600.0
"""An entry of `failures` leaves the timeline if it occurs this many times as often as another, and at least at this
rate. It would crowd the rare faults out, and is frequent enough to occur in the excerpts by itself."""
JOB_MARGIN = 1.5

Simulate = Callable[[Sequence[Model]], list[Run]]
_NO_TIMELINE = Timeline((), ())


@dataclass(frozen=True, eq=False)
class Plan:
    """What a study of one model puts on its timeline, and how it simulates parts of that."""

    model: Model
    roles: Roles
    tracks: Sequence[Track]
    loads: Loads
    excerpts: Excerpts
    subjects: Subjects
    lengths: Lengths
    work_per_s: float
    slow_timer_s: float
    """`Reaction.slow_timer_s`. If the excerpts are shorter, the harm at their end may not last."""

    @property
    def excerpt_work(self) -> float:
        """The expected work of the excerpt of a long segment."""
        return self.work_per_s * (self.excerpts.warmup_s + self.lengths.hold_s + self.lengths.recovery_s)

    def window_s(self, episodes_per_s: float = 0.0) -> float:
        """Return the length of a window. If affordable, it is a multiple of the scenario's measured time, in which slow
        effects such as a memory leak show."""
        measured_s = self.model.run.duration_s - self.model.run.warmup_s
        length_s = measured_s * math.ceil(WINDOW_WORK / self.work_per_s / measured_s)
        episodes_per_s += sum(track.rate_per_s for track in self.excerpts.background if track.pattern_s is not None)
        longest_s = MOST_WINDOW_EPISODES / episodes_per_s if episodes_per_s else math.inf
        return min(length_s, longest_s, max(MOST_WORK / self.work_per_s, SHORTEST_PHASE_S))

    def with_lengths(self, **lengths_s: float) -> Plan:
        return replace(self, lengths=replace(self.lengths, **lengths_s))


def make_plan(model: Model, simulate: Simulate) -> Plan:
    """Run the model briefly at its peak load, and plan the study."""
    roles = Roles(model)
    tracks = fault_tracks(model, roles)
    curves = {one.name: load_curve(one.arrivals, model.run, schedule_cycle_s(model)) for one in model.sources}
    loads = Loads({name: curve for name, curve in curves.items() if curve})
    background = _background(tracks)
    reaction = Reaction(model, load_varies=loads.varies)
    excerpts = Excerpts(model, loads, background, reaction)

    pilot = excerpts.window(_NO_TIMELINE, _peak_s(loads), PILOT_S, 0.0, 0)
    (run,) = simulate([pilot.model])
    load_s = excerpts.load_between(pilot, np.array([run.warmup_s]), np.array([max(run.end_s, run.warmup_s)]))[0]
    work_per_s = max(run_work(run), 1.0) / max(run.end_s, 1.0) + EPISODE_WORK * sum(
        track.rate_per_s for track in background
    )
    jobs = [_job_track(name, excerpts, simulate) for name, curve in loads.curves.items() if curve.has_rare_rounds]
    lengths = _lengths(work_per_s, reaction.settle_s, max(reaction.patience_s, _slowest_s(run)), jobs)
    on_timeline = [*(track for track in tracks if track not in background), *jobs]
    subjects = Subjects(model, run, loads, load_s)
    return Plan(model, roles, on_timeline, loads, excerpts, subjects, lengths, work_per_s, reaction.slow_timer_s)


def _background(tracks: Sequence[Track]) -> list[Track]:
    rates_per_s: dict[str, float] = defaultdict(float)
    for track in tracks:
        assert track.fault is not None
        rates_per_s[track.fault.cause] += track.rate_per_s
    rarest_per_s = min(filter(None, rates_per_s.values()), default=0.0)
    least_per_s = max(BACKGROUND_RATIO * rarest_per_s, BACKGROUND_RATE_PER_S)
    return [track for track in tracks if track.fault and rates_per_s[track.fault.cause] > least_per_s]


def _peak_s(loads: Loads) -> float:
    cycle_s = max((curve.cycle_s for curve in loads.curves.values() if not curve.has_rare_rounds), default=0.0)
    times_s = np.linspace(0.0, cycle_s, GRID_POINTS)
    return float(times_s[loads.level(times_s, PILOT_S).argmax()])


def _slowest_s(run: Run, kind: str = "source", name: str | None = None) -> float:
    """Return the longest latency of a traffic class, or of any."""
    scopes = (scope for scope in run.scopes if scope.kind == kind and name in (None, scope.name))
    return max((scope.latency.max_s for scope in scopes if scope.latency.count), default=0.0)


def _job_track(name: str, excerpts: Excerpts, simulate: Simulate) -> Track:
    """Return the track of a rare job. It is active from just before each round until the round is surely done."""
    curve = excerpts.loads.curves[name]
    assert curve.rounds_s is not None
    sending_s = float(curve.times_s[1] - curve.times_s[0])
    starts_s = curve.rounds_s - 1.0
    trial = excerpts.window(_NO_TIMELINE, float(starts_s[0]), sending_s + PILOT_S, LONGEST_SETTLE_S, 0)
    (run,) = simulate([trial.model])
    length_s = min(2.0 + sending_s + JOB_MARGIN * _slowest_s(run, run.all_work, name), curve.cycle_s / 2.0)
    return Track(f"job {name}", None, merged_spans(starts_s, starts_s + length_s), curve.cycle_s)


def _lengths(work_per_s: float, reaction_s: float, patience_s: float, jobs: Sequence[Track]) -> Lengths:
    cheap_s, affordable_s = CHEAP_WORK / work_per_s, MOST_WORK / work_per_s / 2.0
    settle_s = max(min(cheap_s / 2.0, LONGEST_SETTLE_S), min(affordable_s, reaction_s), SHORTEST_PHASE_S)
    shortest_s = max(SHORTEST_PHASE_S, min(settle_s, reaction_s) * LATER_PHASES)
    steady_s = max(min(cheap_s / 4.0, LONGEST_SETTLE_S / 2.0), shortest_s)
    patience_s = min(max(patience_s, 1.0), settle_s / 4.0)
    recovery_s = max(steady_s / 2.0, 2.0 * patience_s, shortest_s)
    jobs_s = (float(np.diff(track.pattern_s).max()) for track in jobs if track.pattern_s is not None)
    return Lengths(settle_s, steady_s, patience_s, recovery_s, max(jobs_s, default=0.0))
