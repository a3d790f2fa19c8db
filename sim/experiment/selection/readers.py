"""Read the measures of one subject in one variant, for any set of periods in each run."""

import math
from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import NamedTuple

import numpy as np

from sim.core.errors import DsimError
from sim.core.numbers import Kind
from sim.core.statistics import Averages, Estimate, Samples, Shares
from sim.engine.measures import CLAIMED, MEASURES, Measure, MeasureInput
from sim.engine.measures.discovery import DiscoveryMeasure, has_control_plane_events
from sim.engine.measures.estimator import rough_estimate_of, samples_of, value_of
from sim.engine.measures.families import ShareWithin
from sim.engine.measures.flow_input import FlowInput, SpansInput
from sim.engine.measures.incidents import BacklogMeasure, ImpactInput, IncidentMeasure
from sim.engine.measures.latency import LatencyQuantile
from sim.engine.measures.measure import Better, FlowKind
from sim.engine.measures.names import exists_by_period, find_measure, measures_by_period, measures_of_whole_runs
from sim.engine.observed.clients import client_time
from sim.engine.observed.impacts import Impact, backlog_impacts, flow_impacts
from sim.engine.observed.incidents import Incident, incidents_of
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import CALLS, Run, Scope
from sim.engine.observed.subjects import Call, Component, Flow, Queue, Service, Subject, TrafficClass
from sim.experiment.metrics.estimates import stop_caveat, with_caveats
from sim.experiment.metrics.replications import Replications
from sim.experiment.selection.flows import FlowInRun, Users, period_edges_s, regular_edges_s
from sim.experiment.selection.periods import SLACK_S
from sim.experiment.selection.windowed import Measures, Windowed

Masks = Mapping[int, np.ndarray]
"""The chosen periods of some of a reader's runs, by the run's position."""
DEFAULT_OF_FLOWS = ("throughput", "mean", "errors", "p50", "p99")
DEFAULT_OF_CLIENTS = ("disconnected", "throughput", "mean")
DEFAULT_OF_COMPONENTS = ("throughput", "errors", "mean", "backlog", "utilization", "waiting", "held")


class Reading(NamedTuple):
    measure: Measure
    samples: Samples
    estimate: Estimate


class PlainMeasure(Measure):
    """Describes a measure of components, which `Windowed` computes."""

    def __init__(self, name: str, label: str, unit: Kind, better: Better) -> None:
        self.name, self.label, self.unit, self.better = name, label, unit, better


LONG_RUN_AVAILABILITY, DOWNTIME, MISSED_PERIODS = "long_run_availability", "downtime", "missed_periods"
LONG_RUN_MEASURES: dict[str, Measure] = {
    LONG_RUN_AVAILABILITY: PlainMeasure(LONG_RUN_AVAILABILITY, "long-run availability", "share", "more"),
    DOWNTIME: PlainMeasure(DOWNTIME, "downtime", "time", "less"),
    MISSED_PERIODS: PlainMeasure(MISSED_PERIODS, "periods that miss the objective", "share", "less"),
}
"""The measures of an error budget. `sim.experiment.selection.budgets` reads them for any flow."""


def percentile(name: str) -> LatencyQuantile | None:
    """Return the measure for a name such as `p99` or `p90_ok`, or None if that is no percentile of a response."""
    measure = find_measure(name)
    return measure if isinstance(measure, LatencyQuantile) and not measure._of_consumers else None


class SubjectReader(ABC):
    def __init__(self, results: Replications, variant: str, subject: Subject, region: str = "") -> None:
        self.results, self.variant, self.subject, self.region = results, variant, subject, region
        self.runs = results.of(variant)
        self.edges_s: list[np.ndarray] = []
        """The edges of each run's periods."""
        self.measures: dict[str, Measure] = {}
        """The measures that it has for any periods, by name."""
        self.whole_run_measures: dict[str, Measure] = {}
        self.default_measures: Sequence[str] = ()

    @property
    def name(self) -> str:
        return f"{self.subject} in {self.region}" if self.region else str(self.subject)

    @property
    def regular_edges_s(self) -> np.ndarray:
        """The edges of the longest run that do not depend on its faults."""
        return max(self.edges_s, key=len)

    def has(self, name: str) -> bool:
        """Return whether it has a measure, at least for the whole run."""
        return name in self.measures or name in self.whole_run_measures

    def has_by_period(self, name: str) -> bool:
        """Return whether it has a measure for any periods."""
        return name in self.measures

    @abstractmethod
    def read(self, names: Sequence[str], masks: Masks) -> list[Reading]:
        """Return some of its measures. Raises: DsimError if one does not exist for these periods."""

    def impacts(self, masks: Masks) -> list[list[Impact]]:
        """Return, for each of these runs, the impact of the incidents that are active in its chosen periods."""
        return [
            [one for one in self._impacts[position] if _is_active(one.incident, self.edges_s[position], mask)]
            for position, mask in masks.items()
        ]

    @cached_property
    def _impacts(self) -> list[list[Impact]]:
        outline = self.results.models[self.variant]
        return [self._impacts_in(position, incidents_of(run, outline)) for position, run in enumerate(self.runs)]

    @abstractmethod
    def _impacts_in(self, position: int, incidents: Sequence[Incident]) -> list[Impact]:
        """Return the impact of each incident of one run."""

    def _impact_input(self, masks: Masks) -> ImpactInput:
        return ImpactInput([self.runs[position] for position in masks], (), impacts=self.impacts(masks))

    def measure(self, name: str) -> Measure:
        """Return a measure that it has."""
        return self.measures.get(name) or self.whole_run_measures.get(name) or MEASURES[name]

    def _reading(self, measure: Measure, samples: Samples, masks: Masks) -> Reading:
        stopped = stop_caveat([self.runs[position] for position in masks])
        return Reading(
            measure, samples, with_caveats(rough_estimate_of(measure, samples), self.results.caveat, stopped)
        )

    def _claimed_input(self, measure: Measure, masks: Masks) -> MeasureInput:
        """Return the whole runs, as a claim about this subject reads them."""
        is_of_system = isinstance(self.subject, TrafficClass) and measure.shared
        seen = self.results._measured(self.variant, *([] if is_of_system else [str(self.subject)])).seen
        return replace(seen, runs=[self.runs[position] for position in masks])

    def _whole_run_only(self, name: str) -> DsimError:
        others = ", ".join(self.default_measures)
        return DsimError(f"measure: {self.subject} has {name} only for a whole run; for a part, choose e.g. {others}")


def _is_active(incident: Incident, edges_s: np.ndarray, mask: np.ndarray) -> bool:
    first = max(int(edges_s.searchsorted(incident.from_s + SLACK_S)) - 1, 0)
    return bool(mask[first : max(int(edges_s.searchsorted(incident.to_s - SLACK_S)), first + 1)].any())


class FlowReader(SubjectReader):
    """Reads a traffic class or a flow, for the users of at most one region."""

    def __init__(self, results: Replications, variant: str, subject: TrafficClass | Flow, users: Users) -> None:
        super().__init__(results, variant, subject, "".join(users.regions))
        self._flows = [FlowInRun(run, subject, users) for run in self.runs]
        self.users, self.is_split = users, self._flows[0].is_split
        self.edges_s, self.default_measures = list(map(period_edges_s, self.runs)), DEFAULT_OF_FLOWS
        self._kind = _flow_kind(subject, self.is_split)
        self.measures = measures_by_period(self._kind)
        if not _may_have_incidents(self.runs, results.models[variant]):
            self.measures = {name: one for name, one in self.measures.items() if not isinstance(one, IncidentMeasure)}
        if not has_control_plane_events(self.runs, results.models[variant]):
            self.measures = {name: one for name, one in self.measures.items() if not isinstance(one, DiscoveryMeasure)}
        if self._kind == "class" and client_time(self.runs[0], str(subject)).total_s:
            self.default_measures = DEFAULT_OF_CLIENTS
        else:
            self.measures.pop("disconnected", None)
            self.measures.pop("incident_disconnected", None)
        if isinstance(subject, TrafficClass):
            self.whole_run_measures = measures_of_whole_runs()
        elif not subject.is_job:
            self.whole_run_measures = {"backlog": CLAIMED["backlog"]}

    @property
    def has_items(self) -> bool:
        return any(flow.series for flow in self._flows)

    @property
    def regular_edges_s(self) -> np.ndarray:
        return regular_edges_s(max(self.runs, key=lambda run: run.end_s))

    def has(self, name: str) -> bool:
        return super().has(name) or self.has_by_period(name)

    def has_by_period(self, name: str) -> bool:
        return name in self.measures or bool((found := find_measure(name)) and exists_by_period(found, self._kind))

    def read(self, names: Sequence[str], masks: Masks) -> list[Reading]:
        readings = []
        for measure, seen in self._inputs(names, masks):
            try:
                readings.append(self._reading(measure, samples_of(measure, seen), masks))
            except DsimError as error:
                raise DsimError(f"{measure.claim or measure.name} of {self.name}: {error}") from error
        return readings

    def values(self, names: Sequence[str], masks: Masks) -> list[float]:
        """Return the values of `read` without their intervals, which take most of its time."""
        return [value_of(measure, seen) for measure, seen in self._inputs(names, masks)]

    def _inputs(self, names: Sequence[str], masks: Masks) -> list[tuple[Measure, MeasureInput]]:
        measures = {name: self.measure(name) for name in names}
        inputs: dict[str, MeasureInput] = {}
        for name, measure in measures.items():
            if isinstance(measure, IncidentMeasure) and not measure.shared:
                inputs[name] = self._impact_input(masks)
            elif measure._reads_spans:
                inputs[name] = self._spans_input(masks)
        of_periods = [name for name in measures if name not in inputs]
        inputs |= zip(of_periods, self._period_inputs(of_periods, masks), strict=True)
        return [(measures[name], inputs[name]) for name in names]

    def _spans_input(self, masks: Masks) -> SpansInput:
        spans = {}
        for position, mask in masks.items():
            edges_s = self.edges_s[position]
            if not mask.all():  # an empty span stands for a run in which nothing was selected
                chosen = list(zip(edges_s[:-1][mask], edges_s[1:][mask], strict=True))
                spans[self.runs[position].replication] = chosen or [(0.0, 0.0)]
        runs = [self.runs[position] for position in masks]
        return SpansInput(runs, [str(self.subject)], outline=self.results.models[self.variant], spans=spans)

    def _impacts_in(self, position: int, incidents: Sequence[Incident]) -> list[Impact]:
        outcomes = self._flows[position].outcomes() if incidents else None
        return flow_impacts(outcomes, incidents) if outcomes else []

    def _period_inputs(self, names: Sequence[str], masks: Masks) -> list[MeasureInput]:
        if not (measures := list(map(self.measure, names))):
            return []
        is_whole = all(self._flows[position].is_whole(mask) for position, mask in masks.items())
        if is_whole and self._kind == "class":
            return [self._claimed_input(measure, masks) for measure in measures]
        for name, measure in zip(names, measures, strict=True):
            if not (is_whole or self.has_by_period(name)):
                raise self._whole_run_only(name)
            if not is_whole and isinstance(measure, LatencyQuantile | ShareWithin):
                check_histograms(self.runs)
        with_all_work = any(measure.of_all_work for measure in measures)
        parts = [self._flows[at].part(mask, with_all_work=with_all_work) for at, mask in masks.items()]
        return [FlowInput.of(parts, self.results.models[self.variant].outages)] * len(measures)


class SystemReader(SubjectReader):
    """Reads the measures of the whole system in a scenario without traffic, whose classes would otherwise have them."""

    def __init__(self, results: Replications, variant: str) -> None:
        super().__init__(results, variant, TrafficClass(results._row_names(variant)[0]))
        self.edges_s = [period_edges_s(run) for run in self.runs]
        self.whole_run_measures = {name: one for name, one in measures_of_whole_runs().items() if one.shared}

    def read(self, names: Sequence[str], masks: Masks) -> list[Reading]:
        if names and not all(mask.all() for mask in masks.values()):
            raise DsimError(f"measure: without traffic, {names[0]} exists only for a whole run; leave out the period")
        measures = map(self.measure, names)
        return [self._reading(one, samples_of(one, self._claimed_input(one, masks)), masks) for one in measures]

    def _impacts_in(self, position: int, incidents: Sequence[Incident]) -> list[Impact]:
        return []


def _may_have_incidents(runs: Sequence[Run], outline: Outline) -> bool:
    return any(run.faults for run in runs) or outline.has_spikes


def _flow_kind(subject: TrafficClass | Flow, is_split: bool) -> FlowKind:
    if isinstance(subject, TrafficClass):
        return "class in a region" if is_split else "class"
    if subject.is_job:
        return "some users' jobs" if is_split else "job"
    return "endpoint"


def check_histograms(runs: Sequence[Run]) -> None:
    """Raises: DsimError if the periods of a run lack some latencies."""
    if any(run._flow_periods and not run._flow_periods.has_all_latencies for run in runs):
        raise DsimError("these runs had too many flows and periods to keep all their percentiles; raise run.window")


class ComponentReader(SubjectReader):
    """Reads a call, service, instance, queue or resource from the time windows after the warm-up."""

    def __init__(self, results: Replications, variant: str, subject: Component, by_run: Sequence[Measures]) -> None:
        super().__init__(results, variant, subject)
        self._by_run = by_run
        self._first = [int(run.windows.start_s.searchsorted(run.warmup_s - SLACK_S)) for run in self.runs]
        for run, first in zip(self.runs, self._first, strict=True):
            self.edges_s.append(np.append(run.windows.start_s[first:], run.end_s))
        for name, one in (entry for measures in by_run for entry in measures.items()):
            self.measures.setdefault(name, PlainMeasure(name, one.label, one.unit, one.better))
        self.default_measures = [name for name in self.measures if name in DEFAULT_OF_COMPONENTS]
        if isinstance(subject, Service) and ("delivery", subject.name) in self.runs[0].scope_of:
            self.whole_run_measures = {name: one for name, one in CLAIMED.items() if one._of_consumers}
        if isinstance(subject, Queue) and _may_have_incidents(self.runs, results.models[variant]):
            self.measures |= {name: one for name, one in CLAIMED.items() if isinstance(one, BacklogMeasure)}

    def _impacts_in(self, position: int, incidents: Sequence[Incident]) -> list[Impact]:
        return backlog_impacts(self.runs[position], str(self.subject), incidents)

    def _scope(self, run: Run) -> Scope | None:
        kinds = CALLS if isinstance(self.subject, Call) else [self.subject.keyword]
        return next(filter(None, (run.scope_of.get((kind, str(self.subject))) for kind in kinds)), None)

    def has(self, name: str) -> bool:
        found = percentile(name)
        return super().has(name) or bool(found and not found.of_all_work and all(map(self._scope, self.runs)))

    def read(self, names: Sequence[str], masks: Masks) -> list[Reading]:
        return [self._read_one(name, masks) for name in names]

    def _read_one(self, name: str, masks: Masks) -> Reading:
        if isinstance(of_incidents := self.measures.get(name), BacklogMeasure):
            return self._reading(of_incidents, of_incidents.samples(self._impact_input(masks)), masks)
        if name in self.measures:
            return self._reading(self.measures[name], self._samples(name, masks), masks)
        if not all(mask.all() for mask in masks.values()):
            raise self._whole_run_only(name)
        if (quantile := percentile(name)) and (scope := self._scope(self.runs[0])):
            seen = MeasureInput([self.runs[position] for position in masks], [scope.name], scope.kind)
            return self._reading(quantile, quantile.samples(seen), masks)
        measure = self.whole_run_measures[name]
        return self._reading(measure, samples_of(measure, self._claimed_input(measure, masks)), masks)

    def _samples(self, name: str, masks: Masks) -> Samples:
        example = next(measures[name] for measures in self._by_run if name in measures)
        parts = []
        for position, mask in masks.items():
            own = self._by_run[position].get(name)
            windows = self._first[position] + np.flatnonzero(mask if own else [])
            parts.append(example._replace(amount=(own or example).amount[windows], base=(own or example).base[windows]))
        if example.how == "share":
            weight = max(run.highest_weight for run in self.runs)
            hits, trials = [round(one.amount.sum()) for one in parts], [round(one.base.sum()) for one in parts]
            return Shares(hits, trials, weight=weight, counts_successes=example.better == "more")
        bases = [float(one.base.sum()) for one in parts] if example.how == "ratio" else []
        return Averages(list(map(_merged, parts)), bases)


def _merged(windows: Windowed) -> float:
    if not windows.base.any():
        return math.nan
    if windows.how == "max":
        return float(windows.amount.max())
    return float(windows.amount.sum() / (windows.base.sum() if windows.how == "ratio" else 1.0))
