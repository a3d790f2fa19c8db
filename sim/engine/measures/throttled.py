"""The share of time for which a service was throttled by its CPU limit."""

from collections.abc import Sequence

import numpy as np

from sim.core.statistics import Estimate
from sim.engine.measures.measure import Measure, MeasureInput, register
from sim.engine.observed.outline import ServiceOutline
from sim.engine.observed.run import Run


@register
class Throttled(Measure):
    """The fraction of time for which CPU limits throttled the instances of the most throttled service, averaged over
    those instances."""

    name, claim, label, heading = "throttled_share", "throttled", "throttled", "Throttled"
    unit, better, place = "share", "less", 55
    shared, whole_run_only = "all traffic shares the CPU limits", True

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        return max((throttled_time_share([run], service) for service in seen.services), default=0.0)

    def matters(self, seen: MeasureInput, *, claimed: bool) -> bool:
        return claimed or any(gauge.throttled_share for run in seen.runs for gauge in run.gauges)

    def sentence(self, of: Estimate, seen: MeasureInput) -> str:
        if not of.value:
            return "never"
        most = max(seen.services, key=lambda service: throttled_time_share(seen.runs, service))
        return f"{most.name} was throttled by its CPU limit for {self.text(of)} of the time"


def throttled_time_share(runs: Sequence[Run], service: ServiceOutline) -> float:
    """Return the mean fraction of time for which a service's instances were throttled by their CPU limit, ignoring
    instances that never worked."""
    gauges = [run.gauge_of.get(("instance", name)) for run in runs for name in service.all_instances]
    shares = [gauge.throttled_share for gauge in gauges if gauge is not None and gauge.busy_cores_mean > 0.0]
    return float(np.mean(shares)) if shares else 0.0
