"""The simulated call graph of a variant, for networkx."""

import math
from collections import defaultdict
from collections.abc import Mapping, Sequence

import networkx as nx

from sim.engine.observed.flows import KINDS, process_names
from sim.engine.observed.run import Run, Scope
from sim.engine.observed.subjects import Call, Component, Service
from sim.experiment.metrics.replications import Replications
from sim.experiment.selection.components import whole_run_values

Values = Mapping[str, float]


def measured_graph(results: Replications, variant: str) -> nx.DiGraph:
    """Implement `Results.to_networkx`."""
    outline, runs = results.models[variant], results.of(variant)
    graph, calls = nx.DiGraph(scenario=outline.scenario, variant=variant), _calls_by_edge(runs)
    subjects: list[Component] = [Service(service.name) for service in outline.services]
    values = whole_run_values(results, variant, [*subjects, *(call for own in calls.values() for call in own)])
    for service in outline.services:
        own = values[Service(service.name)]
        utilization, instances = own.get("utilization", math.nan), len(service.instances)
        graph.add_node(service.name, kind="service", instances=instances, utilization=utilization, **_of_windows([own]))
    measured_s = sum(run.measured_s for run in runs)
    for source in outline.sources:
        name = f"traffic.{source.name}" if source.name in outline.instances else source.name
        scopes = [run.scope("source", source.name) for run in runs]
        graph.add_node(name, kind="source", **_of_requests(scopes, measured_s))
        for callee, scopes in _requests_by_service(runs, source.name).items():
            graph.add_edge(name, callee, **_of_requests(scopes, measured_s))
    graph.add_edges_from((*edge, _of_windows([values[call] for call in own])) for edge, own in calls.items())
    return graph


def _calls_by_edge(runs: Sequence[Run]) -> dict[tuple[str, str], list[Call]]:
    """Return the calls between services. A process may call any service, so only the calls that it made count."""
    found, processes = defaultdict[tuple[str, str], dict[Call, None]](dict), process_names(runs[0])
    for scope in (scope for run in runs for scope in run.scopes if scope.kind in KINDS and scope.kind != "request"):
        caller = scope.call.caller
        if not caller.probe and (scope.total.offered or caller.client not in processes):
            found[caller.client, scope.call.to.service][Call(scope.call)] = None
    return {edge: list(calls) for edge, calls in found.items()}


def _requests_by_service(runs: Sequence[Run], source: str) -> dict[str, list[Scope]]:
    found = defaultdict[str, list[Scope]](list)
    for scope in (scope for run in runs for scope in run._calls_from.get(source, ()) if scope.kind == "request"):
        if not scope.call.caller.probe:
            found[scope.call.to.service].append(scope)
    return found


def _of_windows(parts: Sequence[Values]) -> dict[str, float]:
    """Return the attributes of a service or of some calls, from their measures in `select`."""
    offered_per_s, ok, failed = (sum(own.get(name, 0.0) for own in parts) for name in ("offered", "ok", "failed"))
    latency_s = sum(own["ok"] * own["mean"] for own in parts if own.get("ok", 0.0) > 0.0)
    return _attributes(offered_per_s, ok, ok + failed, latency_s)


def _of_requests(scopes: Sequence[Scope], measured_s: float) -> dict[str, float]:
    """Return the attributes of some users' requests. Those that hung users could not send count as failed."""
    offered, intended = sum(one.cohort.offered for one in scopes), sum(one.intended_request_count for one in scopes)
    counts = [scope.cohort.outcomes.get("ok", 0) for scope in scopes]
    latency_s = sum(count * scope.latency.mean_s for count, scope in zip(counts, scopes, strict=True) if count)
    return _attributes(_ratio(offered, measured_s), sum(counts), intended, latency_s)


def _attributes(offered_per_s: float, ok: float, total: float, latency_s: float) -> dict[str, float]:
    return {
        "offered_per_s": float(offered_per_s),
        "ok_share": _ratio(ok, total),
        "latency_mean_s": _ratio(latency_s, ok),
    }


def _ratio(amount: float, base: float) -> float:
    return float(amount / base) if base > 0 else math.nan
