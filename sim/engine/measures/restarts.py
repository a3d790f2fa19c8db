"""Measures of the kubelets' actions: restarts, and kills at the end of a grace period."""

import math
from collections import Counter

from sim.core.statistics import Estimate
from sim.core.words import listed
from sim.engine.measures.measure import Measure, MeasureInput, register
from sim.engine.observed.incidents import OUT_OF_MEMORY
from sim.engine.observed.journal import KILLED, RESTARTED, JournalEntry
from sim.engine.observed.run import Run


class InstanceEventCount(Measure):
    """Base class of measures that count events such as restarts or kills of instances."""

    unit, better = "count", "less"
    shared = "all traffic shares the instances"

    def text(self, of: Estimate, *, spread: bool = True) -> str:
        return _format_mean_count(of.value)


@register
class Restarts(InstanceEventCount):
    name = claim = label = "restarts"
    place = 61

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        return float(len(_restart_reasons(run, seen)))

    def matters(self, seen: MeasureInput, *, claimed: bool) -> bool:
        return claimed or any(run.logged(RESTARTED) for run in seen.runs)

    def sentence(self, of: Estimate, seen: MeasureInput) -> str:
        service_of = {name: service.name for service in seen.services for name in service.all_instances}
        found = Counter(
            (service_of.get(name, name), why) for run in seen.runs for name, why in _restart_reasons(run, seen)
        )
        reasons = listed([f"{service} {why}" for (service, why), _ in found.most_common(3)]) if found else ""
        return f"{_format_mean_count(of.value)} in a run, because {reasons}" if found else "none"


@register
class Kills(InstanceEventCount):
    name = claim = label = "kills"
    heading, place = "Killed", 62

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        return float(len(_events_in_span(run, seen, KILLED)))

    def matters(self, seen: MeasureInput, *, claimed: bool) -> bool:
        return claimed or any(run.logged(KILLED) for run in seen.runs)

    def sentence(self, of: Estimate, seen: MeasureInput) -> str:
        requests = sum(line.number for run in seen.runs for line in _events_in_span(run, seen, KILLED)) / len(seen.runs)
        text = f"{_format_mean_count(of.value)} in a run, by SIGKILL at the end of the grace period"
        return (
            (f"{text}; {_format_mean_count(requests)} requests were still in flight" if requests else text)
            if of.value
            else "none"
        )


def _format_mean_count(mean: float) -> str:
    return f"{mean:,.0f}" if mean >= 10.0 else f"{mean:.2g}"


def _events_in_span(run: Run, seen: MeasureInput, event: str) -> list[JournalEntry]:
    from_s, until_s = seen.span or (0.0, math.inf)
    return [line for line in run.logged(event) if from_s <= line.time_s < until_s]


def _restart_reasons(run: Run, seen: MeasureInput) -> list[tuple[str, str]]:
    """Return the instance and the reason of each restart."""
    from_s, until_s = seen.span or (0.0, math.inf)
    full = [name for name, at_s, _ in run.faults if name.endswith(OUT_OF_MEMORY) and from_s <= at_s < until_s]
    probed = [(line.subject, f"failed its {line.detail} probe") for line in _events_in_span(run, seen, RESTARTED)]
    return [*probed, *((name.removesuffix(OUT_OF_MEMORY), "ran out of memory") for name in full)]
