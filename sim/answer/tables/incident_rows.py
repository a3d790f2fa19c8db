"""The impacts of one incident on each flow and queue that it harmed."""

__lazy_modules__ = ["sim.answer.tables.over_time"]

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from statistics import fmean
from typing import NamedTuple

from sim.answer.tables.figures import Figures, Subject
from sim.answer.tables.flows import Flows, NamedFlow, is_much_slower
from sim.answer.tables.incident_cases import IncidentCase
from sim.answer.tables.over_time import MANY_FAILED
from sim.engine.measures import CLAIMED
from sim.engine.measures.estimator import value_of
from sim.engine.measures.incidents import ImpactInput
from sim.engine.observed.flow_backlogs import NOTABLE_WAIT_S, feeds
from sim.engine.observed.impacts import Impact, consumed_backlogs
from sim.engine.observed.subjects import Flow
from sim.experiment.selection.series import Phase

COUNTS = ("incident_failed", "incident_late", "incident_unfinished", "incident_disconnected")
LONG_QUEUE = 10.0
"""A queue gets a row if it grew to this many messages."""


class Slowness(NamedTuple):
    """The mean latency of a flow while it was slow, and before the incident."""

    from_s: float
    to_s: float
    mean_s: float
    earlier_mean_s: float


@dataclass(frozen=True)
class ImpactRow:
    """One subject in one variant."""

    variant: str
    subject: Subject
    by_run: Sequence[Sequence[Impact]]
    """The impacts in each run that had the incident."""
    slowness: Slowness | None = None

    def value(self, measure: str) -> float:
        """Return a measure as `select` does for these incidents."""
        return value_of(CLAIMED[measure], ImpactInput((), (), impacts=self.by_run)) if self.by_run else math.nan

    def each(self, measure: str) -> list[float]:
        """Return a measure in each run, or for a random fault in each episode."""
        impacts = [impact for own in self.by_run for impact in own]
        groups = [[one] for one in impacts] if all(one.incident.is_random for one in impacts) else self.by_run
        return [value_of(CLAIMED[measure], ImpactInput((), (), impacts=[group])) for group in groups]

    def has(self, count: str) -> bool:
        """Return whether one of `COUNTS` applies. Queues have none, and long-lived clients only their disconnection."""
        return any(count.removeprefix("incident_") in one.excess for own in self.by_run for one in own)

    @property
    def is_queue(self) -> bool:
        return self.subject.keyword == "queue"

    @cached_property
    def is_harmed(self) -> bool:
        if self.is_queue:
            return any(one.harm and one.peak >= LONG_QUEUE for own in self.by_run for one in own)
        return self.slowness is not None or any(self.value(measure) > 0.0 for measure in COUNTS)


@dataclass
class IncidentRows:
    figures: Figures
    flows: Flows
    variants: Sequence[str]
    case: IncidentCase

    @cached_property
    def rows(self) -> list[ImpactRow]:
        """The rows of all variants, for each subject that was harmed in any."""
        by_subject = [[self._flow_row(variant, flow) for variant in self.variants] for flow in self._flows()]
        by_subject += [[self._row(variant, queue) for variant in self.variants] for queue in self._long_queues]
        harmed = (rows for rows in by_subject if any(row.is_harmed for row in rows))
        return [row for rows in harmed for row in rows if self.figures.has(row.variant, row.subject)]

    @property
    def cost(self) -> float:
        """The bad items of all rows and runs, by which incidents are ranked."""
        return sum(sum(one.excess.values()) for row in self.rows for own in row.by_run for one in own)

    def _flows(self) -> Iterator[NamedFlow]:
        """Yield each traffic class, or its regions if they differ, with the endpoints that differ; then the jobs."""
        to_s = max(incident.to_s for own in self.case.incidents.values() for incident in own)
        phase = self.figures.whole if self.case.is_random else Phase.between("", self.case.from_s, to_s)
        for traffic in self.flows.classes:
            parts = [] if traffic.kind == "connections" else self.flows.distinct_parts(traffic, [phase])
            yield from parts if any(part.subject.region for part in parts) else [traffic, *parts]
        yield from self.flows.jobs

    @cached_property
    def _queues(self) -> list[Subject]:
        names = (name for variant in self.variants for name in consumed_backlogs(self.figures.results.of(variant)[0]))
        return [Subject(name, "queue", name) for name in dict.fromkeys(names)]

    @cached_property
    def _long_queues(self) -> list[Subject]:
        """The queues whose jobs waited long. Others may only have more jobs in progress than before."""
        waiting = [
            (name, job) for name in self.variants for job in self.flows.jobs if self.flows.has_backlog(name, job)
        ]
        return [queue for queue in self._queues if any(self._feeds(variant, queue, job) for variant, job in waiting)]

    def _feeds(self, variant: str, queue: Subject, flow: NamedFlow) -> bool:
        return isinstance(flow.key, Flow) and feeds(self.figures.results.models[variant], queue.name, flow.key.name)

    def _row(self, variant: str, subject: Subject) -> ImpactRow:
        by_run = []
        for replication, impacts in self.figures.impacts(variant, subject).items():
            own = set(self.case.incidents.get((variant, replication), ()))
            by_run.append([impact for impact in impacts if impact.incident in own])
        return ImpactRow(variant, subject, list(filter(None, by_run)))

    def _flow_row(self, variant: str, flow: NamedFlow) -> ImpactRow:
        row = self._row(variant, flow.subject)
        return ImpactRow(variant, flow.subject, row.by_run, self._slowness(row, flow))

    def _slowness(self, row: ImpactRow, flow: NamedFlow) -> Slowness | None:
        """Return how slow a flow was, if it was so in every run, and neither late requests nor a queue show that.

        It must also have been faster afterwards, because a busy queue can be short by chance before an early incident.
        """
        starts_s, ends_s = row.each("slow_start"), row.each("slow_end")
        if self.case.is_random or not row.by_run or any(map(math.isnan, starts_s)) or row.value("incident_late"):
            return None
        if any(self._feeds(row.variant, queue, flow) for queue in self._long_queues):
            return None
        from_s, to_s = min(starts_s), min(max(ends_s), max(own[-1].until_s for own in row.by_run))
        failed, items = row.value("incident_failed"), fmean(sum(one.items for one in own) for own in row.by_run)
        if failed > MANY_FAILED * items and to_s - row.value("harm_end") <= MANY_FAILED * (to_s - from_s):
            return None  # it was slow only while many failed
        first_s = min(own[0].incident.from_s for own in self.figures.impacts(row.variant, flow.subject).values() if own)
        phases = Phase.between("", from_s, to_s), Phase.between("", 0.0, first_s)
        mean_s, earlier_s = (self.figures.value(row.variant, flow.subject, "mean", phase) for phase in phases)
        is_notable = is_much_slower([earlier_s, mean_s]) and mean_s > (
            NOTABLE_WAIT_S if flow.kind == "jobs" else earlier_s
        )
        if is_notable and to_s < (until_s := min(own[-1].until_s for own in row.by_run)):
            later_s = self.figures.value(row.variant, flow.subject, "mean", Phase.between("", to_s, until_s))
            is_notable = math.isnan(later_s) or (later_s < mean_s and is_much_slower([later_s, mean_s]))
        return Slowness(from_s, to_s, mean_s, earlier_s) if is_notable else None
