"""Estimate how many of each caller's calls were served in each region of a service.

The kernel counts calls by caller and by instance, but not by both. The messages of a broker's copy stay in its region.
Regional users stay in theirs as far as it served that many requests, and all other calls share what remains.
"""

from collections import Counter
from collections.abc import Sequence

import numpy as np

from sim.core.names import BacklogName
from sim.engine.observed.outline import ServiceOutline
from sim.engine.observed.regions import RegionOutline
from sim.engine.observed.run import Run, Scope


def shares_by_region(
    run: Run, regions: RegionOutline, service: ServiceOutline, calls: Sequence[Scope]
) -> dict[str, np.ndarray]:
    """Return, for each region of a service, the share of each of `calls` that it served; shape (calls,)."""
    served = Counter[str]()
    for name in service.all_instances:
        scope = run.scope_of.get(("instance", name))
        served[regions.of_instances.get(name, "")] += scope.total.offered if scope else 0
    of_queues = {
        str(BacklogName.parse(backlog).queue): regions.common_region(instances)
        for backlog, instances in (service.regional_consumers or {}).items()
    }
    attempts = np.array([one.attempts.get("started", 0) for one in calls], float)
    tied_to = np.array([of_queues.get(str(one.call.caller), "") for one in calls], str)
    near = np.array([one.call.caller.region for one in calls], str)
    shares: dict[str, np.ndarray] = {}
    remaining: dict[str, float] = {}
    for region, count in served.items():
        is_tied, is_near = ((each == region) & (each != "") for each in (tied_to, near))
        room = max(count - attempts @ is_tied, 0.0)
        kept = min(room / max(attempts @ is_near, 1.0), 1.0)
        shares[region], remaining[region] = is_tied + kept * is_near, room - kept * (attempts @ is_near)
    unplaced = 1.0 - np.sum(list(shares.values()), axis=0)
    weights = remaining if sum(remaining.values()) >= 1.0 else served
    return {region: own + unplaced * weights[region] / (sum(weights.values()) or 1.0) for region, own in shares.items()}
