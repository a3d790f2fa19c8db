"""The flows of a run: each endpoint that a traffic class calls, and each kind of background work."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace

from sim.core.names import FlowName
from sim.engine.observed.flow_periods import no_requests, regional_scope
from sim.engine.observed.run import Run, Scope, combine_scopes


def flows_of_run(run: Run) -> dict[FlowName, Scope]:
    """Return the measurements of each flow, those of requests first. A traffic class's regions are combined."""
    parts: dict[FlowName, list[Scope]] = {}
    for scope in run.scopes:
        if scope.kind == "request":
            parts.setdefault(FlowName(scope.call.caller.client, (scope.call.to,)), []).append(scope)
        elif scope.kind == "flow":
            parts[FlowName.parse(scope.name)] = [scope]
    return {name: combine_flow(scopes) for name, scopes in parts.items()}


def combine_flow(scopes: Sequence[Scope]) -> Scope:
    """Combine the parts or the replications of a flow. Counts add up, and the backlog is the longest."""
    if len(scopes) == 1:
        return scopes[0]
    work = Counter[str]()
    for scope in scopes:
        work.update(scope.work)
    longest = {"backlog_s": max(scope.work["backlog_s"] for scope in scopes)} if "backlog_s" in work else {}
    return replace(combine_scopes(scopes), work={**work, **longest})


def scope_of_flow(run: Run, reference: str, span: tuple[float, float] | None = None) -> Scope:
    """Return the measurements of the flow, or of the regional users, that a claim names; they are empty if the run has
    none. Only regional users can have a `span`."""
    found = [scope for name, scope in flows_of_run(run).items() if name.is_meant_by(reference)]
    scope = found[0] if found else regional_scope(run, reference, span)
    return scope or no_requests()
