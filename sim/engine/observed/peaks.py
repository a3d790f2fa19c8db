"""The peak of a varying load."""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run

CLEARLY_ABOVE = 1.15
"""Factor by which a period's arrival rate must exceed the mean rate, beyond what chance explains, to count as a
peak."""
AS_HIGH = 0.98
"""Share of the highest arrival rate that a longer period must reach to be preferred as the peak."""
SIGMAS = 3.0
"""Poisson standard deviations that are subtracted from the count of a period before periods are compared."""


@dataclass(frozen=True, slots=True)
class LoadPeak:
    """The period [from_s, to_s) with the highest arrival rate, averaged over the runs."""

    from_s: float
    to_s: float
    rate_per_s: float

    @property
    def length_s(self) -> float:
        return self.to_s - self.from_s


def arrivals_per_window(run: Run, kind: str, names: Sequence[str]) -> np.ndarray:
    """Return the total number of requests that arrived at the named objects, such as traffic classes or services, in
    each time window; shape (windows,)."""
    counts = [columns["offered"] for _, columns in run.windows.columns_of_scopes(kind, names)]
    return np.asarray(np.sum(counts, axis=0), dtype=float) if counts else np.zeros(len(run.windows))


def find_peak(runs: Sequence[Run], counts: Sequence[np.ndarray]) -> LoadPeak | None:
    """Return the peak of the arrivals per window (one array a run) after the warm-up, or None if the load is level.

    The period with the highest lower confidence bound of its rate wins, so a plateau beats a lucky window within it.
    """
    shortest = min(runs, key=lambda run: len(run.windows))
    edges_s = np.append(shortest.windows.start_s, shortest.end_s)
    first = int(np.searchsorted(edges_s, shortest.warmup_s - 1e-9))
    edges_s, total = edges_s[first:], np.sum([each[first : len(shortest.windows)] for each in counts], axis=0)
    if len(edges_s) < 3 or not total.sum():
        return None
    cumulative = np.append(0.0, np.cumsum(total))
    best, highest, least = None, 0.0, CLEARLY_ABOVE * cumulative[-1] / (edges_s[-1] - edges_s[0])
    for width in sorted(set(np.geomspace(1, len(total), 64).round().astype(int).tolist())):
        count, length_s = cumulative[width:] - cumulative[:-width], edges_s[width:] - edges_s[:-width]
        bounds = (count - SIGMAS * np.sqrt(count)) / np.maximum(length_s, 1e-12)
        at = int(np.argmax(bounds))
        if bounds[at] > max(least, AS_HIGH * highest):
            rate = float(count[at] / length_s[at]) / len(runs)
            best, highest = LoadPeak(float(edges_s[at]), float(edges_s[at + width]), rate), max(highest, bounds[at])
    return best


def shorten_to_declared_burst(outline: Outline, peak: LoadPeak) -> LoadPeak:
    """Shorten a peak to the declared length of a burst: the windows of the time series may be longer than that."""
    lengths_s = {source.burst_s for source in outline.sources if source.varies}
    if len(lengths_s) != 1 or not (length_s := lengths_s.pop()) or length_s >= peak.length_s:
        return peak
    starts_s = (start_s for source in outline.sources for start_s in source.burst_start_times(peak.from_s))
    start_s = min((start_s for start_s in starts_s if start_s < peak.to_s), default=peak.from_s)
    return LoadPeak(start_s, start_s + length_s, peak.rate_per_s * peak.length_s / length_s)
