"""The runs of an experiment, and what is measured of them. Accounts and comparisons read this; `Results` adds them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, NamedTuple, Self

from sim.core.errors import DsimError
from sim.core.statistics import Estimate
from sim.engine.measures import MEASURES, Measure, Seen, measures_of
from sim.engine.measures.measure import WINDOW_TARGET
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run
from sim.experiment.bimodal import BimodalOutcome, find_bimodal_outcome
from sim.experiment.estimates import Estimates
from sim.experiment.origin import Origin
from sim.experiment.outlooks import outlook_if_shown
from sim.experiment.warmup import Warmup

if TYPE_CHECKING:
    from sim.scenario import Scenario
    from sim.scenario.analysis.outlook import Outlook


class Judged(NamedTuple):
    """The measure that a scenario's question is about, and what it calls it."""

    measure: Measure
    label: str


@dataclass(repr=False)
class Replications:
    """Runs in order of variant and replication.

    `models` holds what results need of each variant's machine model, `directory` the folder where they were kept,
    if any, `origin` what it takes to run them again.
    """

    models: Mapping[str, Outline]
    runs: Sequence[Run]
    wall_s: float
    directory: Path | None = None
    scratch: TemporaryDirectory[str] | None = None
    """Holds recorded requests that nobody asked to keep, for as long as these results live."""
    origin: Origin = field(default_factory=Origin)
    warmup: Warmup | None = None
    """What was found, where the scenario left the warm-up to be found."""
    stored: int = 0
    """How many of the runs had been computed before."""
    scenario: Scenario | None = None
    """What was run; None where the results were read from a folder."""
    outlooks: dict[str, Outlook] = field(default_factory=dict, compare=False)
    """The outlooks that were read from a folder or computed so far, by variant; see `outlook`."""

    def outlook(self, variant: str, *, only_if_shown: bool = False) -> Outlook | None:
        """Return the saturation range and the unknowns of a variant; None for a folder of an older version.

        With `only_if_shown`, it is not computed where it cannot change any printed line.
        """
        if variant in self.outlooks or self.scenario is None:
            return self.outlooks.get(variant)
        if found := outlook_if_shown(self.scenario, variant, always=not only_if_shown):
            self.outlooks[variant] = found
        return found

    @property
    def variants(self) -> list[str]:
        return list(self.models)

    @property
    def title(self) -> str:
        """The scenario's title, or its name."""
        return self.origin.texts.get("title") or next(iter(self.models.values())).scenario

    @property
    def sources(self) -> list[str]:
        """The classes of traffic of all variants."""
        return list(dict.fromkeys(source.name for model in self.models.values() for source in model.sources))

    def variants_with(self, source: str) -> list[str]:
        """The variants that have this class of traffic."""
        return [v for v, model in self.models.items() if source in [s.name for s in model.sources]]

    def of(self, variant: str) -> list[Run]:
        """The replications of a variant."""
        if variant not in self.models:
            raise DsimError(f"variant {variant!r} was not run; there are {', '.join(self.models)}")
        return [run for run in self.runs if run.variant == variant]

    def run_of(self, variant: str, replication: int) -> Run:
        """One replication. Raises: DsimError where it was not run."""
        runs = {run.replication: run for run in self.of(variant)}
        if replication not in runs:
            raise DsimError(f"replication: got {replication}; must be one of 0 to {max(runs)}, as they were run")
        return runs[replication]

    def only(self, variants: Sequence[str]) -> Self:
        """The results of these variants alone, in this order."""
        runs = [run for variant in variants for run in self.of(variant)]
        return replace(self, models={variant: self.models[variant] for variant in variants}, runs=runs)

    @property
    def caveat(self) -> str:
        """What every number has to say of itself, or nothing."""
        return "" if self.warmup is None else self.warmup.caveat

    @property
    def has_queues(self) -> bool:
        """Has any variant a broker? Then requests may cause work that is done after their answer."""
        return any(self.of(variant)[0].all_work == "done" for variant in self.variants)

    def estimates(self, variant: str, source: str) -> dict[str, Estimate]:
        """Each metric of a traffic source with its 95 % interval, or why it has none."""
        return self.measured(variant, source).of("traffic", "windows")

    def measured(self, variant: str, *sources: str, span: tuple[float, float] | None = None) -> Estimates:
        """Any measure by its name, of these classes of traffic together, or of all: `measured("one")["lost_writes"]`.

        Args:
            span: a part of the run that a claim of `expect:` names, [from, to) in seconds.
        """
        runs, model = self.of(variant), self.models[variant]
        names = sources or [source.name for source in model.sources]
        target = self.window_target(variant, names[0])
        return Estimates(Seen(runs, names, "source", model.services, span, target), self.caveat)

    def with_extras(self, variant: str, source: str, extras: Iterable[Measure]) -> dict[str, Estimate]:
        """`estimates`, and these measures; what all traffic shares is the same for each source."""
        own, together = self.measured(variant, source), self.measured(variant)
        return own.of("traffic", "windows") | {of.name: (together if of.shared else own)[of.name] for of in extras}

    @property
    def judged(self) -> Judged | None:
        """None where the scenario names none, or one of a plugin that is not loaded."""
        plan = next(iter(self.models.values())).run
        measure = MEASURES.get(plan.judged_by)
        return None if measure is None else Judged(measure, plan.judged_as or measure.label)

    def extra_measures(self) -> list[Measure]:
        """Those that are told only where they matter, as they do in some variant here."""
        claimed = {claim.metric for of in self.origin.expectations for claim in of.claims}
        claimed |= {self.judged.measure.claim} if self.judged else set()
        seen = [self.measured(variant).seen for variant in self.variants]
        return [of for of in measures_of("extra") if any(of.matters(one, claimed=of.claim in claimed) for one in seen)]

    def window_target(self, variant: str, source: str) -> float:
        """The share of good requests from which on a window has met its objective: the declared one, or 99.9 %."""
        declared = {of.name: of.slo_availability for of in self.models[variant].sources}[source]
        return WINDOW_TARGET if declared is None else declared

    def fates(self) -> tuple[BimodalOutcome, ...]:
        """Variants and sources whose replications fall into two groups, so that averages describe neither."""
        found = (
            find_bimodal_outcome(variant, source, self.of(variant))
            for variant in self.variants
            for source in self.sources
            if variant in self.variants_with(source)
        )
        return tuple(fates for fates in found if fates is not None)

    def unstable(self) -> dict[str, str]:
        """Of each variant that stopped at a limit, the sentence of its first such replication."""
        stopped = [run for run in self.runs if run.stopped is not None]
        return {run.variant: str(run.stopped) for run in reversed(stopped)}
