"""An estimate with its confidence interval, or the reason why it has none."""

import math
from dataclasses import dataclass, replace

from sim.core.equality import equal_nan

NAN = float("nan")


@equal_nan
@dataclass(frozen=True, slots=True)
class Estimate:
    """A value with its closed confidence interval [low, high].

    `value` is nan if it is withheld, and `low` and `high` are nan if there is no interval; `reason` then explains why.
    An infinite value is valid: it is a quantile that falls among the failed requests.
    """

    value: float
    low: float = NAN
    high: float = NAN
    reason: str = ""

    @property
    def has_interval(self) -> bool:
        return not (math.isnan(self.low) or math.isnan(self.high))

    @property
    def half_width(self) -> float:
        """Return the distance from the estimate to the farther end of its confidence interval, or nan if it has no
        interval."""
        return max(self.high - self.value, self.value - self.low) if self.has_interval else NAN

    def clipped(self, lowest: float = 0.0, highest: float = math.inf) -> Estimate:
        """Return the estimate with its interval cut to the possible range. The value always stays inside it."""
        if not self.has_interval:
            return self
        low, high = max(self.low, min(lowest, self.value)), min(self.high, max(highest, self.value))
        return replace(self, low=low, high=high)


def withheld_estimate(reason: str) -> Estimate:
    return Estimate(NAN, reason=reason)
