"""The runs of an experiment and the tables that are read from them."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING, Literal

from sim.core.errors import DsimError
from sim.core.statistics.means import CONFIDENCE
from sim.engine.observed.outline import outline
from sim.engine.observed.run import Run
from sim.experiment import tables
from sim.experiment.availability import availability_reports, availability_table, burn_table, downtime_table
from sim.experiment.blast_radius import blast_table, blasts, impact_table, impacts
from sim.experiment.comparison import Comparison, compare
from sim.experiment.display import NotebookDisplay
from sim.experiment.downtime import DOWN_BELOW
from sim.experiment.execution import (
    Experiment,
    _check_number,
    check_plan,
    models_of,
    run_experiments,
    unrecorded,
)
from sim.experiment.jobs import run_groups
from sim.experiment.origin import Origin
from sim.experiment.replications import Replications

if TYPE_CHECKING:
    from types import SimpleNamespace

    import pandas as pd

    from sim.scenario import Scenario
    from sim.scenario.notes import Note


class Results(Replications, NotebookDisplay):
    """The runs of an experiment, with all tables that are read from them."""

    def __repr__(self) -> str:
        name = next(iter(self.models.values())).scenario
        return f"<Results of {name}: {', '.join(self.variants)}; {len(self.runs)} runs>"

    @property
    def plot(self) -> SimpleNamespace:
        """The plots of these results, such as `results.plot.latency_ccdf()`. Each returns a matplotlib Figure."""
        from sim.ui.report.plots import plots_of

        return plots_of(self)

    def more(self, replications: int) -> Results:
        """These results with so many more replications of each variant, as if all had been run at once.

        Raises: DsimError where the results were read from a folder, or recorded requests.
        """

        return run_more(self, replications)

    def summary(self) -> pd.DataFrame:
        """A row a variant and source (the index). Rates are per second, latencies in seconds; `_half_width` belongs to
        the 95 % interval over replications. Headline quantiles rank failures as infinitely slow, `_ok_s` leaves them
        out; nan is withheld, and `notes` says why. `stopped` counts the replications that stopped at a limit."""
        extras = self.extra_measures()
        rows = [
            {
                "variant": variant,
                "source": source.name,
                "replications": len(self.of(variant)),
                "stopped": sum(run.stopped is not None for run in self.of(variant)),
                **tables.summary_row(self.with_extras(variant, source.name, extras)),
            }
            for variant, model in self.models.items()
            for source in model.sources
        ]
        return tables.frame(rows).set_index(["variant", "source"])

    def scopes(self) -> pd.DataFrame:
        """Counts, rates and latencies of every source, call edge, endpoint, service, instance and node, tidy."""
        return tables.scopes_table(self.runs)

    def gauges(self) -> pd.DataFrame:
        """Time averages of every instance, node, disk and link."""
        return tables.stacked(self.runs, lambda run: tables.frame(run.gauges))

    def timeseries(self) -> pd.DataFrame:
        """What happened window by window."""
        return tables.stacked(self.runs, lambda run: run.series)

    def control(self) -> pd.DataFrame:
        """The control plane's journal, a row a line: what became of instances (component truth), what registries
        decided, what each client's view listed from then on."""
        return tables.stacked(self.runs, lambda run: run.control)

    def registry(self, each: Literal["death", "view", "return", "outage", "handoff"] | None = None) -> pd.DataFrame:
        """What clients knew: a row a variant and measure, with its 95 % interval; `seen` and `unseen` count the events
        behind a time. Defined in docs/reference/registries.md.

        Args:
            each: a row each death of an instance, death and client's view, return, time in which a registry could not
                commit, or hand-off of a lock. Infinite is what was not over before anybody could have seen it.
        """
        from sim.experiment import registry

        if each is None:
            return registry.registry_table(registry.knowledge_of(self))
        return registry.events_table(self, each)

    @cached_property
    def notes(self) -> tuple[Note, ...]:
        """What the scenario says without any effect in these variants; nothing of results from a folder."""
        from sim.scenario.diagnostics import notes

        return () if self.scenario is None else notes(self.scenario, self.variants)

    def violations(self) -> dict[str, list[str]]:
        """What the scenario's `invariants` found broken, by variant; nothing where all was well."""
        found = {variant: [text for run in self.of(variant) for text in run.violations] for variant in self.variants}
        return {variant: texts for variant, texts in found.items() if texts}

    def requests(self) -> pd.DataFrame:
        """The recorded requests."""
        recorded = [run for run in self.runs if run.requests is not None]
        if not recorded:
            raise DsimError("run.record: none, so no request was recorded; set it to sample or all")
        return tables.stacked(recorded, tables.requests_of)

    def availability(self, *, down_below: float = DOWN_BELOW) -> pd.DataFrame:
        """A row a variant and class of traffic (kind source) or service (as its callers see it): share of good
        requests, nines, error budget and burn rate against `slo: {availability: …}`, downtimes, MTTR and MTBF, with
        95 % intervals. A window is down where less than `down_below` of its requests were good (or less than the
        objective, where that is lower). Defined in docs/reference/availability.md."""
        return availability_table(availability_reports(self, down_below))

    def downtime(self, *, down_below: float = DOWN_BELOW) -> pd.DataFrame:
        """A row an episode of downtime, with its start, end and what had broken then."""
        return downtime_table(self, down_below)

    def burn_rate(self, *, over_s: float | None = None) -> pd.DataFrame:
        """How many times as fast as the objective allows requests failed, over the `over_s` seconds before each end of
        a window (None: five minutes, or a twelfth of a short run)."""
        return burn_table(self, over_s)

    def blast_radius(
        self,
        calm: Replications | None = None,
        *,
        kind: Literal["source", "request", "service"] = "source",
        each: bool = False,
    ) -> pd.DataFrame:
        """What each fault cost each class of traffic: a row a variant, entry of `failures` and class; with `each`, a
        row an episode.

        Args:
            calm: the same runs without the faults (`failures: null`), for the difference on the same random numbers
                instead of that from the level before the fault.
            kind: classes are sources, endpoints of their mixes (request), or services as their callers see them.
        """
        found = impacts(self, calm, kind)
        if each:
            return impact_table(found)
        return blast_table(blasts(found, {variant: len(self.of(variant)) for variant in self.variants}))

    def compare(
        self,
        baseline: str | None = None,
        *,
        margin: float = 0.05,
        confidence: float = CONFIDENCE,
        corners: bool | Callable[[Scenario, int], Results] = True,
    ) -> Comparison:
        """Every variant against the baseline (by default the scenario's), in pairs on common random numbers.

        `margin`: differences within this share of the baseline's value count as equal. `confidence`: with which all
        verdicts on primary metrics hold at once. `corners`: whether to simulate the pessimistic and optimistic values
        of the scenario's unknowns too, for `Comparison.robustness`; or a function that runs so many replications of
        a scenario with the seed of these results.
        """
        comparison = compare(self, baseline, margin=margin, confidence=confidence)
        if not corners or not comparison.outlooks:
            return comparison
        from sim.experiment.robustness import robustness

        def again(scenario: Scenario, replications: int) -> Comparison:
            if callable(corners):
                results = corners(unrecorded(scenario), replications)
            else:
                results = _run_corner(unrecorded(scenario), replications, self.runs[0].seed)
            return compare(results, comparison.baseline, margin=margin, confidence=confidence)

        return replace(comparison, robustness=robustness(self, comparison, again))


def run_more(results: Results, replications: int) -> Results:
    """See `Results.more`. The warm-up stays as it was found."""
    scenario, before = results.scenario, len(results.of(results.variants[0]))
    if scenario is None or any(run.requests for run in results.runs):
        what = "from a folder, not from a run" if scenario is None else "with recorded requests"
        raise DsimError(f"more: got results {what}; run the scenario again, with `replications` as many as you need")
    _check_number("replications", replications, 1)
    check_plan(before + replications, None)
    start = time.perf_counter()
    plans = {v: replace(results.models[v].run, replications=before + replications) for v in results.variants}
    models = [replace(scenario.resolve(variant), run=plan) for variant, plan in plans.items()]
    new: list[Run] = []
    run_groups([models], lambda _, runs: new.extend(runs), first=before)
    runs = [run for variant in results.variants for run in (*results.of(variant), *new) if run.variant == variant]
    return results_of(scenario, Experiment(models, runs, results.warmup), results.wall_s + time.perf_counter() - start)


def results_of(scenario: Scenario, experiment: Experiment, wall_s: float) -> Results:
    from sim.scenario.resolved import plain  # workers need no language

    models = {model.variant: plain(model) for model in experiment.models}
    origin = Origin(scenario.files, scenario.texts, scenario.overrides, models, scenario.expectations)
    outlines = {variant: outline(model) for variant, model in models.items()}
    return Results(outlines, experiment.runs, wall_s, origin=origin, warmup=experiment.warmup, scenario=scenario)


def _run_corner(scenario: Scenario, replications: int, seed: int) -> Results:
    """Run all variants of a scenario that records no requests."""
    models = models_of(scenario, None, replications, seed)
    start = time.perf_counter()
    ended: list[Experiment] = []
    run_experiments([models], lambda _, experiment: ended.append(experiment), None)
    return results_of(scenario, ended[0], time.perf_counter() - start)
