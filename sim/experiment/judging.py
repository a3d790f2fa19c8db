"""Does a claim hold? Judged on the interval, not on the mean: shown, refuted, or not shown yet.

`holds` and `fails` need the whole interval on one side of the limit. A claim about a quantile is one about a share, and
is judged as such: p99 is below 400 ms where surely fewer than 1 % of the requests take longer. How often that errs is
told in docs/reference/statistics.md.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from typing import Literal

import numpy as np

from sim.core.compiled.histogram import quantile
from sim.core.statistics import Estimate, Latencies, Samples, slower_share
from sim.core.statistics.means import CONFIDENCE
from sim.engine.measures import CLAIMED, Measure
from sim.engine.observed.run import Run
from sim.experiment.estimates import Estimates
from sim.experiment.replications import Replications
from sim.model.claims import Claim, Expectation, Op

Status = Literal["holds", "fails", "undecided"]
Interval = tuple[float, float]


@dataclass(frozen=True, slots=True)
class Judgement:
    """One claim about one variant, after `runs` replications."""

    claim: Claim
    variant: str
    status: Status
    runs: int
    value: Estimate
    """The claim's metric in this variant. Where a claim is undecided, the interval reaches the limit."""
    base: Estimate | None = None
    """The same metric of the variant that this one is compared with."""
    reason: str = ""
    """Why a claim fails whatever was measured, or why no interval decides it."""


def judge_all(results: Replications) -> list[Judgement]:
    """Every claim of the scenario's `expect:`, for each variant that it is about and that was run."""
    lines = lines_of(results.origin.expectations, results.variants)
    return [judge(results, claim, variant) for claim, variant in lines]


def lines_of(expectations: Iterable[Expectation], variants: Sequence[str]) -> list[tuple[Claim, str]]:
    """Each claim with each of the variants that it is about."""
    return [
        (claim, variant)
        for expectation in expectations
        for claim in expectation.claims
        for variant in variants
        if variant == (expectation.variant or variant) and variant != claim.of
    ]


def judge(results: Replications, claim: Claim, variant: str, *, confidence: float = CONFIDENCE) -> Judgement:
    """Hold one claim against the results of one variant; an interval of this `confidence` decides.

    Whatever is claimed of a variant fails where a run of it stopped at a limit, being overloaded, or broke a rule of
    `invariants`.
    """
    runs, measure, own = results.of(variant), CLAIMED[claim.metric], _measured(results, claim, variant)
    samples, value = own.samples(measure.name), _estimate(measure, own, confidence)
    judged = Judgement(claim, variant, "undecided", len(runs), value, reason=value.reason)
    for what, sentences in _mishaps(runs).items():
        if sentences:
            return replace(
                judged, status="fails", reason=f"{len(sentences)} of {len(runs)} runs {what}: {sentences[0]}"
            )
    if claim.of is None:
        above = _above_limit(claim, samples, value, confidence)
    elif claim.of not in results.variants or claim.of in results.unstable():
        what = "stopped at a limit" if claim.of in results.variants else "was not run"
        return replace(judged, reason=f"{claim.of} {what}, so nothing can be compared with it")
    else:
        other = _measured(results, claim, claim.of)
        base = other.samples(measure.name)
        if math.isinf(value.value) and all(_is_infinite(of, confidence) for of in (samples, base)):
            return replace(judged, status="fails", reason=f"and so it is in {claim.of}")
        above, reason = _above_base(claim, samples, base, confidence)
        judged = replace(judged, base=_estimate(measure, other, confidence), reason=reason)
    status = _status(claim.op, above)
    if status != "undecided":
        return replace(judged, status=status, reason="")
    return replace(judged, value=_reaching(value, claim.limit)) if claim.of is None else judged


def _mishaps(runs: Sequence[Run]) -> dict[str, list[str]]:
    """What went wrong in runs whatever they measured, a sentence a run."""
    return {
        "did not end": [run.stopped for run in runs if run.stopped is not None],
        "broke an invariant": [run.violations[0] for run in runs if run.violations],
    }


def _status(op: Op, above: Interval) -> Status:
    """`above` is how far the metric lies above the limit, from … to; nan without an interval."""
    low, high = above
    holds, fails = {
        "<": (high < 0.0, low >= 0.0),
        "<=": (high <= 0.0, low > 0.0),
        ">": (low > 0.0, high <= 0.0),
        ">=": (low >= 0.0, high < 0.0),
    }[op]
    return "holds" if holds else "fails" if fails else "undecided"


def _above_limit(claim: Claim, samples: Samples, value: Estimate, confidence: float) -> Interval:
    """Of a quantile: by how much the share of slower requests exceeds the allowed one."""
    if isinstance(samples, Latencies):
        if len(samples.histograms) < 2:
            return math.nan, math.nan
        low, high = slower_share(samples.histograms, samples.failures, claim.limit, confidence)
        return low - (1.0 - samples.q), high - (1.0 - samples.q)
    return value.low - claim.limit, value.high - claim.limit


def _above_base(claim: Claim, samples: Samples, base: Samples, confidence: float) -> tuple[Interval, str]:
    """How far the metric lies above its share of the other variant's, in pairs of replications; and why that is not
    known."""
    contrast = samples.minus(base, claim.limit)
    found = contrast.interval(confidence)
    low, high = found.low, found.high
    if math.isinf(contrast.value) and contrast.p_value() <= 1.0 - confidence:
        low = high = contrast.value
    if CLAIMED[claim.metric].is_rest:
        low, high = 1.0 - claim.limit - high, 1.0 - claim.limit - low
    return (low, high), contrast.reason


def _is_infinite(samples: Samples, confidence: float) -> bool:
    """Is a quantile surely among the failures?"""
    if not isinstance(samples, Latencies) or len(samples.histograms) < 2:
        return False
    return slower_share(samples.histograms, samples.failures, math.inf, confidence)[0] > 1.0 - samples.q


def _estimate(measure: Measure, of: Estimates, confidence: float) -> Estimate:
    """No count is below 0. Too few requests for an interval still have a quantile."""
    found, samples = of.alone(measure.name, confidence), of.samples(measure.name)
    if measure.unit == "count" and found.has_interval:
        return replace(found, low=max(found.low, 0.0))
    if isinstance(samples, Latencies) and math.isnan(found.value):
        return replace(found, value=quantile(np.sum(samples.histograms, axis=0), samples.q, sum(samples.failures)))
    return found


def _reaching(value: Estimate, limit: float) -> Estimate:
    """The interval with the limit in it, which was not refuted: a quantile is judged by a share, and its own interval
    may end a little earlier."""
    if not value.has_interval:
        return value
    return replace(value, low=min(value.low, limit), high=max(value.high, limit))


def _measured(results: Replications, claim: Claim, variant: str) -> Estimates:
    """Of the traffic and the part of the run that the claim is about."""
    span = results.models[variant].run.span(claim.after_s, claim.before_s)
    return results.measured(variant, *filter(None, [claim.source]), span=span)
