"""Choose when the outage of an excerpt begins, so that it meets timers and cache entries at any age."""

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

from sim.experiment.long_run.timers import Timer

STEPS = math.sqrt(2.0), math.sqrt(3.0), math.sqrt(7.0)
"""The multiples of each, modulo 1, cover the unit interval evenly, and independently of the others."""
SHORT_TIMER = 0.25
"""A timer below this share of `Ages.phases_s` is met at all ages alike without a term of its own."""


class Onset(NamedTuple):
    time_s: float
    weight: float
    """The probability of this age in the long run, relative to that with which it was chosen."""


@dataclass(frozen=True)
class Ages:
    """All timers start with the run, so the time until the outage decides their ages.

    A sum of uniform times is uniform modulo each of their ranges. So each timer adds a random share of its length.
    """

    phases_s: float
    """The range of the term that every excerpt has, for periodic probes and short timers."""
    has_caches: bool
    """Whether half of the longest timer must pass first, since an empty cache is not a typical one."""
    timers_s: tuple[float, ...] = ()
    """The two longest timers that get a term, the longer first."""
    aimed_s: float = 0.0
    """A timer whose expiry during an outage changes its harm. Most outages are placed near it (importance sampling)."""

    @property
    def mean_lead_in_s(self) -> float:
        return self.aimed_s or (self.phases_s + sum(self.timers_s)) / 2.0 + self._filling_s

    @property
    def _filling_s(self) -> float:
        return self.timers_s[0] / 2.0 if self.has_caches and self.timers_s else 0.0

    def covering(self, timers: Sequence[Timer], longest_s: float) -> Ages:
        """Return the ages that cover the timers up to some length."""
        lengths_s = (timer.length_s for timer in reversed(timers) if timer.has_age)
        covered_s = [length_s for length_s in lengths_s if SHORT_TIMER * self.phases_s < length_s <= longest_s]
        return replace(self, timers_s=tuple(covered_s[:2]))

    def onset(self, number: int, earliest_s: float, outage_s: float) -> Onset:
        """Return the start of the outage in a stratum's excerpt. Successive numbers spread evenly over the ages."""
        first, *others = (phase_of(number, step) for step in STEPS)
        if not self.aimed_s:
            terms_s = (phase * length_s for phase, length_s in zip((first, *others), self._ranges_s, strict=False))
            return Onset(earliest_s + self._filling_s + sum(terms_s), 1.0)
        period_s, width_s = self.aimed_s, min(outage_s, self.aimed_s)
        # The inverse hyperbolic sine spreads the onsets evenly within the outage's length, and logarithmically beyond.
        scale = math.asinh(period_s / width_s)
        angle = scale * (2.0 * first - 1.0)
        expiry_s = period_s * math.ceil((earliest_s + (period_s + width_s) / 2.0) / period_s)
        shorter_s = max((length_s for length_s in self.timers_s if length_s < width_s), default=0.0)
        time_s = expiry_s + width_s / 2.0 * (math.sinh(angle) - 1.0) + others[0] * shorter_s
        return Onset(time_s, scale * math.cosh(angle) * width_s / period_s)

    @property
    def _ranges_s(self) -> tuple[float, ...]:
        return *self.timers_s, self.phases_s


def phase_of(number: int, step: float = STEPS[0]) -> float:
    """Return where in its range the onset of a stratum's excerpt lies, from 0 to 1. The first is in the middle."""
    return (0.5 + number * step) % 1.0
