"""Say which caches were still filling when the measurement started, so that the results show too many misses."""

import math
from collections import defaultdict
from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from sim.core.numbers import format_configured_duration, format_quantity
from sim.core.words import listed, truncate_names
from sim.engine.observed.cache_periods import COMPONENT, HITS_BY_PERIOD, PERIODS, CachePeriods
from sim.engine.observed.run import Run

FILLING = "Warm-up"
NOTABLE_RISE = 0.02
"""The rise of a hit ratio that is reported. A quarter of it suffices if the misses fall by `NOTABLE_FALL`."""
NOTABLE_FALL = 1 / 3
STANDARD_ERRORS = 4.0
"""A rise must exceed this many binomial standard errors. The margin is wide, because hits on one key are correlated."""


class Counts(NamedTuple):
    """The lookups and hits of one period, summed over the runs."""

    lookups: int
    hits: int

    @property
    def ratio(self) -> float:
        return min(self.hits / self.lookups, 1.0)  # a hit of a shared cache may be counted one period after its lookup

    def is_below(self, later: Counts) -> bool:
        """Return whether this hit ratio is notably and significantly below a later one."""
        rise, pooled = later.ratio - self.ratio, Counts(self.lookups + later.lookups, self.hits + later.hits).ratio
        error = math.sqrt(pooled * (1.0 - pooled) * (1.0 / self.lookups + 1.0 / later.lookups))
        is_notable = rise >= NOTABLE_RISE or rise >= max(NOTABLE_RISE / 4, NOTABLE_FALL * (1.0 - self.ratio))
        return is_notable and rise > STANDARD_ERRORS * error


def filling_sentence(runs: Sequence[Run]) -> str:
    """Return a sentence about the busiest cache whose hit ratio rose after the warm-up, and what to do; or ""."""
    logged = defaultdict[str, list[CachePeriods]](list)
    for line in (line for run in runs for line in run.logged(HITS_BY_PERIOD, COMPONENT)):
        logged[line.subject].append(CachePeriods.from_json(line.detail))
    bounds_s = np.linspace(runs[0].warmup_s, runs[0].duration_s, PERIODS + 1).tolist()
    filling = {}
    for name, counts in logged.items():
        periods = _undisturbed_periods(counts, runs, bounds_s)
        if 0 in periods and periods[0].is_below(periods[max(periods)]):
            filling[name] = periods
    if not filling:
        return ""
    name, *others = sorted(filling, key=lambda name: -filling[name][0].lookups)
    periods, last = filling[name], max(filling[name])
    early, late = (
        f"{format_quantity(periods[n].ratio, 'share', 3)} between {_time(bounds_s[n])} and {_time(bounds_s[n + 1])}"
        for n in (0, last)
    )
    also = f", nor {'have' if len(others) > 1 else 'has'} {listed(truncate_names(others, 2))}" if others else ""
    return (
        f"when the measurement starts, {name} has not settled{also}: its hit ratio is {early}, and {late}. "
        f"{_advice(periods, bounds_s, logged[name][0].ttl_s)}, or state the hit ratio with hits in a cached step"
    )


def _undisturbed_periods(
    counts: Sequence[CachePeriods], runs: Sequence[Run], bounds_s: Sequence[float]
) -> dict[int, Counts]:
    """Return the periods that have lookups and no fault, by their number."""
    lookups, hits = np.sum([(one.lookups, one.hits) for one in counts], axis=0).tolist()
    faults = [(start_s, end_s) for run in runs for _, start_s, end_s in run.faults]
    return {
        n: Counts(lookups[n], hits[n])
        for n in range(PERIODS)
        if lookups[n] and not any(start_s < bounds_s[n + 1] and end_s > bounds_s[n] for start_s, end_s in faults)
    }


def _advice(periods: dict[int, Counts], bounds_s: Sequence[float], ttl_s: float | None) -> str:
    """Name the warm-up after which the hit ratio was level. If it rose to the end, one TTL is enough."""
    last = max(periods)
    level = 1 + max(n for n, counts in periods.items() if counts.is_below(periods[last]))
    if level <= last / 2:
        return f"Raise run.warmup to {format_configured_duration(math.ceil(bounds_s[level]))}"
    length = "until these agree" if ttl_s is None else f"to one ttl ({format_configured_duration(ttl_s)})"
    return f"Raise run.warmup {length} and run.duration with it"


def _time(time_s: float) -> str:
    return format_quantity(time_s, "time", 3)
