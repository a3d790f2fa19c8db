"""Rate measures: offered load, throughput, and goodput (successes within the latency objective)."""

from __future__ import annotations

import math

from sim.engine.measures.measure import Measure, MeasureInput, register
from sim.engine.observed.run import Run


@register
class OfferedLoad(Measure):
    name, claim, label = "offered_per_s", "offered", "load"
    unit, better, table, place = "rate", "neither", "traffic", 10

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        scope = seen.scope(run)
        if seen.span is not None:  # the cohort of a span is what ended in it; older results have no `sent`
            return scope.attempts.get("sent", scope.total.offered) / (seen.span[1] - seen.span[0])
        return scope.cohort.offered / run.measured_s if run.measured_s > 0 else math.nan


@register
class Throughput(Measure):
    name, claim, label = "throughput_per_s", "throughput", "throughput"
    unit, better, table, place = "rate", "more", "traffic", 11
    primary, phrase = True, "{} answered"

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        return seen.scope(run).throughput_per_s


@register
class Goodput(Measure):
    name, claim, label = "goodput_per_s", "goodput", "throughput in time"
    unit, better, table, place = "rate", "more", "traffic", 12

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        return seen.scope(run).goodput_per_s
