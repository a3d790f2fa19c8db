"""The share of the time in which a service stood still because it had used up its CPU limit."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from sim.core.statistics import Estimate
from sim.engine.measures.measure import Measure, Seen, register
from sim.engine.observed.outline import ServiceOutline
from sim.engine.observed.run import Run


@register
class Throttled(Measure):
    """Of the service that is throttled most, its instances on average."""

    name, claim, label, heading = "throttled_share", "throttled", "throttled", "Throttled"
    unit, better, place = "share", "less", 55
    shared, whole_run_only = "all traffic shares the CPU limits", True

    def of_run(self, run: Run, seen: Seen) -> float:
        return max((throttled([run], service) for service in seen.services), default=0.0)

    def matters(self, seen: Seen, *, claimed: bool) -> bool:
        return claimed or any(gauge.throttled_share for run in seen.runs for gauge in run.gauges)

    def sentence(self, of: Estimate, seen: Seen) -> str:
        if not of.value:
            return "never"
        most = max(seen.services, key=lambda service: throttled(seen.runs, service))
        return f"{most.name} stood still at its CPU limit for {self.text(of)} of the time"


def throttled(runs: Sequence[Run], service: ServiceOutline) -> float:
    """Instances that never worked, such as spare ones, do not count."""
    gauges = [run.gauge_of.get(("instance", name)) for run in runs for name in service.all_instances]
    shares = [gauge.throttled_share for gauge in gauges if gauge is not None and gauge.busy_cores_mean > 0.0]
    return float(np.mean(shares)) if shares else 0.0
