"""The flows of some variants, their parts by endpoint and by region, and which of them are harmed."""

__lazy_modules__ = ["sim.experiment.metrics.groups"]

import math
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Literal

from sim.answer.tables.figures import Figures, Subject
from sim.engine.observed.clients import CONNECTED, client_counts
from sim.engine.observed.flow_backlogs import notable_backlogs
from sim.engine.observed.subjects import Flow, TrafficClass
from sim.experiment.metrics.groups import outlier_endpoints
from sim.experiment.selection.flows import FlowInRun, Users, flows_of
from sim.experiment.selection.series import Phase
from sim.experiment.verdicts.concerns import NOTABLE_SHARE

FlowKind = Literal["requests", "connections", "scheduled", "jobs"]
"""`connections` are long-lived clients, whose requests are attempts to connect. `scheduled` jobs start alone."""
FAILED, UNFINISHED = "failed", "unfinished"
HARMS_OF_ITEMS = ("errors", "late_share", "stale")
HARMS_OF_CLIENTS = ("disconnected", "failed_connects")
"""The shares that are harm, by their names in `select`."""
SLOWER, LEAST_DELAY_S = 2.0, 0.005
"""A latency stands out if it is this multiple of another, and this much more."""
MORE_HARM, MORE_POINTS = 2.0, 0.2
"""A part stands out if its share of harm is this multiple of that of another part, or this much more."""
FEWEST_ITEMS = 30
"""The items that a period or a part needs to be compared with another."""


@dataclass(frozen=True)
class NamedFlow:
    """A traffic class, its requests to one endpoint or from one region, or a kind of job."""

    subject: Subject
    key: TrafficClass | Flow
    kind: FlowKind

    @property
    def label(self) -> str:
        return self.subject.label

    @property
    def source(self) -> str:
        """The traffic class, or for jobs their queue."""
        return self.key.name.origin if isinstance(self.key, Flow) else self.key.name

    @property
    def is_class(self) -> bool:
        return isinstance(self.key, TrafficClass) and not self.subject.region

    @property
    def harms(self) -> Sequence[str]:
        return HARMS_OF_CLIENTS if self.kind == "connections" else HARMS_OF_ITEMS

    @property
    def failure_measure(self) -> str:
        """The share that the failures of its breakdown add up to."""
        return "failed_connects" if self.kind == "connections" else "errors"

    def overlaps(self, other: NamedFlow) -> bool:
        """Return whether both are the same flow, or one is a part of the other."""
        return self == other or (self.source == other.source and (self.is_class or other.is_class))


class Flows:
    """The flows that any of some variants has."""

    def __init__(self, figures: Figures, variants: Sequence[str]) -> None:
        self._figures, self._results, self._variants = figures, figures.results, variants

    @cached_property
    def classes(self) -> list[NamedFlow]:
        return list({one.label: one for variant in self._variants for one in self._classes_of(variant)}.values())

    def _classes_of(self, variant: str) -> Iterator[NamedFlow]:
        first_run = self._results.of(variant)[0]
        for source in self._results.models[variant].sources:
            kind: FlowKind = "scheduled" if source.is_scheduled else "requests"
            if client_counts(first_run, CONNECTED, [source.name]):
                kind = "connections"
            yield NamedFlow(Subject(source.name, "source", source.name), TrafficClass(source.name), kind)

    @cached_property
    def _keys(self) -> list[Flow]:
        return list(dict.fromkeys(key for variant in self._variants for key in flows_of(self._results.of(variant)[0])))

    @cached_property
    def jobs(self) -> list[NamedFlow]:
        return [NamedFlow(Subject(str(key), "flow", str(key)), key, "jobs") for key in self._keys if key.is_job]

    def endpoints(self, traffic: NamedFlow) -> list[NamedFlow]:
        """Return the requests of a traffic class to each endpoint; none if no variant gives it several."""
        if traffic.source not in self._classes_with_endpoints:
            return []
        keys = (key for key in self._keys if not key.is_job and key.name.origin == traffic.source)
        return [NamedFlow(Subject(str(key), "flow", str(key)), key, traffic.kind) for key in keys]

    @cached_property
    def _classes_with_endpoints(self) -> set[str]:
        first_runs = (self._results.of(variant)[0] for variant in self._variants)
        counts = (Counter(key.name.origin for key in flows_of(run) if not key.is_job) for run in first_runs)
        return {source for own in counts for source, count in own.items() if count > 1}

    def regions(self, traffic: NamedFlow) -> list[NamedFlow]:
        """Return the users of a traffic class in each region; none if they are all in one.

        The time without a connection is not measured by region, so long-lived clients have none either.
        """
        if traffic.kind == "connections":
            return []
        first_runs = (self._results.of(variant)[0] for variant in self._variants)
        regions = dict.fromkeys(name for run in first_runs for name in FlowInRun(run, traffic.key, Users()).regions)
        subjects = [Subject(f"{traffic.source} from {region}", "source", traffic.source, region) for region in regions]
        return [NamedFlow(subject, traffic.key, traffic.kind) for subject in subjects] if len(subjects) > 1 else []

    # Harm

    def is_harmed(self, variant: str, flow: NamedFlow) -> bool:
        """Return whether a notable share of a flow fails, is late or stale, or whether its jobs wait long."""
        if flow.kind == "jobs" and self.has_backlog(variant, flow):
            return True
        return self.harm(variant, flow) > self._notable_share(variant, flow)

    def label(self, flow: NamedFlow, measure: str) -> str:
        """Return the name of a measure. `errors` says if it counts items that still wait at the end."""
        if measure != "errors" or not self._occurs(flow, UNFINISHED):
            return measure
        return f"errors ({FAILED} or {UNFINISHED})" if self._occurs(flow, FAILED) else f"errors ({UNFINISHED})"

    def _occurs(self, flow: NamedFlow, count: str) -> bool:
        return any(self._figures.value(variant, flow.subject, count) > 0.0 for variant in self._variants)

    def harm(self, variant: str, flow: NamedFlow, phase: Phase | None = None) -> float:
        """Return the largest of a flow's shares of harm."""
        shares = (self._figures.value(variant, flow.subject, measure, phase) for measure in flow.harms)
        return max((share for share in shares if not math.isnan(share)), default=0.0)

    def _notable_share(self, variant: str, flow: NamedFlow) -> float:
        """Return the share above which failures are harm. An error budget can be smaller than the usual one."""
        source = self._results.models[variant].sources_by_name.get(flow.source)
        objective = source.slo_availability if source and flow.kind != "jobs" else None
        return min(NOTABLE_SHARE, 1.0 - (objective or 0.0))

    def has_backlog(self, variant: str, flow: NamedFlow) -> bool:
        return flow.label in self._backlogs[variant]

    @cached_property
    def _backlogs(self) -> dict[str, set[str]]:
        results = self._results
        return {
            name: set(map(str, notable_backlogs(results.of(name), results.models[name]))) for name in self._variants
        }

    # Parts that their traffic class would hide

    def distinct_parts(self, traffic: NamedFlow, phases: Sequence[Phase]) -> list[NamedFlow]:
        """Return the regions and the endpoints of a traffic class that its own figures do not describe."""
        regions, endpoints = self.regions(traffic), self.endpoints(traffic)
        cases = [(variant, phase) for variant in self._variants for phase in phases]
        if not any(self._differ_in_harm(regions, *case) or self._differ_in_latency(regions, *case) for case in cases):
            regions = []
        uneven = [case for case in cases if self._differ_in_harm(endpoints, *case)]
        harmed = [
            one for one in endpoints if any(self.harm(name, one, phase) > NOTABLE_SHARE for name, phase in uneven)
        ]
        return [*regions, *(one for one in endpoints if one in harmed or one.label in self._outliers)]

    def has_own_harm(self, flow: NamedFlow) -> bool:
        """Return whether a flow's harm says more than that of its class. A region may differ only in its latency."""
        if not flow.subject.region:
            return True
        regions, whole = self.regions(flow), self._figures.whole
        return any(self._differ_in_harm(regions, variant, whole) for variant in self._variants)

    @cached_property
    def _outliers(self) -> set[str]:
        return {name for variant in self._variants for name in outlier_endpoints(self._results, variant)}

    def _comparable(self, parts: Sequence[NamedFlow], variant: str, phase: Phase) -> list[NamedFlow]:
        return [part for part in parts if self._figures.count(variant, part.subject, phase) >= FEWEST_ITEMS]

    def _differ_in_harm(self, parts: Sequence[NamedFlow], variant: str, phase: Phase) -> bool:
        shares = [self.harm(variant, part, phase) for part in self._comparable(parts, variant, phase)]
        return bool(shares) and max(shares) > min(MORE_HARM * min(shares) + NOTABLE_SHARE, min(shares) + MORE_POINTS)

    def _differ_in_latency(self, parts: Sequence[NamedFlow], variant: str, phase: Phase) -> bool:
        comparable = self._comparable(parts, variant, phase)
        return is_much_slower([self._figures.value(variant, part.subject, "mean", phase) for part in comparable])


def is_much_slower(times_s: Sequence[float]) -> bool:
    """Return whether the longest of some times stands out from the shortest. Those that are nan do not count."""
    known_s = [time_s for time_s in times_s if not math.isnan(time_s)]
    return bool(known_s) and max(known_s) > max(SLOWER * min(known_s), min(known_s) + LEAST_DELAY_S)
