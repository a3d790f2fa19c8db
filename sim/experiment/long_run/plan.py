"""Choose the lengths of the excerpts, and what goes on the timeline, from the cost of a pilot run.

Costs are in units of work (`run_work`), so that the result is the same on every machine.
"""

import math
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np

from sim.engine.observed.run import Run
from sim.experiment.long_run.ages import Ages
from sim.experiment.long_run.excerpts import Excerpts
from sim.experiment.long_run.load import GRID_POINTS, Loads, load_curve
from sim.experiment.long_run.moves import Moves
from sim.experiment.long_run.operations import PILOT_S, Simulate, job_track, measured_track, slowest_s
from sim.experiment.long_run.planned_work import changes_of, schedule_cycle_s, schedule_start_s
from sim.experiment.long_run.reaction import SHORTEST_PHASE_S, SLOW_REACTION_S, Reaction
from sim.experiment.long_run.segments import Lengths
from sim.experiment.long_run.subjects import Subjects
from sim.experiment.long_run.timeline import NO_TIMELINE, Roles, Track, fault_tracks, track_of
from sim.experiment.long_run.timers import REPETITIONS, Timer, full_reach_s
from sim.experiment.running.work import run_work
from sim.model import Model

PILOT_WORK = 20e3
"""A pilot with far less work than this is repeated for longer, since the start of the system would be most of it."""
LONGEST_SETTLE_S = 1200.0
"""A system gets no more time to settle than this, unless its timers or its behaviour ask for that."""
LATER_PHASES = 0.15
"""The least length of the steady part and of the recovery, relative to the time that a system needs to react."""
STEADY_ITEMS = 100
"""The steady part is lengthened until it has this many requests, if that is cheap."""
CHEAP_WORK, MOST_WORK = 1e6, 60e6
"""An excerpt is lengthened while it costs less than the first, and shortened if it would cost more than the second."""
OUTLASTING_WORK = 2e6
"""Every excerpt outlasts the timers that it can within this work. The others are tested (`timer_tests`)."""
WINDOW_WORK = 3e6
"""The work of one window of the timeline, which measures the time without faults and the routine faults."""
EPISODE_WORK = 3000.0
MOST_WINDOW_EPISODES = 250
BACKGROUND_RATIO, BACKGROUND_RATE_PER_S = 1000.0, 1.0 / 600.0
"""An entry of `failures` leaves the timeline if it occurs this many times as often as another, and at least at this
rate. It would crowd the rare faults out, and is frequent enough to occur in the excerpts by itself."""


@dataclass(frozen=True, eq=False)
class Plan:
    """What a study of one model puts on its timeline, and how it simulates parts of that."""

    model: Model
    roles: Roles
    tracks: Sequence[Track]
    loads: Loads
    excerpts: Excerpts
    subjects: Subjects
    reaction: Reaction
    lengths: Lengths
    ages: Ages
    work_per_s: float
    control_work_per_s: float
    """The part of `work_per_s` that does not depend on the requests."""
    longest_outage_s: float
    outlasted_s: float
    """The excerpts outlast the timers up to this length, and meet them at any age."""
    releases: frozenset[str] = frozenset()
    """The entries of `rollouts` whose versions the model has in place of the scenario's own."""

    @property
    def episodes_per_s(self) -> float:
        return sum(track.rate_per_s for track in self.tracks)

    @property
    def excerpt_work(self) -> float:
        """The expected work of the excerpt of a long segment."""
        faulty_s = self.lengths.hold_s + self.lengths.recovery_s
        lead_in_s = self.excerpts.warmup_s + self.ages.mean_lead_in_s
        return self.work_per_s * (lead_in_s + faulty_s) + EPISODE_WORK * self.episodes_per_s * faulty_s

    def window_s(self, episodes_per_s: float = 0.0) -> float:
        """Return the length of a window. If affordable, it is a multiple of the scenario's measured time, in which slow
        effects such as a memory leak show."""
        measured_s = self.model.run.duration_s - self.model.run.warmup_s
        length_s = measured_s * math.ceil(WINDOW_WORK / self.work_per_s / measured_s)
        episodes_per_s += sum(track.rate_per_s for track in self.excerpts.background if track.pattern_s is not None)
        longest_s = MOST_WINDOW_EPISODES / episodes_per_s if episodes_per_s else math.inf
        return min(length_s, longest_s, max(MOST_WORK / self.work_per_s, SHORTEST_PHASE_S))

    def with_recovery(self, recovery_s: float) -> Plan:
        return replace(self, lengths=replace(self.lengths, recovery_s=max(self.lengths.recovery_s, recovery_s)))

    def with_settling(self, wanted_s: float) -> Plan:
        """Return the plan that gives the system this time to settle, or simulates every outage in full."""
        lengths = self.lengths
        settle_s = max(lengths.settle_s, min(wanted_s, self.longest_outage_s))
        patience_s = max(lengths.patience_s, min(lengths.wait_s, wanted_s / REPETITIONS))
        steady_s = max(lengths.steady_s, LATER_PHASES * settle_s)
        longer = replace(lengths, settle_s=settle_s, steady_s=steady_s, patience_s=patience_s)
        return replace(self, lengths=longer).with_recovery(2.0 * patience_s)

    def outlasting(self, timers: Sequence[Timer], settle_s: float) -> Plan:
        """Return the plan whose excerpts meet these timers at any age, and last for `settle_s`."""
        outlasted_s = max([self.outlasted_s, *(timer.length_s for timer in timers)])
        ages = self.ages.covering(self.reaction.timers, outlasted_s)
        return replace(self.with_settling(settle_s), outlasted_s=outlasted_s, ages=ages)


def make_plan(model: Model, simulate: Simulate, moves: Moves | None = None) -> Plan:
    """Run the model briefly at its peak load, and plan the study."""
    roles, cycle_s = Roles(model), schedule_cycle_s(model)
    tracks = fault_tracks(model, roles)
    tracks += [track_of(change, roles, schedule_start_s(model), cycle_s) for change in changes_of(model)]
    curves = {one.name: load_curve(one.arrivals, model.run, cycle_s) for one in model.sources}
    loads = Loads({name: curve for name, curve in curves.items() if curve})
    background = _background(tracks)
    reaction = Reaction(model, load_varies=loads.varies)
    excerpts = Excerpts(model, loads, background, reaction, moves)

    pilot = excerpts.window(NO_TIMELINE, peak_s(loads), PILOT_S, 0.0, 0)
    run = simulate(pilot.model)
    load_s = excerpts.load_between(pilot, np.array([run.warmup_s]), np.array([max(run.end_s, run.warmup_s)]))[0]
    subjects = Subjects(model, run, loads, load_s)
    work_per_s, control_work_per_s = _work_per_s(run, excerpts, simulate)

    outages = [track for track in tracks if track not in background and not track.is_whole]
    whole = [measured_track(track, excerpts, MOST_WORK / work_per_s, simulate) for track in tracks if track.is_whole]
    whole += [job_track(name, excerpts, simulate) for name, curve in loads.curves.items() if curve.has_rare_rounds]
    deadlines_s = subjects.deadlines_s[np.isfinite(subjects.deadlines_s)]
    wait_s = max(reaction.patience_s, slowest_s(run), *deadlines_s.tolist(), 1.0)
    lengths = _lengths(work_per_s, subjects.rates_per_s[:, 0].sum(), reaction.settle_s, wait_s, whole)
    outlasted_s = lengths.settle_s / REPETITIONS
    phases_s = lengths.settle_s / 2.0 if lengths.settle_s > SLOW_REACTION_S else SHORTEST_PHASE_S
    ages = Ages(phases_s, reaction.has_caches).covering(reaction.timers, outlasted_s)
    longest_outage_s = max((track.longest_s for track in outages), default=0.0)
    parts = model, roles, [*outages, *whole], loads, excerpts, subjects, reaction, lengths, ages
    return _outlasting_if_cheap(Plan(*parts, work_per_s, control_work_per_s, longest_outage_s, outlasted_s))


def _outlasting_if_cheap(plan: Plan) -> Plan:
    """Return the plan whose excerpts outlast as many timers as is cheap, in the outage and after its repair."""
    timers = plan.reaction.timers
    for count in range(len(timers), 0, -1) if plan.longest_outage_s else ():
        reach_s = full_reach_s(timers[:count])
        if (longer := plan.outlasting(timers[:count], reach_s).with_recovery(reach_s)).excerpt_work <= OUTLASTING_WORK:
            return longer
    return plan


def _work_per_s(pilot: Run, excerpts: Excerpts, simulate: Simulate) -> tuple[float, float]:
    """Return the work of a second at the peak load, and that of the control plane in it."""
    if (work := max(run_work(pilot), 1.0)) < PILOT_WORK / 10.0 and pilot.stopped is None:
        longer = excerpts.window(NO_TIMELINE, peak_s(excerpts.loads), PILOT_S * PILOT_WORK / work, 0.0, 0)
        pilot = simulate(longer.model)
    length_s, work = max(pilot.end_s, 1.0), max(run_work(pilot), 1.0)
    faults_per_s = EPISODE_WORK * sum(track.rate_per_s for track in excerpts.background)
    return work / length_s + faults_per_s, (work - pilot.events) / length_s + faults_per_s


def _background(tracks: Sequence[Track]) -> list[Track]:
    rates_per_s: dict[str, float] = defaultdict(float)
    for track in tracks:
        assert track.fault is not None
        rates_per_s[track.fault.cause] += track.rate_per_s
    rarest_per_s = min(filter(None, rates_per_s.values()), default=0.0)
    least_per_s = max(BACKGROUND_RATIO * rarest_per_s, BACKGROUND_RATE_PER_S)
    return [one for one in tracks if one.fault and not one.is_whole and rates_per_s[one.fault.cause] > least_per_s]


def peak_s(loads: Loads) -> float:
    """Return a time at which the load is highest."""
    cycle_s = max((curve.cycle_s for curve in loads.curves.values() if not curve.has_rare_rounds), default=0.0)
    times_s = np.linspace(0.0, cycle_s, GRID_POINTS)
    return float(times_s[loads.level(times_s, PILOT_S).argmax()])


def _lengths(
    work_per_s: float, items_per_s: float, reaction_s: float, wait_s: float, whole: Sequence[Track]
) -> Lengths:
    cheap_s, affordable_s = CHEAP_WORK / work_per_s, MOST_WORK / work_per_s / 2.0
    settle_s = max(min(cheap_s / 2.0, LONGEST_SETTLE_S), min(affordable_s, reaction_s), SHORTEST_PHASE_S)
    shortest_s = max(SHORTEST_PHASE_S, min(settle_s, reaction_s) * LATER_PHASES)
    steady_s = max(min(cheap_s / 4.0, LONGEST_SETTLE_S / 2.0), shortest_s)
    patience_s = min(wait_s, settle_s / 4.0)
    recovery_s = max(steady_s / 2.0, 2.0 * patience_s, shortest_s)
    steady_s = max(steady_s, min(cheap_s / 4.0, STEADY_ITEMS / items_per_s))
    return Lengths(
        settle_s, steady_s, patience_s, recovery_s, max((one.longest_s for one in whole), default=0.0), wait_s
    )
