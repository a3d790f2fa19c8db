"""Sweeps: a scenario at every point of one or more ranges, all in one batch of runs.

A point that is invalid, or whose runs stop at a limit, says so and ends nothing. Of each point only the estimates stay
in memory; its runs stay in the store, so a sweep that was ended goes on where it was.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from concurrent.futures import Executor
from dataclasses import dataclass, field, replace
from itertools import product
from pathlib import Path
from typing import TYPE_CHECKING, Any

from sim.core.errors import ScenarioErrors
from sim.core.statistics import Estimate
from sim.engine.measures import measures_of
from sim.engine.observed.outline import SourceOutline
from sim.experiment.display import NotebookDisplay
from sim.experiment.execution import Experiment, Progress, check_plan, check_workers, models_of, run_experiments
from sim.experiment.groups import Minority, endpoint_groups, minorities
from sim.experiment.results import results_of
from sim.experiment.tables import columns_of, frame
from sim.model import Model
from sim.scenario import Scenario, scenario_of
from sim.scenario.ranges import Range, about_ranges, read_ranges

if TYPE_CHECKING:
    import pandas as pd
    from matplotlib.figure import Figure


@dataclass(frozen=True, slots=True)
class Objective:
    """What the scenario's `slo` asks of a class of traffic: `metric` at least, or at most, `limit`."""

    metric: str
    limit: float
    at_least: bool


@dataclass(frozen=True, slots=True)
class Point:
    """One variant at one value of each range."""

    variant: str
    values: tuple[str, ...]
    estimates: Mapping[str, Mapping[str, Estimate]]
    """By source and metric; none where the point is `invalid`."""
    invalid: str = ""
    """Why this point cannot be run."""
    stopped: str = ""
    """The limit at which a run of it stopped."""
    endpoints: Mapping[str, Mapping[str, Estimate]] = field(default_factory=dict)
    """By name (`fans → web.buy`) and metric, for the classes that have several endpoints."""
    minorities: tuple[Minority, ...] = ()
    """Traffic classes and endpoints that fare much worse than the total at this point."""


@dataclass(frozen=True)
class Sweep(NotebookDisplay):
    title: str
    ranges: tuple[Range, ...]
    variants: tuple[str, ...]
    objectives: Mapping[str, Objective]
    """By source, where the scenario declares an `slo`."""
    points: tuple[Point, ...]
    """In the order of variants and values, the last range varying fastest."""
    runs: int
    stored: int
    """How many of the runs had been computed before."""
    extras: tuple[str, ...] = ()
    """Names of the measures that are told only where they matter, as they do at some point here."""

    def __repr__(self) -> str:
        return f"<Sweep of {self.title}: {' × '.join(of.key for of in self.ranges)}; {len(self.points)} points>"

    @property
    def sources(self) -> list[str]:
        return list(dict.fromkeys(source for point in self.points for source in point.estimates))

    @property
    def worst_hit(self) -> list[Minority]:
        """Return each class or endpoint that suffers at any point, as it fares at its worst; the worst first."""
        found = (minority for point in self.points for minority in point.minorities)
        worst: dict[str, Minority] = {}
        for minority in sorted(found, key=lambda minority: (-minority.failed_share, -minority.late_share)):
            worst.setdefault(minority.name, minority)
        return list(worst.values())

    def plot(self, metric: str = "latency_p99_s") -> Figure:
        """Plot a metric of `Results.estimates` along the range, with its 95 % intervals."""
        from sim.ui.report.sweep_lines import along

        return along(self, metric)

    def to_frame(self) -> pd.DataFrame:
        """A row a variant, point and source: each metric with the ends of its 95 % interval, `_low` and `_high`. A
        point that could not be run has one row, without numbers; `note` says why."""
        rows: list[dict[str, Any]] = []
        for point in self.points:
            place = {"variant": point.variant, **dict(zip((of.key for of in self.ranges), point.values, strict=True))}
            note = {"note": point.invalid or point.stopped}
            for source, estimates in point.estimates.items():
                row: dict[str, Any] = {**place, "source": source}
                for metric, estimate in estimates.items():
                    row |= columns_of(metric, estimate)
                rows.append(row | note)
            if not point.estimates:
                rows.append({**place, **note})
        return frame(rows)


def run_sweep(
    scenario: Scenario | str | Path,
    over: Mapping[str, Any] | Iterable[str],
    *,
    variants: Sequence[str] | None = None,
    replications: int | None = None,
    seed: int | None = None,
    workers: int | None = None,
    executor: Executor | None = None,
    progress: Callable[[Progress], None] | None = None,
) -> Sweep:
    """Run a scenario at every point of one or more ranges.

    Args:
        over: ranges by key, such as {"nodes.app.count": "2..10", "defaults.calls.balance": ["random", "round_robin"]};
            keys are those of `--set`.
        variants, replications, seed, workers, executor, progress: as for `sim.run`.
    Raises: DsimError for what cannot be run at any point.
    """
    check_plan(replications, seed)
    crew = check_workers(workers, executor)
    ranges = read_ranges(over)
    scenario = scenario_of(scenario)
    names = tuple(dict.fromkeys(variants or scenario.variants))
    for name in names:
        scenario.resolve(name)
    points, groups = _resolved(scenario, ranges, names, replications, seed)
    places, extras = list(groups), measures_of("extra")
    objectives: dict[str, Objective] = {}
    matter: set[str] = set()

    def finish(number: int, experiment: Experiment) -> None:
        point = points[places[number]]
        results = results_of(scenario, experiment, 0.0)
        sources = results.models[point.variant].sources
        objectives.update({source.name: found for source in sources if (found := _objective(source)) is not None})
        estimates = {source.name: results.with_extras(point.variant, source.name, extras) for source in sources}
        matter.update(of.name for of in results.extra_measures())
        stopped = results.unstable().get(point.variant, "")
        mixes = [group for source in sources for group in endpoint_groups(results, point.variant, source.name)]
        endpoints = {group.name: group.estimates(results, point.variant).of("traffic") for group in mixes}
        suffering = minorities(results, point.variant)
        points[places[number]] = replace(
            point, estimates=estimates, stopped=stopped, endpoints=endpoints, minorities=suffering
        )

    stored = run_experiments(list(groups.values()), finish, crew, progress)
    runs = sum(model.run.replications for models in groups.values() for model in models)
    idle = {of.name for of in extras} - matter
    told = tuple(_without(point, idle) for point in points)
    shown = tuple(of.name for of in extras if of.name in matter)
    return Sweep(scenario.title or scenario.name, ranges, names, objectives, told, runs, stored, shown)


def _without(point: Point, metrics: Collection[str]) -> Point:
    kept = {source: {name: of[name] for name in of if name not in metrics} for source, of in point.estimates.items()}
    return replace(point, estimates=kept)


def _resolved(
    scenario: Scenario, ranges: Sequence[Range], variants: Sequence[str], replications: int | None, seed: int | None
) -> tuple[list[Point], dict[int, list[Model]]]:
    """All points, and the models of those that can be run. Raises: ScenarioErrors where none can."""
    points: list[Point] = []
    groups: dict[int, list[Model]] = {}
    errors = []
    for variant, values in product(variants, product(*(of.values for of in ranges))):
        invalid = ""
        try:
            changes = dict(zip((of.key for of in ranges), values, strict=True))
            models = models_of(scenario.changed(changes, [variant]), None, replications, seed)
            groups[len(points)] = [replace(model, run=replace(model.run, record="none")) for model in models]
        except ScenarioErrors as error:
            errors.append(about_ranges(error, ranges))
            invalid = errors[-1].messages[0]
        points.append(Point(variant, values, {}, invalid))
    if not groups:
        raise errors[0]
    return points, groups


def _objective(source: SourceOutline) -> Objective | None:
    """Without a share of good requests, 99 % have to be within the declared latency."""
    if source.slo_availability is not None:
        return Objective("availability", source.slo_availability, at_least=True)
    if source.slo_latency_s is not None:
        return Objective("latency_p99_s", source.slo_latency_s, at_least=False)
    return None
