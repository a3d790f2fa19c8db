"""The results of a capacity search: the loads that were tried, and the capacity of each variant."""

import math
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

import numpy as np

from sim.core.errors import DsimError
from sim.core.statistics import Estimate
from sim.experiment.display import NotebookDisplay, _PrintsAnswer
from sim.experiment.metrics.bimodal import BimodalOutcome
from sim.experiment.running.execution import Progress
from sim.experiment.selection.variant_resources import BusiestResource
from sim.experiment.storage.tables import estimate_columns, make_data_frame
from sim.experiment.verdicts.judging import ClaimJudgement
from sim.scenario.analysis import Explanation, words
from sim.scenario.analysis.outlook import Outlook
from sim.search.capacity.goals import CapacityGoal
from sim.search.capacity.load_search import LoadTrial
from sim.search.capacity.unknowns import CapacityRange
from sim.search.confirmation import Confirmation
from sim.search.stability import NoBacklogGrowthGoal

if TYPE_CHECKING:
    import pandas as pd


@dataclass(frozen=True, slots=True)
class SearchProgress:
    """The state of a capacity search: the `load` being tried, the highest that `holds` and the lowest that `fails`.

    Loads are factors on the scenario's load.
    """

    variant: str
    load: float
    holds: float | None
    fails: float | None
    progress: Progress

    @property
    def text(self) -> str:
        """Return `monolith at 212 % of the file's load (33 % done); it holds at 200 % and fails at 250 %`."""
        known = [("holds", self.holds), ("fails", self.fails)]
        between = " and ".join(f"{verb} at {words.format_percentage(load)}" for verb, load in known if load is not None)
        state = self.progress.activity or f"{words.format_percentage(self.progress.completed_share)} done"
        return (
            f"{self.variant} at {words.format_percentage(self.load)} of the file's load "
            f"({state}){'; it ' if between else ''}{between}"
        )


@dataclass(frozen=True, slots=True)
class LoadPoint:
    """The measurements at one load of a capacity search. `values` has one estimate for each goal of the claim."""

    load: float
    offered_per_s: float
    throughput_per_s: float
    values: tuple[Estimate, ...]
    holds: bool
    replications: int
    busiest: BusiestResource | None
    fates: tuple[BimodalOutcome, ...]
    instability: str = ""
    """Why the load fails whatever the claim says, such as `it does not recover`; "" if the runs are stable."""
    long_run: tuple[ClaimJudgement, ...] = ()
    """The claims that were judged over months of faults, because the runs see too few of those. A load that fails in
    its runs gets no long run; the value of such a claim is then nan, unless the runs refute it."""
    has_collapsed: bool = False
    """Whether a run collapsed. The load then got no further runs."""

    @property
    def _is_undecided(self) -> bool:
        """Whether a long-run interval includes the limit of its claim, and no other is beyond its limit."""
        statuses = {one.status for one in self.long_run}
        return "undecided" in statuses and "fails" not in statuses and not self.instability


@dataclass(frozen=True, repr=False)
class Capacity(_PrintsAnswer):
    """The highest load at which a claim holds for one variant.

    `load` is a factor on the scenario's load. At factor 1, open traffic sends `declared_per_s` requests per second, and
    closed traffic has `declared_users` users.
    """

    variant: str
    load: Estimate
    declared_per_s: float
    declared_users: int
    goals: tuple[CapacityGoal, ...]
    binding: CapacityGoal | NoBacklogGrowthGoal
    """The condition that fails first as the load rises."""
    curve: tuple[LoadPoint, ...]
    """The measurements at every simulated load, in ascending order of load."""
    replications: int
    explained: Explanation | None = None
    """The static analysis: which resource saturates first, and at which load."""
    growing: tuple[str, ...] = ()
    """Services whose autoscaler may add instances."""
    across: CapacityRange | None = None
    """The range of the capacity across the uncertain parameters (`unknowns:`); None if the variant has none."""
    values: str = ""
    """Which values of the uncertain parameters `load` and `curve` were found with: `most plausible`, or `pessimistic`
    if no capacity limit was found with the most plausible ones. It is set only if there are such parameters."""
    is_limit: bool = True
    """False if the claim held up to the highest load that was tried, which `load` then is."""
    outlook: Outlook | None = None
    """The range of saturation loads and how far the load exceeds the recorded one; None if the scenario has neither
    uncertain parameters nor a recorded load."""
    confirmation: Confirmation | None = None
    """The result of rechecking `load` with fresh random seeds. None if no capacity limit was found, and for searches
    with all uncertain parameters pessimistic or optimistic."""
    refuted_load: float | None = None
    """The load that the search had found, if fresh runs refuted it and `load` is lower."""
    stopped_after: int = 0
    """The number of runs after which the budget or Ctrl-C ended the search, or 0. `load` is then the highest load that
    held, its upper bound the lowest that did not, and nothing is confirmed."""

    def is_long_run(self, goal: CapacityGoal | NoBacklogGrowthGoal) -> bool:
        """Return whether a condition was judged over months of faults at any load."""
        claims = [one.claim for point in self.curve for one in point.long_run]
        return isinstance(goal, CapacityGoal) and goal.claim in claims

    @property
    def amount(self) -> float:
        """Return the capacity in requests a second, or in users if all traffic is closed."""
        return self.total_per_s.value if self.declared_per_s else float(math.floor(self.users.value + 1e-9))

    def total_per_s_at(self, load: float) -> float:
        """Return the requests per second of all traffic at a load factor. The rate of closed users is measured."""
        rates = [(point.load, point.offered_per_s / point.load) for point in self.curve if point.offered_per_s > 0.0]
        is_measured = self.declared_users and rates
        return load * (float(np.interp(load, *np.transpose(rates))) if is_measured else self.declared_per_s)

    @property
    def total_per_s(self) -> Estimate:
        """Return the capacity in requests per second of all traffic, open and closed, as `dsim run` states its load."""
        return _scale_estimate(self.load, self.total_per_s_at(self.load.value) / self.load.value)

    @property
    def rate_per_s(self) -> Estimate:
        """Return the capacity in requests per second, summed over all open traffic classes."""
        return _scale_estimate(self.load, self.declared_per_s)

    @property
    def users(self) -> Estimate:
        """Return the capacity in users, summed over all closed traffic classes."""
        return _scale_estimate(self.load, self.declared_users)

    @property
    def at(self) -> LoadPoint:
        """Return the measurements at the highest simulated load that met the claim, up to the capacity's upper
        bound."""
        return max((point for point in self.curve if point.holds and point.load <= self.load.high), key=load_factor)


@dataclass(frozen=True, repr=False)
class Capacities(NotebookDisplay):
    """The result of `sim.capacity`: each variant's capacity, the highest first. `without` says why a variant has
    none."""

    scenario: str
    claim: str
    found: tuple[Capacity, ...]
    without: Mapping[str, str] = field(default_factory=dict)
    is_interrupted: bool = False
    _variant_order: tuple[str, ...] = field(default=(), kw_only=True, repr=False, compare=False)

    def __iter__(self) -> Iterator[Capacity]:
        return iter(self.found)

    def of(self, variant: str) -> Capacity:
        """Return the capacity of one variant. Raises: DsimError if it has none."""
        for capacity in self.found:
            if capacity.variant == variant:
                return capacity
        raise DsimError(self.without.get(variant, f"variant {variant!r} was not run"))

    def summary(self) -> "pd.DataFrame":
        """Return one row per variant: the capacity as a load factor, in requests per second and in users, with 95 %
        intervals."""
        rows = [
            {"variant": capacity.variant}
            | estimate_columns("load", capacity.load)
            | estimate_columns("rate_per_s", capacity.rate_per_s)
            | estimate_columns("users", capacity.users)
            | estimate_columns("total_per_s", capacity.total_per_s)
            for capacity in self
        ]
        return make_data_frame(rows).set_index("variant")

    def curve(self) -> "pd.DataFrame":
        """Return one row per variant and simulated load, with the metrics of the claim."""
        return make_data_frame(
            {"variant": capacity.variant, "load": point.load, "offered_per_s": point.offered_per_s}
            | {"throughput_per_s": point.throughput_per_s, "replications": point.replications, "holds": point.holds}
            | {
                name: value
                for goal, estimate in zip(capacity.goals, point.values, strict=True)
                for name, value in estimate_columns(goal.metric, estimate).items()
            }
            for capacity in self
            for point in capacity.curve
        )


def _scale_estimate(estimate: Estimate, factor: float) -> Estimate:
    return Estimate(estimate.value * factor, estimate.low * factor, estimate.high * factor, estimate.reason)


def load_factor(point: LoadPoint | LoadTrial) -> float:
    return point.load
