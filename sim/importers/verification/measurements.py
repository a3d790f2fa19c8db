"""Read load tests, traces, logs and metrics as loads with their measured figures."""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

import numpy as np

from sim.core.errors import DsimError
from sim.importers.fitting.agreement import entry_latency_shares_within_spans
from sim.importers.fitting.cpu.cpu_metrics import measured_cpu
from sim.importers.fitting.description import FitOptions, describe_traces
from sim.importers.fitting.inputs.joining import join_sources
from sim.importers.fitting.inputs.sources import read_sources
from sim.importers.known import SystemFacts, SystemPart
from sim.importers.loadtests.stage import QUANTILES, Stage
from sim.importers.monitoring.loads import combine_loads
from sim.importers.telemetry.reading import read_spans
from sim.model import Model


@dataclass
class Measurements:
    stages: list[Stage]
    notes: list[str]
    per_s: float = 0.0
    """The mean rate of the recording; 0 if there are only load tests."""
    cpu_s: dict[str, float] = field(default_factory=dict)
    """Each service's CPU time per user request during the recording."""


def read_measurements(
    locations: Sequence[str | Path], model: Model, sampled: float | None, log_format: str | None = None
) -> Measurements:
    """Return what the files measured, under the names that the model uses. Raises: DsimError."""
    sources = read_sources(locations, log_format=log_format)
    entries = [target.service for source in model.sources for target in source.targets]
    services = list(dict.fromkeys([*entries, *(service.name for service in model.services)]))
    known = join_sources(sources.known, services, {})
    found = Measurements(list(sources.stages), [*sources.notes, *known.warnings, *known.notes])
    found.notes += [note for stage in sources.stages for note in stage.notes]
    if sources.traces:
        traced = describe_traces(read_spans(sources.traces), sources.known, FitOptions("later", sampled), ())
        handlers = [handler for part in traced.system.parts.values() for handler in part.handlers.values()]
        visible = entry_latency_shares_within_spans(handlers)[0]
        recorded = [period.as_stage(visible) for period in traced.periods if len(period.latencies_s)]
        known = traced.known
        found.notes += traced.system.warnings + traced.system.notes
    else:
        recorded = _counted_stage(known, entries, model)
    endpoints = {f"{service.name}.{endpoint.name}" for service in model.services for endpoint in service.endpoints}
    found.stages += [stage if endpoints >= set(stage.endpoints) else replace(stage, endpoints=()) for stage in recorded]
    if recorded:
        weights = [stage.duration_s or 1.0 for stage in recorded]
        found.per_s = float(np.average([stage.rate_per_s or 0.0 for stage in recorded], weights=weights))
        for name in services:
            if cpu := measured_cpu(
                known, replace(known.parts.get(name, SystemPart(name, "")), cpu_s=None), found.per_s
            ):
                found.cpu_s[name] = cpu.cpu_s
    elif known.busy_cores:
        found.notes.append("The CPU counters were not compared: no log, trace or request counter gives their load.")
    if not found.cpu_s and not sources.stages and not any(stage.mean_s for stage in recorded):
        raise DsimError(
            "the files have nothing to compare with; must be a load test, or traces, a log or metrics that give a "
            "request rate with latencies or CPU usage"
        )
    return found


def _counted_stage(known: SystemFacts, entries: Sequence[str], model: Model) -> list[Stage]:
    """Return the load of a log or of metrics: at the model's entry points, or else at the first service that has
    one."""
    counted = [part for part in known.parts.values() if part.routes]
    parts = [part for part in counted if part.name in entries] or counted[:1]
    if not parts or not (load := combine_loads([load for part in parts for load in part.routes.values()])).per_s:
        return []
    names = {part.name for part in parts}
    stage = Stage(
        source=load.why,
        duration_s=load.count / load.per_s,
        rate_per_s=load.per_s,
        count=round(load.count),
        error_share=load.errors,
        endpoints=tuple(
            f"{s.name}.{endpoint.name}" for s in model.services if s.name in names for endpoint in s.endpoints
        ),
    )
    if not load.latency:
        return [stage]
    low_s, high_s = load.latency.seen_s
    values_s = zip(QUANTILES, np.quantile(load.latency.sample_s, QUANTILES).tolist(), strict=True)
    return [replace(stage, mean_s=load.latency.mean_s, quantiles_s={q: s for q, s in values_s if low_s <= s <= high_s})]
