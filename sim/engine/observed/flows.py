"""The call graph of a run, with call counts."""

from dataclasses import dataclass, field

import numpy as np

from sim.core.names import CallName, Endpoint
from sim.engine.observed.more_windows import attempts_per_call, recorded_total
from sim.engine.observed.run import Run
from sim.model.steps.process import BACKGROUND

KINDS = ("request", "call")


@dataclass(slots=True)
class CallFlow:
    """All calls from one service, or from one traffic class if `by_source`, to a service. A traffic class may have the
    same name as a service."""

    caller: str
    callee: str
    by_source: bool
    calls: np.ndarray
    """Number of calls started in each window."""
    failed: np.ndarray
    tries: float = 0.0
    """Total attempts of these calls, estimated from the mean attempts per call."""
    succeeded: np.ndarray | int = field(default=0, kw_only=True)
    """Number of calls that ended with a success in each window."""
    attempts: np.ndarray | int = field(default=0, kw_only=True)
    """Number of attempts started in each window; 0 for brief runs, which lack this series."""


def process_names(run: Run) -> set[str]:
    """Return the services with a process. They have a scope for each call that they could make."""
    callers = (scope.call.caller for scope in run.scopes if scope.kind == "call")
    return {caller.client for caller in callers if caller.handler == BACKGROUND}


def call_flows(run: Run) -> list[CallFlow]:
    """Return the call counts between each caller and callee in a run, without health probes and the calls that a
    process could have made."""
    scopes = (scope for scope in run.scopes if scope.kind in KINDS)
    each = {scope.name: attempts_per_call(run, scope) for scope in scopes}
    found: dict[tuple[str, str, bool], CallFlow] = {}
    for kind in KINDS:
        for name, columns in run.windows.columns_of_kind(kind):
            call = CallName.parse(name)
            if not call.caller.probe:
                ends = call.caller.client, call.to.service, kind == "request"
                flow = found.setdefault(ends, CallFlow(*ends, *np.zeros((2, len(run.windows)), int)))
                flow.calls += columns["offered"].astype(int)
                flow.failed += columns["failed"].astype(int)
                flow.succeeded += columns["ok"].astype(int)
                flow.attempts += recorded_total(run, kind, [name], "attempts").astype(int)
                flow.tries += each.get(name, 1.0) * float(columns["offered"].sum())
    processes = process_names(run)
    return [flow for flow in found.values() if flow.by_source or flow.caller not in processes or flow.calls.any()]


def services_behind_queues(run: Run) -> set[str]:
    """Return the services that consume queues, and the services that those call. While a queue grows, users get
    responses faster than these services finish the work."""
    calls = [
        (s.call.caller.client, s.call.to.service)
        for s in run.scopes
        if s.kind == "call" and s.call.caller.handler and s.total.offered
    ]
    brokers = {Endpoint.parse(scope.name).service for scope in run.scopes if scope.kind == "queue"}
    found, before = {called for caller, called in calls if caller in brokers}, set[str]()
    while found != before:
        before = found
        found = found | {called for caller, called in calls if caller in found} - brokers
    return found
