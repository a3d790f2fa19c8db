"""Detect when a saturation load cannot be extrapolated, because the work per request changes with the load.

`tests/answer/test_saturation_property.py` checks these rules against simulated limits.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Sequence
from statistics import fmean

import numpy as np

from sim.core.numbers import format_quantity
from sim.core.station_kinds import resource_kind
from sim.engine.observed.amplifiers import (
    CacheOutline,
    RetryOutline,
    _BlockOutline,
    _upstream_services,
    downstream_services,
)
from sim.engine.observed.backlog_growth import growing_backlogs
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import CALLS, Run
from sim.engine.observed.utilization import mean_utilization, workers_busy
from sim.experiment.bottleneck.inputs import StationInputs
from sim.experiment.bottleneck.measure import finished_per_s, rejected_share
from sim.experiment.bottleneck.station import FULL, MeasuredStation

_CHURN = "the new connections per request"
TOLERANCE = 0.1
"""Largest acceptable relative error of an extrapolated saturation load; if it may be larger, the load is not
reported."""
STAMPEDE = 1.5
"""Cache stampede threshold: the rate of misses on one key, as a multiple of the backend's capacity. Beyond it the
misses slow the refill down faster than it proceeds: under processor sharing its duration grows exponentially with this
ratio."""
SAFE_QUEUE = 40.0
"""Requests that a server must be able to complete within one timeout. An M/M/1 queue at 85 % utilization exceeds this
length about once in 30,000 requests; with a shorter timeout, random variation starts a retry storm well below
saturation."""


def nonlinearity_reason(runs: Sequence[Run], outline: Outline, ranked: Sequence[MeasuredStation]) -> str:
    """Return why extrapolating the bottleneck's utilization to a saturation load would be wrong, or "" if it is
    safe."""
    if not ranked[0].full_at_per_s > 0.0 or not all(run.measured_s > 0.0 for run in runs):
        return ""
    reasons = (
        *_slowdown_reasons(outline, ranked),
        *_batch_reasons(outline, ranked[0]),
        *_churn_reasons(outline, ranked[0]),
        *_nested_call_reasons(runs[0], ranked[0]),
        *(reason for cache in outline.caches for reason in _cache_reasons(runs, outline, cache, ranked)),
        *_retry_reasons(runs, outline.retries, ranked[0]),
    )
    return next(iter(reasons), "")


def overload_reason(inputs: StationInputs, bottleneck: MeasuredStation) -> str:
    """Return how the runs are overloaded at a steady load below the extrapolated saturation load, or ""."""
    runs, outline = inputs.whole_runs, inputs.outline
    if bottleneck.peak or not bottleneck.full_at_per_s > inputs.load.offered_per_s:
        return ""
    for service in outline.services if bottleneck.busy < FULL else ():
        for pool, count in service.channel_workers:
            names = [f"{name} {pool}" for name in service.all_instances]
            if max(mean_utilization(runs, "workers", names, workers_busy(count)).values(), default=0.0) >= FULL:
                return f"the {pool} of {service.name} are never idle, because a full channel blocks them"
    is_other_time = bottleneck.period.startswith(("before", "outside", "after"))
    return "a backlog already grows at this load" if not is_other_time and growing_backlogs(runs, outline) else ""


def unreached_capacity_reason(inputs: StationInputs, bottleneck: MeasuredStation) -> str:
    """Return the evidence that the system does not use the capacity from which the saturation load follows, or ""."""
    runs, load_per_s = inputs.runs, bottleneck.peak.rate_per_s if bottleneck.peak else inputs.load.offered_per_s
    if not bottleneck.full_at_per_s > load_per_s:
        return ""
    is_clearly_below = bottleneck.full_at_per_s > (1.0 + TOLERANCE) * load_per_s and not bottleneck.period
    if bottleneck.peak and is_clearly_below and bottleneck.full_s > bottleneck.peak.length_s / 2:
        return "it is already saturated at that peak"
    if bottleneck.reserve > 1.0 and bottleneck.busy >= 1.0 - 2.0 * TOLERANCE and len(bottleneck.services) == 1:
        service = inputs.outline.service(bottleneck.services[0])
        started = {line.subject for run in inputs.whole_runs for line in run.logged("starting") if line.time_s > 0.0}
        if service.is_elastic and bottleneck.kind == "workers" and started.isdisjoint(service.all_instances):
            return f"the autoscaler of {service.name} adds no instances at this utilization"
    for name in bottleneck.services if is_clearly_below and not bottleneck.peak else ():
        if _timed_out_share(runs, name) > TOLERANCE and _saturated_share(runs, inputs.outline, name) > 0.5:
            return f"one instance of {name} or another is already saturated most of the time"
    is_far_below = bottleneck.full_at_per_s > 2.0 * load_per_s and not bottleneck.peak and not bottleneck.period
    for service in inputs.outline.services if is_far_below else ():
        if (share := rejected_share(runs, service.name)) > TOLERANCE:
            return f"{service.name} already rejects {format_quantity(share, 'share', 2)} of its requests"
    return ""


def _saturated_share(runs: Sequence[Run], outline: Outline, service: str) -> float:
    """Return the share of the time in which the CPU of any instance is saturated, such as that of a changing leader."""
    names = outline.service(service).all_instances
    by_run = ([one["utilization"] for _, one in run.windows.columns_of_scopes("instance", names)] for run in runs)
    return fmean(float(np.any(np.greater_equal(series, FULL), axis=0).mean()) if series else 0.0 for series in by_run)


def _slowdown_reasons(outline: Outline, ranked: Sequence[MeasuredStation]) -> Iterator[str]:
    for service in outline.services:
        if service.slowdown_ratio > 1.0 + TOLERANCE:
            for station in (station for station in ranked if service.name in station.services):
                if station.saturation_rank * service.slowdown_ratio > (1.0 + TOLERANCE) * ranked[0].saturation_rank:
                    yield f"{service.name} slows down as its load grows"


def _batch_reasons(outline: Outline, bottleneck: MeasuredStation) -> Iterator[str]:
    for service in outline.services:
        if service.has_batches and service.name in bottleneck.services and bottleneck.kind != "batch":
            yield f"the batches of {service.name} grow with the load"


def _churn_reasons(outline: Outline, bottleneck: MeasuredStation) -> Iterator[str]:
    for service in outline.services if bottleneck.busy < FULL else ():
        if service.name in bottleneck.services and (service.has_connection_churn or bottleneck.kind == "ports"):
            yield f"{_CHURN} at {service.name} can grow with the load"


def _nested_call_reasons(run: Run, bottleneck: MeasuredStation) -> Iterator[str]:
    calls = (scope.call for scope in run.scopes if scope.kind == "call" and scope.cohort.offered)
    for call in calls if bottleneck.kind == "workers" and bottleneck.busy < FULL else ():
        if call.caller.handler and call.caller.client == call.to.service and call.to.service in bottleneck.services:
            yield f"{call.to.service} calls itself, and its workers can deadlock at a lower load"


def _cache_reasons(
    runs: Sequence[Run], outline: Outline, cache: CacheOutline, ranked: Sequence[MeasuredStation]
) -> Iterator[str]:
    if isinstance(cache, _BlockOutline) and cache.has_known_hits:
        return
    lookups, misses = (fmean(rates) for rates in zip(*map(cache.lookup_and_miss_rates, runs), strict=True))
    behind = downstream_services(runs[0], cache.service)
    backend = next((station for station in ranked if not behind.isdisjoint(station.services)), None)
    if backend is None or not 0.0 < misses < lookups or not backend.saturation_rank > 0.0:
        return
    growth = 1.0 / ranked[0].saturation_rank
    hottest = max((source.hottest_key_share for source in outline.sources), default=0.0)
    served = max(misses, finished_per_s(runs, cache.service))  # other calls add to its utilization
    during_refill = growth * lookups * hottest / cache.copies / served * backend.saturation_rank
    if during_refill > STAMPEDE and cache.can_stampede(runs[0]):
        yield f"misses pile up at {cache.service} when a popular entry of the cache expires (a stampede)"
    eviction_age_s = cache.entries * cache.copies / misses
    is_size_bound = eviction_age_s < min(cache.ttl_s, runs[0].warmup_s + TOLERANCE * runs[0].measured_s)
    # With a TTL, 1 % more lookups cause only (misses / lookups) % more misses. Merged misses have a ceiling.
    error = (lookups - misses) / misses * max(abs(growth - 1.0), 1.0 - FULL)
    if backend is ranked[0] and (
        (not is_size_bound and error > TOLERANCE)
        or _joined_calls(runs[0], behind) > TOLERANCE * misses * runs[0].measured_s
    ):
        yield f"the hit ratio of the cache in front of {cache.service} changes with the load"


def _joined_calls(run: Run, services: Iterable[str]) -> int:
    """Return the number of calls to some services that a cache has merged with another call for the same key."""
    return sum(call.cached.get("joined", 0) for service in services for call in run._calls_to.get(service, ()))


def _retry_reasons(runs: Sequence[Run], retries: Sequence[RetryOutline], bottleneck: MeasuredStation) -> Iterator[str]:
    if bottleneck.busy >= FULL or bottleneck.kind == "queue" or resource_kind(bottleneck.kind).is_rate:
        return  # the capacity was observed, or holds with retries too; a queue absorbs what a timeout would repeat
    with_timeout = [retry for retry in retries if math.isfinite(retry.timeout_s)]
    callers = {name: _upstream_services(runs[0], name) for name in bottleneck.services} if with_timeout else {}
    for retry in with_timeout:
        if not (affected := [name for name, upstream in callers.items() if retry.service in upstream]):
            continue
        served = sum(rate for name in affected if (rate := finished_per_s(runs, name)) > 0.0)
        capacity = served / min(bottleneck.busy, FULL) / max(len(bottleneck.members), 1)
        if capacity * retry.timeout_s < SAFE_QUEUE or _timed_out_share(runs, retry.service, retry.client) > TOLERANCE:
            yield f"timeouts and retries of {retry.client} add work as the load grows"


def _timed_out_share(runs: Sequence[Run], service: str, client: str | None = None) -> float:
    """Return the share of the attempts at a service that timed out; by default those of all clients."""
    attempts = [
        scope.attempts
        for run in runs
        for scope in run.scopes
        if scope.kind in CALLS and scope.call.to.service == service and client in (None, scope.call.caller.client)
    ]
    return sum(count["timeout"] for count in attempts) / max(sum(count["started"] for count in attempts), 1)
