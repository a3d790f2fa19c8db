"""Violations of the rules for business effects, and the time until a request's effects are consistent."""

import math

from sim.core.numbers import format_quantity
from sim.core.statistics import Estimate, Samples
from sim.core.units import format_share
from sim.engine.measures.measure import Measure, MeasureInput, register
from sim.engine.observed.effects import COUNTS, EffectCounts, allowed_repeats, effect_counts, effect_totals
from sim.engine.observed.run import Run


def _counts(run: Run, seen: MeasureInput) -> list[EffectCounts]:
    return effect_counts(run, seen.names if seen.kind == "source" else (), seen.span)


def _total(seen: MeasureInput, field: str) -> int:
    return sum(getattr(counts, field) for run in seen.runs for counts in _counts(run, seen))


class ViolationCount(Measure):
    """One field of `EffectCounts`, per run."""

    unit, better, limits_load = "count", "less", True
    _flow_kinds = ()
    field: str
    noun: str
    """What is counted, to follow the number."""

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        found = _counts(run, seen)
        return float(sum(getattr(counts, self.field) for counts in found)) if found else math.nan

    def excess(self, run: Run, seen: MeasureInput, limit: float) -> tuple[float, float]:
        return self.of_run(run, seen), max(limit, 1e-3)

    def matters(self, seen: MeasureInput, *, claimed: bool) -> bool:
        return claimed or _total(seen, self.field) > 0

    def sentence(self, of: Estimate, seen: MeasureInput) -> str:
        return f"{self.text(of)} {self.noun} per run{self.details(seen)}" if of.value else "none"

    def details(self, seen: MeasureInput) -> str:
        return ""

    def missing_value_sentence(self, of: Estimate) -> str:
        return "not measured: no step records an effect"


@register
class Violations(ViolationCount):
    name, claim, label, heading = "effect_violations", "violations", "rule violations", "Violations"
    field, place = "violations", 51
    _advice = "; a longer run.drain may settle them"

    def matters(self, seen: MeasureInput, *, claimed: bool) -> bool:
        return claimed or _total(seen, "requests") > 0

    def sentence(self, of: Estimate, seen: MeasureInput) -> str:
        requests, pending = _total(seen, "requests"), _total(seen, "pending")
        text = f"none in {requests:,} requests"
        if of.value:
            share = format_share(_total(seen, self.field) / requests, 2).replace("%", " %")
            text = f"{self.text(of)} requests per run violate a rule for their effects ({share})"
        if pending:
            count = format_quantity(pending / len(seen.runs))
            text += f". {count} of them still had work under way at the end{self._advice}"
        if repeats := allowed_repeats(seen.runs):
            text += f". {format_quantity(repeats)} effects per run are repeated, which no rule forbids"
        return text

    def verdict(self, base: Samples, own: Samples) -> str:
        return ""  # each kind of violation has its own verdict


@register
class Duplicates(ViolationCount):
    name, claim, label, heading = "duplicated_effects", "duplicates", "duplicated effects", "Duplicates"
    field, noun, place = "duplicated", "duplicated effects", 51

    def details(self, seen: MeasureInput) -> str:
        totals = effect_totals(seen.runs).items()
        return "".join(
            f"; {name}: {total.occurrences:,} in {total.occurrences - total.duplicates:,} requests"
            for name, total in totals
            if total.duplicates
        ) + f" (total of {len(seen.runs)} runs)" * (len(seen.runs) > 1)


@register
class LostEffects(ViolationCount):
    name, claim, label, heading = "lost_effects", "lost_effects", "lost effects", "Lost effects"
    field, noun, place = "lost", "effects of successful requests", 52

    def details(self, seen: MeasureInput) -> str:
        return f" ({', '.join(name for name, total in effect_totals(seen.runs).items() if total.lost)})"


@register
class PartialEffects(ViolationCount):
    name, claim, label, heading = "partial_effects", "partial", "partial effects", "Partial"
    field, noun, place = "partial", "requests", 53

    def details(self, seen: MeasureInput) -> str:
        return " have only some of the effects that belong together"


@register
class LateEffects(ViolationCount):
    name, claim, label, heading = "late_effects", "late_effects", "late effects", "Late effects"
    field, noun, place = "late", "requests", 54

    def details(self, seen: MeasureInput) -> str:
        return " are not consistent in time"


@register
class ConsistencyTime(Measure):
    """The p99 of each run, averaged. For some but not all traffic classes it is that of the slowest."""

    name, claim, label, heading = "consistent_p99_s", "consistent_p99", "time until consistent, p99", "Consistent"
    unit, better, place, limits_load = "time", "less", 55, True
    _flow_kinds = ()
    infinite = "in at least one run, more than 1 % of the requests with effects do not become consistent"

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        values = (getattr(counts, self.name) for counts in _counts(run, seen))
        return max((value for value in values if not math.isnan(value)), default=math.nan)

    def matters(self, seen: MeasureInput, *, claimed: bool) -> bool:
        """Return whether effects become final notably later than the responses."""
        if claimed or not any(run.logged(COUNTS) for run in seen.runs):
            return claimed
        return any(self.of_run(run, seen) > 2.0 * seen.scope(run).latency.quantile_s(0.99) for run in seen.runs)

    def sentence(self, of: Estimate, seen: MeasureInput) -> str:
        if math.isinf(of.value):
            return self.infinite
        mean = self.text(MeanConsistencyTime().samples(seen).estimate(), spread=False)
        return f"a request's effects are final after {mean} on average, p99 {self.text(of)}"


@register
class MeanConsistencyTime(ConsistencyTime):
    name, claim, label = "consistent_mean_s", "consistent_mean", "time until consistent, mean"
    table = "claims"
