"""Extract facts from metrics: requests by service and route, the call graph, and CPU usage."""

import math
import re
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import replace

from sim.core.numbers import format_quantity
from sim.core.words import listed, truncate_names
from sim.importers.input_limits import check_service_count
from sim.importers.known import (
    Basis,
    CpuCounter,
    Fact,
    LatencySample,
    MeasuredLoad,
    ServiceLink,
    SystemFacts,
    SystemPart,
)
from sim.importers.monitoring import cpu, families
from sim.importers.monitoring.counting import SeriesIncrease
from sim.importers.monitoring.latency import latency_from_buckets, latency_from_quantiles
from sim.importers.monitoring.loads import (
    PROBE,
    are_all_probes,
    combine_loads,
    kept_routes,
    rate_or_count,
    sum_rate_series,
)
from sim.importers.monitoring.runtimes import common_language
from sim.importers.monitoring.spelling import intended_label

_USERS = re.compile(r"load-?gen|locust|fortio|^k6\b|traffic-?gen", re.IGNORECASE)
_PROXIES = re.compile(r"gateway|ingress|proxy|nginx|envoy|traefik|balancer|(^|-)lb$", re.IGNORECASE)
_HAS_UNIT = re.compile(r"seconds|millis|_ms(_|$)|^traces_|^envoy_|^(http|rpc)_server_duration$")
_UNDELIVERED = {"UF", "UH", "UO", "NR", "NC", "FI"}
"""Envoy's response flags for a call that no server received: connection failure, no healthy upstream, overflow of a
circuit breaker, no route, no cluster, injected abort. Istio names the chosen workload even then."""
UNLIKELY_S = 2.0
"""A mean latency above this suggests that the assumed unit is wrong."""
Rows = Sequence[SeriesIncrease]


def read_metrics(rows: Rows, known: SystemFacts, configured: Sequence[SystemPart] = ()) -> None:
    """Add the metrics to `known`. A service's own histogram takes precedence over the service graph.

    `configured` are the parts of manifests, by which containers and processes are attributed to services.
    """
    wanted = families.application_metrics({row.metric for row in rows})
    kinds = _group_by((row for row in rows if row.metric in wanted), lambda row: row.metric.kind)
    calls, splits = _route_through_splits(_deduplicate_istio_reports(kinds["istio"]))
    _add_service_graph(calls or kinds["tempo"], known)
    for part in (known.parts[name] for name in splits if name in known.parts):
        part.role, part.routes = "split", {}
    served = [row for row in kinds["served"] if families.is_served(row.labels)]
    by_service = _group_by(served, lambda row: families.service_of(row.labels))
    check_service_count(len(by_service.keys() | known.parts), "services in the metrics", "select one namespace")
    for name, own in by_service.items():
        if routes := _loads_by_route(own, known):
            part = known.parts.setdefault(name, SystemPart(name, next(iter(routes.values())).why))
            part.routes = routes
            known.warnings += _family_warnings(name or "The service", own, routes)
            _count_instances(part, [row for row in own if not row.metric.family.startswith(families.THIRD_PARTY)])
    idle = [name for name, part in known.parts.items() if are_all_probes(part.routes)]
    if 0 < len(idle) < len(known.parts) and not known.links:
        known.notes.append(f"Left out: the metrics of {listed(truncate_names(idle, 5))}, which show only probes.")
        known.parts = {name: part for name, part in known.parts.items() if name not in idle}
    _add_cpu_usage(kinds["cpu"], known, configured)
    # The process that counts a service's requests decides, since a sidecar has CPU counters too.
    _add_runtimes([*served, *(row for row in kinds["cpu"] if families.service_of(row.labels) not in by_service)], known)
    known.warnings += _label_warnings([*served, *calls, *kinds["tempo"]], known)


def _label_warnings(rows: Rows, known: SystemFacts) -> Iterator[str]:
    """Yield warnings about labels that split one service into several, or merge several into one."""
    firsts = {frozenset(row.labels): row for row in rows}.values()
    wrong = {key: row for row in firsts for key in row.labels if intended_label(key) not in ("", *row.labels)}
    for key, row in wrong.items():
        yield f"{row.where}: the label {key} is not read. If it names the service, call it {intended_label(key)}."
    if "" in known.parts and len(known.parts) > 1:
        why = known.parts[""].origin
        yield f"{why} has series that name no service. They form an extra service; add a service or job label."
    mixed = []
    for name, own in _group_by(rows, _callee_name).items():
        spaces = sorted({families.first_label(row.labels, families.NAMESPACE) for row in own if row.amount} - {""})
        if len(spaces) > 1 and name in known.parts:
            mixed.append(f"{name} ({listed(truncate_names(spaces, 3))})")
    if mixed:
        yield f"Several namespaces were added up: {listed(truncate_names(mixed, 3))}. If they differ, give only one."


def _callee_name(row: SeriesIncrease) -> str:
    return families.service_of(row.labels) if row.metric.kind == "served" else families.caller_and_callee(row.labels)[1]


def _family_warnings(name: str, rows: Rows, routes: dict[str, MeasuredLoad]) -> Iterator[str]:
    """Yield warnings about the metric family that was chosen for a service."""
    load = max(routes.values(), key=rate_or_count)
    taken = load.why.rpartition(" ")[2]
    if load.latency and load.latency.mean_s > UNLIKELY_S and not _HAS_UNIT.search(taken):
        mean = format_quantity(load.latency.mean_s, "time", 2)
        yield f"{load.why} names no unit. As seconds its mean is {mean}; for milliseconds, end its name in _ms."
    if taken.startswith("caddy_") and len(routes) > 1:
        yield f"{load.why} counts a request in each handler that it passes, so the rate may be too high; give --rate."
    others = (
        row for row in _total_request_rows(rows) if ("rpc" in row.metric.family) != ("rpc" in taken) and row.amount
    )
    if other := next((row for row in others if not PROBE.fullmatch(families.route_of(row.labels))), None):
        yield f"{name} has requests in {other.metric.family} too; only those of {taken} were taken."


def _group_by[K: Hashable](
    rows: Iterable[SeriesIncrease], key: Callable[[SeriesIncrease], K]
) -> dict[K, list[SeriesIncrease]]:
    found = defaultdict(list)
    for row in rows:
        found[key(row)].append(row)
    return found


def _total_request_rows(rows: Rows) -> Rows:
    """Return the rows of one family that count all requests."""
    counts = [row for row in rows if row.metric.piece == "count"]
    return counts or [
        row for row in rows if row.metric.piece == "bucket" and _parse_number(row.labels.get("le")) == math.inf
    ]


def _parse_number(text: str | None) -> float:
    try:
        return float(text or "nan")
    except ValueError:
        return math.nan


def _choose_families(rows: Rows) -> tuple[Rows, Rows]:
    """Choose the family for latencies and the family for counts and errors, since libraries count a request in
    several."""
    found = [
        group
        for group in _group_by(rows, lambda group: group.metric.family).values()
        if group[0].metric.piece != "failed"
    ]
    sizes = {id(group): sum(row.amount for row in _total_request_rows(group)) for group in found}
    most = max(sizes.values(), default=0.0)

    def timing_merit(group: Rows) -> tuple[bool, ...]:
        pieces, family = {row.metric.piece for row in group}, group[0].metric.family
        has_time = any(row.amount for row in group if row.metric.piece in ("sum", "quantile")) or "sum" not in pieces
        is_routed = any(families.route_of(row.labels) for row in group[:50])
        is_whole = sizes[id(group)] > 0.5 * most
        return has_time, is_whole, "bucket" in pieces, is_routed, "server" in family, "request" in family

    timed = max((group for group in found if group[0].metric.unit_s), key=timing_merit, default=[])
    whole = [group for group in found if sizes[id(group)] > 0.5 * most] or [timed]

    def counting_merit(group: Rows) -> tuple[bool, ...]:
        has_errors = any(families.has_failed(row.labels) is not None for row in group)
        return has_errors, group is timed, any(families.route_of(row.labels) for row in group[:50])

    return timed, max(whole, key=counting_merit)


def _measure_load(timed: Rows, counting: Rows, failed: Rows = ()) -> MeasuredLoad:
    totals = _total_request_rows(counting)
    count, has_rates = sum(row.amount for row in totals), all(row.per_s is not None for row in totals)
    outcomes = [families.has_failed(row.labels) for row in totals]
    failures = sum(row.amount for row in (*failed, *(row for row, bad in zip(totals, outcomes, strict=True) if bad)))
    answered = [row for row in timed if not families.has_failed(row.labels)]
    first = (timed or counting)[0]
    return MeasuredLoad(
        f"{first.where}: {first.metric.family}",
        count,
        sum(row.per_s or 0.0 for row in totals) if has_rates else None,
        _latency_sample(answered) or _latency_sample(timed),
        min(failures / count, 1.0) if count and (failed or any(outcome is not None for outcome in outcomes)) else None,
        rate_series=sum_rate_series(row.rate_series for row in totals),
    )


def _latency_sample(rows: Rows) -> LatencySample | None:
    if not (total := sum(row.amount for row in _total_request_rows(rows))):
        return None
    unit_s, pieces = rows[0].metric.unit_s, _group_by(rows, lambda row: row.metric.piece)
    mean_s = _mean_latency(pieces["sum"], _total_request_rows(rows)) * unit_s
    if pieces["bucket"]:
        counts = _shared_buckets(pieces["bucket"], unit_s)
        return latency_from_buckets(counts, counts.get(math.inf, total), mean_s)
    quantiles = _group_by(
        (row for row in pieces["quantile"] if row.amount > 0.0), lambda row: _parse_number(row.labels["quantile"])
    )
    values_s = {share: unit_s * sum(row.amount for row in group) / len(group) for share, group in quantiles.items()}
    return latency_from_quantiles(values_s, mean_s)


def _mean_latency(sums: Rows, totals: Rows) -> float:
    """Return the mean from the series that have both a sum and a count, since a file may hold only part of a scrape."""
    above, below = (
        _group_by(group, lambda row: frozenset((row.labels | {"le": ""}).items())) for group in (sums, totals)
    )
    time, count = (sum(row.amount for key in above if key in below for row in group[key]) for group in (above, below))
    return time / count if count else 0.0


def _shared_buckets(rows: Rows, unit_s: float) -> dict[float, float]:
    """Return the cumulative counts at the bounds that all series share. Versions of a program may have different
    ones."""
    bounds = _group_by(
        (row for row in rows if _parse_number(row.labels.get("le")) > 0.0), lambda row: float(row.labels["le"])
    )
    most = max(map(len, bounds.values()), default=0)
    return {bound * unit_s: sum(row.amount for row in group) for bound, group in bounds.items() if len(group) == most}


def _loads_by_route(rows: Rows, known: SystemFacts) -> dict[str, MeasuredLoad]:
    timed, counting = _choose_families(rows)
    route_of = {id(row): families.route_of(row.labels) for row in (*timed, *counting)}
    whole = None
    if timed and {route_of[id(row)] for row in timed} - {route_of[id(row)] for row in counting}:
        whole, counting = _measure_load([], counting), timed
    sizes = _group_by(_total_request_rows(counting), lambda row: route_of[id(row)])
    kept = kept_routes({route: sum(row.amount for row in group) for route, group in sizes.items()})
    if probes := [route for route, group in sizes.items() if route not in kept and any(row.amount for row in group)]:
        note = f"Probes and scrapes were left out, such as {min(probes)}."
        if not any(other.startswith(note[:20]) for other in known.notes):
            known.notes.append(note)
    times, counts = (_group_by(group, lambda row: kept.get(route_of[id(row)])) for group in (timed, counting))
    found = {route: _measure_load(times[route], counts[route]) for route in dict.fromkeys(kept.values())}
    return {route: replace(load, errors=whole.errors) for route, load in found.items()} if whole else found


def _count_instances(part: SystemPart, rows: Rows) -> None:
    """Estimate the instances from the series. A manifest takes precedence, since some may not have been scraped."""
    if (count := len({families.first_label(row.labels, families.INSTANCE) for row in rows} - {""})) > 1:
        part.keys["instances"] = Fact(count, f"{rows[0].where}: the number that have metrics", Basis.GUESSED)


def _deduplicate_istio_reports(rows: Rows) -> list[SeriesIncrease]:
    """Keep one report of each Istio call, preferably the callee's, which has every attempt.

    Calls that reached no workload are reported only by the caller.
    """
    found = []
    for group in _group_by(rows, lambda row: families.caller_and_callee(row.labels)).values():
        reports = _group_by(group, lambda row: row.labels.get("reporter", ""))
        found += reports.get("destination") or next(iter(reports.values()))
        if "destination" in reports:
            found += [row for row in reports["source"] if _reached_no_workload(row)]
    return found


def _reached_no_workload(row: SeriesIncrease) -> bool:
    is_undelivered = not _UNDELIVERED.isdisjoint(row.labels.get("response_flags", "").split(","))
    is_unknown = row.labels.get("destination_workload") == "unknown"
    return (is_undelivered or is_unknown) and bool(families.has_failed(row.labels))


def _route_through_splits(rows: Rows) -> tuple[list[SeriesIncrease], set[str]]:
    """Route calls to a name with several versions through that name. Return the new rows and those names."""
    found, splits = list[SeriesIncrease](), set[str]()
    for name, own in _group_by(rows, lambda row: families.addressed_name(row.labels)).items():
        reached = {families.first_label(row.labels, ("destination_workload",)) for row in own if row.amount} - {""}
        if not name or len(reached) < 2 or name in reached:
            found += own
            continue
        splits.add(name)
        found += [replace(row, labels=row.labels | {"destination_workload": name, "reporter": ""}) for row in own]
        found += [replace(row, labels=row.labels | {"source_workload": name}) for row in own]
    return found, splits


def _add_service_graph(rows: Rows, known: SystemFacts) -> None:
    served: dict[str, list[MeasuredLoad]] = defaultdict(list)
    for (caller, callee), group in _group_by(rows, lambda row: families.caller_and_callee(row.labels)).items():
        timed, counting = _choose_families(group)
        if (
            not _total_request_rows(counting)
            or callee in ("BlackHoleCluster", "PassthroughCluster")
            or (caller and not callee)
        ):
            continue
        if not (load := _measure_load(timed, counting, [row for row in group if row.metric.piece == "failed"])).count:
            continue
        served[callee].append(load)
        part = known.parts.setdefault(callee, SystemPart(callee, load.why))
        _count_instances(part, [row for row in group if row.labels.get("reporter") == "destination"])
        if not caller or _USERS.search(caller):
            part.outside, part.is_entry = combine_loads([load, *filter(None, [part.outside])]), True
        elif caller != callee:
            known.parts.setdefault(caller, SystemPart(caller, load.why))
            is_awaited = group[0].labels.get("connection_type") != "messaging_system"
            known.links.append(ServiceLink(caller, callee, load.why, Basis.OBSERVED, load=load, is_awaited=is_awaited))
    for name, loads in served.items():
        known.parts[name].routes = {"": combine_loads(loads)}
    for link in known.links:
        if link.load and link.caller in served:
            link.each = _rate_ratio(link.load, known.parts[link.caller].routes[""])
        else:
            known.parts[link.caller].is_entry = True
            known.parts[link.caller].role = "proxy" if _PROXIES.search(link.caller) else "service"


def _rate_ratio(one: MeasuredLoad, other: MeasuredLoad) -> float:
    return one.count / other.count if None in (one.per_s, other.per_s) else rate_or_count(one) / rate_or_count(other)


def _add_cpu_usage(rows: Rows, known: SystemFacts, configured: Sequence[SystemPart]) -> None:
    """Add CPU usage. That of a container takes precedence over that of its process, which may be one of several."""
    for family in reversed(families.CPU):
        own = [row for row in rows if row.metric.family == family]
        for name, counters in cpu.by_service(own, [*configured, *known.parts.values()]).items():
            if not (used := _measure_load([], counters)).count:
                continue
            if used.per_s:
                known.busy_cores[name] = Fact(used.per_s, used.why, Basis.OBSERVED)
                known.cpu_series.pop(name, None)
                if used.rate_series and len(used.rate_series[0]) >= 3:
                    known.cpu_series[name] = used.rate_series
                rank = families.CPU.index(family)
                known.cpu_counters.append(CpuCounter(name, known.busy_cores[name], rank, known.cpu_series.get(name)))
            if name in known.parts and (routes := list(known.parts[name].routes.values())):
                served = combine_loads([replace(load, latency=None) for load in routes])
                if (used.per_s is None) == (served.per_s is None):
                    known.parts[name].cpu_s = Fact(_rate_ratio(used, served), used.why, Basis.OBSERVED)


def _add_runtimes(rows: Rows, known: SystemFacts) -> None:
    marked = (
        row for row in rows if families.RUNTIME in row.labels and not families.reports_on_others(row.metric.family)
    )
    for name, own in _group_by(marked, lambda row: families.service_of(row.labels)).items():
        if language := common_language(row.labels[families.RUNTIME] for row in own):
            known.runtimes[name] = Fact(language, f"{own[0].where}: {own[0].labels[families.RUNTIME]}", Basis.GUESSED)
