"""Variants against a baseline, on the same random numbers: differences with intervals, and verdicts.

How each number is made, and why so, is told in docs/statistics.md.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Literal

from sim.errors import DsimError
from sim.experiment.estimates import Estimates, stop_caveat
from sim.experiment.fates import Fates
from sim.experiment.replications import Judged, Replications
from sim.experiment.tables import frame, row_of
from sim.measures import MEASURES, Measure, measures_of
from sim.measures.measure import MARGIN
from sim.statistics import (
    Contrast,
    Estimate,
    Verdict,
    consistent,
    decide,
    holm,
    more_replications,
    simultaneous_confidence,
)
from sim.statistics.means import CONFIDENCE

if TYPE_CHECKING:
    import pandas as pd

    from sim.analysis.outlook import Outlook
    from sim.experiment.robustness import Robustness


KEYS = ("variant", "source", "metric")
Meaning = Literal["better", "worse", "differs", "equal", "undecided"]


@dataclass(frozen=True, slots=True)
class Difference:
    """What one variant changes in one metric of one source. All sizes are in the metric's own unit."""

    variant: str
    source: str
    metric: str
    primary: bool
    """Primary metrics hold their 95 % all together (Holm); the others are exploratory, each 95 % by itself."""
    base: Estimate
    other: Estimate
    difference: Estimate
    """other − base, from pairs of replications."""
    unpaired: Estimate
    """The interval that as many independent runs would have given, at the same confidence."""
    correlation: float
    """Of the two variants over replications; nan where one does not vary."""
    p_value: float
    """Of no difference; nan where there is no interval."""
    adjusted_p: float
    """Holm's, over all primary tests of the comparison; nan for the exploratory."""
    verdict: Verdict
    margin: float
    """Differences up to this size count as equal."""
    more_replications: int | None
    """About how many more would bring a verdict, where there is none yet and it can be said."""
    called: str = ""
    """The scenario's own words for the metric, if it has any."""

    @property
    def label(self) -> str:
        return self.called or self.measure.label

    @property
    def measure(self) -> Measure:
        return MEASURES[self.metric]

    @property
    def meaning(self) -> Meaning:
        """The verdict, with its direction."""
        return self.measure.meaning(self.difference.value) if self.verdict == "differs" else self.verdict


@dataclass(frozen=True)
class Comparison:
    """All variants against `baseline`, source by source, metric by metric."""

    baseline: str
    replications: int
    differences: tuple[Difference, ...]
    fates: tuple[Fates, ...]
    """Variants, the baseline too, whose replications fall into two groups."""
    notes: tuple[str, ...] = ()
    """Sentences about what is not compared, or only with a reservation."""
    caveat: str = ""
    """A reservation that holds for every difference, or nothing."""
    extras: Mapping[str, Mapping[str, Estimate]] = field(default_factory=dict)
    """By name and variant, the measures that are told only where they matter."""
    changes: tuple[tuple[Meaning, str, str], ...] = ()
    """Where one of those differs from the baseline: what that means, the variant, and a sentence."""
    outlooks: Mapping[str, Outlook] = field(default_factory=dict)
    """By variant; empty if the scenario has neither unknowns nor a recorded load."""
    offered_per_s: Mapping[str, float] = field(default_factory=dict)
    """The measured load of each variant in `outlooks`."""
    robustness: tuple[Robustness, ...] = ()
    """Whether the verdicts hold across the unknowns; empty if there are none, or the corners were not simulated."""

    @property
    def instance_hours(self) -> Mapping[str, Estimate]:
        """By variant; empty where no variant starts or stops instances."""
        return self.extras.get("instance_hours", {})

    @property
    def lost_writes(self) -> Mapping[str, Estimate]:
        """Acknowledged writes that a database lost, by variant; empty where no variant lost any."""
        return self.extras.get("lost_writes", {})

    def of(self, variant: str, source: str, metric: str) -> Difference:
        """Raises: DsimError for what was not compared."""
        for difference in self.differences:
            if (difference.variant, difference.source, difference.metric) == (variant, source, metric):
                return difference
        known = {key: dict.fromkeys(getattr(d, key) for d in self.differences) for key in KEYS}
        allowed = "; ".join(f"{key}: {', '.join(names) or 'none'}" for key, names in known.items())
        why = "".join(f"; {note}" for note in self.notes)
        raise DsimError(f"comparison: got {variant}, {source}, {metric}; must be compared here ({allowed}){why}")

    def to_frame(self) -> pd.DataFrame:
        """A row a variant, source and metric. Of each estimate its value, `_low` and `_high`."""
        rows = map(row_of, self.differences)
        return frame(rows).drop(columns=["unpaired", "called"], errors="ignore")  # `unpaired` has the same value


@dataclass(frozen=True, slots=True)
class Pair:
    """One variant and the baseline, of one source or of several together."""

    variant: str
    source: str
    base: Mapping[str, Estimate]
    other: Mapping[str, Estimate]
    contrasts: Mapping[str, Contrast]
    """Of the measures that are compared."""
    judged: Judged | None = None

    def is_primary(self, metric: str) -> bool:
        """What the scenario is judged by, if that is compared here; else the usual ones."""
        if self.judged and self.judged.measure.name in self.contrasts:
            return metric == self.judged.measure.name
        return MEASURES[metric].primary


def compare(
    results: Replications, baseline: str | None = None, *, margin: float = MARGIN, confidence: float = CONFIDENCE
) -> Comparison:
    """Hold every variant against the baseline.

    Args:
        baseline: a variant; by default the first.
        margin: what counts as equal, as a share: of the baseline's value for rates and latencies, of its share of bad
            ones for availability (at least one request in 10,000 with the default).
        confidence: with which all verdicts on primary metrics hold at once, and each of the others by itself.
    Raises: DsimError where there is nothing to compare.
    """
    if not isinstance(margin, int | float) or not 0.0 <= margin < 1.0:
        raise DsimError(f"margin: got {margin!r}; must be a share from 0 to below 1; give e.g. 0.05 for 5 %")
    baseline = _baseline(results, baseline)
    replications = len(results.of(baseline))
    found = differences(list(_pairs(results, baseline)), replications, margin, confidence)
    notes, extra = tuple(_notes(results, baseline)), results.extra_measures()
    measured = {variant: results.measured(variant) for variant in results.variants}
    extras = {of.name: {variant: own[of.name] for variant, own in measured.items()} for of in extra}
    changes = tuple(change for of in extra for change in _changes(of, measured, baseline))
    outlooks = _outlooks(results)
    offered = {variant: measured[variant]["offered_per_s"].value for variant in outlooks}
    fates = results.fates()
    return Comparison(baseline, replications, found, fates, notes, results.caveat, extras, changes, outlooks, offered)


def _outlooks(results: Replications) -> dict[str, Outlook]:
    if results.scenario is not None and not results.scenario.unknowns and results.scenario.recorded is None:
        return {}
    outlooks = {variant: found for variant in results.variants if (found := results.outlook(variant))}
    return outlooks if any(found.unknowns or found.recorded_per_s for found in outlooks.values()) else {}


def differences(
    pairs: Sequence[Pair], replications: int, margin: float = MARGIN, confidence: float = CONFIDENCE
) -> tuple[Difference, ...]:
    """A verdict on each contrast. Those on primary measures hold with this confidence all at once."""
    tests = [(pair, metric) for pair in pairs for metric in pair.contrasts]
    p_values = [pair.contrasts[metric].p_value() if pair.is_primary(metric) else math.nan for pair, metric in tests]
    of_each = simultaneous_confidence(sum(not math.isnan(p) for p in p_values), confidence)
    return tuple(
        _difference(pair, metric, adjusted_p, (confidence, of_each), margin, replications)
        for (pair, metric), adjusted_p in zip(tests, holm(p_values), strict=True)
    )


def _changes(measure: Measure, measured: Mapping[str, Estimates], baseline: str) -> Iterator[tuple[Meaning, str, str]]:
    name, base = measure.name, measured[baseline]
    for variant, own in measured.items():
        if variant != baseline and (text := measure.verdict(base.samples(name), own.samples(name))):
            yield measure.meaning(own[name].value - base[name].value), variant, text


def _baseline(results: Replications, baseline: str | None) -> str:
    if len(results.variants) < 2:
        raise DsimError(
            f"comparison: got the results of variant {results.variants[0]} alone; must be at least two; "
            "add variants: to the scenario, or run them all"
        )
    baseline = results.variants[0] if baseline is None else baseline
    if baseline not in results.variants:
        raise DsimError(f"baseline: got {baseline}; must be one of {', '.join(results.variants)}")
    return baseline


def _pairs(results: Replications, baseline: str) -> Iterator[Pair]:
    """Every other variant, with each source that both have."""
    for variant in results.variants:
        for source in results.sources:
            if variant != baseline and {variant, baseline} <= set(results.variants_with(source)):
                yield _pair(results, variant, baseline, source)


def _pair(results: Replications, variant: str, baseline: str, source: str) -> Pair:
    numbers = [sorted(run.replication for run in results.of(name)) for name in (baseline, variant)]
    if numbers[0] != numbers[1]:
        raise DsimError(
            f"comparison: got {len(numbers[1])} replications of {variant} and {len(numbers[0])} of {baseline}; must be "
            "the same ones, since they are compared in pairs; run both again"
        )
    base, other = (results.measured(name, source) for name in (baseline, variant))
    done = [of for of in measures_of("done") if of.primary and results.has_queues]
    contrasts, judged = {}, results.judged
    asked = [judged.measure] if judged and judged.measure.table == "done" else []
    for metric in dict.fromkeys(of.name for of in (*measures_of("traffic", "windows"), *done, *asked)):
        reason = _stopped(results, baseline, variant) or _missing({baseline: base[metric], variant: other[metric]})
        contrasts[metric] = (
            Contrast(math.nan, reason=reason) if reason else other.samples(metric).minus(base.samples(metric))
        )
    return Pair(variant, source, base, other, contrasts, judged)


def _stopped(results: Replications, *variants: str) -> str:
    """Why variants cannot be compared, if one of them stopped at a limit."""
    caveats = [(variant, stop_caveat(results.of(variant))) for variant in variants]
    return "; ".join(f"{variant} is unstable, {caveat}" for variant, caveat in caveats if caveat)


def _missing(estimates: Mapping[str, Estimate]) -> str:
    """Why a metric cannot be compared, if one variant has no value, or both have infinite ones."""
    if all(math.isinf(e.value) for e in estimates.values()):
        return f"in both, {next(iter(estimates.values())).reason}"
    return "; ".join(f"in {v}, {e.reason}" for v, e in estimates.items() if math.isnan(e.value))


def _notes(results: Replications, baseline: str) -> Iterator[str]:
    for source in results.sources:
        having = results.variants_with(source)
        lacking = [variant for variant in results.variants if variant not in having]
        if lacking:
            place = f"{baseline} has no source {source}" if baseline in lacking else f"{', '.join(lacking)} lacks it"
            yield f"source {source} is compared only where both variants have it: {place}"
    if results.warmup is not None and not results.warmup.found:
        yield results.warmup.sentence


def _difference(
    pair: Pair, metric: str, adjusted_p: float, sure: tuple[float, float], margin: float, replications: int
) -> Difference:
    """The verdict on one metric. `sure` is the confidence of all tests, and that of each primary interval."""
    contrast, base, measure = pair.contrasts[metric], pair.base[metric], MEASURES[metric]
    p_value, is_primary = contrast.p_value(), pair.is_primary(metric)
    confidence = sure[is_primary]
    rejected = (adjusted_p if is_primary else p_value) <= 1.0 - sure[0]
    interval = consistent(contrast.interval(confidence), rejected)
    margin = measure.margin(base.value, margin)
    verdict = decide(interval, margin, rejected)
    return Difference(
        variant=pair.variant,
        source=pair.source,
        metric=metric,
        primary=is_primary,
        base=base,
        other=pair.other[metric],
        difference=interval,
        unpaired=contrast.unpaired(confidence),
        correlation=contrast.correlation,
        p_value=p_value,
        adjusted_p=adjusted_p,
        verdict=verdict,
        margin=margin,
        more_replications=more_replications(contrast, replications, margin, confidence)
        if verdict == "undecided"
        else None,
        called=pair.judged.label if pair.judged and pair.judged.measure is measure else "",
    )
