"""The runs of an experiment, and the metrics estimated from them. Reports and comparisons build on `Replications`;
users get its subclass `Results`."""

import math
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any, NamedTuple, Self

from sim.core.errors import DsimError
from sim.core.names import FlowName
from sim.core.statistics import Estimate, Samples
from sim.engine.measures import MEASURES, Measure, MeasureInput, measures_of
from sim.engine.measures.measure import WINDOW_TARGET
from sim.engine.measures.names import ByMeasure
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run
from sim.experiment.long_run.budget import LongRun
from sim.experiment.long_run.estimates import LongRuns
from sim.experiment.metrics.bimodal import BimodalOutcome, find_bimodal_outcomes
from sim.experiment.metrics.estimates import Estimates
from sim.experiment.metrics.outlooks import outlook_if_shown
from sim.experiment.running.jobs import Workers
from sim.experiment.running.origin import ResultProvenance
from sim.experiment.running.warmup import Warmup
from sim.model.reporting.claims import Claim

if TYPE_CHECKING:
    from sim.experiment.storage.saved_scenario import SavedScenario
    from sim.scenario import Scenario
    from sim.scenario.analysis.outlook import Outlook


class PrimaryMeasure(NamedTuple):
    """The measure that a scenario's question is about, with the scenario's label for it."""

    measure: Measure
    label: str


class SelectedValue(NamedTuple):
    estimate: Estimate
    samples: Samples | None
    """None for an error budget, which is not estimated run by run."""


@dataclass(repr=False)
class Replications:
    """The runs of an experiment, ordered by variant and replication.

    `models` holds an outline of each variant's model, `wall_s` the wall time in seconds, `directory` the folder in
    which the results were saved (or None), and `origin` everything needed to reproduce them.
    """

    models: Mapping[str, Outline]
    runs: Sequence[Run]
    wall_s: float
    directory: Path | None = None
    scratch: TemporaryDirectory[str] | None = None
    """The temporary folder that holds recorded requests for the lifetime of these results, if they were not saved."""
    origin: ResultProvenance = field(default_factory=ResultProvenance)
    warmup: Warmup | None = None
    """The detected warm-up if the scenario has `warmup: auto`, otherwise None."""
    stored: int = 0
    """Number of runs that were read from the run store instead of being simulated."""
    scenario: "Scenario | None" = None
    """The scenario that was run, or None if it is unknown."""
    outlooks: "dict[str, Outlook]" = field(default_factory=dict, compare=False)
    """The static analysis (saturation range and uncertain parameters) of each variant that was loaded or computed so
    far; see `outlook`."""

    causes: dict[str, dict[str, Any]] = field(default_factory=dict, compare=False)
    """The outcome of the reruns that tested each variant's cause, as plain data; see `sim.why`."""
    _part: str = field(default="", kw_only=True)
    """What was selected, if the runs have only some flows or periods; see `Selection.compare`."""
    _saved: "SavedScenario | None" = field(default=None, kw_only=True, compare=False)
    """The source of the scenario, if the results were loaded from a folder."""
    _plugin_digests: Mapping[str, str] | None = field(default=None, kw_only=True, compare=False)
    _code: object = field(default=None, init=False, compare=False)
    """The user's code with which the runs were simulated."""
    _long_runs: LongRuns = field(default_factory=LongRuns, kw_only=True, compare=False)

    def _long_run(self, variant: str, *, may_simulate: bool = True) -> LongRun | None:
        """Return a variant's availability over months, or None if its runs see enough of its faults.

        The first call simulates it. Without `may_simulate`, the result is also None if that has not been done.
        """
        return self._long_runs.of(variant, self.of(variant)) if may_simulate else self._long_runs.known.get(variant)

    def _estimate_long_runs(self, progress: Callable[[str], None] = lambda text: None, workers: Workers = None) -> None:
        """Simulate the availability over months of each variant that needs it. `progress` gets a line of text."""
        self._long_runs.estimate({variant: self.of(variant) for variant in self.variants}, progress, workers)

    @property
    def _fresh_scenario(self) -> Scenario | None:
        """The scenario, unless it comes from a folder. Reports use it, so that they show loaded results as saved."""
        scenario: Scenario | None = vars(self)["scenario"]
        return None if self._saved and scenario is self._saved.built else scenario

    def outlook(self, variant: str, *, only_if_shown: bool = False) -> Outlook | None:
        """Return a variant's range of saturation loads and its uncertain parameters; None if they are unknown.

        With `only_if_shown`, it is not computed where it cannot change any printed line.
        """
        if variant in self.outlooks or self._fresh_scenario is None:
            return self.outlooks.get(variant)
        if found := outlook_if_shown(self._fresh_scenario, variant, always=not only_if_shown):
            self.outlooks[variant] = found
        return found

    @property
    def variants(self) -> list[str]:
        """Return the names of the variants that were run."""
        return list(self.models)

    @property
    def _variant_order(self) -> list[str]:
        """The variants of the scenario, including those that were not run. Their positions give their colours."""
        return list(dict.fromkeys([*self.origin.variants, *self.origin.models, *self.models]))

    @property
    def title(self) -> str:
        """Return the scenario's title, or its name if it has none."""
        return self.origin.texts.get("title") or next(iter(self.models.values())).scenario

    @property
    def sources(self) -> list[str]:
        """Return the names of the traffic classes of all variants."""
        return list(dict.fromkeys(source.name for model in self.models.values() for source in model.sources))

    def variants_with(self, source: str) -> list[str]:
        """Return the names of the variants that have this traffic class."""
        return [v for v, model in self.models.items() if source in model.sources_by_name]

    def of(self, variant: str) -> list[Run]:
        """Return the runs of a variant, one per replication. Raises: DsimError if the variant was not run."""
        if variant not in self.models:
            raise DsimError(f"variant {variant!r} was not run; there are {', '.join(self.models)}")
        return [run for run in self.runs if run.variant == variant]

    def run_of(self, variant: str, replication: int) -> Run:
        """Return one replication of a variant, counted from 0. Raises: DsimError if it was not run."""
        runs = {run.replication: run for run in self.of(variant)}
        if replication not in runs:
            raise DsimError(
                f"replication: got {replication}; must be one of 0 to {max(runs)}, the replications that were run"
            )
        return runs[replication]

    def only(self, variants: Sequence[str]) -> Self:
        """Return a copy restricted to these variants, in the given order."""
        variants = [variants] if isinstance(variants, str) else variants
        runs = [run for variant in variants for run in self.of(variant)]
        models = {variant: self.models[variant] for variant in variants}
        return replace(self, models=models, runs=runs, scenario=self._fresh_scenario)

    @property
    def caveat(self) -> str:
        """Return the caveat that applies to every estimate, such as `no steady state shown`, or ""."""
        return "" if self.warmup is None else self.warmup.caveat

    @property
    def has_queues(self) -> bool:
        """Return whether any variant has a message broker."""
        return any(scope.kind == "queue" for variant in self.variants for scope in self.of(variant)[0].scopes)

    @property
    def _has_background_work(self) -> bool:
        """Whether any variant has a broker, a channel or an outbox, so that work may follow a request's response."""
        return any(self.of(variant)[0].all_work == "done" for variant in self.variants)

    def _estimates(self, variant: str, source: str) -> dict[str, Estimate]:
        """Return each metric of a traffic class by name, with its 95 % confidence interval or the reason why it has
        none."""
        return self._measured(variant, source).estimates_for_tables("traffic", "windows")

    def _measured(self, variant: str, *sources: str, span: tuple[float, float] | None = None) -> Estimates:
        """Return all metrics with confidence intervals for these traffic classes together, by default for all traffic.

        Measures are looked up by name: `results._measured("one")["lost_writes"]`.

        Args:
            span: a time range [from, to) in seconds; it must be one that a claim under `expect:` names.

        Raises: DsimError for any other span; `select` takes those.
        """
        runs, model = self.of(variant), self.models[variant]
        if span is not None and tuple(span) not in model.run.spans:
            if tuple(span) != (model.run.warmup_s, model.run.duration_s):
                raise DsimError(f"span: got {span}, which no claim names; use select(time={span}).table()")
            span = None
        names = sources or [source.name for source in model.sources]
        is_class = bool(names) and not FlowName.is_reference(names[0])
        target = self.window_target(variant, names[0]) if is_class else MeasureInput.window_target
        seen = MeasureInput(
            runs, names, "source", model.services, span, target, model.billing, model, outages=model.outages
        )
        return Estimates(seen, self.caveat)

    def _selected_value(self, claim: Claim, variant: str, confidence: float) -> SelectedValue:
        """Return the figure of a claim with a `SelectedMeasure`. Raises: DsimError if the variant lacks it."""
        raise NotImplementedError("only Results can select")

    def _row_names(self, variant: str) -> list[str]:
        """Return the traffic classes of a variant. One without any still gets a row for its other measures."""
        return [source.name for source in self.models[variant].sources] or ["no traffic"]

    def _with_extras(self, variant: str, source: str, extras: Iterable[Measure]) -> dict[str, Estimate]:
        """Return the standard metrics of a traffic class (see `_estimates`) plus the measures in `extras`. A measure
        that covers all traffic has the same value for each class."""
        together = self._measured(variant)
        own = self._measured(variant, source) if together.seen.names else together
        further = {measure.name: (together if measure.shared else own)[measure.name] for measure in extras}
        return ByMeasure(own.estimates_for_tables("traffic", "windows") | further)

    @property
    def judged(self) -> PrimaryMeasure | None:
        """Return the metric by which the scenario asks to be judged, or None if it names none or the metric's plugin is
        not loaded."""
        plan = next(iter(self.models.values())).run
        measure = MEASURES.get(plan.judged_by)
        return None if measure is None else PrimaryMeasure(measure, plan.judged_as or measure.label)

    def extra_measures(self) -> list[Measure]:
        """Return the optional measures that are relevant in at least one variant."""
        claimed = {claim.metric for expectation in self.origin.expectations for claim in expectation.claims}
        claimed |= {self.judged.measure.claim} if self.judged else set()
        seen = [self._measured(variant).seen for variant in self.variants]
        return [
            measure
            for measure in measures_of("extra")
            if any(measure.matters(observed, claimed=measure.claim in claimed) for observed in seen)
            or (measure.shown_if_variants_differ and _differs_between_variants(measure, seen))
        ]

    def window_target(self, variant: str, source: str) -> float:
        """Return the share of good requests that a window needs to meet its objective: the declared one, or 99.9 %."""
        outline = self.models[variant].sources_by_name.get(source)
        return WINDOW_TARGET if outline is None or outline.slo_availability is None else outline.slo_availability

    def fates(self) -> tuple[BimodalOutcome, ...]:
        """Return the bimodal outcomes: variants and traffic classes whose replications fall into two distinct
        groups."""
        found: list[BimodalOutcome] = []
        for variant, model in self.models.items():
            sources = [source for source in self.sources if source in model.sources_by_name]
            found += find_bimodal_outcomes(variant, sources, self.of(variant), model)
        return tuple(found)

    def unstable(self) -> dict[str, str]:
        """Return, for each variant with a run that was aborted by a simulator limit such as `run.max_in_flight`, the
        reason why its first such run was aborted."""
        stopped = [run for run in self.runs if run.stopped is not None]
        return {run.variant: str(run.stopped) for run in reversed(stopped)}


def _differs_between_variants(measure: Measure, inputs: Sequence[MeasureInput]) -> bool:
    """Return whether a measure is positive in all variants and differs between them, judged by its value per measured
    second in each variant's first run."""
    rates = [
        measure.of_run(seen.runs[0], seen) / seen.runs[0].measured_s for seen in inputs if seen.runs[0].measured_s > 0
    ]
    return bool(rates) and min(rates) > 0.0 and not math.isclose(min(rates), max(rates))
