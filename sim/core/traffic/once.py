"""`once`: a single arrival, such as one run of a batch job."""

from dataclasses import dataclass

import numpy as np

from sim.core.parameters import required_setting
from sim.core.traffic.base import TRACE, Arrivals, CompiledArrivals


@dataclass(frozen=True)
class OneJob(Arrivals):
    """One job that starts at a given time, and is judged by its duration. `run.load` does not multiply it."""

    name = "once"
    code = TRACE
    single = "at"
    example = "{once: 30s}"

    at_s: float = required_setting("duration", "when the job starts", at_least=0.0, example="30s")

    def mean_rate(self, until_s: float) -> float:
        return 1.0 / until_s if self.at_s <= until_s else 0.0

    def lower(self) -> CompiledArrivals:
        return CompiledArrivals(TRACE, data=np.array([self.at_s]), length=1)
