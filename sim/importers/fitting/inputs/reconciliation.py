"""Compare the measurements of one quantity from several inputs, choose one, and keep the disagreement.

Among the CPU counters of a service, the most complete is used: a container's, then a process group's, then a single
process's. A counter that disagrees is printed and widens the range of the CPU time (`SystemFacts.cpu_conflicts`).
"""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from sim.core.numbers import format_quantity
from sim.core.words import listed, service_name_stem, truncate_names
from sim.importers.calibration.evidence import LoadTestEvidence, typical_latency_s
from sim.importers.fitting.cpu.cpu_metrics import resample_rates
from sim.importers.known import CpuCounter, MeasuredLoad, SystemFacts, SystemPart
from sim.importers.loadtests.stage import Stage
from sim.importers.manifests.roles.containers import OWN_STORE
from sim.importers.monitoring.latency import latency_from_quantiles

AGREEMENT = 1.15
"""The factor within which two measurements of one quantity agree."""
UNKNOWN_RATE = 30.0
"""The factor by which an assumed request rate, and so the CPU time derived from it, may be wrong."""


def disagree(one: float, other: float) -> bool:
    return max(one, other) > AGREEMENT * min(one, other)


def unmatched_workloads(known: SystemFacts) -> dict[str, float]:
    """Return the busy cores of each workload whose CPU counter belongs to no known service."""
    named = {service_name_stem(name) for part in known.parts.values() for name in (part.name, *part.also)}
    return {name: busy.value for name, busy in known.busy_cores.items() if service_name_stem(name) not in named}


def main_unmatched_workload(known: SystemFacts) -> str:
    """Return the unmatched workload that uses most of the CPU time outside of stores, or "" if there is none."""
    usage = {name: busy.value for name, busy in known.busy_cores.items() if name and not OWN_STORE.fullmatch(name)}
    return next((name for name in unmatched_workloads(known) if usage.get(name, 0.0) > 0.6 * sum(usage.values())), "")


def warn_of_unused_counters(known: SystemFacts) -> None:
    """Name the workloads that use a notable share of the measured CPU time, but are not in the scenario."""
    total = sum(busy.value for busy in known.busy_cores.values())
    unused = [
        name or known.busy_cores[name].why for name, busy in unmatched_workloads(known).items() if busy > 0.1 * total
    ]
    if unused:
        known.warnings.append(
            f"The CPU usage of {listed(truncate_names(unused, 4))} belongs to no known service and is not in the "
            "scenario. --same NAME=SERVICE assigns it."
        )


def reconcile_cpu_counters(known: SystemFacts) -> None:
    """Choose the CPU counter of each workload, once all inputs use the same names."""
    owners = {service_name_stem(alias): part for part in known.parts.values() for alias in part.also}
    owners |= {service_name_stem(part.name): part for part in known.parts.values()}
    groups: dict[str, list[CpuCounter]] = defaultdict(list)
    for counter in known.cpu_counters:
        owner = owners.get(service_name_stem(counter.workload))
        groups[owner.name if owner else counter.workload].append(counter)
        known.busy_cores.pop(counter.workload, None)
        known.cpu_series.pop(counter.workload, None)
    for name, counters in groups.items():
        best, *others = sorted(counters, key=lambda counter: counter.rank)
        known.busy_cores[name] = best.busy
        if best.series:
            known.cpu_series[name] = best.series
        part = known.parts.get(name)
        for other in others:
            _compare_counters(known, name, best, other)
            if part and part.cpu_s and part.cpu_s.why == other.busy.why != best.busy.why:
                part.cpu_s = replace(best.busy, value=part.cpu_s.value * best.busy.value / other.busy.value)
        if not (part and part.cpu_s):
            _restrict_to_logged_period(known, name, best)


def _compare_counters(known: SystemFacts, name: str, best: CpuCounter, other: CpuCounter) -> None:
    if not disagree(best.busy.value, other.busy.value):
        return
    ratio = other.busy.value / best.busy.value
    reason = (
        "the second misses other processes, such as children"
        if ratio < 1.0 and other.rank > best.rank
        else "they cover different times or instances"
    )
    known.cpu_conflicts.setdefault(name, []).append(ratio)
    known.warnings.append(
        f"The CPU counters of {name} disagree: {best.busy.value:.2g} cores ({best.busy.why}) against "
        f"{other.busy.value:.2g} ({other.busy.why}). Possibly {reason}. The scenario uses the first, and its range "
        "covers both."
    )


def _restrict_to_logged_period(known: SystemFacts, name: str, counter: CpuCounter) -> None:
    """Use the CPU time of the period that the access log covers, since it is divided by that log's requests."""
    if counter.series is None or known.logged_at_s is None:
        return
    edges_s = counter.series[0]
    start_s, end_s = max(edges_s[0], known.logged_at_s[0]), min(edges_s[-1], known.logged_at_s[-1])
    inside_s = edges_s[(start_s <= edges_s) & (edges_s <= end_s)]
    if len(inside_s) < 2:
        return
    window_s = inside_s[[0, -1]]
    requests = int(np.diff(np.searchsorted(known.logged_at_s, window_s))[0])
    cpu_s = float(resample_rates(counter.series, window_s)[0] * np.ptp(window_s)) / max(requests, 1)
    busy = cpu_s * len(known.logged_at_s) / float(np.ptp(known.logged_at_s))
    if busy and requests >= 30 and disagree(busy, counter.busy.value):
        known.busy_cores[name] = replace(counter.busy, value=busy)
        known.cpu_series[name] = inside_s, resample_rates(counter.series, inside_s)
        known.notes.append(f"The CPU time of {name} is from the period that both its counter and the log cover.")


def complete_from_load_tests(
    known: SystemFacts, entry: SystemPart, stages: Sequence[Stage], per_s: float | None
) -> None:
    """Give the entry point the rate and latency of a load test, where CPU usage is known but they are not.

    The time that the CPU counters do not explain then becomes waiting. `per_s` is the value of `--rate`.
    """
    loads = [load for part in known.parts.values() for load in part.routes.values()]
    if not known.busy_cores or not stages or any(load.latency for load in loads):
        return
    evidence = LoadTestEvidence(stages)
    served = [one for one in evidence.observations if one.served_per_s]
    if not served:
        return
    fastest = min(served, key=lambda one: typical_latency_s(one.stage) or np.inf)
    stage = fastest.stage
    is_queued = fastest.is_overloaded or ((stage.users or 0) > 1 and not stage.think_s)
    latency = None if is_queued else latency_from_quantiles(stage.quantiles_s, stage.mean_s)
    if any(load.per_s for load in loads):
        logged = entry.routes or next((part.routes for part in known.parts.values() if part.role == "proxy"), {})
        if latency and len(logged) > 1:  # the test has no figures by route, so none is shown as recorded
            latency = replace(latency, seen_s=(0.0, 0.0))
        entry.routes = {
            route: replace(load, latency=latency, why=f"{load.why} and {stage.source}")
            for route, load in logged.items()
        }
        return
    rates = [one.served_per_s or 0.0 for one in served]
    mean_per_s = float(np.average(rates, weights=[one.stage.duration_s or 60.0 for one in served]))
    entry.routes = {
        "": MeasuredLoad(stage.source, stage.count or 1000, per_s or mean_per_s, latency, evidence.background_errors)
    }
    if per_s is None:
        known.notes.append(
            "The CPU counters are assumed to cover the load test, at "
            f"{format_quantity(mean_per_s, 'rate')} on average. "
            "If they were taken at another load, give that with --rate."
        )
        for name in known.busy_cores:
            known.cpu_conflicts.setdefault(name, []).extend(
                mean_per_s / rate for rate in rates if disagree(rate, mean_per_s)
            )
