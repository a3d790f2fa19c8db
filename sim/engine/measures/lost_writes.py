"""The lost-writes measure: writes that a database acknowledged, but that are missing on the new primary after a
failover."""

import math

from sim.core.numbers import format_quantity
from sim.core.statistics import Estimate, Samples
from sim.engine.measures.measure import Measure, MeasureInput, register
from sim.engine.measures.wording import change_clause
from sim.engine.observed.run import Run

EVENT = "lost_writes"
"""Name of the logged event that reports writes lost in a failover; the event's detail is their number."""


@register
class LostWrites(Measure):
    name, claim, label, heading = "lost_writes", "lost", "lost writes", "Lost"
    unit, better, place = "count", "less", 60
    shared = "lost writes are not counted by traffic source"

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        return float(lost_writes(run, seen.span or (0.0, math.inf)))

    def matters(self, seen: MeasureInput, *, claimed: bool) -> bool:
        return any(map(lost_writes, seen.runs))

    def exact(self, value: float, digits: int | None) -> str:
        return f"{value:,.0f}"

    def sentence(self, of: Estimate, seen: MeasureInput) -> str:
        return f"{self.text(of)} acknowledged writes"

    def change_text(self, before: Estimate, now: Estimate) -> str:
        old, new = format_quantity(before.value), format_quantity(now.value)
        return change_clause(self.label, old, new, rises=now.value > before.value)

    def aside(self, base: Samples, own: Samples) -> str:
        before, now = base.estimate().value, own.estimate().value
        return (
            f"{format_quantity(now)} acknowledged writes lost instead of {format_quantity(before)}"
            if bool(before) != bool(now)
            else ""
        )


def lost_writes(run: Run, span: tuple[float, float] = (0.0, math.inf)) -> int:
    """Return the number of writes that were found to be lost within a `span` of the run, in seconds."""
    return sum(line.number for line in run.logged(EVENT) if span[0] <= line.time_s < span[1])
