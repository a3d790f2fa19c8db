"""A number with its uncertainty, or the reason why it has none."""

from __future__ import annotations

import math
from dataclasses import dataclass, replace

NAN = float("nan")


@dataclass(frozen=True, slots=True)
class Estimate:
    """`value` is nan where it is withheld, `low` and `high` (closed ends) are nan without an interval; then `reason`
    is a sentence that says why. An infinite value is a real one: a quantile that falls among the failures."""

    value: float
    low: float = NAN
    high: float = NAN
    reason: str = ""

    @property
    def has_interval(self) -> bool:
        return not (math.isnan(self.low) or math.isnan(self.high))

    @property
    def half_width(self) -> float:
        """Distance from the value to the farther end; nan without an interval."""
        return max(self.high - self.value, self.value - self.low) if self.has_interval else NAN

    def clipped(self, lowest: float = 0.0, highest: float = math.inf) -> Estimate:
        """Return the estimate with its interval cut to the possible range. The value always stays inside it."""
        if not self.has_interval:
            return self
        low, high = max(self.low, min(lowest, self.value)), min(self.high, max(highest, self.value))
        return replace(self, low=low, high=high)


def withheld(reason: str) -> Estimate:
    return Estimate(NAN, reason=reason)
