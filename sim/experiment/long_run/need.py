"""Decide whether the runs of an experiment see enough of a model's faults, and of their overlaps."""

from collections.abc import Sequence

import numpy as np

from sim.engine.measures.availability import pooled_availability
from sim.engine.observed.run import Run
from sim.experiment.long_run.planned_work import changes_of, objective_period_s
from sim.experiment.long_run.segments import Lengths, Segmenter
from sim.experiment.long_run.timeline import Roles, Timeline, fault_tracks
from sim.model import Model, Once, Recorded, Recurring

ENOUGH_VISITS = 300
"""The runs see a combination of faults often enough if they are expected to meet it this many times. The mean of so
many exponential outages has a half-width of 16 %."""
ENOUGH_ROUNDS = 10
"""A run with fewer rounds of recurring work gives it too much or too little weight."""
TOLERATED = 0.1
"""Rarer combinations do not matter if their share of the time is below this part of the measured failure rate."""
DRAWN_EPISODES = 20_000
_NO_PHASES = Lengths(np.inf, 0.0, 0.0, 0.0)


def needs_long_run(model: Model, runs: Sequence[Run]) -> bool:
    """Return whether the availability of these runs cannot stand for that of the model over its objective's period."""
    if model.long_run == "none" or not model.sources or any(run.stopped is not None for run in runs):
        return False
    if model.long_run == "always" or any(isinstance(fault.when, Recorded) for fault in model.faults):
        return True
    measured_s, disturbances = model.run.duration_s - model.run.warmup_s, [*model.faults, *changes_of(model)]
    if disturbances and objective_period_s(model) > measured_s:
        return True
    if any(isinstance(one.when, Recurring) and ENOUGH_ROUNDS * one.when.repeat_s > measured_s for one in disturbances):
        return True
    rare_share = _rare_share(model, sum(run.measured_s for run in runs))
    if not rare_share:
        return False
    failure_rates = (1.0 - pooled_availability(runs, source.name) for source in model.sources)
    return not all(rare_share <= TOLERATED * rate for rate in failure_rates)


def _rare_share(model: Model, measured_s: float) -> float:
    """Return the share of the time in combinations of random faults that runs of this total length seldom meet."""
    if all(isinstance(fault.when, Once) for fault in model.faults):
        return 0.0
    roles = Roles(model)
    tracks = [track for track in fault_tracks(model, roles) if track.is_random]
    rates_per_s: dict[str, float] = {}
    for track in tracks:
        rates_per_s[track.kind] = rates_per_s.get(track.kind, 0.0) + track.rate_per_s
    if min(rates_per_s.values()) * measured_s < ENOUGH_VISITS:
        return 1.0  # whatever follows such a fault is rare too, however long it lasts
    length_s = DRAWN_EPISODES / sum(rates_per_s.values())
    timeline = Timeline.draw(tracks, model.run.seed, length_s)
    segments = Segmenter(tracks, roles).divide(timeline, 0.0, length_s, _NO_PHASES)
    _, states, visits = np.unique(segments.state, return_inverse=True, return_counts=True)
    is_rare = visits * measured_s / length_s < ENOUGH_VISITS
    return float(segments.length_s[is_rare[states]].sum()) / length_s
