"""What incidents cost a flow or a queue (`sim.engine.observed.impacts`)."""

import math
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from statistics import fmean
from typing import Literal

from sim.core.numbers import Kind
from sim.core.statistics import Averages, Estimate, Samples
from sim.core.statistics.estimate import withheld_estimate
from sim.core.statistics.means import CONFIDENCE
from sim.engine.measures.measure import ALL_FLOWS, Better, FlowKind, Measure, MeasureInput, register
from sim.engine.measures.recovery import RecoveryTimes
from sim.engine.observed.impacts import Impact, backlog_impacts, consumed_backlogs, flow_impacts
from sim.engine.observed.incidents import incidents_of
from sim.engine.observed.outcomes import DISCONNECTED, FAILED, LATE, UNFINISHED, referenced_outcomes, traffic_outcomes
from sim.engine.observed.recovery import NO_INCIDENT, Recovery
from sim.engine.observed.run import Run


@dataclass(frozen=True)
class ImpactInput(MeasureInput):
    """The impacts of the incidents that a selection has chosen, for each of its runs."""

    impacts: Sequence[Sequence[Impact]] = ()


@dataclass(frozen=True, slots=True)
class _NoValue(Averages):
    reason: str = ""

    def estimate(self, confidence: float = CONFIDENCE) -> Estimate:
        return withheld_estimate(self.reason)


class IncidentMeasure(Measure):
    """A measure of whole incidents with their aftermath. A selection has it for the incidents in its periods."""

    better: Better = "less"
    place, whole_run_only, only_if_claimed = 65, True, True
    _flow_kinds: Collection[FlowKind] | None = ALL_FLOWS
    infinite = "not reached before the next incident or the end of the run"
    without_value = "nothing was harmed"

    def of_impacts(self, impacts: Sequence[Impact]) -> float:
        """Return the value for at least one incident of a run."""
        raise NotImplementedError

    def impacts(self, run: Run, seen: MeasureInput) -> Sequence[Impact]:
        if seen.outline is None or not seen.names or (seen.flow and not run._flow_periods):
            return []
        outcomes = referenced_outcomes(run, seen.flow) if seen.flow else traffic_outcomes(run, seen.names)
        return flow_impacts(outcomes, incidents_of(run, seen.outline))

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        impacts = self.impacts(run, seen.without_reconnects)
        return self.of_impacts(impacts) if impacts else math.nan

    def samples(self, seen: MeasureInput) -> Samples:
        if isinstance(seen, ImpactInput):
            by_run = seen.impacts
        else:
            by_run = [self.impacts(run, seen.without_reconnects) for run in seen.runs]
        values = [self.of_impacts(impacts) if impacts else math.nan for impacts in by_run]
        if all(map(math.isnan, values)):
            return _NoValue(values, reason=self.without_value if any(by_run) else NO_INCIDENT)
        if math.inf in values:
            return RecoveryTimes([Recovery(value) for value in values])
        are_episodes = all(impact.incident.is_random for impacts in by_run for impact in impacts)
        counts = (float(len(impacts)) if are_episodes else 1.0 for impacts in by_run)
        return Averages(values, [0.0 if math.isnan(value) else n for value, n in zip(values, counts, strict=True)])

    def missing_value_sentence(self, of: Estimate) -> str:
        return of.reason


def _total(impacts: Sequence[Impact], amounts: Sequence[float]) -> float:
    """Return the sum over written incidents. Random ones count with the mean of their episodes."""
    episodes = [amount for impact, amount in zip(impacts, amounts, strict=True) if impact.incident.is_random]
    return math.fsum(amounts) - math.fsum(episodes) + (fmean(episodes) if episodes else 0.0)


class Excess(IncidentMeasure):
    def __init__(self, harm: str, label: str, unit: Kind) -> None:
        self._harm, self.label, self.unit = harm, label, unit
        self.claim = f"incident_{harm}"
        self.name = f"{self.claim}_s" if unit == "time" else self.claim
        self.heading = "Incidents"

    def of_impacts(self, impacts: Sequence[Impact]) -> float:
        return _total(impacts, [impact.excess.get(self._harm, 0.0) for impact in impacts])

    def sentence(self, of: Estimate, seen: MeasureInput) -> str:
        return f"{self.label}: {self.text(of)}"


register(Excess, FAILED, "number of failures in incidents", "count")
register(Excess, LATE, "number of late responses in incidents", "count")
register(Excess, UNFINISHED, "number of unfinished requests in incidents", "count")
register(Excess, DISCONNECTED, "disconnected client time in incidents", "time")


@register
class HarmDuration(IncidentMeasure):
    name, claim, label, heading, unit = "harm_duration_s", "harm_duration", "duration of the harm", "Harm lasts", "time"

    def of_impacts(self, impacts: Sequence[Impact]) -> float:
        """Harm that has not ended counts until the next incident, and without one it is infinite."""
        if not impacts[-1].has_recovered and not impacts[-1].incident.is_random:
            return math.inf
        durations_s = [min(one.harm.to_s, one.until_s) - one.harm.from_s if one.harm else 0.0 for one in impacts]
        lulls_s = [sum(lull.to_s - lull.from_s for lull in one.lulls) for one in impacts]
        return _total(impacts, durations_s) - _total(impacts, lulls_s)


class HarmTime(IncidentMeasure):
    """The first start or the last end of the harm, or of the slowness, on the clock of the run."""

    unit = "time"

    def __init__(self, signal: Literal["harm", "slow"], edge: Literal["start", "end"]) -> None:
        self._is_slowness, self._is_end = signal == "slow", edge == "end"
        self.name, self.claim, self.heading = f"{signal}_{edge}_s", f"{signal}_{edge}", f"{signal} {edge}".capitalize()
        self.label = f"{edge} of the {'slowness' if self._is_slowness else 'harm'}"
        self.better = "less" if self._is_end else "neither"

    def of_impacts(self, impacts: Sequence[Impact]) -> float:
        spans = [span for one in impacts if (span := one.slow if self._is_slowness else one.harm)]
        if not spans:
            return math.nan
        return spans[-1].to_s if self._is_end else spans[0].from_s


for _signal in ("harm", "slow"):
    register(HarmTime, _signal, "start")
    register(HarmTime, _signal, "end")


class BacklogMeasure(IncidentMeasure):
    """A measure of a queue. A claim is about all queues that have consumers."""

    shared, _flow_kinds = "all traffic shares the queues", ()
    without_value = "no backlog was longer than usual"

    def impacts(self, run: Run, seen: MeasureInput) -> Sequence[Impact]:
        incidents = incidents_of(run, seen.outline) if seen.outline else []
        return [impact for queue in consumed_backlogs(run) for impact in backlog_impacts(run, queue, incidents)]


@register
class PeakBacklog(BacklogMeasure):
    name = claim = "peak_backlog"
    label, heading, unit = "peak of the backlog", "Peak backlog", "count"

    def of_impacts(self, impacts: Sequence[Impact]) -> float:
        peaks = [impact.peak for impact in impacts]
        return fmean(peaks) if all(impact.incident.is_random for impact in impacts) else max(peaks)


@register
class Drained(BacklogMeasure):
    name, claim, label, heading, unit = (
        "drained_s",
        "drained",
        "end of the backlog",
        "Drained",
        "time",
    )

    def of_impacts(self, impacts: Sequence[Impact]) -> float:
        last = max((one.incident.from_s for one in impacts if one.harm), default=math.nan)
        return max((one.harm.to_s for one in impacts if one.harm and one.incident.from_s == last), default=math.nan)
