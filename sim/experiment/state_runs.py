"""The long-run availability of each traffic class, and its availability in each failure state.

This is a view of the study in `sim.experiment.long_run`, whose strata it groups by their running instances.
"""

import math
from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING

import numpy as np

from sim.core.errors import DsimError
from sim.core.statistics import Estimate
from sim.core.words import quoted
from sim.experiment.long_run.budget import Subject
from sim.experiment.long_run.estimator import Totals
from sim.experiment.long_run.instance_counts import InstanceCounter
from sim.experiment.long_run.segments import AROUND
from sim.experiment.long_run.study import Study
from sim.experiment.long_run.subjects import BAD, OFFERED
from sim.experiment.long_run.summary import summarize
from sim.experiment.running.side_by_side import Runner, run_side_by_side
from sim.experiment.states import FailureState, States
from sim.experiment.storage.tables import estimate_columns, make_data_frame
from sim.model import Model

if TYPE_CHECKING:
    import pandas as pd

COVERED = 1.0 - 1e-6
"""The most probable states get an availability until they cover this share of the time, up to `MOST_STATES`."""
MOST_STATES = 24
NO_REQUESTS = Estimate(math.nan, reason="no request arrived")


@dataclass(frozen=True, slots=True)
class StateRun:
    """The availability of each traffic class in one failure state (a combination of active faults)."""

    state: FailureState
    availability: Mapping[str, Estimate]


@dataclass(frozen=True)
class WeightedStates:
    """The availability of each traffic class in the long run, and in the most probable failure states."""

    runs: tuple[StateRun, ...]
    availability: Mapping[str, Estimate]
    notes: tuple[str, ...]

    def to_frame(self) -> pd.DataFrame:
        """Return one row per state and traffic class, followed by the weighted totals (`state` is "all")."""
        rows = [(run.state.label, run.state.probability.value, run.availability) for run in self.runs]
        return make_data_frame(
            {"state": label, "probability": probability, "source": source}
            | estimate_columns("availability", availability[source])
            for label, probability, availability in (*rows, ("all", 1.0, self.availability))
            for source in availability
        )


def simulate_requests(states: States, *, replications: int | None = None) -> WeightedStates:
    """Simulate requests, and return their availability in the long run and in each failure state.

    The total is that of `sim.run`, and includes every kind of fault. A state's availability includes the failover at
    its start, but not what fails after a repair. A state that adds too little to the total to be simulated is left out.

    Args:
        replications: the least number of runs for each kind of change that matters.
    """
    if replications is not None and replications < 2:
        raise DsimError(f"replications: got {replications}; must be at least 2, so that there are intervals")
    model = replace(states.model, run=replace(states.model.run, seed=states.seed))
    return run_side_by_side(partial(_weighted_states, states, replications or 1), [model])[0]


def _weighted_states(states: States, least_samples: int, model: Model, runner: Runner) -> WeightedStates:
    study = Study(model, runner, least_samples=least_samples)
    long_run = summarize(study)
    total = {one.name: long_run.estimate_of("availability", one.name) or NO_REQUESTS for one in model.sources}

    reached = np.cumsum([state.probability.value for state in states.states])
    chosen = states.states[: min(int(reached.searchsorted(COVERED)) + 1, MOST_STATES)]
    strata = _strata_by_state(study)
    own = {state.key: strata.get(tuple(state.up.values()), []) for state in chosen}
    study.sample_if_cheap([study.strata.all[numbers[0]] for numbers in own.values() if numbers])
    totals = study.totals()
    simulated = {
        key: [number for number in numbers if study.strata.all[number].samples] for key, numbers in own.items()
    }
    runs = [StateRun(state, _availability_in(totals, simulated[state.key])) for state in chosen if simulated[state.key]]
    return WeightedStates(tuple(runs), total, tuple(_notes(total)))


def _strata_by_state(study: Study) -> dict[tuple[int, ...], list[int]]:
    """Return the positions of a study's strata by their running instances, those that cover the most time first."""
    counter, found = InstanceCounter(study.model), dict[tuple[int, ...], list[int]]()
    for number, stratum in enumerate(study.strata.all):
        if not stratum.is_pool:
            faults = study.timeline.faults_at(stratum.members.start_s[0]) if stratum.members else ()
            found.setdefault(tuple(counter.during(faults).values()), []).append(number)
    return found


def _availability_in(totals: Totals, strata: list[int]) -> dict[str, Estimate]:
    """Return the availability of each traffic class in some strata, without the time after their repairs."""
    shares = np.abs(totals.shares[strata, :AROUND, :, None])
    items = (shares * (totals.calm + totals.excess[strata, :AROUND])).sum(axis=(0, 1))
    weights = np.zeros(totals.harm.shape[:2])
    weights[strata] = 1.0
    harm, found = totals.harm_of(weights), {}
    for source in totals.plan.model.sources:
        number = totals.plan.subjects.all.index(Subject("source", source.name))
        offered, bad = items[number, [OFFERED, BAD]].tolist()
        if offered <= 0.0:
            found[source.name] = NO_REQUESTS
            continue
        good, scale = min(max(1.0 - bad / offered, 0.0), 1.0), float(totals.offered[number]) / offered
        below, above = (scale * float(reach[number, 0]) for reach in (harm.above, harm.below))
        found[source.name] = Estimate(good, good - below, good + above).clipped(0.0, 1.0)
    return found


def _notes(total: Mapping[str, Estimate]) -> list[str]:
    notes = ["Each state includes its failover; the total also includes every other fault, and what follows a repair."]
    return notes + [f"For {quoted(name)}, {estimate.reason}." for name, estimate in total.items() if estimate.reason]
