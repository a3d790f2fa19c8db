"""The offered load of sources: mean and peak rates of open arrivals, and the mix of their targets."""

import math
from dataclasses import dataclass

import numpy as np

from sim.core.traffic import Arrivals, Closed, Cron, Diurnal, Every, Mmpp, Trace
from sim.core.traffic.varying import PiecewiseLinearRate
from sim.model import Source
from sim.model.steps.step import EndpointName

PEAK_WINDOW_S = 1.0
"""The window over which the peak rate of a trace is measured."""


@dataclass(frozen=True, slots=True)
class OpenRate:
    """The mean and the highest expected request rate of a run. They are equal for steady traffic."""

    mean_per_s: float
    peak_per_s: float
    what_peaks: str = ""


def open_rate(arrivals: Arrivals, duration_s: float) -> OpenRate:
    """Return the mean and peak rate over (0, duration_s] of any arrival process except closed-loop users."""
    assert not isinstance(arrivals, Closed)
    mean = arrivals.mean_rate(duration_s)
    match arrivals:
        case PiecewiseLinearRate():
            highest = max(
                max(rate, rate + slope * span) for span, rate, slope in arrivals.segments_with_lengths(duration_s)
            )
            return OpenRate(mean, highest, "at its highest rate")
        case Diurnal():
            return OpenRate(mean, _diurnal_peak(arrivals, duration_s), "at its daily peak")
        case Mmpp():
            return OpenRate(mean, max(arrivals.rates_per_s), "in its busiest state")
        case Every() | Cron():
            burst_per_s = arrivals.requests_per_round / min(max(arrivals.within_s, PEAK_WINDOW_S), arrivals.period_s)
            return OpenRate(mean, max(burst_per_s, mean), "during a burst")
        case Trace():
            mean = arrivals.active_mean_rate(duration_s)
            return OpenRate(mean, max(_busiest_second_rate(arrivals, duration_s), mean), "in its busiest second")
        case _:
            return OpenRate(mean, mean)


def endpoint_mix(source: Source, duration_s: float) -> dict[EndpointName, float]:
    """Return the share of each of a source's targets. For a trace that names its endpoints, they are counted."""
    arrivals = source.arrivals
    if isinstance(arrivals, Trace) and arrivals.endpoints is not None:
        seen = arrivals.endpoints[arrivals.times_s <= duration_s]
        counts = np.bincount(seen, minlength=len(arrivals.endpoint_names)) / max(len(seen), 1)
        share = dict(zip(arrivals.endpoint_names, counts.tolist(), strict=True))
        return {(t.service, t.endpoint): share.get(f"{t.service}.{t.endpoint}", 0.0) for t in source.targets}
    return {(target.service, target.endpoint): target.weight for target in source.targets}


def _diurnal_peak(arrivals: Diurnal, duration_s: float) -> float:
    """Return the highest rate of a daily cycle during the run, which may end before the daily peak."""

    def rate(time_s: float) -> float:
        return math.sin(2.0 * math.pi * (time_s / arrivals.period_s + arrivals.phase))

    height_s = arrivals.period_s * ((0.25 - arrivals.phase) % 1.0)
    swing = 1.0 if height_s <= duration_s else max(rate(0.0), rate(duration_s))
    return arrivals.mean_per_s * (1.0 + arrivals.amplitude * swing)


def _busiest_second_rate(arrivals: Trace, duration_s: float) -> float:
    times = arrivals.times_s[arrivals.times_s <= duration_s]
    if len(times) == 0:
        return 0.0
    until = np.searchsorted(times, times + PEAK_WINDOW_S, side="left")
    return float((until - np.arange(len(times))).max()) / PEAK_WINDOW_S
