"""Released functions that judge differences which a caller supplies. `compare` uses the scorecard instead."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from sim.core.statistics import (
    Contrast,
    Estimate,
    consistent,
    decide,
    holm,
    more_replications,
    simultaneous_confidence,
)
from sim.core.statistics.means import CONFIDENCE
from sim.engine.measures import MEASURES
from sim.engine.measures.measure import MARGIN
from sim.experiment._metrics.replications import PrimaryMeasure
from sim.experiment._verdicts.differences import (
    Difference,
    Side,
)
from sim.experiment._verdicts.scorecard.readings import read_variant
from sim.experiment._verdicts.scorecard.verdict import judge
from sim.experiment._verdicts.views import ClassMetrics, endpoint_view


@dataclass(frozen=True, slots=True)
class VariantPair:
    """The estimates of one variant and the baseline, for one traffic class or several together."""

    variant: str
    source: str
    base: Mapping[str, Estimate]
    other: Mapping[str, Estimate]
    contrasts: Mapping[str, Contrast]
    """The difference between the variant and the baseline for each compared measure, by the measure's name."""
    judged: PrimaryMeasure | None = None
    stand_ins: Mapping[str, str] = field(default_factory=dict)
    """Maps a substitute metric to the metric that it replaces in the comparison's verdict, such as p95 for a p99 that
    cannot be estimated."""

    def is_primary(self, metric: str) -> bool:
        """Return whether a metric is one on which the comparison's verdict is based (primary): the scenario's own
        measure if that is compared, and otherwise the default ones."""
        metric = self.stand_ins.get(metric, metric)
        if self.judged and self.judged.measure.name in self.contrasts:
            return metric == self.judged.measure.name
        return MEASURES[metric].primary


def differences(
    pairs: Sequence[VariantPair], replications: int, margin: float = MARGIN, confidence: float = CONFIDENCE
) -> tuple[Difference, ...]:
    """Return each metric's difference between a variant and the baseline, with a verdict. The verdicts on the main
    (primary) metrics hold jointly at the given confidence."""
    tests = [(pair, metric) for pair in pairs for metric in pair.contrasts]
    p_values = [pair.contrasts[metric].p_value() if pair.is_primary(metric) else math.nan for pair, metric in tests]
    per_test = simultaneous_confidence(sum(not math.isnan(p) for p in p_values), confidence)
    return tuple(
        _judge_difference(pair, metric, adjusted_p, (confidence, per_test), margin, replications)
        for (pair, metric), adjusted_p in zip(tests, holm(p_values), strict=True)
    )


def endpoint_differences(
    sides: Sequence[tuple[Side, Side]], class_differences: Sequence[Difference], margin: float, confidence: float
) -> tuple[Difference, ...]:
    """Return the differences of single endpoints that the differences of their whole traffic class do not show."""
    found: list[Difference] = []
    for base, other in sides:
        verdict = judge(read_variant(*base), read_variant(*other), margin, confidence)
        found += endpoint_view(other[1], verdict, class_differences)
    return tuple(found)


def traffic_class_pair(base_side: Side, other_side: Side, source: str) -> VariantPair:
    """Return the differences in one traffic class's metrics between two variants that have the same replications."""
    listed = ClassMetrics(base_side, other_side, source)
    contrasts = {}
    for metric in listed.metrics:
        if reason := listed.obstacle(metric):
            contrasts[metric] = Contrast(math.nan, reason=reason)
        else:
            contrasts[metric] = listed.other.samples(metric).difference_from(listed.base.samples(metric))
    return VariantPair(listed.variant, source, listed.base, listed.other, contrasts, listed.judged, listed.stand_ins)


def _judge_difference(
    pair: VariantPair, metric: str, adjusted_p: float, levels: tuple[float, float], margin: float, replications: int
) -> Difference:
    """Decide whether a variant differs from the baseline in one metric. `levels` holds two confidence levels: the
    overall one, and the stricter (Bonferroni) one for each of the main metrics that are tested together."""
    contrast, base, measure = pair.contrasts[metric], pair.base[metric], MEASURES[metric]
    p_value, is_primary = contrast.p_value(), pair.is_primary(metric)
    confidence = levels[is_primary]
    rejected = (adjusted_p if is_primary else p_value) <= 1.0 - levels[0]
    interval = consistent(contrast.interval(confidence), rejected)
    margin = measure.margin(base.value, margin)
    verdict = decide(interval, margin, rejected)
    limit = 1.0 if measure.unit == "share" else math.inf
    return Difference(
        variant=pair.variant,
        source=pair.source,
        metric=metric,
        primary=is_primary,
        base=base,
        other=pair.other[metric],
        difference=interval.clipped(-limit, limit),
        unpaired=contrast.unpaired_interval(confidence).clipped(-limit, limit),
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
