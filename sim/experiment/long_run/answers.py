"""The long-run values of the measures that claims ask about, beyond those of the error budgets."""

import math
from collections.abc import Callable, Iterator
from copy import copy
from dataclasses import replace

import numpy as np

from sim.core.statistics import Estimate
from sim.experiment.long_run.budget import SHARES
from sim.experiment.long_run.estimator import Harm, Totals
from sim.experiment.long_run.latencies import BINS, EDGES_S, MIDDLES_S
from sim.experiment.long_run.questions import OFFERED_RATE, Question
from sim.experiment.long_run.segments import CHANGE
from sim.experiment.long_run.strata import Sample
from sim.experiment.long_run.study import Study
from sim.experiment.long_run.subjects import BAD, FAILED, LATENCY, OFFERED
from sim.experiment.long_run.tallies import NORMAL_FACTOR


def answers_of(study: Study, totals: Totals) -> Iterator[tuple[int, Question, Estimate]]:
    """Yield each question with its subject's position and its value, unless the subject has no items."""
    questions = {at: one for at, one in study.plan.subjects.questions.items() if totals.offered[at] > 0.0}
    kinds, harm = {question.answer for question in questions.values()}, totals.harm_of()
    percentiles = _percentiles(study, harm) if "percentile" in kinds else []
    means = _means(study, totals, harm) if "mean" in kinds else []
    for number, question in questions.items():
        bad = harm.estimate(number)
        good = Estimate(1.0 - bad.value, 1.0 - bad.high, 1.0 - bad.low)
        match question.answer:
            case "percentile":
                yield number, question, percentiles[number]
            case "mean":
                yield number, question, means[number]
            case "rate" if offered := _offered_per_s(study, totals, number):
                share = Estimate(1.0, 1.0, 1.0) if question.measure == OFFERED_RATE else good
                ends = offered.low * share.low, offered.high * share.high
                yield number, question, Estimate(offered.value * share.value, *ends)
            case "bad share" | "good share" if question.measure not in SHARES:
                yield number, question, bad if question.answer == "bad share" else good


def _harm_with(study: Study, bad_items: Callable[[Sample], np.ndarray]) -> Harm:
    """Return the harm of a study whose samples have other bad items; shape (parts, subjects) for each."""

    def recounted(sample: Sample) -> Sample:
        counts = sample.counts.copy()
        counts[..., BAD] = bad_items(sample)
        return sample._replace(counts=counts)

    strata = copy(study.strata)
    strata.all = [replace(stratum, samples=list(map(recounted, stratum.samples))) for stratum in strata.all]
    return Totals(strata, study.plan, {}, is_exact=study.is_exact).harm_of()


def _percentiles(study: Study, harm: Harm) -> list[Estimate]:
    """Return each subject's percentile: the time at which the share of bad items falls to the allowed one. Its interval
    reaches to where the ends of the share's interval do."""
    questions = [study.plan.subjects.questions.get(number) for number in range(len(study.plan.subjects))]
    counts_failures = np.array([bool(one and one.counts_failures) for one in questions])
    allowed = np.array([one.allowed if one and one.answer == "percentile" else 1.0 for one in questions])
    allowed *= np.where(counts_failures, 1.0, 1.0 - harm.value[:, 1])

    def bin_of_percentile(share_of: Callable[[Harm], np.ndarray]) -> np.ndarray:
        first, last = np.zeros(len(allowed), int), np.full(len(allowed), BINS)  # the last one stands for a failure
        while (first < last).any():
            middle = (first + last) // 2

            def slower(sample: Sample, first_bins: np.ndarray = middle + 1) -> np.ndarray:
                failed = sample.counts[..., FAILED] * counts_failures
                return np.asarray(sample.latencies.slow_counts(failed.shape, first_bins) + failed)

            is_enough = share_of(_harm_with(study, slower))[:, 0] <= allowed
            first, last = np.where(is_enough, first, np.minimum(middle + 1, last)), np.where(is_enough, middle, last)
        return last

    values_s = np.append(MIDDLES_S, math.inf)[bin_of_percentile(lambda own: own.value)]
    lows_s = np.append(EDGES_S[:-1], math.inf)[bin_of_percentile(lambda own: own.low)]
    highs_s = np.append(EDGES_S[1:-1], [math.inf, math.inf])[bin_of_percentile(lambda own: own.high)]
    return list(map(Estimate, values_s.tolist(), lows_s.tolist(), highs_s.tolist(), strict=True))


def _means(study: Study, totals: Totals, harm: Harm) -> list[Estimate]:
    """Return each subject's mean latency. A latency counts as a share of a bad item, the longest one as a whole."""
    longest_s = np.full(len(study.plan.subjects), EDGES_S[1])
    for latencies in (sample.latencies for stratum in study.strata.all for sample in stratum.samples):
        np.maximum.at(longest_s, latencies.subject, EDGES_S[latencies.bin + 1])
    shares = _harm_with(study, lambda sample: sample.counts[..., LATENCY] / longest_s)
    scale_s = longest_s / np.maximum(1.0 - harm.value[:, 1], np.finfo(float).eps)
    values_s, lows_s, highs_s = (scale_s * own[:, 0] for own in (shares.value, shares.low, shares.high))
    highs_s[totals.waiting.any(axis=(0, 2))] = math.inf  # they would wait for longer than any item that was simulated
    return list(map(Estimate, values_s.tolist(), lows_s.tolist(), highs_s.tolist(), strict=True))


def _offered_per_s(study: Study, totals: Totals, subject: int) -> Estimate | None:
    """Return the mean rate of a subject's items, from those that were counted in the time without faults."""
    windows = [sample for sample in study.strata.all[0].samples if sample.load[CHANGE, subject]]
    if not (counted := sum(float(sample.counts[CHANGE, subject, OFFERED]) for sample in windows)):
        return None
    per_expected = counted / sum(float(sample.load[CHANGE, subject]) for sample in windows)
    over_months = totals.offered[subject] / totals.calm[subject, OFFERED]
    rate_per_s = float(study.plan.subjects.rates_per_s[:, subject].sum() * per_expected * over_months)
    error = NORMAL_FACTOR / math.sqrt(counted)
    return Estimate(rate_per_s, rate_per_s * max(1.0 - error, 0.0), rate_per_s * (1.0 + error))
