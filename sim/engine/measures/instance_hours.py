"""The cost of instances: their time from start to end, including boot and drain. A crashed instance still costs."""

__lazy_modules__ = ["sim.engine.observed.control_plane"]

import math
from collections.abc import Sequence

from sim.core.numbers import format_quantity
from sim.core.statistics import Estimate, Samples
from sim.core.words import listed
from sim.engine.measures.measure import Measure, MeasureInput, register
from sim.engine.measures.wording import change_clause
from sim.engine.observed.control_plane import Span
from sim.engine.observed.journal import TRUTH
from sim.engine.observed.outline import ServiceOutline
from sim.engine.observed.run import Run

HOUR_S = 3600.0


@register
class InstanceHours(Measure):
    name = claim = "instance_hours"
    label, heading = "instance-hours", "Cost"
    unit, better, place, is_cost = "count", "less", 50, True
    shared = "all traffic shares the instances"

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        return instance_hours(run, seen.services, seen.span)

    def matters(self, seen: MeasureInput, *, claimed: bool) -> bool:
        return any(service.is_elastic for service in seen.services)

    def sentence(self, of: Estimate, seen: MeasureInput) -> str:
        mean = format_quantity(mean_instances(seen.runs, seen.services))
        providers = f" (without {listed(seen.billing.providers)})" if seen.billing.providers else ""
        scope = " in all services" if len(seen.services) > 1 else ""
        return f"{self.text(of, spread=False)} instance-hours, {mean} instances on average{scope}{providers}"

    def change_text(self, before: Estimate, now: Estimate) -> str:
        old, new = before.value, now.value
        change = self._format_change(old, new)
        clause = change_clause(self.label, format_quantity(old), format_quantity(new), rises=new > old)
        return f"{clause} ({change})" if change else clause

    def aside(self, base: Samples, own: Samples) -> str:
        change = self._format_change(base.estimate().value, own.estimate().value)
        return change and f"{change} instance-hours"

    def _format_change(self, before: float, now: float) -> str:
        """Return a change such as `33 % fewer`, or an empty string if it is within the margin."""
        if abs(now - before) <= self.margin(before):
            return ""
        return f"{format_quantity(abs(now / before - 1.0), 'share', 2)} {'fewer' if now < before else 'more'}"


def instance_hours(run: Run, services: Sequence[ServiceOutline], span: Span | None = None) -> float:
    """Return the instance-hours of the measured interval, or of another `span` of the run."""
    from_s, until_s = span or (run.warmup_s, run.end_s)
    lengths_s = [min(end_s, until_s) - max(start_s, from_s) for start_s, end_s in instance_lifetimes(run, services)]
    return sum(length_s for length_s in lengths_s if length_s > 0.0) / HOUR_S


def mean_instances(runs: Sequence[Run], services: Sequence[ServiceOutline]) -> float:
    """Return the mean number of running instances."""
    measured_s = sum(run.measured_s for run in runs)
    return HOUR_S * sum(instance_hours(run, services) for run in runs) / measured_s if measured_s > 0.0 else math.nan


def instance_lifetimes(run: Run, services: Sequence[ServiceOutline]) -> list[Span]:
    """Return the start and end of each instance's lifetime, without those of registries and outside providers."""
    serving = (service for service in services if ("service", service.name) in run.scope_of)
    counted = [service for service in serving if service.has_changing_instances or not service.is_provider]
    since_s = {instance.name: 0.0 for service in counted for instance in service.instances}
    known = since_s.keys() | {instance.name for service in counted for instance in service.spare}
    ended = []
    for time_s, component, event, name, _ in run.journal:
        if component == TRUTH and event == "starting" and name in known:
            since_s[name] = time_s
        elif component == TRUTH and event == "off" and name in since_s:
            ended.append((since_s.pop(name), time_s))
    return [*ended, *((start_s, run.end_s) for start_s in since_s.values())]
