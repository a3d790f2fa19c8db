"""What metrics and logs add to traces: exact counts of the requests, in total and by route."""

import re
from collections import Counter
from collections.abc import Container, Iterator
from dataclasses import replace

import numpy as np

from sim.core.numbers import format_quantity
from sim.importers.fitting.spans.recording import Recording
from sim.importers.fitting.spans.traffic import TracedTraffic, rate_text
from sim.importers.known import MeasuredLoad, SystemFacts, SystemPart
from sim.importers.monitoring.loads import combine_loads

MAX_RATIO = 1.3
"""Ratio between two rates or latencies above which they disagree."""


def request_rate_from_counters(
    known: SystemFacts, recording: Recording, traffic: TracedTraffic
) -> tuple[float, MeasuredLoad] | None:
    """Return the rate of user requests according to the counter that is nearest to the users, and that counter."""
    endpoints, sizes = np.unique(recording.visits.endpoint, return_counts=True)
    visits: Counter[str] = Counter()
    for number, size in zip(endpoints.tolist(), sizes.tolist(), strict=True):
        visits[recording.merged_from.get(number, recording.endpoints[number].service)] += size
    entries = [recording.endpoints[entry.endpoint].service for entry in traffic.entries]
    for service in (*entries, *(name for name, _ in visits.most_common())):
        part = known.parts.get(service)
        if part and part.routes and (load := combine_loads(list(part.routes.values()))).per_s:
            factor = load.per_s * traffic.length_s / (visits[service] * traffic.scale)
            return factor * sum(entry.per_s for entry in traffic.entries), load
    return None


def prefers_counter_to_traces(counted_per_s: float, traffic: TracedTraffic) -> bool:
    """Return whether a counter should replace the rate of the traces.

    It beats an estimate from a sample, and it reveals sampling that the traces do not declare. A counter that has no
    more requests than the traces themselves was derived from the same sample, or is from another time.
    """
    per_s = sum(entry.per_s for entry in traffic.entries)
    return counted_per_s > MAX_RATIO * per_s / traffic.scale


def route_key(route: str) -> tuple[str, str]:
    """Return the method and path of a route in a form that is the same in spans, metrics and logs."""
    method, _, path = route.partition(" ") if re.match("[A-Z]+ ", route) else ("", "", route)
    return method, re.sub(r"<[^>]*>|\{[^}]*\}|:\w+", "*", path).strip("^$/").lower()


def matching_route(shown: str, part: SystemPart) -> str | None:
    """Return the route in a service's metrics or access log that corresponds to a traced endpoint, or None."""
    method, path = route_key(shown)
    found = [route for route in part.routes if route and route_key(route) in ((method, path), ("", path))]
    return found[0] if len(found) == 1 else None


def apply_route_mix_from_counters(known: SystemFacts, recording: Recording, traffic: TracedTraffic) -> TracedTraffic:
    """Take each route's share of sampled requests from a counter where one has it. The others share the rest."""
    entries = list(traffic.entries)
    for service in dict.fromkeys(recording.endpoints[entry.endpoint].service for entry in entries):
        part = known.parts.get(service, SystemPart(service, ""))
        indices = [at for at, entry in enumerate(entries) if recording.endpoints[entry.endpoint].service == service]
        routes = {at: matching_route(recording.endpoints[entries[at].endpoint].shown, part) for at in indices}
        total, per_s = sum(load.count for load in part.routes.values()), sum(entries[at].per_s for at in indices)
        counted = {at: part.routes[route] for at, route in routes.items() if route and total}
        rest = 1.0 - sum(load.count for load in counted.values()) / (total or 1.0)
        sampled_rest = sum(entries[at].per_s for at in indices if at not in counted) / per_s
        if not counted or abs(rest - sampled_rest) > 0.2:
            continue
        for at in indices:
            share = counted[at].count / total if at in counted else entries[at].per_s / per_s * rest / sampled_rest
            rate = per_s * (max(share, 1e-4) if sampled_rest else share / (1.0 - rest))
            source = counted[at].why if at in counted else ""
            entries[at] = replace(entries[at], per_s=rate, arrivals=f"poisson({rate_text(rate)})", counted_by=source)
    return replace(traffic, entries=entries)


def disagreement_warnings(known: SystemFacts, traced: SystemFacts, background: Container[str] = ()) -> Iterator[str]:
    """Yield a warning for each rate or mean latency that differs between the traces and the metrics or logs.

    `background` has the endpoints for messages and jobs, which request metrics do not count.
    """
    for name, part in traced.parts.items():
        if name not in known.parts or not known.parts[name].routes or not part.observed:
            continue
        load, conflicts = combine_loads(list(known.parts[name].routes.values())), []
        loads = {key: handler.recorded for key, handler in part.handlers.items() if handler.recorded}
        timed = [recorded for key, recorded in loads.items() if f"{name}.{key}" not in background]
        share = sum(one.count for one in timed) / sum(one.count for one in loads.values()) if timed else 1.0
        samples_s = [recorded.latency.sample_s for recorded in timed if recorded.latency]
        lengths_s = np.concatenate([np.zeros(0), *samples_s])
        if load.per_s and not 1.0 / MAX_RATIO < share * part.per_s / load.per_s < MAX_RATIO:
            conflicts.append((format_quantity(share * part.per_s, "rate"), format_quantity(load.per_s, "rate")))
        if (
            load.latency
            and len(lengths_s) >= 100
            and not 1.0 / MAX_RATIO < lengths_s.mean() / load.latency.mean_s < MAX_RATIO
        ):
            conflicts.append(
                (
                    f"a mean of {format_quantity(float(lengths_s.mean()), 'time')}",
                    format_quantity(load.latency.mean_s, "time"),
                )
            )
        for traces, other in conflicts:
            yield f"{name}: {traces} in the traces, {other} in {load.why}. The scenario uses the first."
