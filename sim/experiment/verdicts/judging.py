"""Judge a claim by its confidence interval, not by the mean: it holds, fails, or is undecided.

`holds` and `fails` need the whole interval on one side of the limit. A claim about a quantile is judged as a claim
about a share: p99 is below 400 ms if significantly fewer than 1 % of the requests take longer.
docs/reference/statistics.md gives the error rates.
"""

import math
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Literal

from sim.core.errors import DsimError
from sim.core.statistics import Estimate, Latencies, Samples, slower_share
from sim.core.statistics.means import CONFIDENCE
from sim.engine.measures import CLAIMED, MEASURES, Measure
from sim.engine.measures.estimator import estimate_of, rough_estimate_of
from sim.engine.measures.incidents import IncidentMeasure
from sim.engine.measures.nodes import DrainTime
from sim.engine.measures.recovery import RecoveryTime
from sim.engine.measures.selected import SelectedMeasure
from sim.engine.measures.workloads import GuaranteeViolations
from sim.engine.observed.incidents import incidents_of
from sim.engine.observed.run import Run
from sim.experiment.long_run.budget import DISCONNECTED, independent_difference
from sim.experiment.long_run.questions import is_about_long_run
from sim.experiment.metrics.estimates import Estimates
from sim.experiment.metrics.replications import Replications
from sim.model.reporting.claims import Claim, Expectation, Op

Status = Literal["holds", "fails", "undecided"]
Interval = tuple[float, float]
LEAST_EPISODES = 10
"""Runs decide a claim that has no long-run value only if they met each random fault this many times together."""
UNSEEN_FAULTS = "the runs see too few of the random faults; to test one, schedule it with at:"


@dataclass(frozen=True, slots=True)
class ClaimJudgement:
    """The verdict on one claim for one variant, after `runs` replications."""

    claim: Claim
    variant: str
    status: Status
    runs: int
    value: Estimate
    """Estimate of the claim's metric in this variant. If the claim is undecided, the confidence interval reaches the
    claim's threshold."""
    base: Estimate | None = None
    """Estimate of the same metric in the variant that this variant is compared with, if any."""
    reason: str = ""
    """Why the claim fails regardless of the measurements, or why no interval can decide it."""
    is_long_run: bool = False
    """Whether `value` is the estimate over months of faults. More replications would not change the verdict."""


def judge_all_claims(results: Replications) -> list[ClaimJudgement]:
    """Judge every claim under the scenario's `expect:`, for each simulated variant that it applies to."""
    lines = claim_variant_pairs(results.origin.expectations, results.variants)
    return [unless_faults_are_unseen(results, judge_claim(results, claim, variant)) for claim, variant in lines]


def unless_faults_are_unseen(results: Replications, judged: ClaimJudgement) -> ClaimJudgement:
    """Return a judgement, but undecided if the claim holds only in runs that saw too little of some random fault.

    A cost, a time range and the incidents of the runs do not depend on such faults. This simulates nothing.
    """
    claim, measure, runs = judged.claim, CLAIMED[judged.claim.metric], results.of(judged.variant)
    has_time_range = claim.after_s is not None or claim.before_s is not None
    has_incidents = isinstance(measure, IncidentMeasure | RecoveryTime | DrainTime) and all(run.faults for run in runs)
    if judged.status != "holds" or judged.is_long_run or has_time_range or has_incidents or measure.is_cost:
        return judged
    causes = {fault.name: fault.cause for fault in results.models[judged.variant].faults if fault.at_random}
    episodes = Counter(causes.get(name) for run in runs for name, _, _ in run.faults)
    is_seen = all(episodes[cause] >= LEAST_EPISODES for cause in causes.values())
    return judged if is_seen else replace(judged, status="undecided", reason=UNSEEN_FAULTS)


def claim_variant_pairs(expectations: Iterable[Expectation], variants: Sequence[str]) -> list[tuple[Claim, str]]:
    """Return a (claim, variant) pair for each claim and each variant that it applies to."""
    return [
        (claim, variant)
        for expectation in expectations
        for claim in expectation.claims
        for variant in variants
        if variant == (expectation.variant or variant) and variant != claim.of
    ]


def judge_claim(results: Replications, claim: Claim, variant: str, *, confidence: float = CONFIDENCE) -> ClaimJudgement:
    """Judge one claim against the results of one variant, with an interval at the given `confidence`.

    Every claim fails if a run of the variant stopped at a limit because of overload, or violated one of `invariants`.
    """
    runs, measure = results.of(variant), CLAIMED[claim.metric]
    if isinstance(measure, SelectedMeasure):
        judged = _judge_selected(results, claim, variant, confidence)
        return _failed_by_runs(judged, runs) or judged
    own = _claim_estimates(results, claim, variant)
    samples, value = own.samples(measure.name), claim_estimate(measure, own, confidence)
    judged = ClaimJudgement(claim, variant, "undecided", len(runs), value, reason=value.reason)
    if failed := _failed_by_runs(judged, runs):
        return failed
    if isinstance(measure, GuaranteeViolations) and (claim.op, claim.limit, claim.of) == ("<=", 0, None):
        status, reason = measure.judge(runs)
        return replace(judged, status=status, reason=reason)
    if (
        isinstance(measure, GuaranteeViolations)
        and (claim.op, claim.limit, claim.of) == (">", 0, None)
        and measure.judge(runs)[0] == "fails"
    ):
        return replace(judged, status="holds")  # one violation proves it
    if isinstance(measure, RecoveryTime) and claim.of is None and measure.is_unfinished(own.seen):
        observed_s = max(run.end_s - incidents_of(run, results.models[variant])[-1].last_change_s for run in runs)
        if observed_s < claim.limit:
            return replace(judged, reason="it was still recovering; the run is too short to tell")
    if is_about_long_run(claim) and (in_long_run := _judge_in_long_run(results, judged, confidence)):
        return in_long_run
    if claim.of is None:
        above = _excess_over_limit_interval(claim, samples, value, confidence)
    elif claim.of not in results.variants or claim.of in results.unstable():
        return replace(judged, reason=_no_comparison_reason(results, claim.of))
    else:
        other = _claim_estimates(results, claim, claim.of)
        base = other.samples(measure.name)
        if math.isinf(value.value) and all(_is_infinite(side, confidence) for side in (samples, base)):
            return replace(judged, status="fails", reason=f"and so it is in {claim.of}")
        above, reason = _excess_over_baseline_interval(claim, samples, base, confidence)
        judged = replace(judged, base=claim_estimate(measure, other, confidence), reason=reason)
    status = _claim_status(claim.op, above)
    if status != "undecided":
        return replace(judged, status=status, reason="")
    return replace(judged, value=_widen_interval_to_limit(value, claim.limit)) if claim.of is None else judged


def long_run_estimate(results: Replications, claim: Claim, variant: str) -> Estimate | None:
    """Return the long-run value of a claim's measure, or None if the runs decide it. The first call may simulate."""
    long_run = results._long_run(variant) if is_about_long_run(claim) else None
    if long_run is None:
        return None
    measure, reference = CLAIMED[claim.metric].name, claim.source or ""
    if measure == DISCONNECTED:
        clients = _claim_estimates(results, claim, variant).seen.long_lived
        return long_run.estimate_of(measure, clients[0]) if len(clients) == 1 else None
    return long_run.estimate_of(measure, reference)


def _judge_in_long_run(results: Replications, judged: ClaimJudgement, confidence: float) -> ClaimJudgement | None:
    """Judge a claim by the long-run estimates. Of two variants, one that needs none takes part with its runs."""
    claim, value = judged.claim, long_run_estimate(results, judged.claim, judged.variant)
    if claim.of is None:
        if value is None:
            return None
        base, above = None, (value.low - claim.limit, value.high - claim.limit)
    else:
        if claim.of not in results.variants or claim.of in results.unstable():
            return None
        if (base := long_run_estimate(results, claim, claim.of)) is None and value is None:
            return None
        value = value or judged.value
        base = base or claim_estimate(CLAIMED[claim.metric], _claim_estimates(results, claim, claim.of), confidence)
        difference = independent_difference(value, base, claim.limit)
        above = difference.low, difference.high
        if math.isinf(max(value.high, base.high)):  # a percentile may lie among the failures
            above = value.low - claim.limit * base.high, value.high - claim.limit * base.low
    status = _claim_status(claim.op, above)
    reason = "" if status == "holds" else value.reason
    return replace(judged, status=status, value=value, base=base, reason=reason, is_long_run=True)


def _judge_selected(results: Replications, claim: Claim, variant: str, confidence: float) -> ClaimJudgement:
    """Judge a claim whose measure only `select` has. It fails if a variant lacks its subject."""
    judged = ClaimJudgement(claim, variant, "undecided", len(results.of(variant)), Estimate(math.nan))
    if claim.of is not None and (claim.of not in results.variants or claim.of in results.unstable()):
        return replace(judged, reason=_no_comparison_reason(results, claim.of))
    try:
        own, *others = (results._selected_value(claim, name, confidence) for name in filter(None, (variant, claim.of)))
    except DsimError as error:
        return replace(judged, status="fails", reason=str(error))
    base = next(iter(others), None)
    if base is None:
        above = own.estimate.low - claim.limit, own.estimate.high - claim.limit
    elif own.samples and base.samples:
        above, _ = _excess_over_baseline_interval(claim, own.samples, base.samples, confidence)
    else:
        difference = independent_difference(own.estimate, base.estimate, claim.limit)
        above = difference.low, difference.high
    status = _claim_status(claim.op, above)
    reason = own.estimate.reason if status == "undecided" else ""
    judged = replace(judged, status=status, value=own.estimate, reason=reason, is_long_run=own.samples is None)
    return replace(judged, base=base.estimate) if base else judged


def _no_comparison_reason(results: Replications, variant: str) -> str:
    problem = "stopped at a limit" if variant in results.variants else "was not run"
    return f"{variant} {problem}, so nothing can be compared with it"


def _failed_by_runs(judged: ClaimJudgement, runs: Sequence[Run]) -> ClaimJudgement | None:
    """Return the failed claim if a run was aborted or violated an invariant, whatever the measurements say."""
    problems = {
        "did not end": [run.stopped for run in runs if run.stopped is not None],
        "broke an invariant": [run.violations[0] for run in runs if run.violations],
    }
    for problem, sentences in problems.items():
        if sentences:
            reason = f"{len(sentences)} of {len(runs)} runs {problem}: {sentences[0]}"
            return replace(judged, status="fails", reason=reason)
    return None


def _claim_status(op: Op, above: Interval) -> Status:
    """Return whether a claim holds, fails or is undecided, given `above`: the confidence interval of its metric minus
    its threshold (nan if there is none)."""
    low, high = above
    holds, fails = {
        "<": (high < 0.0, low >= 0.0),
        "<=": (high <= 0.0, low > 0.0),
        ">": (low > 0.0, high <= 0.0),
        ">=": (low >= 0.0, high < 0.0),
    }[op]
    return "holds" if holds else "fails" if fails else "undecided"


def _excess_over_limit_interval(claim: Claim, samples: Samples, value: Estimate, confidence: float) -> Interval:
    """Return the confidence interval of a claim's metric minus its threshold. For a latency quantile, return that of
    the fraction of slower requests minus the allowed fraction."""
    if isinstance(samples, Latencies):
        if len(samples.histograms) < 2:
            return math.nan, math.nan
        # Merged bins may hold a request on the wrong side of the limit.
        limits_s = {claim.limit * (1.0 + side * samples.resolution) for side in (-1, 1)}
        ends = [slower_share(samples.histograms, samples.failures, limit_s, confidence) for limit_s in limits_s]
        low, high = min(low for low, _ in ends), max(high for _, high in ends)
        return low - (1.0 - samples.q), high - (1.0 - samples.q)
    if value.value == math.inf:  # one infinite run makes the mean infinite, however many others follow
        return math.inf, math.inf
    return value.low - claim.limit, value.high - claim.limit


def _excess_over_baseline_interval(
    claim: Claim, samples: Samples, base: Samples, confidence: float
) -> tuple[Interval, str]:
    """For a claim that compares two variants, return the paired confidence interval of the metric minus the allowed
    multiple of the other variant's value, and the reason if there is no interval."""
    contrast = samples.difference_from(base, claim.limit)
    found = contrast.interval(confidence)
    low, high = found.low, found.high
    if math.isinf(contrast.value) and contrast.p_value() <= 1.0 - confidence:
        low = high = contrast.value
    if CLAIMED[claim.metric].is_rest:
        low, high = 1.0 - claim.limit - high, 1.0 - claim.limit - low
    return (low, high), contrast.reason


def _is_infinite(samples: Samples, confidence: float) -> bool:
    """Return whether a latency quantile is infinite with confidence: significantly more requests failed than the
    quantile allows."""
    if not isinstance(samples, Latencies) or len(samples.histograms) < 2:
        return False
    return slower_share(samples.histograms, samples.failures, math.inf, confidence)[0] > 1.0 - samples.q


def claim_estimate(measure: Measure, estimates: Estimates, confidence: float = CONFIDENCE) -> Estimate:
    """Return a measure's estimate. A quantile is given even without an interval."""
    samples = estimates.samples(measure.name)
    found = estimate_of(measure, samples, confidence)
    if isinstance(samples, Latencies) and math.isnan(found.value):
        return replace(found, value=rough_estimate_of(measure, samples).value)
    return found


def with_claimed_percentiles(
    results: Replications, variant: str, source: str | None, estimates: Mapping[str, Estimate]
) -> dict[str, Estimate]:
    """Fill in the percentiles that have too few requests for an interval, but whose value a claim prints.

    `source` is the traffic class of the estimates, or None for all traffic.
    """
    found, is_only_class = dict(estimates), len(results.models[variant].sources) == 1
    for claim, _ in claim_variant_pairs(results.origin.expectations, [variant]):
        if claim.metric not in CLAIMED or not (is_only_class or claim.source == source):
            continue
        stem = CLAIMED[claim.metric].name.removesuffix("_s").removesuffix("_ok")
        for name in (f"{stem}_s", f"{stem}_ok_s") if stem.startswith("latency_p") else ():
            if math.isnan(found[name].value):
                rough = claim_estimate(MEASURES[name], results._measured(variant, *filter(None, [source])))
                if math.isfinite(rough.value):
                    found[name] = replace(rough, reason=f"a rough value; an interval of {rough.reason}")
    return found


def _widen_interval_to_limit(value: Estimate, limit: float) -> Estimate:
    """Widen the interval of an undecided claim to include the limit.

    A quantile is judged by a share, so its own interval may end just short of the limit.
    """
    if not value.has_interval:
        return value
    return replace(value, low=min(value.low, limit), high=max(value.high, limit))


def _claim_estimates(results: Replications, claim: Claim, variant: str) -> Estimates:
    """Return the estimated metrics of the traffic class and the time range that a claim applies to."""
    span = results.models[variant].run.span(claim.after_s, claim.before_s)
    return results._measured(variant, *filter(None, [claim.source]), span=span)
