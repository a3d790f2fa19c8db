"""Divide a recording into periods of steady load."""

import math
from dataclasses import dataclass

import numpy as np

from sim.core.numbers import format_quantity
from sim.importers.fitting.spans.recording import Recording
from sim.importers.fitting.spans.traffic import MIN_PAUSE_S, PAUSE_FACTOR, TracedTraffic
from sim.importers.loadtests.stage import Stage

MIN_REQUESTS = 100
MIN_SECONDS = 10.0
MAX_DEPTH = 4
MIN_RATE_RATIO = 1.25
"""Minimum ratio between the rates of two neighbouring periods."""
MIN_LIKELIHOOD_GAIN = 12.0
"""Minimum gain in log-likelihood for which a change in the request rate is accepted as the start of a new period."""


@dataclass(frozen=True)
class Period:
    start_s: float
    end_s: float
    per_s: float
    """User requests a second, including those that were not sampled."""
    traces: np.ndarray
    """The ids of the traces in this period."""
    latencies_s: np.ndarray
    """The latencies of its successful requests, at their entry points."""
    endpoints: tuple[str, ...]

    def as_stage(self, visible: float = 1.0) -> Stage:
        """Return this period of steady load as an open-loop load-test stage, measured at the entry points.

        `visible` is the share of the time at an entry point that its spans show.
        """
        quantiles, latencies_s = (0.5, 0.9, 0.99), self.latencies_s / visible
        return Stage(
            source=f"the traces at {format_quantity(self.per_s, 'rate')}",
            duration_s=self.end_s - self.start_s,
            rate_per_s=self.per_s,
            count=len(self.traces),
            mean_s=float(latencies_s.mean()),
            quantiles_s=dict(zip(quantiles, np.quantile(latencies_s, quantiles).tolist(), strict=True)),
            error_share=1.0 - len(self.latencies_s) / len(self.traces),
            endpoints=self.endpoints,
        )


def steady_periods(recording: Recording, traffic: TracedTraffic) -> list[Period]:
    """Return the periods in the order of time. Pauses separate periods, and so do changes of the rate."""
    visits = recording.visits
    order = np.argsort(visits.start_s[recording.entries], kind="stable")
    rows, start_s = recording.entries[order], visits.start_s[recording.entries][order]
    pause_s = max(PAUSE_FACTOR * traffic.length_s / len(rows), MIN_PAUSE_S)
    runs = np.split(np.arange(len(rows)), np.flatnonzero(np.diff(start_s) >= pause_s) + 1)
    parts = [
        part
        for run in runs
        for part in _split_at_rate_changes(run, start_s, 0)
        if len(part) >= MIN_REQUESTS and np.ptp(start_s[part])
    ]
    names = tuple(str(recording.endpoints[entry.endpoint]) for entry in traffic.entries)
    length_s, succeeded = visits.duration_s[rows], ~visits.failed[rows]
    per_s = sum(entry.per_s for entry in traffic.entries)
    return [
        Period(
            float(start_s[part[0]]),
            float(start_s[part[-1]]),
            per_s if len(parts) < 2 else traffic.scale * (len(part) - 1) / float(np.ptp(start_s[part])),
            recording.trace[order][part],
            length_s[part][succeeded[part]],
            names,
        )
        for part in parts or [np.arange(len(rows))]
    ]


def _split_at_rate_changes(rows: np.ndarray, start_s: np.ndarray, depth: int) -> list[np.ndarray]:
    """Split Poisson arrivals where a change of their rate is most likely (binary segmentation)."""
    if len(rows) < 2 * MIN_REQUESTS + 1 or depth == MAX_DEPTH:
        return [rows]
    times_s = start_s[rows] - start_s[rows[0]]
    before = np.arange(MIN_REQUESTS, len(rows) - MIN_REQUESTS)
    before = before[(times_s[before] >= MIN_SECONDS) & (times_s[-1] - times_s[before] >= MIN_SECONDS)]
    if not len(before):
        return [rows]
    after = len(rows) - 1 - before
    rates = before / times_s[before], after / (times_s[-1] - times_s[before])
    gain = (
        before * np.log(rates[0]) + after * np.log(rates[1]) - (len(rows) - 1) * math.log((len(rows) - 1) / times_s[-1])
    )
    best, gaps_s = int(np.argmax(gain)), np.diff(times_s)
    dispersion = max(float(np.mean(np.diff(gaps_s) ** 2) / (2.0 * gaps_s.mean() ** 2)), 1.0)
    if gain[best] < MIN_LIKELIHOOD_GAIN * dispersion:
        return [rows]
    parts = [
        part for half in np.split(rows, [before[best]]) for part in _split_at_rate_changes(half, start_s, depth + 1)
    ]
    per_s = [len(part) / max(float(np.ptp(start_s[part])), 1e-9) for part in parts]
    return parts if max(per_s) >= MIN_RATE_RATIO * min(per_s) else [rows]
