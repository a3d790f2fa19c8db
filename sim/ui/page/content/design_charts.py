"""The charts that follow from a design: instances of autoscalers, backlogs of queues, and hit ratios of caches."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

import numpy as np

from sim.core.names import Endpoint
from sim.engine.observed.control_plane import Span
from sim.engine.observed.flows import KINDS
from sim.engine.observed.run import Run, Scope
from sim.experiment.selection.levels import queue_names, unfinished_messages
from sim.model import Model
from sim.ui.page.content.time_series import call_flow_series, round_for_json, share_within

MAX_CHARTS = 4
"""The most charts of one kind."""
TOLERANCE = 0.02
"""The share of a cache's lookups by which the calls that reach its origin may differ from its misses."""


class CacheSeries(NamedTuple):
    """The lookups and hits per window of the cache that `owner` keeps of the responses of `origin`."""

    owner: str
    origin: str
    lookups: np.ndarray
    hits: np.ndarray
    is_mean: bool
    """Whether every window has the hit ratio of the whole run."""


def design_charts(run: Run, model: Model, out: Mapping[str, Sequence[Span]]) -> list[dict[str, Any]]:
    """Return `DesignChart` of `protocol.ts`. `out` has the spans in which each instance was down or off."""
    instances = {
        f"Instances of {service.name}": sum(
            1 - share_within(run, out.get(one.name, ())) for one in service.all_instances
        )
        for service in model.services
        if service.spare
    }
    backlogs = {f"Backlog of {name}": unfinished_messages(run, name) for name in queue_names(run)}
    durations = {
        f"Mean time until done, {name}": row["latency_mean_s"] for name, row in run.windows.columns_of_kind("done")
    }
    kinds = ("count", instances), ("count", backlogs), ("share", dict(_hit_ratios(run))), ("time", durations)
    return [
        {"title": title, "unit": unit, "values": round_for_json(np.asarray(values, float))}
        for unit, series in kinds
        for title, values in list(series.items())[:MAX_CHARTS]
    ]


def peak_backlogs(run: Run) -> dict[str, int]:
    """Return the most messages that each broker has held."""
    totals = defaultdict[str, np.ndarray](lambda: np.zeros(len(run.windows)))
    for name in queue_names(run):
        totals[Endpoint.parse(name).service] += unfinished_messages(run, name)
    return {broker: int(np.ceil(total.max(initial=0))) for broker, total in totals.items()}


def flows_with_hits(run: Run) -> list[dict[str, Any]]:
    """Return the arrows' series. `hits` are the calls that the caller's own cache answered, which are never sent."""
    hits = {(one.owner, one.origin): {"hits": one.hits.round(1).tolist()} for one in _cache_series(run)}
    return [flow | hits.get((flow["from"], flow["to"]), {}) for flow in call_flow_series(run)]


def _hit_ratios(run: Run) -> Iterator[tuple[str, np.ndarray]]:
    caches = list(_cache_series(run))
    for owner in dict.fromkeys(one.owner for one in caches):
        own = [one for one in caches if one.owner == owner]
        hits, lookups = np.sum([(one.hits, one.lookups) for one in own], axis=0)
        note = ", mean of the run" if any(one.is_mean for one in own) else ""
        yield f"Hit ratio of {owner}{note}", hits / np.where(lookups, lookups, np.nan)


def _cache_series(run: Run) -> Iterator[CacheSeries]:
    """A run counts hits only in total. Their series follows from the calls that reach the origin, if these add up."""
    caches = defaultdict[tuple[str, str], list[Scope]](list)
    for scope in run.scopes:
        if scope.kind == "call" and scope.cached and scope.cohort.offered:
            caller, to, about, _ = scope.call
            caches[(to.service, about.service) if about else (caller.client, to.service)].append(scope)
    is_measured = (run.windows.start_s >= run.warmup_s) & (run.windows.start_s < run.duration_s)
    for (owner, origin), scopes in caches.items():
        lookups = _offered(run, scopes)
        hits = np.clip(lookups - _calls_to_origin(run, scopes, origin), 0, lookups)
        ratio = sum(scope.cached["hits"] for scope in scopes) / sum(scope.cohort.offered for scope in scopes)
        is_mean = abs((hits - ratio * lookups)[is_measured].sum()) > TOLERANCE * lookups[is_measured].sum()
        yield CacheSeries(owner, origin, lookups, ratio * lookups if is_mean else hits, bool(is_mean))


def _calls_to_origin(run: Run, cached: Sequence[Scope], origin: str) -> np.ndarray:
    calls = [scope for scope in run.scopes if scope.kind in KINDS and scope.call.to.service == origin]
    if cached[0].call.about:
        blocks = {scope.call.about for scope in cached if str(scope.call.about) == str(scope.call.caller)}
        if blocks:  # each miss of a cached block ends in a write
            store = Endpoint(cached[0].call.to.service, "set")
            return _offered(
                run, [one for one in run._calls_to[store.service] if one.call.to == store and one.call.about in blocks]
            )
        misses = {(scope.call.caller, scope.call.about) for scope in cached}
        return _offered(run, [scope for scope in calls if (scope.call.caller, scope.call.to) in misses])
    arrivals = _offered(run, [scope for scope in run.scopes if (scope.kind, scope.name) == ("service", origin)])
    return np.asarray(arrivals - _offered(run, calls) + _offered(run, cached))


def _offered(run: Run, scopes: Sequence[Scope]) -> np.ndarray:
    series = (row["offered"] for one in scopes for _, row in run.windows.columns_of_scopes(one.kind, [one.name]))
    return sum(series, np.zeros(len(run.windows)))
