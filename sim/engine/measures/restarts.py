"""What kubelets did to instances: restarts, and kills at the end of a grace period."""

from __future__ import annotations

import math
from collections import Counter

from sim.core.statistics import Estimate
from sim.core.words import listed
from sim.engine.measures.measure import Measure, Seen, register
from sim.engine.observed.journal import KILLED, RESTARTED, Line
from sim.engine.observed.run import Run

OUT_OF_MEMORY = " out of memory"
"""How the names of such episodes end."""


class Counted(Measure):
    """How often something happened to instances."""

    unit, better = "count", "less"
    shared = "all traffic shares the instances"

    def text(self, of: Estimate, *, spread: bool = True) -> str:
        return _count(of.value)


@register
class Restarts(Counted):
    name = claim = label = "restarts"
    place = 61

    def of_run(self, run: Run, seen: Seen) -> float:
        return float(len(_restarts(run, seen)))

    def matters(self, seen: Seen, *, claimed: bool) -> bool:
        return claimed or any(run.logged(RESTARTED) for run in seen.runs)

    def sentence(self, of: Estimate, seen: Seen) -> str:
        service_of = {name: service.name for service in seen.services for name in service.all_instances}
        found = Counter((service_of.get(name, name), why) for run in seen.runs for name, why in _restarts(run, seen))
        reasons = listed([f"{service} {why}" for (service, why), _ in found.most_common(3)]) if found else ""
        return f"{_count(of.value)} in a run, because {reasons}" if found else "none"


@register
class Kills(Counted):
    name = claim = label = "kills"
    heading, place = "Killed", 62

    def of_run(self, run: Run, seen: Seen) -> float:
        return float(len(_logged(run, seen, KILLED)))

    def matters(self, seen: Seen, *, claimed: bool) -> bool:
        return claimed or any(run.logged(KILLED) for run in seen.runs)

    def sentence(self, of: Estimate, seen: Seen) -> str:
        requests = sum(line.number for run in seen.runs for line in _logged(run, seen, KILLED)) / len(seen.runs)
        told = f"{_count(of.value)} in a run, by SIGKILL at the end of the grace period"
        return (f"{told}; {_count(requests)} requests were still in work" if requests else told) if of.value else "none"


def _count(mean: float) -> str:
    return f"{mean:,.0f}" if mean >= 10.0 else f"{mean:.2g}"


def _logged(run: Run, seen: Seen, event: str) -> list[Line]:
    from_s, until_s = seen.span or (0.0, math.inf)
    return [line for line in run.logged(event) if from_s <= line.time_s < until_s]


def _restarts(run: Run, seen: Seen) -> list[tuple[str, str]]:
    """Which instance, and why."""
    from_s, until_s = seen.span or (0.0, math.inf)
    full = [name for name, at_s, _ in run.faults if name.endswith(OUT_OF_MEMORY) and from_s <= at_s < until_s]
    probed = [(line.subject, f"failed its {line.detail} probe") for line in _logged(run, seen, RESTARTED)]
    return [*probed, *((name.removesuffix(OUT_OF_MEMORY), "ran out of memory") for name in full)]
