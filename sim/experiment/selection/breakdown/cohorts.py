"""Which requests a breakdown is about."""

import re
from typing import NamedTuple

from sim.core.errors import DsimError

SLOWEST_SHARE = 0.01
PAIRED = "paired"
DESCRIPTIONS = {
    "all": "mean",
    "successful": "mean of the successful",
    "slowest": "mean of the slowest 1 %",
    "failed": "mean of the failed",
}
PERCENTILE = re.compile(r"p([0-9]{1,2}(?:\.[0-9]+)?)")


class Cohort(NamedTuple):
    """The cohort `paired` has the same items in all variants. With a quantile, it has those above it in any variant."""

    name: str
    quantile: float | None = None

    @property
    def description(self) -> str:
        if self.name != PAIRED:
            return DESCRIPTIONS.get(self.name, f"at {self.name}")
        if self.quantile is None:
            return "mean of those that succeed in every variant"
        return f"mean of the slowest {100.0 * (1.0 - self.quantile):.4g} % of either variant"


def read_cohort(method: str, name: object) -> Cohort:
    """Raises: DsimError, naming `method`."""
    if isinstance(name, str):
        if name in (*DESCRIPTIONS, PAIRED):
            return Cohort(name)
        percentile = name.removeprefix(f"{PAIRED} ")
        if (found := PERCENTILE.fullmatch(percentile)) and float(found[1]) > 0.0:
            return Cohort(name if percentile == name else PAIRED, float(found[1]) / 100.0)
    allowed = f"{', '.join(DESCRIPTIONS)}, a percentile such as p99, {PAIRED}, or a tail such as '{PAIRED} p99'"
    raise DsimError(f"{method}: got {name!r:.40}; must be {allowed}")
