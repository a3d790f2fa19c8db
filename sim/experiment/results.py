"""`Results`: the runs of an experiment, and the tables and plots derived from them."""

__lazy_modules__ = [
    "sim.experiment.metrics.availability",
    "sim.experiment.metrics.flows",
    "sim.experiment.replays.replay",
    "sim.experiment.selection.resource_table",
    "sim.experiment.storage",
    "sim.experiment.verdicts.comparison",
    "sim.experiment.verdicts.differences",
]

import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from functools import cached_property, partial
from pathlib import Path
from typing import TYPE_CHECKING, Literal, Unpack

from sim.core import renderers
from sim.core.errors import DsimError
from sim.core.listing import HidesInternals
from sim.core.project.libraries import library_versions
from sim.core.statistics.means import CONFIDENCE
from sim.engine.observed import processes
from sim.engine.observed.outline import build_outline
from sim.engine.observed.run import Run
from sim.experiment.display import NotebookDisplay
from sim.experiment.long_run.estimates import LongRuns
from sim.experiment.metrics.availability import availability_reports, availability_table, burn_table, downtime_table
from sim.experiment.metrics.downtime import DOWN_BELOW
from sim.experiment.metrics.flows import flows_table
from sim.experiment.metrics.replications import Replications, SelectedValue
from sim.experiment.replays.replay import confirm_saved_run, replay_model
from sim.experiment.running.execution import (
    Experiment,
    check_number,
    check_plan,
    resolve_variant_models,
    run_experiments,
    without_recording,
)
from sim.experiment.running.jobs import run_groups
from sim.experiment.running.origin import ResultProvenance, software_versions
from sim.experiment.running.user_code import code_version, packages_used_by
from sim.experiment.selection.breakdown.sources import PathSource
from sim.experiment.selection.criteria import Criteria, Keywords
from sim.experiment.selection.resource_table import resources_table
from sim.experiment.selection.selection import Selection
from sim.experiment.storage import tables
from sim.experiment.storage.saved_scenario import plugin_digests
from sim.experiment.verdicts.comparison import Comparison, compare
from sim.experiment.verdicts.differences import Difference
from sim.model.reporting.claims import Claim

if TYPE_CHECKING:
    import networkx as nx
    import pandas as pd

    from sim.experiment.replays.events import EventLog
    from sim.scenario import Scenario
    from sim.scenario.notes import Note
    from sim.ui.report.plots import ResultPlots


class Results(Replications, NotebookDisplay, HidesInternals):
    """The result of `sim.run`: all runs of an experiment, with methods that return them as pandas DataFrames."""

    _internal = frozenset({
        "causes", "extra_measures", "has_queues", "judged", "models", "outlook", "outlooks", "run_of", "scratch",
        "stored", "variants_with", "window_target",
    })  # fmt: skip

    @property
    def scenario(self) -> Scenario | None:
        """Return the scenario that was run. Loaded results build it on first use, with their seed and warm-up.

        It is None if that is impossible, for example without its plugin; `sim.trace(results)` then says why.
        """
        if self._fresh_scenario is None and self._saved and self._saved.is_offered and not self._part:
            with suppress(DsimError):
                return self._saved.scenario()
        return self._fresh_scenario

    @scenario.setter
    def scenario(self, scenario: Scenario | None) -> None:
        vars(self)["scenario"] = scenario

    def __repr__(self) -> str:
        name = next(iter(self.models.values())).scenario
        return f"<Results of {name}: {', '.join(self.variants)}; {len(self.runs)} runs>"

    @property
    def plot(self) -> ResultPlots:
        """Return the plots of these results, such as `results.plot.latency_ccdf()`. Each returns a matplotlib
        Figure, or draws into `ax=`. `results.plot()` draws the picture that answers the scenario's question."""
        return renderers.plots_of(self)

    def select(self, **keywords: Unpack[Keywords]) -> Selection:
        """Select variants, subjects and times, for a `table`, a `plot` or a verdict by `compare`. Nothing is simulated.

        Each name can be a list, and can contain `*`. Without a subject, the traffic classes are selected.
        docs/guide/exploring.md has examples.

        Args:
            variant, replication: the runs. Replications count from 0.
            flow: requests or jobs as claims name them, such as `web.search`, or a traffic class.
            source, region: only the requests of these traffic classes or regions, and the jobs that they cause.
            call, service, instance, queue, resource: parts of the system, such as `web -> db` or `CPU of db`.
            time: a start and an end, such as ("30s", "60s"). Numbers are seconds, and None leaves an end open.
            fault: the time in which this entry of `failures` is active.
            before, after: a time, or the name of a fault.

        Raises: DsimError for a wrong name, with the nearest valid ones.
        """
        return Selection(self, Criteria().with_keywords(keywords))

    def _selected_value(self, claim: Claim, variant: str, confidence: float) -> SelectedValue:
        return self.select(variant=variant)._claimed_value(claim.source or "", claim.metric, confidence)

    def more(self, replications: int) -> Results:
        """Return new results with `replications` more runs of each variant, as if all had been run at once.

        Raises: DsimError if the results were loaded from a folder or have recorded requests.
        """

        return add_replications(self, replications)

    def save(self, folder: str | Path) -> None:
        """Save the results in a new or empty folder, which `sim.load_results` and `dsim report` can open.

        Raises: DsimError if the folder has files in it, or cannot be written.
        """
        from sim.experiment.store import save_copy

        save_copy(self, Path(folder))

    def events(
        self,
        variant: str | None = None,
        replication: int | None = None,
        *,
        from_s: float | None = None,
        until_s: float | None = None,
        detailed: bool = False,
    ) -> "EventLog":
        """Simulate a run again, and return its messages, state changes and faults in a window.

        By default that surrounds the first violation that a workload has found, or else is the first measured second.
        Replications count from 0. `detailed` adds requests, the messages of compiled protocols, and every instance's
        state.

        Raises: DsimError if the replay would differ from the run, for example because its code has changed.
        """
        from sim.experiment.replays.events import violation_log, violation_to_show, window_log  # slow to import

        runs = [run for run in (self.of(variant) if variant else self.runs) if replication in (None, run.replication)]
        if not runs:
            raise DsimError(f"events: got replication {replication}; must be from 0 to {self.runs[-1].replication}")
        found = violation_to_show(self, runs) if from_s is None and until_s is None else None
        run = found[0] if found else runs[0]
        model = replay_model(self, run, "events")
        confirm_saved_run(self, run, model, "events")
        return violation_log(model, *found, detailed) if found else window_log(model, run, from_s, until_s, detailed)

    def summary(self) -> "pd.DataFrame":
        """Return the main metrics, one row per variant and traffic class (index: `variant`, `source`).

        Rates are per second, latencies in seconds, and shares from 0 to 1. `_half_width` columns give the 95 %
        confidence interval over replications. Latency quantiles count failed requests as infinitely slow; the `_ok_s`
        columns cover only successful ones. A value that cannot be estimated is nan, and `notes` says why. `stopped`
        counts the replications that stopped at a limit.

        `availability` is the share of requests that succeed in time, and `answered_share`, which is 1 − `errors`, that
        of all successes. `window_availability` is the share of the time windows that meet `slo.availability`, or
        99.9 %. `select` accepts each measure's column by name.
        """
        extras = self.extra_measures()
        rows = [
            {
                "variant": variant,
                "source": source,
                "replications": len(self.of(variant)),
                "stopped": sum(run.stopped is not None for run in self.of(variant)),
                **tables.summary_row(self._with_extras(variant, source, extras)),
            }
            for variant in self.models
            for source in self._row_names(variant)
        ]
        return tables.make_data_frame(rows).set_index(["variant", "source"])

    def flows(self, *, each: bool = False) -> "pd.DataFrame":
        """Return one row per variant and flow (index: `variant`, `flow`).

        A flow is an endpoint that a traffic class calls, or one kind of job at a consumer, channel worker or relay.
        Counts cover the measured items and are means per run. Latencies are those of the successful items of all runs,
        in seconds from the start of the original request. `backlog_s` is the longest wait before work began, as a
        mean over the runs.
        docs/guide/resources.md defines the columns.

        Args:
            each: return one row per replication instead, with `replication` in the index.
        """
        return flows_table(self, each)

    def resources(self) -> "pd.DataFrame":
        """Return one row per variant, limited resource and flow that uses it (index: `variant`, `resource`, `flow`).

        `held` is the mean number of the resource's units that the flow held, and `waiting` the mean number of its
        requests or jobs that waited; `wait_mean_s` is their mean wait in seconds. Probes and retries are included.
        The busiest resource comes first. docs/guide/resources.md defines the columns.
        """
        return resources_table(self)

    def to_networkx(self, variant: str | None = None) -> "nx.DiGraph":
        """Return the call graph of a variant, by default the first, measured over all runs after the warm-up.

        Nodes have the `kind` `source` or `service`; a traffic class with a service's name is called `traffic.NAME`.
        Nodes and edges have `offered_per_s`, `ok_share`, and the `latency_mean_s` of successes. An edge counts calls,
        not their retries. Services also have their initial `instances`, and the CPU `utilization` of those that ran.
        """
        from sim.experiment.graph import measured_graph

        runs = self.of(self.variants[0] if variant is None else variant)
        return measured_graph(self, runs[0].variant)

    def network_graph(self, variant: str | None = None) -> "nx.DiGraph":
        """Return the network of a variant, by default the first, with its loads over all runs after the warm-up.

        Vertices are zones, racks or those of a topology, with `nodes`, `sources`, `host`, and where known `zone` and
        coordinates. Each direction of a link is an edge with `latency_s`, `bandwidth_bps`, `utilization` (0 to 1),
        `carried_bps` and `queue_mean`; loads are nan without a bandwidth. docs/guide/networks.md lists all.

        Raises: DsimError if the variant has no network.
        """
        from sim.experiment.selection.network_graph import loaded_network

        return loaded_network(self, variant)

    def control(self) -> "pd.DataFrame":
        """Return the log of control-plane events, one row per event.

        It holds the true state changes of instances (component `truth`), the decisions of registries, and the changes
        in each client's view.
        """
        return tables.concat_runs(self.runs, lambda run: run.control)

    def registry(self, each: Literal["death", "view", "return", "outage", "handoff"] | None = None) -> "pd.DataFrame":
        """Return service-discovery metrics, one row per variant and measure, with 95 % intervals. Times are in seconds.

        `seen` and `unseen` count the completed and uncompleted events behind a time. docs/guide/registries.md
        defines the measures.

        Args:
            each: return one row per event instead: the `death` of an instance, a client's `view` of a death, the
            `return`
                of an instance, a registry's write `outage`, or the `handoff` of a lock. A time is inf if the event did
                not complete before the instance returned or the run ended.
        """
        from sim.experiment.metrics import registry

        if each is None:
            return registry.registry_table(registry.discovery_metrics(self))
        return registry.events_table(self, each)

    @cached_property
    def notes(self) -> tuple[Note, ...]:
        """Return notes about scenario settings that have no effect in these variants; empty for loaded results."""
        from sim.scenario.diagnostics import scenario_notes

        scenario = self._fresh_scenario
        return () if scenario is None else (*self._warnings(), *scenario_notes(scenario, self.variants))

    def _warnings(self) -> list[Note]:
        """Return the warnings that the runs have logged about processes."""
        from sim.scenario.notes import Caveat

        affected: dict[tuple[str, str], dict[str, None]] = {}
        for run in self.runs:
            for line in run.journal:
                if line.component == processes.COMPONENT and line.event == processes.WARNING:
                    affected.setdefault((line.subject, line.detail), {})[run.variant] = None
        return [
            Caveat(text, "", advice, variants=() if len(names) == len(self.variants) else tuple(names))
            for (text, advice), names in affected.items()
        ]

    def violations(self) -> dict[str, list[str]]:
        """Return the violations of the scenario's `invariants`, by variant; variants without any are omitted."""
        found = {variant: [text for run in self.of(variant) for text in run.violations] for variant in self.variants}
        return {variant: texts for variant, texts in found.items() if texts}

    def requests(self) -> "pd.DataFrame":
        """Return the recorded requests, with `warmup` marked. Raises: DsimError if `run.record` is `none`."""
        recorded = [run for run in self.runs if run.requests is not None]
        if not recorded:
            raise DsimError("run.record: none, so no request was recorded; set it to sample or all")
        return tables.concat_runs(
            recorded, lambda run: tables.mark_warmup(run, tables.recorded_requests_table(run), "intended_s")
        )

    def availability(self, *, down_below: float = DOWN_BELOW) -> "pd.DataFrame":
        """Return availability, one row per variant and traffic class (kind `source`) or service (as its callers see
        it).

        The columns are the share of good requests, nines, error budget and burn rate against `slo: {availability: …}`,
        the number of downtimes, and MTTR and MTBF in seconds, with 95 % intervals. docs/guide/downtime.md
        defines them.

        Args:
            down_below: a window is down if its share of good requests is below this, or below a lower objective.
        """
        return availability_table(availability_reports(self, down_below))

    def downtime(self, *, down_below: float = DOWN_BELOW) -> "pd.DataFrame":
        """Return one row per downtime episode, with its start and end in seconds and the faults that were active."""
        return downtime_table(self, down_below)

    def burn_rate(self, *, over_s: float | None = None) -> "pd.DataFrame":
        """Return the error-budget burn rate, one row per run, traffic class with an objective, and time window.

        A burn rate of 1 uses the budget exactly as fast as the objective allows.

        Args:
            over_s: the trailing period in seconds; by default five minutes, or a twelfth of a short run.
        """
        return burn_table(self, over_s)

    def compare(
        self,
        baseline: str | None = None,
        *,
        margin: float = 0.05,
        confidence: float = CONFIDENCE,
        corners: "bool | Callable[[Scenario, int], Results]" = True,
    ) -> Comparison:
        """Compare every variant with the baseline, in pairs on common random numbers.

        Args:
            baseline: the name of a variant; by default the scenario's baseline.
            margin: differences within this share of the larger value count as equal.
            confidence: the joint confidence level of all cells of a variant's scorecard.
            corners: whether to also simulate the pessimistic and optimistic values of the scenario's unknowns, for
                `Comparison.robustness`; or a function `(scenario, replications)` that runs them with the same seed.
        """
        comparison = compare(self, baseline, margin=margin, confidence=confidence)
        compare_one = partial(_compare_one, self, comparison.baseline, margin, confidence)
        comparison = replace(comparison, _paths=PathSource(self), _compare_one=compare_one)
        if not corners or not comparison.outlooks or self._fresh_scenario is None:
            return comparison
        from sim.experiment.verdicts.robustness import check_verdict_robustness

        def again(scenario: Scenario, replications: int) -> Comparison:
            if callable(corners):
                results = corners(without_recording(scenario), replications)
            else:
                results = _run_corner(without_recording(scenario), replications, self.runs[0].seed)
            return compare(results, comparison.baseline, margin=margin, confidence=confidence)

        return replace(comparison, robustness=check_verdict_robustness(self, comparison, again))


def _compare_one(results: Results, baseline: str, margin: float, confidence: float, *names: str) -> Difference:
    """Implement `Comparison._compare_one`. Most comparisons never need the selection, which takes time to make."""
    return results.select()._difference(baseline, margin, confidence, *names)


def add_replications(results: Results, replications: int) -> Results:
    """Implement `Results.more`. An automatic warm-up keeps its detected length."""
    scenario, before = results._fresh_scenario, len(results.of(results.variants[0]))
    if scenario is None or any(run.requests for run in results.runs):
        source = "from a folder, not from a run" if results._saved else "of a run that your code has changed"
        what = source if scenario is None else "with recorded requests"
        raise DsimError(
            f"more: got results {what}; run the scenario again, and set `replications` to as many as you need"
        )
    check_number("replications", replications, 1)
    check_plan(before + replications, None)
    start = time.perf_counter()
    plans = {v: replace(results.models[v].run, replications=before + replications) for v in results.variants}
    models = [replace(scenario.resolve(variant), run=plan) for variant, plan in plans.items()]
    if results._code not in (None, code_version(models)):
        raise DsimError("more: the Python code of this scenario has changed since these runs; run the scenario again")
    new: list[Run] = []
    run_groups([models], lambda _, runs: new.extend(runs), first=before)
    runs = [run for variant in results.variants for run in (*results.of(variant), *new) if run.variant == variant]
    return build_results(
        scenario, Experiment(models, runs, results.warmup), results.wall_s + time.perf_counter() - start
    )


def build_results(scenario: Scenario, experiment: Experiment, wall_s: float) -> Results:
    from sim.scenario.description import describe_with_digests  # workers do not need the scenario language

    models = {model.variant: describe_with_digests(model) for model in experiment.models}
    packages = packages_used_by(experiment.models).union(*(run._packages for run in experiment.runs))
    versions = software_versions() | library_versions(packages)
    origin = ResultProvenance(
        scenario.files, scenario.texts, scenario.overrides, models, scenario.expectations, versions, scenario.variants
    )
    outlines = {variant: build_outline(model) for variant, model in models.items()}
    results = Results(outlines, experiment.runs, wall_s, origin=origin, warmup=experiment.warmup, scenario=scenario)
    results._code = code_version(experiment.models)
    results._long_runs = LongRuns({model.variant: model for model in experiment.models}, code=results._code)
    results._plugin_digests = plugin_digests(scenario)
    return results


def _run_corner(scenario: Scenario, replications: int, seed: int) -> Results:
    """Run all variants of a scenario whose uncertain parameters are set to pessimistic or optimistic values. The
    scenario must record no requests."""
    models = resolve_variant_models(scenario, None, replications, seed)
    start = time.perf_counter()
    ended: list[Experiment] = []
    run_experiments([models], lambda _, experiment: ended.append(experiment), None)
    return build_results(scenario, ended[0], time.perf_counter() - start)
