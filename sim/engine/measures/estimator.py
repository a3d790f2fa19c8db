"""The one step from a measure's samples to its value and interval. Every view of a run takes it."""

import math
from dataclasses import replace
from functools import reduce

import numpy as np

from sim.core.compiled.histogram import quantile
from sim.core.statistics import Averages, Estimate, Latencies, Samples, Shares
from sim.core.statistics.means import CONFIDENCE
from sim.core.statistics.pooling import pooled_value
from sim.engine.measures.measure import Measure, MeasureInput
from sim.engine.measures.names import subtracted_from

NOTHING_MEASURED = "nothing was measured"


def estimate_of(measure: Measure, samples: Samples, confidence: float = CONFIDENCE) -> Estimate:
    """Return the value with its interval. It is withheld if it rests on too few items or on only some runs."""
    found = samples.estimate(confidence)
    if measure.is_rest:
        return subtracted_from(1.0, found.clipped(0.0, 1.0))
    return found.clipped(-1.0, 1.0) if measure.unit == "share" and found.value <= 1.0 else found


def rough_estimate_of(measure: Measure, samples: Samples, confidence: float = CONFIDENCE) -> Estimate:
    """Return `estimate_of`, or where that withholds a value, whatever was measured. Short periods often need this."""
    found = estimate_of(measure, samples, confidence)
    if not math.isnan(found.value):
        return found
    if isinstance(samples, Averages) and not samples.weights:
        return estimate_of(measure, replace(samples, weights=_runs_with_value(samples)), confidence)
    if isinstance(samples, Latencies):
        count = sum(int(histogram.sum()) for histogram in samples.histograms) + sum(samples.failures)
        reason = f"from only {count:,} items, too few for an interval" if count else NOTHING_MEASURED
        return Estimate(_percentile_s(samples), reason=reason)
    return found


def samples_of(measure: Measure, seen: MeasureInput) -> Samples:
    return measure.samples(measure.looks_at(seen))


def value_of(measure: Measure, seen: MeasureInput) -> float:
    """Return the value of `rough_estimate_of`, without the cost of its interval."""
    samples = samples_of(measure, seen)
    if isinstance(samples, Latencies):
        return _percentile_s(samples)
    if isinstance(samples, Shares):
        value = sum(samples.good) / (sum(samples.trials) or math.nan)
    elif isinstance(samples, Averages):
        value = pooled_value(samples.values, samples.weights or _runs_with_value(samples))
    else:
        return estimate_of(measure, samples).value
    return 1.0 - value if measure.is_rest else value


def _runs_with_value(samples: Averages) -> list[float]:
    return [float(not math.isnan(value)) for value in samples.values]


def _percentile_s(samples: Latencies) -> float:
    return quantile(reduce(np.add, samples.histograms), samples.q, sum(samples.failures))
