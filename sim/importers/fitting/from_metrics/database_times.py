"""Without traces, estimate the part of a service's latency that it spends in a database that has no request metrics."""

from collections.abc import Container
from dataclasses import replace

from sim.core.words import service_name_stem
from sim.importers.fitting.cpu.cpu_metrics import entry_for_part, measured_cpu
from sim.importers.fitting.cpu.cpu_model import queueing_factor
from sim.importers.fitting.from_metrics.graph import CallGraph
from sim.importers.fitting.from_metrics.stalls import split_stalls
from sim.importers.fitting.writing.names import to_valid_identifier
from sim.importers.known import LatencySample, MeasuredLoad, ServiceLink, SystemFacts, SystemPart
from sim.importers.manifests.roles.containers import OWN_STORE
from sim.importers.monitoring.loads import combine_loads
from sim.systems.stores.store import is_cache

BUSY_CORES = 0.03
"""Minimum CPU usage for fitting a database. One that uses less remains a built-in store with default latencies."""
UNEXPLAINED = 0.85
"""Share of a caller's waiting time that is attributed to its only database, in the absence of other evidence."""
MIN_TIME_S = 0.002


def add_measured_databases(known: SystemFacts) -> None:
    """Add databases of which only the CPU usage is known, as callees of the only service that counts requests."""
    callers = [part for part in known.parts.values() if part.role == "service" and part.routes]
    named = {service_name_stem(name) for part in known.parts.values() for name in (part.name, *part.also)}
    for name, busy in known.busy_cores.items():
        if (
            service_name_stem(name) not in named
            and len(callers) == 1
            and OWN_STORE.fullmatch(name)
            and busy.value >= BUSY_CORES
        ):
            database = SystemPart(to_valid_identifier(name), busy.why, "database", [name])
            known.parts[database.name] = database
            known.links.append(
                ServiceLink(callers[0].name, database.name, f"{name} is busy, and no other service is known")
            )


def infer_database_times(graph: CallGraph, stalling: Container[str] = ()) -> set[str]:
    """Give each database without request counts the routes of its caller, with a share of the caller's latency.

    Returns: the databases that have measured or inferred times, and so become services instead of built-in stores.
    """
    into: dict[str, list[ServiceLink]] = {name: [] for name in graph.order}
    for link in (link for caller in graph.order for link in graph.calls[caller]):
        into[link.callee].append(link)
    found = set()
    for name in graph.order:
        part = graph.parts[name]
        if part.role != "database" or part.routes or not into[name]:
            continue
        busy = entry_for_part(graph.known.busy_cores, part)
        if busy and busy.value >= BUSY_CORES:
            found.add(name)
        link, caller = into[name][0], graph.parts[into[name][0].caller]
        routes = {
            route: split_stalls(load)[0] if caller.name in stalling else load for route, load in caller.routes.items()
        }
        served = combine_loads(list(routes.values())) if routes else None
        if len(into[name]) > 1 or link.load or not served or not served.latency or not served.per_s:
            continue
        if busy:
            time_s = _cpu_time_with_queueing_s(part, busy.value / served.per_s, served.per_s) if name in found else 0.0
        else:
            time_s = _assumed_database_time_s(graph, link, served.latency.mean_s, served.per_s)
        if time_s:
            is_routed = all(other.routes and other.routes.keys() <= caller.routes.keys() for other in into[caller.name])
            share = min(time_s / served.latency.mean_s, 0.95)
            part.routes = {
                route: _scale_load(load, share) for route, load in (routes if is_routed else {"": served}).items()
            }
            link.routes = dict.fromkeys(part.routes, 1.0)
            found.add(name)
    return found


def _cpu_time_with_queueing_s(part: SystemPart, cpu_s: float, per_s: float) -> float:
    replicas = part.keys["instances"].value if "instances" in part.keys else 1
    limit, busy = part.cpu_limit, cpu_s * per_s / replicas
    cores = limit.value if limit else max(1.0, 2.0 * busy)
    return cpu_s * (1.0 + queueing_factor(min(busy / cores, 0.95), cores))


def _is_cache(part: SystemPart) -> bool:
    return bool(part.store and is_cache(next(iter(part.store.value))))


def _assumed_database_time_s(graph: CallGraph, link: ServiceLink, latency_s: float, per_s: float) -> float:
    """Return the time that the caller is assumed to spend in this database; 0 if it may be waiting for others."""
    caller = graph.parts[link.caller]
    cpu = measured_cpu(graph.known, caller, per_s)
    others = [other.callee for other in graph.calls[link.caller] if not _is_cache(graph.parts[other.callee])]
    if cpu is None or others != [link.callee]:
        return 0.0
    time_s = UNEXPLAINED * (latency_s - _cpu_time_with_queueing_s(caller, cpu.cpu_s, per_s))
    return time_s if time_s > MIN_TIME_S else 0.0


def _scale_load(load: MeasuredLoad, share: float) -> MeasuredLoad:
    latency = load.latency and LatencySample(share * load.latency.sample_s)
    return replace(load, why="a share of its caller's latency", latency=latency, errors=None, own=None, times_s=None)
