"""Steps of `dsim fit` in 0.1.0. `sim.fit` replaces them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence

import numpy as np

from sim.core.words import service_name_stem
from sim.importers.fitting._cpu.replicas import group_processes
from sim.importers.fitting._cpu.self_time import ALL_CPU, NO_CPU, deconvolve
from sim.importers.fitting._from_metrics.sketch import MetricsScenarioBuilder
from sim.importers.fitting._from_traces.scenario import TraceScenarioBuilder
from sim.importers.fitting._limits.limits import (
    SIGNIFICANCE,
    DetectedLimit,
    Parts,
    _concurrency_z_score,
    _duration_growth_with_concurrency,
    _group_mean_per_row,
    concurrency_at_starts,
)
from sim.importers.fitting._spans.recording import Recording
from sim.importers.fitting._spans.trace_supplements import MAX_RATIO, disagreement_warnings
from sim.importers.fitting._spans.traffic import TracedTraffic
from sim.importers.fitting._writing.distributions import fit_distribution, format_duration
from sim.importers.fitting._writing.yaml_text import CommentedValue
from sim.importers.fitting.agreement import RecordedVersusSimulated, compare_with_recording
from sim.importers.known import Fact, SystemFacts, SystemPart
from sim.importers.monitoring.latency import SIZE
from sim.importers.monitoring.loads import combine_loads
from sim.scenario import Scenario


def own_steps(own_s: np.ndarray, why: str, cpu_share: float | None, cpu_why: str = "") -> list[CommentedValue]:
    """Return the steps for a sample of self times: I/O, unless the share of CPU time is known."""
    if cpu_share is None or cpu_share < NO_CPU:
        return [CommentedValue({"io": fit_distribution(own_s)}, why)]
    if cpu_share > ALL_CPU:
        return [CommentedValue({"cpu": fit_distribution(own_s)}, f"{why}; all of it CPU, by {cpu_why}")]
    cpu_s = cpu_share * own_s
    if cpu_s.mean() < own_s[SIZE // 10]:  # nearly all had time for it: the long ones have waited
        cpu_s = np.full(SIZE, cpu_s.mean())
    waiting = fit_distribution(deconvolve(own_s, cpu_s), float(own_s.mean()))
    return [
        CommentedValue({"cpu": fit_distribution(cpu_s, float(own_s.mean()))}, cpu_why),
        CommentedValue({"io": waiting}, f"{why}, less the CPU"),
    ]


def cpu_of(known: SystemFacts, part: SystemPart, per_s: float | None) -> Fact | None:
    """Return the core-seconds per request of a service with the request rate `per_s`."""
    names = {service_name_stem(name) for name in (part.name, *part.also)}
    busy = next((fact for name, fact in known.busy_cores.items() if service_name_stem(name) in names), None)
    return part.cpu_s or (Fact(busy.value / per_s, busy.why, busy.basis) if busy and per_s else None)


def cpu_share(known: SystemFacts, name: str, cpu: Fact, own_s: float) -> float:
    if cpu.value > 1.5 * own_s:
        known.warnings.append(
            f"{name} uses {format_duration(cpu.value)} of CPU for each request, "
            f"and its self time is {format_duration(own_s)}. The "
            "rest, such as work in the background, is not in the scenario."
        )
    return min(float(cpu.value / own_s), 1.0)


def shared_cores(
    start_s: np.ndarray, end_s: np.ndarray, kind: np.ndarray, parts: Parts, slack_s: float
) -> DetectedLimit | None:
    """Return the number of shared cores at which the work of a span is independent of concurrency, or None."""
    found, length_s = concurrency_at_starts(start_s, end_s, parts, slack_s)[0] - 1, end_s - start_s
    before, best = _concurrency_z_score(length_s, kind, found), None
    for size in range(1, min(int(found.max()), 64) + 1) if before >= SIGNIFICANCE else ():
        work_s = np.zeros(len(start_s))
        for rows in parts:
            times_s = np.concatenate([start_s[rows], end_s[rows]])
            order = np.argsort(times_s, kind="stable")
            busy = np.cumsum(np.repeat([1, -1], len(rows))[order])[:-1]
            done_s = np.empty(len(order))
            done_s[order] = np.append(0.0, np.cumsum(np.diff(times_s[order]) * size / np.maximum(busy, size)))
            work_s[rows] = done_s[len(rows) :] - done_s[: len(rows)]
        if work_s.sum() > 0.98 * length_s.sum():
            break
        change = _duration_growth_with_concurrency(work_s, kind, found) / _duration_growth_with_concurrency(
            length_s, kind, found
        )
        if abs(change) < (best[0] if best else 0.3) and _is_same_work(work_s, kind, found >= size):
            best = abs(change), DetectedLimit(size, length_s - work_s, int(np.sum(found >= size)))
    return best[1] if best else None


def _is_same_work(work_s: np.ndarray, kind: np.ndarray, is_crowded: np.ndarray) -> bool:
    """Return whether spans have the same work with and without contention."""
    logs = np.log(work_s + 1e-6)
    logs -= _group_mean_per_row(logs, kind)
    return bool(is_crowded.all() or abs(logs[is_crowded].mean() - logs[~is_crowded].mean()) < 0.2)


def true_rate(
    sources: Sequence[SystemFacts], recording: Recording, traffic: TracedTraffic, same: Mapping[str, str]
) -> tuple[float, str] | None:
    """Return the measured request rate and its source, if it is clearly above that of the traces."""
    visits = Counter(recording.endpoints[number].service for number in recording.visits.endpoint.tolist())
    entries = [recording.endpoints[entry.endpoint].service for entry in traffic.entries]
    measured = {
        service_name_stem(same.get(name, name) or entries[0]): combine_loads(list(part.routes.values()))
        for known in reversed(sources)
        for name, part in known.parts.items()
        if part.routes and entries
    }
    for service in (*entries, *(name for name, _ in visits.most_common())):
        if (load := measured.get(service_name_stem(service))) and load.per_s:
            factor = load.per_s * traffic.length_s / (visits[service] * traffic.scale)
            return (factor * sum(entry.per_s for entry in traffic.entries), load.why) if factor > MAX_RATIO else None
    return None


def add_measured(draft: TraceScenarioBuilder, known: SystemFacts) -> None:
    """Describe the draft again with the CPU usage in `known`, and add to `known` a warning for each disagreement."""
    replicas, process = group_processes(draft.recording, known, draft.traffic.is_sampled)
    measured = TraceScenarioBuilder(draft.recording, draft.traffic, draft.waiting, known, replicas, process)
    vars(draft).update(vars(measured))
    known.warnings += disagreement_warnings(known, draft.described)


def agreements_without_traces(sketch: MetricsScenarioBuilder, scenario: Scenario) -> list[RecordedVersusSimulated]:
    """Return the recorded and simulated statistics of each measured endpoint."""
    return compare_with_recording(sketch.described, scenario)
