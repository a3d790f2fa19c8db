"""Rate measures: offered load, throughput, and goodput (successes within the latency objective)."""

import math

from sim.engine.measures.measure import Measure, MeasureInput, register
from sim.engine.observed.run import Run


class _Rate(Measure):
    def looks_at(self, seen: MeasureInput) -> MeasureInput:
        return super().looks_at(seen.without_reconnects)

    def _weight(self, run: Run, seen: MeasureInput) -> float:
        return seen.length_s(run)


@register
class OfferedLoad(_Rate):
    name, claim, label = "offered_per_s", "offered", "load"
    unit, better, table, place = "rate", "neither", "traffic", 10

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        scope = seen.scope(run)
        # A span that did not record what was sent has only what ended in it.
        sent = scope.attempts.get("sent", scope.total.offered) if seen.span else scope.cohort.offered
        return sent / (seen.length_s(run) or math.nan)


@register
class Throughput(_Rate):
    name, claim, label = "throughput_per_s", "throughput", "throughput"
    unit, better, table, place = "rate", "more", "traffic", 11
    primary, phrase = True, "{} answered"

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        return seen.scope(run).throughput_per_s


@register
class Goodput(_Rate):
    name, claim, label = "goodput_per_s", "goodput", "goodput"
    unit, better, table, place = "rate", "more", "traffic", 12

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        return seen.scope(run).goodput_per_s
