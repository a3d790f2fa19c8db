"""The answers that lack the reply of an optional call."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection

import numpy as np

from sim.core.names import BacklogName
from sim.engine.observed._clients import client_counts
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run, Scope

COMPONENT, OPTIONAL_REPLIES = "answers", "optional_reply_counts"
"""The event that is logged for each traffic class when a run ends, for the measured interval and for each span that a
claim names. Its JSON has the `span`, and the `answers` and the `incomplete` ones of each of its `handlers`."""


def incomplete_shares(run: Run, sources: Collection[str], span: tuple[float, float] | None = None) -> dict[str, float]:
    """Return the share of answers that lack an optional reply, for each handler that these traffic classes wait for."""
    answers, incomplete = Counter[str](), Counter[str]()
    for logged in client_counts(run, OPTIONAL_REPLIES, sources, span):
        for handler, counts in logged["handlers"].items():
            answers[handler] += counts["answers"]
            incomplete[handler] += counts["incomplete"]
    return {name: incomplete[name] / answers[name] for name in answers if incomplete[name]}


def estimated_incomplete_shares(
    run: Run, outline: Outline, sources: Collection[str], span: tuple[float, float] | None = None
) -> dict[str, float]:
    """Estimate `incomplete_shares` for a run of dsim 0.6.0 or earlier, which has not counted its answers.

    Calls are counted, not requests, so this is a lower bound if several optional calls fail in the same time window.
    """
    optional = outline.dispensable - outline._internal_calls - {(cache.client, cache.store) for cache in outline.caches}
    from_s, to_s = span or (run.warmup_s, run.end_s)
    within, found = (run.windows.start_s >= from_s - 1e-9) & (run.windows.start_s < to_s), {}
    for handler, calls in _awaited_handlers(run, sources).items() if optional else ():
        failing = [one for one in calls if (one.call.caller.client, one.call.to.service) in optional]
        executions, missing = run.scope("endpoint", handler).total.offered, []
        for scope in (scope for scope in failing if scope.unsuccessful_count):
            for _, columns in run.windows.columns_of_scopes("call", [scope.name]):
                made = max(columns["offered"][within].sum(), 1.0) * max(executions / scope.total.offered, 1.0)
                missing.append(columns["failed"][within] / made)
        if missing:
            found[handler] = min(float(np.max(missing, axis=0).sum()), 1.0)
    return found


def _awaited_handlers(run: Run, sources: Collection[str]) -> dict[str, list[Scope]]:
    """Return the calls of each endpoint that these traffic classes reach without passing a queue."""
    calls: dict[str, list[Scope]] = {}
    for scope in (scope for scope in run.scopes if scope.kind == "call" and not scope.call.caller.probe):
        calls.setdefault(str(scope.call.caller), []).append(scope)
    queues = {str(BacklogName.parse(scope.name).queue) for scope in run.scopes if scope.kind == "queue"}
    waiting = [one for one in run.scopes if one.kind == "request" and one.call.caller.client in sources]
    found: dict[str, list[Scope]] = {}
    while waiting:
        name = str(waiting.pop().call.to)
        if name not in found and name not in queues and ("endpoint", name) in run.scope_of:
            found[name] = calls.get(name, [])
            waiting += found[name]
    return found
