"""Parameter sweeps: run a scenario at every point of a grid or a list, in one batch.

A point that is invalid, or whose runs stop at a limit, is marked and does not abort the sweep. Each point's runs
are kept compressed. They are also in the run store, so an interrupted sweep resumes where it stopped.
"""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from concurrent.futures import Executor
from dataclasses import dataclass, field, replace
from itertools import product
from math import prod
from operator import getitem
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, Unpack

from sim.core import renderers
from sim.core.errors import DsimError, ScenarioErrors
from sim.core.statistics import Estimate
from sim.engine.measures import CLAIMED, Measure, measures_of
from sim.engine.measures.availability import Availability
from sim.engine.measures.names import ByMeasure
from sim.engine.observed.backlog_growth import growing_backlogs
from sim.engine.observed.collapse import find_collapses
from sim.engine.observed.outline import SourceOutline
from sim.experiment.display import NotebookDisplay
from sim.experiment.long_run.budget import LONG_RUN
from sim.experiment.long_run.estimates import LongRuns
from sim.experiment.results import Results, build_results
from sim.experiment.running.execution import (
    Experiment,
    Progress,
    check_plan,
    check_workers,
    resolve_variant_models,
    run_experiments,
)
from sim.experiment.running.jobs import Workers
from sim.experiment.selection.criteria import Criteria, Keywords
from sim.experiment.selection.sweeps import SweepSelection
from sim.experiment.selection.swept_values import shown_values, with_numeric_keys
from sim.experiment.storage.folder import atomic_output_folder
from sim.experiment.storage.tables import estimate_columns, make_data_frame
from sim.experiment.store import REPAIR, load_plugins, load_results, save_results
from sim.experiment.sweeps.folder import SweepManifest, point_folder, read_sweep_manifest, write_sweep_manifest
from sim.experiment.sweeps.long_runs import (
    asks_about_long_run,
    long_run_measure,
    long_run_metrics,
    with_long_run_columns,
)
from sim.experiment.sweeps.plan import Over, SweepPlan, read_plan
from sim.experiment.sweeps.runs import SweepRuns
from sim.experiment.verdicts.scorecard.harm import harm_clauses
from sim.experiment.verdicts.scorecard.readings import VariantReadings, read_variant
from sim.model import Model
from sim.model.reporting.billing import Billing, cost_caveats
from sim.scenario import Scenario, scenario_of
from sim.scenario.loader import ScenarioLike
from sim.scenario.variants.ranges import KeyRange, attribute_errors_to_ranges

if TYPE_CHECKING:
    import pandas as pd


@dataclass(frozen=True, slots=True)
class Objective:
    """A traffic class's objective from the scenario's `slo`: `metric` must be at least, or at most, `limit`."""

    metric: str
    limit: float
    at_least: bool


@dataclass(frozen=True, slots=True)
class SweepPoint:
    """The results of one variant at one combination of the swept values."""

    variant: str
    values: tuple[str, ...]
    estimates: Mapping[str, Mapping[str, Estimate]]
    """The estimated metrics, such as latency and availability, by traffic class and metric name; empty if this sweep
    point is `invalid`."""
    invalid: str = ""
    """Why this point cannot be run, or ""."""
    stopped: str = ""
    """Why one of this point's runs was aborted by a simulator limit such as `run.max_in_flight`, or ""."""
    harm: tuple[str, ...] = ()
    """The harm at this point other than failed or late requests, such as an overload, a backlog or lost data."""
    readings: VariantReadings | None = field(default=None, kw_only=True, repr=False, compare=False)


@dataclass(frozen=True)
class Sweep(NotebookDisplay):
    """The result of `sim.sweep`: the estimated metrics of each variant at every combination of the swept parameter
    values."""

    title: str
    ranges: tuple[KeyRange, ...]
    variants: tuple[str, ...]
    objectives: Mapping[str, Objective]
    """The objective of each traffic class that declares an `slo`."""
    points: tuple[SweepPoint, ...]
    """All points, ordered by variant and then by value, with the last range varying fastest. Listed points keep
    their order."""
    runs: int
    stored: int
    """Number of runs that were read from the run store instead of being simulated."""
    extras: tuple[str, ...] = ()
    """Names of the optional measures that are relevant at some point."""
    _cost_caveats: tuple[str, ...] = field(default=(), kw_only=True, repr=False, compare=False)
    _runs: SweepRuns | None = field(default=None, kw_only=True, repr=False, compare=False)
    _variant_order: tuple[str, ...] = field(default=(), kw_only=True, repr=False, compare=False)
    """All variants of the scenario, whose positions give their colours."""
    _lacks_long_runs: bool = field(default=False, kw_only=True, repr=False, compare=False)
    """Whether the runs of some points see too few faults, and their long-run availability was not estimated."""

    def __repr__(self) -> str:
        return f"<Sweep of {self.title}: {' × '.join(span.key for span in self.ranges)}; {len(self.points)} points>"

    @property
    def sources(self) -> list[str]:
        return list(dict.fromkeys(source for point in self.points for source in point.estimates))

    @property
    def _is_grid(self) -> bool:
        """Whether it has every combination of the swept values."""
        return len({point.values for point in self.points}) == prod(len(span.values) for span in self.ranges)

    def _for_display(self) -> Sweep:
        """Return the sweep with its values as they are shown. It has no runs, which are kept under the exact values."""
        shown = list(map(shown_values, self.ranges))
        ranges = (replace(span, values=tuple(texts.values())) for span, texts in zip(self.ranges, shown, strict=True))
        points = (replace(point, values=tuple(map(getitem, shown, point.values, strict=True))) for point in self.points)
        return replace(self, ranges=tuple(ranges), points=tuple(points), _runs=None)

    @property
    def _long_run_metrics(self) -> list[str]:
        """The measures that have a column with their long-run values."""
        names = (name for point in self.points for row in point.estimates.values() for name in row)
        return [name.removeprefix(LONG_RUN) for name in dict.fromkeys(names) if name.startswith(LONG_RUN)]

    def _with_long_runs(self, workers: Workers = None, progress: Callable[[Progress], None] | None = None) -> Sweep:
        """Return the sweep with the long-run values of all points, if any has that estimate or can get it."""
        kept = self._runs
        needed = [point for point in self.points if kept and kept.needs_long_run((point.variant, point.values))]
        if not needed:
            return self
        estimated, done = [], 0

        def report(text: str) -> None:
            if progress:
                progress(Progress(done, len(needed), done, len(needed), 0, f"point {done + 1:,}: {text}"))

        for point in self.points:
            long_run = None
            if results := self._results_of(point):
                results._estimate_long_runs(report, workers)
                if long_run := results._long_run(point.variant):
                    point, done = replace(point, readings=_readings(results)), done + 1
            estimated.append((point, long_run))
        metrics = long_run_metrics([long_run for _, long_run in estimated])
        points = (replace(one, estimates=with_long_run_columns(one.estimates, own, metrics)) for one, own in estimated)
        return replace(self, points=tuple(points), _lacks_long_runs=False)

    def select(self, **keywords: Unpack[Keywords]) -> SweepSelection:
        """Select the same subjects and times at every point, with the arguments of `Results.select`."""
        return SweepSelection(self, Criteria().with_keywords(keywords))

    def plot(
        self, metric: str = "latency_p99_s", *, kind: Literal["lines", "heatmap"] | None = None, ax: Any = None
    ) -> Any:
        """Plot a measure, and return the new matplotlib Figure, or `ax` if it is given.

        Args:
            metric: any name that `select` accepts, such as `p99` or `detect_s`. A subject may precede it, as in
                `worker.mail.p99` or `api.utilization`. If the runs see too few faults, `availability` is that of the
                long run, which is estimated now unless the sweep has it. So is a measure that a claim names.
            kind: `lines` with 95 % intervals, or a `heatmap`, which is the default for a grid of two keys.
        """
        name = metric.removeprefix(LONG_RUN)
        name = CLAIMED[name].name if name in CLAIMED else name
        sweep = self._with_long_runs() if name == Availability.name and not self._long_run_metrics else self
        if name in sweep._long_run_metrics:
            return sweep._draw(long_run_measure(name), kind, ax)
        if self._lacks_long_runs and metric == LONG_RUN + Availability.name:
            raise DsimError(f"metric: this sweep was saved without {metric}; run it with judge_by: availability")
        return self.select().plot(metric, kind=kind, ax=ax)

    def _draw(self, measure: Measure, kind: str | None, ax: Any) -> Any:
        is_plane = self._is_grid and [len(span.values) > 1 for span in self.ranges] == [True, True]
        kind = kind or ("heatmap" if is_plane else "lines")
        if kind != "lines" and (kind, len(self.ranges)) != ("heatmap", 2):
            raise DsimError(f"kind: got {kind!r}; must be 'lines', or 'heatmap' for a sweep over exactly two keys")
        return (renderers.heat_map if kind == "heatmap" else renderers.plot_sweep)(self._for_display(), measure, ax=ax)

    def save(self, folder: str | Path) -> None:
        """Save the sweep with all its runs in a new or empty folder, which `sim.load_sweep` can open.

        Raises: DsimError if the folder has files in it, or cannot be written.
        """
        try:
            with atomic_output_folder(Path(folder)) as partial:
                self._write(partial)
        except OSError as error:
            raise DsimError(f"{folder}: the sweep was not saved: {error}") from error

    def _write(self, folder: Path) -> None:
        for index, point in enumerate(self.points):
            if results := self._results_of(point):
                point_folder(folder, index).mkdir(parents=True)
                if self._lacks_long_runs:  # saving would estimate them
                    results._long_runs = LongRuns()
                save_results(results, point_folder(folder, index))
            elif not point.invalid:
                raise DsimError("save: this sweep has not kept its runs; run it again")
        points = [(point.variant, point.values, point.invalid) for point in self.points]
        manifest = SweepManifest(
            self.title, self.ranges, self.variants, points, self.runs, self.stored, self._lacks_long_runs
        )
        write_sweep_manifest(manifest, folder)

    def _results_of(self, point: SweepPoint) -> Results | None:
        """Return a point's results without simulating, or None if it is invalid. Each call decompresses them anew."""
        return None if self._runs is None else self._runs.results_of((point.variant, point.values))

    def to_frame(self) -> "pd.DataFrame":
        """Return one row per variant, point and traffic class, with `_low` and `_high` columns for each 95 % interval.

        A point that could not be run has one row without numbers; `note` says why. A swept key's column has the
        values as written, as text. Sort by the further column of their amounts, whose name ends in their unit:
        `services.db.cpu_s`, `run.load_share`, or without a unit `services.db.instances_value`. If the sweep judges
        availability and its runs see too few faults, `long_run_availability` has the estimate over months. A
        measure that a claim names gets such a column too.
        """
        return with_numeric_keys(self._text_frame(), (span.key for span in self.ranges))

    def _text_frame(self) -> pd.DataFrame:
        """Return the table that the command writes, in which the swept values are plain text."""
        rows: list[dict[str, Any]] = []
        for point in self.points:
            coordinates = {
                "variant": point.variant,
                **dict(zip((span.key for span in self.ranges), point.values, strict=True)),
            }
            note = {"note": point.invalid or point.stopped}
            for source, estimates in point.estimates.items():
                row: dict[str, Any] = {**coordinates, "source": source}
                for metric, estimate in estimates.items():
                    row |= estimate_columns(metric, estimate)
                rows.append(row | note)
            if not point.estimates:
                rows.append({**coordinates, **note})
        return make_data_frame(rows)


def run_sweep(
    scenario: ScenarioLike,
    over: Over,
    *,
    variants: Sequence[str] | None = None,
    replications: int | None = None,
    seed: int | None = None,
    workers: int | None = None,
    executor: Executor | None = None,
    progress: Callable[[Progress], None] | None = None,
) -> Sweep:
    """Run a scenario at every combination of some ranges, or at each point of a list.

    If `judge_by`, a claim or an `slo` is about availability, each point whose runs see too few faults also gets its
    long-run estimate, on which the verdicts then rest.

    Args:
        over: ranges by key, such as {"nodes.app.count": "2..10", "defaults.calls.balance": ["random", "round_robin"]};
            or the points, as a list of dicts or a DataFrame with a column for each key. Keys are those of `--set`.
        variants, replications, seed, workers, executor, progress: as for `sim.run`.
    Raises: DsimError if no point can be run.
    """
    replications, seed = check_plan(replications, seed)
    runners = check_workers(workers, executor)
    plan = read_plan(over)
    ranges = plan.ranges
    scenario = scenario_of(scenario)
    variants = [variants] if isinstance(variants, str) else variants
    names = tuple(dict.fromkeys(variants or scenario.variants))
    for name in names:
        scenario.resolve(name)
    points, groups = _resolve_points(scenario, plan, names, replications, seed)
    indices, builder = list(groups), _SweepBuilder(points)

    def finish(number: int, experiment: Experiment) -> None:
        results = build_results(scenario, experiment, 0.0)
        changes = _point_overrides(ranges, points[indices[number]])
        results.origin = replace(results.origin, overrides=(*scenario.overrides, *changes))
        builder.add(indices[number], results)

    stored = run_experiments(list(groups.values()), finish, runners, progress)
    runs = sum(model.run.replications for models in groups.values() for model in models)
    sweep = builder.sweep(scenario.title or scenario.name, ranges, names, runs, stored)
    if any(asks_about_long_run(model) for (model,) in groups.values()):
        return sweep._with_long_runs(runners, progress)
    return replace(sweep, _lacks_long_runs=builder.needs_long_runs)


def load_sweep(directory: str | Path, *, plugins: Iterable[str | Path] = ()) -> Sweep:
    """Load the sweep that `Sweep.save` or `dsim sweep --out` wrote to a folder, without simulating.

    Args:
        plugins: Python files to load first, such as those that define measures.

    Raises: DsimError if the folder holds no sweep, is incomplete or damaged, or is from a newer version.
    """
    manifest = read_sweep_manifest(Path(directory))
    load_plugins(plugins)
    points = [SweepPoint(variant, values, {}, invalid) for variant, values, invalid in manifest.points]
    builder = _SweepBuilder(points)
    for index, point in enumerate(points):
        if point.invalid:
            continue
        folder = point_folder(Path(directory), index)
        if not folder.is_dir():
            raise DsimError(f"{folder}: is missing; {REPAIR}")
        results = load_results(folder)
        changes = _point_overrides(manifest.ranges, point)
        if results.variants != [point.variant] or results.origin.overrides[-len(changes) :] != changes:
            raise DsimError(f"{folder}: holds the results of another point; {REPAIR}")
        builder.add(index, results)
    sweep = builder.sweep(manifest.title, manifest.ranges, manifest.variants, manifest.runs, manifest.stored)
    return replace(sweep, _lacks_long_runs=manifest.lacks_long_runs)._with_long_runs()


def _point_overrides(ranges: Sequence[KeyRange], point: SweepPoint) -> tuple[str, ...]:
    return tuple(f"{span.key}={value}" for span, value in zip(ranges, point.values, strict=True))


class _SweepBuilder:
    """Computes the figures of each point from its results, whether those were just simulated or loaded."""

    def __init__(self, points: Sequence[SweepPoint]) -> None:
        self._points = list(points)
        self._objectives: dict[str, Objective] = {}
        self._relevant: set[str] = set()
        self._runs = SweepRuns()
        self._billings: list[Billing] = []
        self._variant_order: dict[str, None] = {}
        self.needs_long_runs = False

    def add(self, index: int, results: Results) -> None:
        point = self._points[index]
        sources = results.models[point.variant].sources
        self._variant_order |= dict.fromkeys(results._variant_order)
        self._billings.append(results.models[point.variant].billing)
        self._objectives.update(
            {source.name: found for source in sources if (found := _class_objective(source)) is not None}
        )
        self._relevant.update(measure.name for measure in results.extra_measures())
        wanted = [
            measure for measure in measures_of("extra") if measure.name in self._relevant or not measure.only_if_claimed
        ]
        estimates = {
            name: results._with_extras(point.variant, name, wanted) for name in results._row_names(point.variant)
        }
        stopped = results.unstable().get(point.variant, "")
        point = replace(point, estimates=estimates, stopped=stopped)
        self._points[index] = replace(point, harm=_harm(results, point.variant), readings=_readings(results))
        self._runs.add((point.variant, point.values), results)
        self.needs_long_runs |= self._runs.needs_long_run((point.variant, point.values))

    def sweep(
        self, title: str, ranges: tuple[KeyRange, ...], variants: tuple[str, ...], runs: int, stored: int
    ) -> Sweep:
        extras = [measure.name for measure in measures_of("extra")]
        points = tuple(_without_metrics(point, set(extras) - self._relevant) for point in self._points)
        shown = tuple(name for name in extras if name in self._relevant)
        sweep = Sweep(title, ranges, variants, self._objectives, points, runs, stored, shown, _runs=self._runs)
        return replace(
            sweep, _cost_caveats=tuple(cost_caveats(self._billings)), _variant_order=tuple(self._variant_order)
        )


def _readings(results: Results) -> VariantReadings:
    return replace(read_variant(results, results.variants[0]), design={})  # the model is too large to keep


def _harm(results: Results, variant: str) -> tuple[str, ...]:
    growing = growing_backlogs(results.of(variant), results.models[variant])
    overload = [f"{max(growing, key=lambda name: growing[name][-1])} is overloaded"] if growing else []
    found, collapse = find_collapses(results.of(variant), results.models[variant]), []
    if found and not found.first.is_overload:
        ending = "do not recover" if found.first.follows_incident else "are still failing at the end"
        collapse = [f"{len(found.runs)} of {len(results.of(variant))} runs {ending}"]
    return (
        *collapse,
        *overload,
        *(text for metric, text in harm_clauses(results, variant).items() if metric != "availability"),
    )


def _without_metrics(point: SweepPoint, metrics: Collection[str]) -> SweepPoint:
    kept = {
        source: ByMeasure({name: estimates[name] for name in estimates if name not in metrics})
        for source, estimates in point.estimates.items()
    }
    return replace(point, estimates=kept)


def _resolve_points(
    scenario: Scenario, plan: SweepPlan, variants: Sequence[str], replications: int | None, seed: int | None
) -> tuple[list[SweepPoint], dict[int, list[Model]]]:
    """Return all points, and the models of the valid ones. Raises: ScenarioErrors if none is valid."""
    points: list[SweepPoint] = []
    groups: dict[int, list[Model]] = {}
    errors = []
    for variant, values in product(variants, plan.points):
        invalid = ""
        try:
            changes = dict(zip((span.key for span in plan.ranges), values, strict=True))
            models = resolve_variant_models(scenario.changed(changes, [variant]), None, replications, seed)
            groups[len(points)] = [replace(model, run=replace(model.run, record="none")) for model in models]
        except ScenarioErrors as error:
            errors.append(attribute_errors_to_ranges(error, plan.ranges, plan.option))
            invalid = errors[-1].messages[0]
        points.append(SweepPoint(variant, values, {}, invalid))
    if not groups:
        raise errors[0]
    return points, groups


def _class_objective(source: SourceOutline) -> Objective | None:
    """Return a class's objective. Without an availability objective, the p99 must be within the declared latency."""
    if source.slo_availability is not None:
        return Objective("availability", source.slo_availability, at_least=True)
    if source.slo_latency_s is not None:
        return Objective("latency_p99_s", source.slo_latency_s, at_least=False)
    return None
