"""Describe a system from traces or from metrics, and merge what its manifests configure."""

import math
from collections.abc import Container, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

import numpy as np

from sim.core.numbers import format_quantity
from sim.core.words import listed, truncate_names
from sim.importers.fitting.agreement import entry_latency_shares_within_spans
from sim.importers.fitting.assumptions import Assumption, with_timeouts_of_profiles
from sim.importers.fitting.cpu.cpu_range import add_core_contention
from sim.importers.fitting.cpu.replicas import group_processes
from sim.importers.fitting.from_metrics.arrivals import peak_rate_note, significant_variation
from sim.importers.fitting.from_metrics.connections import MAX_QUERIES, add_database_connections
from sim.importers.fitting.from_metrics.database_times import add_measured_databases
from sim.importers.fitting.from_metrics.graph import CallGraph
from sim.importers.fitting.from_metrics.proxy_caches import add_proxy_caches, note_omitted_caches
from sim.importers.fitting.from_metrics.sketch import MetricsScenarioBuilder
from sim.importers.fitting.from_traces.background import BackgroundMerger
from sim.importers.fitting.from_traces.background_conflicts import MergeConflicts
from sim.importers.fitting.from_traces.functions import describe_functions
from sim.importers.fitting.from_traces.gathering import build_recording
from sim.importers.fitting.from_traces.proxies import add_proxies
from sim.importers.fitting.from_traces.quorum_stores import keep_measured_quorum_stores, replace_with_quorum_stores
from sim.importers.fitting.from_traces.scenario import TraceScenarioBuilder
from sim.importers.fitting.from_traces.transactions import add_transactions, note_unused_lock_timeouts
from sim.importers.fitting.inputs.corrections import Correction, apply_corrections
from sim.importers.fitting.inputs.joining import join_sources
from sim.importers.fitting.inputs.reconciliation import complete_from_load_tests, warn_of_unused_counters
from sim.importers.fitting.limits.instances import split_slow_instances
from sim.importers.fitting.limits.waiting import find_limits
from sim.importers.fitting.merging import SettingsMerger
from sim.importers.fitting.spans import clocks
from sim.importers.fitting.spans.detached_roots import with_detached_roots_attached
from sim.importers.fitting.spans.periods import MIN_RATE_RATIO, Period, steady_periods
from sim.importers.fitting.spans.probes import only_probes_warning
from sim.importers.fitting.spans.recording import Recording
from sim.importers.fitting.spans.shared_sidecars import without_shared_sidecars
from sim.importers.fitting.spans.trace_supplements import (
    apply_route_mix_from_counters,
    disagreement_warnings,
    prefers_counter_to_traces,
    request_rate_from_counters,
)
from sim.importers.fitting.spans.traffic import TracedTraffic, estimate_traffic, format_rough_duration, rate_text
from sim.importers.fitting.spans.untagged_stores import with_store_calls
from sim.importers.fitting.writing.writer import ScenarioWriter, ServiceSummaryRow, WrittenScenario
from sim.importers.fitting.writing.yaml_text import count_with_noun
from sim.importers.known import Basis, Fact, RequestTimes, SystemFacts, SystemPart
from sim.importers.loadtests.stage import Stage
from sim.importers.monitoring.loads import are_all_probes
from sim.importers.plausibility import unit_doubts
from sim.importers.telemetry.spans import SpanTable


@dataclass(frozen=True)
class FitOptions:
    """The options that the user gave; see `fit_traces`."""

    name: str
    sampled: float | None = None
    per_s: float | None = None
    same: Mapping[str, str] = field(default_factory=dict)
    corrections: Sequence[Correction] = ()
    has_load_tests: bool = False
    stages: Sequence[Stage] = ()


@dataclass
class SystemDescription:
    """All inputs for writing a scenario."""

    name: str
    system: SystemFacts
    """The services and the traffic. Creating a description merges the settings of `known` into it."""
    known: SystemFacts
    """The facts from manifests, metrics and logs, merged."""
    assumptions: list[Assumption]
    files: dict[str, bytes] = field(default_factory=dict)
    periods: list[Period] = field(default_factory=list)
    """The periods of steady load in the traces."""
    is_sampled: bool = False
    """Whether the traces are a sample. Complete ones show the effect of the load request by request."""
    rows: dict[str, ServiceSummaryRow | None] = field(default_factory=dict)
    """The table row of each service, in display order. Only the built-in stores, which come after the services, have a
    row here; the others have None."""
    graph: CallGraph | None = None
    """The call graph, if it does not come from traces."""
    max_queries: int = MAX_QUERIES
    """The most queries in a request that the pessimistic corner allows for."""

    def __post_init__(self) -> None:
        settings = SettingsMerger(self.system, self.known).settings
        self.assumptions = with_timeouts_of_profiles(self.assumptions, self.system.parts)
        self.assumptions[:0] = add_database_connections(self.system, self.known, self.max_queries)
        self.writer = ScenarioWriter(self.name, self.system, settings)

    @property
    def describe_input(self) -> str:
        return listed([*self.system.read, *self.known.read])

    @property
    def warnings(self) -> list[str]:
        return [*self.system.warnings, *self.known.warnings, *self.writer.warnings]

    @property
    def notes(self) -> list[str]:
        return [*self.system.notes, *self.known.notes]

    def write(self, file: str, folder: Path | None = None) -> WrittenScenario:
        above = [
            f"Written by dsim fit from {self.describe_input}.",
            "Correct any value that you know; comments give the evidence.",
        ]
        return self.writer.write(above, file, folder)

    def calibration_stages(self, load_tests: Sequence[Stage]) -> list[Stage]:
        """Return the load levels (stages of load tests, or periods of the traces) to calibrate against.

        The periods of the traces count as stages beside load tests, which need a low load to be compared with. Without
        load tests they count if they have several loads, and are a sample that leaves the CPU demand open.
        """
        handlers = [handler for part in self.system.parts.values() for handler in part.handlers.values()]
        rates = [period.per_s for period in self.periods]
        is_open = self.is_sampled and any("cpu_share" in part.keys for part in self.system.parts.values())
        is_informative = (
            is_open and max(rates) >= MIN_RATE_RATIO * min(rates) and all(h.unseen_s is None for h in handlers)
        )
        if not rates or not (load_tests or is_informative):
            return list(load_tests)
        visible = entry_latency_shares_within_spans(handlers)[0]
        return [*load_tests, *(period.as_stage(visible) for period in self.periods if len(period.latencies_s))]

    def service_rows(self) -> tuple[ServiceSummaryRow, ...]:
        rows = self.rows or dict.fromkeys(self.system.parts)
        services = [self._service_row(name) for name, row in rows.items() if not row]
        return (*services, *filter(None, rows.values()))

    def _service_row(self, name: str) -> ServiceSummaryRow:
        row = self.writer.service_summary_row(self.system.parts[name])
        if not self.graph:
            return row
        links = [*self.graph.calls[name], *(link for link in self.graph.callbacks if link.caller == name)]
        guessed = tuple(link.callee for link in links if link.basis < Basis.CONFIGURED)
        if name not in self.graph.queue_of:
            return replace(row, guessed_calls=guessed)
        is_guess = self.graph.consumers[name].program.basis < Basis.CONFIGURED
        return replace(
            row, guessed_calls=guessed, consumes=self.graph.queue_of[name].broker, is_guessed_consumer=is_guess
        )


def describe_metrics(
    sources: Sequence[SystemFacts], options: FitOptions, max_queries: int = MAX_QUERIES
) -> SystemDescription:
    """Describe a system of which no traces exist."""
    if options.stages and not any(source.parts for source in sources):
        sources = [SystemFacts(parts={"": SystemPart("", options.stages[0].source, is_entry=True)}), *sources]
    known = join_sources(sources, (), options.same)
    if options.stages and (tested := _tested_service(known)):
        complete_from_load_tests(known, tested, options.stages, options.per_s)
    _warn_of_probes(known)
    add_measured_databases(known)
    warn_of_unused_counters(known)
    entries = apply_corrections(known, options.corrections)
    is_measured = (
        options.has_load_tests
        or any(part.routes for part in known.parts.values())
        or any(link.load for link in known.links)
    )
    keep_measured_quorum_stores(known, is_measured)
    sketch = MetricsScenarioBuilder(options.name, known, options.per_s, entries)
    if is_measured:
        note_omitted_caches(known)
    else:
        add_proxy_caches(sketch.described, known)
    note_unused_lock_timeouts(known)
    for name, service in sketch.described.parts.items() if options.has_load_tests else ():
        if (limit := known.parts[name].cpu_limit) and name not in sketch.workloads and "cpu_scale" in service.unknowns:
            add_core_contention(service, name, limit.value)
    if sketch.flows.has_rates and sketch.flows.basis:
        per_s = sum(sketch.flows.users.values()) / sketch.flows.scale
        _add_recorded_load(sketch.described, per_s, per_s * sketch.arrivals.peak)
    rows = {
        name: ServiceSummaryRow(name, 1, sketch.request_rate_per_s(name), "", ()) if name in sketch.stores else None
        for name in sketch.parts
    }
    return SystemDescription(
        options.name,
        sketch.described,
        known,
        sketch.assumptions,
        sketch.arrivals.files,
        rows=rows,
        graph=sketch.graph,
        max_queries=max_queries,
    )


def _warn_of_probes(known: SystemFacts) -> None:
    """Warn of the services whose logs or metrics have nothing but probes."""
    if idle := [part for part in known.parts.values() if are_all_probes(part.routes)]:
        names = listed(truncate_names([part.name for part in idle], 3))
        known.warnings.append(only_probes_warning(f"of {names}", {route for part in idle for route in part.routes}))


def _tested_service(known: SystemFacts) -> SystemPart | None:
    """Return the service that a load test's requests reach first, behind any proxy; None unless there is exactly
    one."""
    services = {name: part for name, part in known.parts.items() if part.role == "service" and not part.consumer}
    called = {link.callee for link in known.links if link.caller in services}
    first = [name for name in services if name not in called]
    first = [name for name in first if services[name].is_entry] or first
    return services[first[0]] if len(first) == 1 else None


def describe_traces(
    spans: SpanTable, sources: Sequence[SystemFacts], options: FitOptions, named: Container[str]
) -> SystemDescription:
    """Describe a system from its traces. `named` are the services that the other inputs (manifests, metrics, logs)
    mention."""
    spans = without_shared_sidecars(spans)
    written = {label.service for label in spans.labels}
    recording = build_recording(
        with_store_calls(with_detached_roots_attached(spans), sources),
        {one: other for one, other in options.same.items() if one in written or one not in named},
    )
    is_tail = any(label.is_tail_sampled for label in spans.labels)
    traffic = estimate_traffic(recording, options.sampled, options.per_s, is_tail)
    entries = [recording.endpoints[entry.endpoint].service for entry in traffic.entries]
    services = dict.fromkeys([*entries, *recording.service_names_and_indices()[0]])
    known = join_sources(sources, services, options.same, recording.stores)
    visits, succeeded = recording.visits, recording.entries[~recording.visits.failed[recording.entries]]
    known.requests = RequestTimes(visits.start_s[succeeded], visits.duration_s[succeeded], visits.endpoint[succeeded])
    counted = request_rate_from_counters(known, recording, traffic)
    rate: tuple[float | None, str] = options.per_s, "--rate"
    if counted and options.per_s is None and prefers_counter_to_traces(counted[0], traffic):
        rate = counted[0], counted[1].why
        traffic = estimate_traffic(recording, None, rate[0], is_tail, rate[1])
    replicas, process = group_processes(recording, known, traffic.is_sampled)
    split_slow_instances(recording)
    traffic = estimate_traffic(recording, None if rate[0] else options.sampled, rate[0], is_tail, rate[1])
    traffic = apply_route_mix_from_counters(known, recording, traffic) if traffic.is_sampled else traffic
    periods = steady_periods(recording, traffic)
    recording.notes += clocks.clock_skew_notes(recording)
    event_loops = {name for name, service in replicas.items() if service.server.is_event_loop}
    waiting = find_limits(recording, traffic.length_s, traffic.is_sampled, {*event_loops, *recording.functions})
    if recording.split_from:
        BackgroundMerger(MergeConflicts(recording, traffic, waiting, known, replicas, process)).merge()
    draft = TraceScenarioBuilder(recording, traffic, waiting, known, replicas, process)
    system, per_s = draft.described, sum(entry.per_s for entry in traffic.entries)
    requests = f"{count_with_noun(len(spans), 'span')} of {count_with_noun(len(recording.entries), 'request')}"
    system.read.append(f"{requests} in {format_rough_duration(traffic.length_s)}")
    background = {str(recording.endpoints[number]) for number in recording.merged_from}
    system.warnings += [*_recording_warnings(recording, traffic), *disagreement_warnings(known, system, background)]
    system.warnings += draft.handlers.warnings()
    system.notes += [*_traffic_notes(traffic, bool(counted)), *dict.fromkeys(recording.notes)]
    if options.corrections:
        places = listed(truncate_names(list(dict.fromkeys(correction.where for correction in options.corrections)), 3))
        system.warnings.append(
            f"The traces show the entry points and calls, so the corrections had no effect: {places}."
        )
    if rare := sorted({endpoint.service for endpoint in recording.endpoints} - draft.endpoints.keys()):
        system.notes.append(
            f"Left out: {count_with_noun(len(rare), 'service')} with too few complete calls to model "
            f"({listed(truncate_names(rare, 3))}). Time spent there counts as the callers' self time."
        )
    if draft.cpu.unseen_s:
        system.notes.append("Simulated latencies exclude the CPU time and queueing that precede the spans.")
    peak = max(period.per_s for period in periods)
    if counted and (rate_series := significant_variation(counted[1].rate_series)) and counted[1].per_s:
        peak = max(peak, float(rate_series[1].max()) * counted[0] / counted[1].per_s)
        system.notes.append(peak_rate_note(peak / per_s))
    _add_recorded_load(system, per_s, peak)
    describe_functions(draft)
    rates = [period.per_s for period in periods]
    is_calibrated = options.has_load_tests or (traffic.is_sampled and max(rates) >= MIN_RATE_RATIO * min(rates))
    add_transactions(draft, known, is_calibrated)
    store_rows = replace_with_quorum_stores(draft, known, is_calibrated)
    add_proxies(system, known)
    note_omitted_caches(known)
    rows = dict.fromkeys(system.parts) | store_rows
    return SystemDescription(
        options.name, system, known, draft.assumptions, periods=periods, is_sampled=traffic.is_sampled, rows=rows
    )


def _add_recorded_load(system: SystemFacts, per_s: float, peak_per_s: float) -> None:
    rates = {"rate": rate_text(per_s)}
    if math.isfinite(peak_per_s) and peak_per_s > 1.2 * per_s:
        rates["peak"] = rate_text(peak_per_s)
    system.sections[("recorded",)] = Fact(
        rates, "the recorded load; results say how far they extrapolate from it", Basis.OBSERVED
    )


def _recording_warnings(recording: Recording, traffic: TracedTraffic) -> list[str]:
    typical_s = float(np.median(recording.visits.duration_s[recording.entries]))
    found = [*recording.warnings, *unit_doubts("typical latency", typical_s, "the traces")]
    if traffic.tail:
        found.append(
            f"These traces look tail-sampled: {traffic.tail}. Slow requests are then overrepresented, so the scenario "
            "is too slow. Record before the sampler."
        )
    if len(recording.entries) < 200:
        found.append(
            "Few requests were recorded, so latencies and shares are imprecise, and limits cannot be detected."
        )
    return found


def _traffic_notes(traffic: TracedTraffic, is_counted: bool) -> list[str]:
    found = []
    if traffic.how:
        kept = format_quantity(min(1.0 / traffic.scale, 1.0), "share", 2)
        found.append(f"{kept} of all traces were kept, {traffic.how}. Rates are those of all requests.")
    elif not is_counted:
        found.append("The traces are assumed to be complete. If they were sampled, add --sampled 10%, or --rate 400/s.")
    return [*found, *([f"During the recording {traffic.swing}."] if traffic.swing else [])]
