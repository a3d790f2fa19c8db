"""Failure states: how many instances of each service are up on the timeline of faults, how often and for how long.

This is a view of the timeline that `sim.experiment.long_run` draws. No request is simulated, so millions of episodes
take seconds. Random episodes are those of a full simulation with the same seed.
"""

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np

from sim.core.errors import DsimError
from sim.core.statistics import Estimate, exact_rate, mean_estimate, ratio_estimate
from sim.core.statistics.availability import FEW
from sim.core.words import listed, quoted
from sim.experiment.display import NotebookDisplay
from sim.experiment.long_run.instance_counts import InstanceCounter, InstanceCounts
from sim.experiment.long_run.timeline import Timeline, Track, fault_tracks, whole_cycle_s, with_independent_faults
from sim.experiment.running.execution import check_plan
from sim.experiment.storage.tables import make_data_frame, record_to_row
from sim.model import Fault, Model, Once, Recorded
from sim.scenario import scenario_of
from sim.scenario.loader import ScenarioLike

if TYPE_CHECKING:
    import pandas as pd


YEAR_S = 365.0 * 86400.0
EPISODES = 1_000_000
"""Default number of fault occurrences to simulate over all replications, if no duration is given."""
MOST_EPISODES = 1000 * EPISODES
REPLICATIONS = 20


@dataclass(frozen=True, slots=True)
class FailureState:
    """One failure state. `up` is the number of running instances of each service that faults can affect."""

    up: Mapping[str, int]
    probability: Estimate
    """Fraction of the time spent in this state."""
    mean_duration_s: Estimate
    visits: int
    """Number of times that the system entered this failure state, in all replications."""
    faults: tuple[Fault, ...]
    """The faults that were active at the first visit, as an example of how the state arises."""
    key: int

    @property
    def label(self) -> str:
        return ", ".join(f"{service} {count}" for service, count in self.up.items())


@dataclass(frozen=True, slots=True)
class _StateCounts:
    """The time spent in each failure state and the number of visits to it in one replication, keyed by the hash of the
    state's counts of running instances."""

    seconds: Mapping[int, float]
    visits: Mapping[int, int]
    example: Mapping[int, tuple[Mapping[str, int], tuple[Fault, ...]]]
    """Each state's instance counts, and the faults that were active at its first visit."""
    up: Mapping[str, np.ndarray]
    """For each service, the seconds spent with 0, 1, … instances up."""
    falls: Mapping[str, np.ndarray]
    """For each service, how often its number of running instances dropped from at least k to fewer, for k = 0, 1, …."""


@dataclass(frozen=True, repr=False)
class States(NotebookDisplay):
    """The failure states of one variant, observed over `duration_s` simulated seconds in each replication.

    If no fault is random, there is one replication, which has each schedule and each record of outages at
    least once.
    """

    model: Model
    duration_s: float
    replications: int
    seed: int
    instances: Mapping[str, int]
    """Number of instances of each service that faults can affect."""
    notes: tuple[str, ...]
    seen: tuple[_StateCounts, ...]

    @property
    def total_s(self) -> float:
        return self.duration_s * self.replications

    @cached_property
    def independent(self) -> States | None:
        """Return the states under independent faults with the same means if outages come from a file, or else None."""
        model = with_independent_faults(self.model)
        return None if model is None else _observe(model, None, REPLICATIONS, self.seed)

    @cached_property
    def _tracks(self) -> list[Track]:
        return _tracks_with_states(self.model, InstanceCounter(self.model))

    @cached_property
    def states(self) -> tuple[FailureState, ...]:
        """Return all visited states, the most probable first."""
        keys = dict.fromkeys(key for counts in self.seen for key in counts.seconds)
        found = [self._build_failure_state(key) for key in keys]
        return tuple(sorted(found, key=lambda state: -state.probability.value))

    def at_least(self, service: str, k: int) -> Estimate:
        """Return the fraction of time with at least k instances of a service up: its k-out-of-n availability."""
        self._validate_service_and_count(service, k)
        if service not in self.instances:
            return Estimate(1.0, 1.0, 1.0, "no fault takes any of its instances down")
        seconds = [float(counts.up[service][:k].sum()) for counts in self.seen]
        below = self._estimate_time_share(seconds, sum(int(counts.falls[service][k]) for counts in self.seen))
        return Estimate(1.0 - below.value, 1.0 - below.high, 1.0 - below.low, below.reason)

    def to_frame(self) -> "pd.DataFrame":
        """Return one row per state: the running instances of each service, probability, mean duration (s) and visits.

        Estimates have `_low` and `_high` columns for their 95 % intervals.
        """
        numbers = ("probability", "mean_duration_s", "visits")
        return make_data_frame({**state.up, **record_to_row(state, *numbers)} for state in self.states)

    def _build_failure_state(self, key: int) -> FailureState:
        seconds = [counts.seconds.get(key, 0.0) for counts in self.seen]
        visits = [counts.visits.get(key, 0) for counts in self.seen]
        up, faults = next(counts.example[key] for counts in self.seen if key in counts.example)
        duration_s = ratio_estimate(seconds, visits, "never seen")
        if self.replications == 1:
            duration_s = Estimate(duration_s.value, duration_s.value, duration_s.value)
        return FailureState(up, self._estimate_time_share(seconds, sum(visits)), duration_s, sum(visits), faults, key)

    def _estimate_time_share(self, seconds: Sequence[float], visits: int) -> Estimate:
        """Estimate the fraction of time spent in a failure state. With fewer than 10 visits to it, the interval is at
        least that of their Poisson count.

        Without any visit it is an upper bound, which assumes that a visit lasts as long as the longest mean repair.
        """
        if self.replications == 1:
            exact = seconds[0] / self.duration_s
            return Estimate(exact, exact, exact)
        schedules = [one.fault.when for one in self._tracks if one.fault and not isinstance(one.fault.when, Once)]
        # Resampled weeks hold no more evidence than the record that they come from.
        records_s = (when.length_s for when in schedules if isinstance(when, Recorded) and when.is_resampled)
        evidence_s = min([self.total_s, *records_s])
        if visits == 0 and sum(seconds) == 0.0:
            high = exact_rate(0, self.total_s)[1] * max(when.mean_s for when in schedules)
            return Estimate(0.0, 0.0, min(high, 1.0), f"never seen in {self.total_s / YEAR_S:.3g} years: a bound")
        share = mean_estimate([second / self.duration_s for second in seconds])
        reach = share.half_width * math.sqrt(self.total_s / evidence_s)
        low, high = max(share.value - reach, 0.0), min(share.value + reach, 1.0)
        if 0 < visits < FEW:
            each_s = sum(seconds) / visits
            rates = exact_rate(visits, self.total_s)
            low, high = min(low, rates[0] * each_s), max(high, min(rates[1] * each_s, 1.0))
        return Estimate(share.value, low, high, share.reason)

    def _validate_service_and_count(self, service: str, k: int) -> None:
        sizes = {entry.name: len(entry.instances) for entry in self.model.services}
        if service not in sizes:
            raise DsimError(f"service: got {service!r}; must be one of {', '.join(sizes)}")
        if not isinstance(k, int) or not 1 <= k <= sizes[service]:
            raise DsimError(f"k: got {k!r}; must be from 1 to {sizes[service]}, the instances of {service}")


def states(
    scenario: ScenarioLike,
    variant: str | None = None,
    *,
    years: float | None = None,
    replications: int = REPLICATIONS,
    seed: int | None = None,
) -> States:
    """Simulate only the faults of a variant, without requests, and return the states that it visits.

    Args:
        variant: the variant to simulate; by default the baseline.
        years: the length of each replication in years of 365 days; by default enough for a million episodes in all.
            Without random faults, the default is the measured time, the period of an objective, or the file of outages.
        seed: overrides the scenario's own.

    Raises: DsimError if the variant has no fault, or if an argument is out of range.
    """
    check_plan(replications, seed)
    if replications < 2:
        raise DsimError(f"replications: got {replications}; must be at least 2, so that there are intervals")
    if years is not None and not 0.0 < years < math.inf:
        raise DsimError(f"years: got {years!r}; must be above 0; give e.g. 100")
    scenario = scenario_of(scenario)
    model = scenario.resolve(scenario.baseline if variant is None else variant)
    if not model.faults:
        raise DsimError(
            f"failures: {model.variant} has no fault; must have one; "
            "write e.g. dies: {crash: app-2, mtbf: exponential(30d), mttr: exponential(10min)}"
        )
    return _observe(model, years, replications, model.run.seed if seed is None else int(seed))


def _observe(model: Model, years: float | None, replications: int, seed: int) -> States:
    counter = InstanceCounter(model)
    tracks = _tracks_with_states(model, counter)
    per_s = sum(track.rate_per_s for track in tracks)
    if any(track.is_random for track in tracks) and per_s:
        duration_s = EPISODES / (replications * per_s)
    else:
        start_s, end_s = whole_cycle_s(model, tracks)
        duration_s, replications = end_s - start_s, 1
    duration_s = duration_s if years is None else years * YEAR_S
    if duration_s * replications * per_s > MOST_EPISODES:
        most = MOST_EPISODES / (replications * per_s * YEAR_S)
        raise DsimError(f"years: got {years}; must be at most {most:.2g}, which makes {MOST_EPISODES:,} fault episodes")
    drawn = (_draw(model, counter, seed, number, duration_s) for number in range(replications))
    seen = tuple(_count_states(timeline, counts, counter.totals) for timeline, counts in drawn)
    return States(model, duration_s, replications, seed, counter.totals, tuple(_notes(model, counter)), seen)


def _notes(model: Model, counter: InstanceCounter) -> Iterator[str]:
    """Yield a note on the faults that the states leave out, and one on the counts that are only bounds."""
    counted = {fault.cause for fault in model.faults if counter.counts(fault)}
    if omitted := sorted({fault.cause for fault in model.faults} - counted):
        yield (
            f"The states leave out faults that stop no instance, or none that is known in advance: "
            f"{listed(map(quoted, omitted))}. Such faults may cause most of the downtime; --requests includes them."
        )
    if counter.bounded:
        yield (
            f"If the leader of {listed(counter.bounded, 'or')} is down during another fault, the two are assumed to "
            "stop different instances, so such states may be rarer than shown."
        )


def _tracks_with_states(model: Model, counter: InstanceCounter) -> list[Track]:
    """Return the tracks of the faults that take instances down, which are those that define the states."""
    return [one for one in fault_tracks(model, counter.roles) if one.fault and counter.counts(one.fault)]


def _draw(
    model: Model, counter: InstanceCounter, seed: int, replication: int, duration_s: float
) -> tuple[Timeline, InstanceCounts]:
    tracks = _tracks_with_states(model, counter)
    is_scheduled = any(track.pattern_s is not None for track in tracks)
    start_s = model.run.warmup_s if is_scheduled else 0.0
    timeline = Timeline.draw(tracks, seed, start_s + duration_s, replication)
    return timeline, counter.along(timeline, start_s, start_s + duration_s)


def _count_states(timeline: Timeline, counts: InstanceCounts, totals: Mapping[str, int]) -> _StateCounts:
    """Count the seconds and visits of every state."""
    keys, lengths_s = counts.keys, np.diff(counts.edges_s)
    begins = np.append(True, keys[1:] != keys[:-1])
    kinds, first, which = np.unique(keys, return_index=True, return_inverse=True)
    numbers = kinds.tolist()
    seconds, visits = np.bincount(which, lengths_s), np.bincount(which[begins], minlength=len(kinds))
    return _StateCounts(
        dict(zip(numbers, seconds.tolist(), strict=True)),
        dict(zip(numbers, visits.tolist(), strict=True)),
        {
            key: ({name: int(up[row]) for name, up in counts.up.items()}, timeline.faults_at(counts.edges_s[row]))
            for key, row in zip(numbers, first.tolist(), strict=True)
        },
        {name: np.bincount(up, lengths_s, totals[name] + 1) for name, up in counts.up.items()},
        {name: _down_crossings(np.append(totals[name], up)) for name, up in counts.up.items()},
    )


def _down_crossings(up: np.ndarray) -> np.ndarray:
    """Count the drops below k instances for each k; a drop from a to b counts for each of b + 1, …, a."""
    before, after = up[:-1], up[1:]
    fell = after < before
    steps = np.bincount(after[fell] + 1, minlength=int(up[0]) + 2) - np.bincount(
        before[fell] + 1, minlength=int(up[0]) + 2
    )
    falls: np.ndarray = np.cumsum(steps)
    return falls
