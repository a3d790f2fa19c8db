"""What metrics know: requests by service and route, who calls whom, and the CPU that it takes."""

from __future__ import annotations

import math
import re
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import TypeVar

from sim.core.numbers import write
from sim.core.words import first_few, listed
from sim.importers.known import Basis, Fact, LatencySample, MeasuredLoad, ServiceLink, SystemFacts, SystemPart
from sim.importers.monitoring import cpu, families
from sim.importers.monitoring.counting import Counted
from sim.importers.monitoring.latency import of_buckets, of_quantiles
from sim.importers.monitoring.loads import PROBE, added, kept_routes, size_of, together
from sim.importers.monitoring.spelling import meant_label

_USERS = re.compile(r"load-?gen|locust|fortio|^k6\b|traffic-?gen", re.IGNORECASE)
_OF_OTHERS = ("nginx_ingress", "traces_", "envoy_", "traefik_", "kong_", "calls", "duration_")
"""Families that a proxy or a collector writes: their instances are not those of the service."""
_PROXIES = re.compile(r"gateway|ingress|proxy|nginx|envoy|traefik|balancer|(^|-)lb$", re.IGNORECASE)
_HAS_UNIT = re.compile(r"seconds|millis|_ms(_|$)|^traces_|^envoy_|^(http|rpc)_server_duration$")
UNLIKELY_S = 2.0
"""As a mean latency, where the unit is only assumed."""
K = TypeVar("K", bound=Hashable)
Rows = Sequence[Counted]


def read_metrics(rows: Rows, known: SystemFacts, configured: Sequence[SystemPart] = ()) -> None:
    """Add the metrics to `known`. A service's own histogram takes precedence over the service graph.

    `configured` are the parts of manifests, by which containers and processes are attributed to services.
    """
    wanted = families.of_the_system({of.metric for of in rows})
    kinds = _by((of for of in rows if of.metric in wanted), lambda of: of.metric.kind)
    calls, splits = _by_way_of_splits(_once(kinds["istio"]))
    _graph(calls or kinds["tempo"], known)
    for part in (known.parts[name] for name in splits if name in known.parts):
        part.role, part.routes = "split", {}
    served = [of for of in kinds["served"] if families.is_served(of.labels)]
    for name, own in _by(served, lambda of: families.service_of(of.labels)).items():
        if routes := _routes(own, known):
            part = known.parts.setdefault(name, SystemPart(name, next(iter(routes.values())).why))
            part.routes = routes
            known.warnings += _doubts(name or "The service", own, routes)
            _instances(part, [of for of in own if not of.metric.family.startswith(_OF_OTHERS)])
    idle = [name for name, of in known.parts.items() if of.routes and all(map(PROBE.fullmatch, of.routes))]
    for name in idle if len(idle) < len(known.parts) and not known.links else ():
        del known.parts[name]
    _cpu(kinds["cpu"], known, configured)
    known.warnings += _of_labels([*served, *calls, *kinds["tempo"]], known)


def _of_labels(rows: Rows, known: SystemFacts) -> Iterator[str]:
    """Where labels make several services of one, or one of several."""
    firsts = {frozenset(of.labels): of for of in rows}.values()
    wrong = {key: of for of in firsts for key in of.labels if meant_label(key) not in ("", *of.labels)}
    for key, of in wrong.items():
        yield f"{of.where}: the label {key} is not read. If it names the service, call it {meant_label(key)}."
    if "" in known.parts and len(known.parts) > 1:
        why = known.parts[""].origin
        yield f"{why} has series that name no service. They became one more; give them a label such as service or job."
    mixed = []
    for name, own in _by(rows, _callee).items():
        spaces = sorted({families.first(of.labels, families.NAMESPACE) for of in own if of.amount} - {""})
        mixed += [f"{name} ({listed(first_few(spaces, 3))})"] * (len(spaces) > 1 and name in known.parts)
    if mixed:
        yield f"Several namespaces were added up: {listed(first_few(mixed, 3))}. If they differ, give only one."


def _callee(row: Counted) -> str:
    return families.service_of(row.labels) if row.metric.kind == "served" else families.ends_of(row.labels)[1]


def _doubts(name: str, rows: Rows, routes: dict[str, MeasuredLoad]) -> Iterator[str]:
    """About the one family that was taken for a service."""
    load = max(routes.values(), key=size_of)
    taken = load.why.rpartition(" ")[2]
    if load.latency and load.latency.mean_s > UNLIKELY_S and not _HAS_UNIT.search(taken):
        mean = write(load.latency.mean_s, "time", 2)
        yield f"{load.why} names no unit. As seconds its mean is {mean}; for milliseconds, end its name in _ms."
    if taken.startswith("caddy_") and len(routes) > 1:
        yield f"{load.why} counts a request in each handler that it passes, so the rate may be too high; give --rate."
    others = (of for of in _totals(rows) if ("rpc" in of.metric.family) != ("rpc" in taken) and of.amount)
    if other := next((of for of in others if not PROBE.fullmatch(families.route_of(of.labels))), None):
        yield f"{name} has requests in {other.metric.family} too; only those of {taken} were taken."


def _by(rows: Iterable[Counted], key: Callable[[Counted], K]) -> dict[K, list[Counted]]:
    found = defaultdict(list)
    for row in rows:
        found[key(row)].append(row)
    return found


def _totals(rows: Rows) -> Rows:
    """Those of one family that count all requests."""
    counts = [of for of in rows if of.metric.piece == "count"]
    return counts or [of for of in rows if of.metric.piece == "bucket" and _number(of.labels.get("le")) == math.inf]


def _number(text: str | None) -> float:
    try:
        return float(text or "nan")
    except ValueError:
        return math.nan


def _best(rows: Rows) -> tuple[Rows, Rows]:
    """Libraries count one request in several families. The one for latencies, and the one for counts and errors."""
    found = [of for of in _by(rows, lambda of: of.metric.family).values() if of[0].metric.piece != "failed"]
    sizes = {id(of): sum(row.amount for row in _totals(of)) for of in found}
    most = max(sizes.values(), default=0.0)

    def merit(of: Rows) -> tuple[bool, ...]:
        pieces, family = {row.metric.piece for row in of}, of[0].metric.family
        has_time = any(row.amount for row in of if row.metric.piece in ("sum", "quantile")) or "sum" not in pieces
        is_routed = any(families.route_of(row.labels) for row in of[:50])
        is_whole = sizes[id(of)] > 0.5 * most
        return has_time, is_whole, "bucket" in pieces, is_routed, "server" in family, "request" in family

    timed = max((of for of in found if of[0].metric.unit_s), key=merit, default=[])
    whole = [of for of in found if sizes[id(of)] > 0.5 * most] or [timed]

    def tells(of: Rows) -> tuple[bool, ...]:
        has_errors = any(families.has_failed(row.labels) is not None for row in of)
        return has_errors, of is timed, any(families.route_of(row.labels) for row in of[:50])

    return timed, max(whole, key=tells)


def _load(timed: Rows, counting: Rows, failed: Rows = ()) -> MeasuredLoad:
    totals = _totals(counting)
    count, has_rates = sum(of.amount for of in totals), all(of.per_s is not None for of in totals)
    outcomes = [families.has_failed(of.labels) for of in totals]
    failures = sum(of.amount for of in (*failed, *(of for of, bad in zip(totals, outcomes, strict=True) if bad)))
    answered = [of for of in timed if not families.has_failed(of.labels)]
    first = (timed or counting)[0]
    return MeasuredLoad(
        f"{first.where}: {first.metric.family}",
        count,
        sum(of.per_s or 0.0 for of in totals) if has_rates else None,
        _latency(answered) or _latency(timed),
        min(failures / count, 1.0) if count and (failed or any(of is not None for of in outcomes)) else None,
        rate_series=added(of.rate_series for of in totals),
    )


def _latency(rows: Rows) -> LatencySample | None:
    if not (total := sum(of.amount for of in _totals(rows))):
        return None
    unit_s, pieces = rows[0].metric.unit_s, _by(rows, lambda of: of.metric.piece)
    mean_s = _mean(pieces["sum"], _totals(rows)) * unit_s
    if pieces["bucket"]:
        counts = _shared_buckets(pieces["bucket"], unit_s)
        return of_buckets(counts, counts.get(math.inf, total), mean_s)
    quantiles = _by((of for of in pieces["quantile"] if of.amount > 0.0), lambda of: _number(of.labels["quantile"]))
    values_s = {share: unit_s * sum(row.amount for row in of) / len(of) for share, of in quantiles.items()}
    return of_quantiles(values_s, mean_s)


def _mean(sums: Rows, totals: Rows) -> float:
    """Of the series that have both: a file may hold only some lines of a scrape."""
    above, below = (_by(of, lambda row: frozenset((row.labels | {"le": ""}).items())) for of in (sums, totals))
    time, count = (sum(row.amount for key in above if key in below for row in of[key]) for of in (above, below))
    return time / count if count else 0.0


def _shared_buckets(rows: Rows, unit_s: float) -> dict[float, float]:
    """Only bounds that all series have: versions of a program may differ in them."""
    bounds = _by((of for of in rows if _number(of.labels.get("le")) > 0.0), lambda of: float(of.labels["le"]))
    most = max(map(len, bounds.values()), default=0)
    return {bound * unit_s: sum(row.amount for row in of) for bound, of in bounds.items() if len(of) == most}


def _routes(rows: Rows, known: SystemFacts) -> dict[str, MeasuredLoad]:
    timed, counting = _best(rows)
    route_of = {id(of): families.route_of(of.labels) for of in (*timed, *counting)}
    whole = None
    if timed and {route_of[id(of)] for of in timed} - {route_of[id(of)] for of in counting}:
        whole, counting = _load([], counting), timed
    sizes = _by(_totals(counting), lambda of: route_of[id(of)])
    kept = kept_routes({route: sum(row.amount for row in of) for route, of in sizes.items()})
    if probes := [route for route, of in sizes.items() if route not in kept and any(row.amount for row in of)]:
        note = f"Probes and scrapes were left out, such as {min(probes)}."
        known.notes += [note] * (not any(of.startswith(note[:20]) for of in known.notes))
    times, counts = (_by(of, lambda row: kept.get(route_of[id(row)])) for of in (timed, counting))
    found = {route: _load(times[route], counts[route]) for route in dict.fromkeys(kept.values())}
    return {route: replace(of, errors=whole.errors) for route, of in found.items()} if whole else found


def _instances(part: SystemPart, rows: Rows) -> None:
    """Some may not have been scraped, so a manifest knows better."""
    if (count := len({families.first(of.labels, families.INSTANCE) for of in rows} - {""})) > 1:
        part.keys["instances"] = Fact(count, f"{rows[0].where}: so many have metrics", Basis.GUESSED)


def _once(rows: Rows) -> list[Counted]:
    """Istio reports a call at both ends. The callee's report is taken, if there is one: it has each attempt.
    Only the caller reports those that reached no workload."""
    found = []
    for of in _by(rows, lambda row: families.ends_of(row.labels)).values():
        reports = _by(of, lambda row: row.labels.get("reporter", ""))
        found += reports.get("destination") or next(iter(reports.values()))
        if "destination" in reports:
            found += [row for row in reports["source"] if _reached_none(row)]
    return found


def _reached_none(row: Counted) -> bool:
    return row.labels.get("destination_workload") == "unknown" and bool(families.has_failed(row.labels))


def _by_way_of_splits(rows: Rows) -> tuple[list[Counted], set[str]]:
    """A call for a name with several versions goes to that name, and from there to one of them. With these names."""
    found, splits = list[Counted](), set[str]()
    for name, own in _by(rows, lambda of: families.addressed(of.labels)).items():
        reached = {families.first(of.labels, ("destination_workload",)) for of in own if of.amount} - {""}
        if not name or len(reached) < 2 or name in reached:
            found += own
            continue
        splits.add(name)
        found += [replace(of, labels=of.labels | {"destination_workload": name, "reporter": ""}) for of in own]
        found += [replace(of, labels=of.labels | {"source_workload": name}) for of in own]
    return found, splits


def _graph(rows: Rows, known: SystemFacts) -> None:
    served: dict[str, list[MeasuredLoad]] = defaultdict(list)
    for (caller, callee), of in _by(rows, lambda row: families.ends_of(row.labels)).items():
        timed, counting = _best(of)
        if not _totals(counting) or callee in ("BlackHoleCluster", "PassthroughCluster") or (caller and not callee):
            continue
        if not (load := _load(timed, counting, [row for row in of if row.metric.piece == "failed"])).count:
            continue
        served[callee].append(load)
        part = known.parts.setdefault(callee, SystemPart(callee, load.why))
        _instances(part, [row for row in of if row.labels.get("reporter") == "destination"])
        if not caller or _USERS.search(caller):
            part.outside, part.is_entry = together([load, *filter(None, [part.outside])]), True
        elif caller != callee:
            known.parts.setdefault(caller, SystemPart(caller, load.why))
            is_awaited = of[0].labels.get("connection_type") != "messaging_system"
            known.links.append(ServiceLink(caller, callee, load.why, Basis.OBSERVED, load=load, is_awaited=is_awaited))
    for name, loads in served.items():
        known.parts[name].routes = {"": together(loads)}
    for link in known.links:
        if link.load and link.caller in served:
            link.each = _ratio(link.load, known.parts[link.caller].routes[""])
        else:
            known.parts[link.caller].is_entry = True
            known.parts[link.caller].role = "proxy" if _PROXIES.search(link.caller) else "service"


def _ratio(one: MeasuredLoad, other: MeasuredLoad) -> float:
    return one.count / other.count if None in (one.per_s, other.per_s) else size_of(one) / size_of(other)


def _cpu(rows: Rows, known: SystemFacts, configured: Sequence[SystemPart]) -> None:
    """Add CPU usage. That of a container takes precedence over that of its process, which may be one of several."""
    for family in reversed(families.CPU):
        own = [row for row in rows if row.metric.family == family]
        for name, counters in cpu.by_service(own, [*configured, *known.parts.values()]).items():
            if not (used := _load([], counters)).count:
                continue
            if used.per_s:
                known.busy_cores[name] = Fact(used.per_s, used.why, Basis.OBSERVED)
                known.cpu_series.pop(name, None)
                if used.rate_series and len(used.rate_series[0]) >= 3:
                    known.cpu_series[name] = used.rate_series
            if name in known.parts and (routes := list(known.parts[name].routes.values())):
                served = together([replace(load, latency=None) for load in routes])
                if (used.per_s is None) == (served.per_s is None):
                    known.parts[name].cpu_s = Fact(_ratio(used, served), used.why, Basis.OBSERVED)
