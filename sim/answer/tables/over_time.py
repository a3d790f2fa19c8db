"""The table *Over time*: each harmed flow and each resource that stays saturated, in each phase."""

import math
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple

from sim.answer.tables.figure_text import share_text
from sim.answer.tables.figures import Figure, Figures, Subject
from sim.answer.tables.flows import FEWEST_ITEMS, Flows, NamedFlow, is_much_slower
from sim.answer.tables.saturated import SaturatedResource
from sim.core.grid import TextTable
from sim.core.numbers import MISSING
from sim.core.words import listed
from sim.engine.observed.backlog_growth import growing_backlogs
from sim.engine.observed.flow_backlogs import NOTABLE_WAIT_S
from sim.engine.observed.run import CALLS, Scope
from sim.experiment.selection.series import Phase
from sim.experiment.verdicts.concerns import NOTABLE_SHARE

TITLE = "Over time"
LOAD = "offered"
ITEM_SHARES = ("errors", "late_share", "failed_connects")
MANY_FAILED = 0.1
"""If a larger share of a flow fails, the latency of the rest gets no row."""
LOAD_FACTOR = 1.3
"""The factor by which a load must change to get a row, and any row to count as a change."""
MANY_ATTEMPTS, HIT_RATIO_STEP = 1.25, 0.1
LONG_QUEUE = 10.0
FEW_RUNNING = 0.25
"""A service without an autoscaler can get a row if its running instances fall to this share."""
LASTING_SHARE = 0.1
"""A resource stays saturated if it is so for this share of the measured time."""
MOST_MEMBERS = 2
"""If more instances of a service are saturated, only one of them, or their service, gets a row."""
FEW_ITEMS = 10
WIDE_SPREAD = 0.5


class Row(NamedTuple):
    """One measure of one subject in one variant, with a figure for each phase."""

    label: str
    figures: Sequence[Figure]

    @property
    def variant(self) -> str:
        return self.figures[0].variant

    @property
    def subject(self) -> Subject:
        return self.figures[0].subject

    @property
    def is_slowdown(self) -> bool:
        return self.figures[0].unit == "time"

    @property
    def has_change(self) -> bool:
        """Whether two phases differ notably, and by more than their intervals allow."""
        known = sorted((one for one in self.figures if not math.isnan(one.value)), key=lambda one: one.value)
        if not known:
            return False
        low, high = known[0].estimate, known[-1].estimate
        is_by_chance = low.has_interval and high.has_interval and high.low <= low.high
        least_step = NOTABLE_SHARE if self.figures[0].unit == "share" else 0.0
        return high.value > LOAD_FACTOR * low.value + least_step and not is_by_chance

    @property
    def values(self) -> list[float]:
        """The values that were measured, or a single 0."""
        return [one.value for one in self.figures if not math.isnan(one.value)] or [0.0]


@dataclass
class OverTime:
    """The rows of some variants. `has_details` adds queues, briefly saturated resources and lost instances."""

    figures: Figures
    flows: Flows
    phases: Sequence[Phase]
    saturated: Mapping[str, Sequence[SaturatedResource]]
    """The saturated resources of each variant."""
    has_details: bool = False

    @cached_property
    def rows(self) -> list[Row]:
        """The rows, of which those about one subject are adjacent. There are none if only a load changes by plan."""
        finders = self._flow_rows, self._call_rows, self._resource_rows, self._queue_rows, self._instance_rows
        found = [row for rows_of in finders for variant in self.saturated for row in rows_of(variant)]
        sources = (source for name in self.saturated for source in self.figures.results.models[name].sources)
        has_waiting_users = any(source.is_closed and not source.varies for source in sources)
        if all(row.label == LOAD for row in found) and not has_waiting_users:
            return []
        by_subject: dict[Subject, dict[str, list[Row]]] = {}
        for row in found:
            by_subject.setdefault(row.subject, {}).setdefault(row.label, []).append(row)
        return [row for by_label in by_subject.values() for rows in by_label.values() for row in rows]

    @property
    def has_change(self) -> bool:
        return any(row.has_change for row in self.rows)

    def _row(self, variant: str, subject: Subject, measure: str) -> Row:
        return Row(measure, [self.figures.read(variant, subject, measure, phase) for phase in self.phases])

    def _well_measured(self, row: Row) -> list[float]:
        """Return the values of the phases that have enough items."""
        enough = (one for one in row.figures if self.figures.count(row.variant, row.subject, one.phase) >= FEWEST_ITEMS)
        return [one.value for one in enough if not math.isnan(one.value)]

    # Flows

    @cached_property
    def _parts(self) -> dict[NamedFlow, list[NamedFlow]]:
        """The flows that stand for each traffic class. Regions replace it, since together they are the class."""
        found = {}
        for traffic in self.flows.classes:
            parts = self.flows.distinct_parts(traffic, self.phases)
            found[traffic] = parts if any(part.subject.region for part in parts) else [traffic, *parts]
        return found

    def _flow_rows(self, variant: str) -> Iterator[Row]:
        sources = self.figures.results.models[variant].sources_by_name
        for traffic, parts in self._parts.items():
            if (source := sources.get(traffic.source)) is None or traffic.kind == "scheduled":
                continue
            if source.varies or source.is_closed:
                load = self._row(variant, traffic.subject, "offered")
                yield from [load] if max(load.values) > max(LOAD_FACTOR * min(load.values), 1.0) else []
            yield from (row for part in parts for row in self._request_rows(variant, part))
        yield from (row for job in self.flows.jobs for row in self._job_rows(variant, job))

    def _share_rows(self, variant: str, flow: NamedFlow) -> list[Row]:
        rows = (
            self._row(variant, flow.subject, name)._replace(label=self.flows.label(flow, name)) for name in flow.harms
        )
        return [row for row in rows if max(row.values) > NOTABLE_SHARE]

    def _request_rows(self, variant: str, flow: NamedFlow) -> Iterator[Row]:
        shares = self._share_rows(variant, flow)
        yield from shares
        has_worse_harm = any(row.label == "late_share" or max(row.values) > MANY_FAILED for row in shares)
        if has_worse_harm or flow.kind == "connections":
            return
        latency = self._row(variant, flow.subject, "mean")
        if is_much_slower(self._well_measured(latency)):
            yield latency

    def _job_rows(self, variant: str, flow: NamedFlow) -> Iterator[Row]:
        """Yield the harm that is the jobs' own. Their latency includes that of their request; their wait does not."""
        yield from self._share_rows(variant, flow)
        if self.flows.has_backlog(variant, flow):
            yield self._row(variant, flow.subject, "backlog")
        elif self.has_details:
            time = self._row(variant, flow.subject, "mean")
            times_s = self._well_measured(time)
            yield from [time] if is_much_slower(times_s) and max(times_s) > NOTABLE_WAIT_S else []

    # Parts of the system

    def _call_rows(self, variant: str) -> Iterator[Row]:
        """Yield the calls that are often repeated, or whose cache misses more. No traffic class shows that load."""
        scopes = [scope for run in self.figures.results.of(variant) for scope in run.scopes if scope.kind in CALLS]
        scopes = [scope for scope in scopes if not scope.call.caller.probe]
        subjects = _call_subjects(scopes)
        for name in dict.fromkeys(one.name for one in scopes if one.attempts.get("started", 0) > one.total.offered):
            attempts = self._row(variant, subjects[name], "attempts_per_call")
            yield from [attempts] if max(self._well_measured(attempts), default=0.0) >= MANY_ATTEMPTS else []
        for name in dict.fromkeys(one.name for one in scopes if one.cached):
            hits = self._row(variant, subjects[name], "hit_ratio")
            ratios = self._well_measured(hits) or [0.0]
            yield from [hits] if max(ratios) - min(ratios) >= HIT_RATIO_STEP else []

    def _resource_rows(self, variant: str) -> Iterator[Row]:
        measured_s = max(run.measured_s for run in self.figures.results.of(variant))
        for resource in self.saturated[variant]:
            if resource.saturated_s < LASTING_SHARE * measured_s and not self.has_details:
                continue
            for name in _resource_names(resource):
                subject = Subject(name, "resource", name)
                yield self._row(variant, subject, "utilization")
                waiting = self._row(variant, subject, "waiting")
                yield from [waiting] if self.has_details and max(waiting.values) >= LONG_QUEUE else []

    def _queue_rows(self, variant: str) -> Iterator[Row]:
        """Yield the backlogs that grow throughout the runs and, with details, all queues that become long."""
        runs, outline = self.figures.results.of(variant), self.figures.results.models[variant]
        growing = growing_backlogs(runs, outline)
        for name in (scope.name for scope in runs[0].scopes if scope.kind == "queue"):
            if outline.consumers_of(name) and (self.has_details or name in growing):
                messages = self._row(variant, Subject(name, "queue", name), "waiting")
                usual = 1.0 if name in growing else max(min(messages.values), 1.0)
                yield from [messages] if max(messages.values) >= LONG_QUEUE * usual else []
        for name in (service.name for service in outline.services if service.name in growing and self.has_details):
            subject = Subject(name, "service", name)
            rows = self._row(variant, subject, "waiting"), self._row(variant, subject, "held")
            yield max(rows, key=lambda row: max(row.values))

    def _instance_rows(self, variant: str) -> Iterator[Row]:
        """Yield the instances of autoscaled services, and what their autoscaler wanted if it did not get that."""
        has_faults = any(run.faults for run in self.figures.results.of(variant))
        saturated = {name for resource in self.saturated[variant] for name in resource.services}
        for service in self.figures.results.models[variant].services:
            # A utilization is that of the running instances, so it needs their number if that falls to few.
            if not (service.is_elastic or (self.has_details and has_faults) or service.name in saturated):
                continue
            subject = Subject(service.name, "service", service.name)
            running = self._row(variant, subject, "instances")
            desired = self._row(variant, subject, "desired_instances")
            fewest, most = min(running.values), max(running.values)
            is_short = any(
                want.value - got.value >= 1.0 for want, got in zip(desired.figures, running.figures, strict=True)
            )
            if is_short or (service.is_elastic and round(most - fewest) >= 1) or fewest < FEW_RUNNING * most:
                yield running
            yield from [desired] if is_short else []

    # The table

    @property
    def grid(self) -> TextTable | None:
        """The table, or None if no flow was harmed and nothing else changed notably."""
        if not self.rows:
            return None
        has_variants = len(self.saturated) > 1
        alike: dict[tuple[Subject, str, tuple[str, ...]], list[str]] = {}
        for row in self.rows:
            alike.setdefault((row.subject, row.label, tuple(map(self._text, row.figures))), []).append(row.variant)
        cells, previous = [], ""
        for (subject, label, texts), variants in alike.items():
            name = f"{subject.label} {label}"
            owners = [variant_names(variants, list(self.saturated))] if has_variants else []
            cells.append(["" if name == previous else name, *owners, *texts])
            previous = name
        headers = [phase.label for phase in self.phases]
        names = 2 if has_variants else 1
        return TextTable(TITLE, [""] * names + headers, cells, names, " ".join(self._notes(cells)))

    def _text(self, figure: Figure) -> str:
        """Return a value. A share of very few items is a count, so that chance does not look like a relapse."""
        if figure.measure in ITEM_SHARES:
            count = self.figures.count(figure.variant, figure.subject, figure.phase)
            if 0 < count < FEW_ITEMS:
                return f"{figure.value * count:.0f} of {count:.0f}"
        return figure.rough_text

    def _notes(self, cells: Sequence[Sequence[str]]) -> Iterator[str]:
        if any(MISSING in row for row in cells):
            yield f"{MISSING}: nothing to measure in that period."
        shares = [one for row in self.rows for one in row.figures if one.measure in ITEM_SHARES]
        ends = (one for one in shares if one.phase is self.phases[-1])
        yield from list(filter(None, map(self._spread_note, ends)))[:1]

    def _spread_note(self, end: Figure) -> str:
        """Return a sentence if the runs end so differently that their mean describes none of them."""
        shares = self.figures.by_run(end, least_items=FEWEST_ITEMS)
        if not shares or max(shares) - min(shares) <= WIDE_SPREAD:
            return ""
        owner = f" of {end.variant}" if len(self.saturated) > 1 else ""
        spread = f"{share_text(min(shares))} to {share_text(max(shares))} of {end.subject.label}"
        return f"The runs{owner} differ: at the end, {spread} {'are late' if end.measure == 'late_share' else 'fail'}."

    def to_json_data(self) -> dict[str, object] | None:
        """Return the rows of a single variant, in seconds and in shares from 0 to 1."""
        rows = [
            {"subject": row.subject.label, "measure": row.label, "values": [one.value for one in row.figures]}
            for row in self.rows
        ]
        periods = [{"label": phase.label, "span_s": phase.span} for phase in self.phases]
        return {"periods": periods, "rows": rows} if rows else None


def _resource_names(resource: SaturatedResource) -> Sequence[str]:
    """Return the saturated members, or the first of many. Their group stands for them if none is typical."""
    if resource.replications or (len(resource.subjects) > MOST_MEMBERS and resource.is_intermittent):
        return [resource.group]
    return resource.subjects[:1] if len(resource.subjects) > MOST_MEMBERS else resource.subjects


def _call_subjects(scopes: Sequence[Scope]) -> dict[str, Subject]:
    """Return the subject of each call. The only call between two services is labelled with their names."""
    pairs = {scope.name: f"{scope.call.caller.client} → {scope.call.to.service}" for scope in scopes}
    counts = Counter(pairs.values())
    return {name: Subject(pair if counts[pair] == 1 else name, "call", name) for name, pair in pairs.items()}


def variant_names(some: Sequence[str], everyone: Sequence[str]) -> str:
    """Return `both`, `all`, or the names of some variants."""
    if len(some) < len(everyone):
        return listed(some)
    return "both" if len(everyone) == 2 else "all"
