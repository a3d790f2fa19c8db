"""Groups of requests that a total can hide: traffic classes, and the endpoints of a class that has several."""

import math
from collections.abc import Collection, Iterable
from dataclasses import dataclass
from itertools import chain

from sim.core.statistics.availability import exact_binomial_interval
from sim.engine.measures import MeasureInput
from sim.engine.observed.outline import SourceOutline
from sim.engine.observed.run import Scope, combine_scopes
from sim.experiment.metrics.estimates import Estimates
from sim.experiment.metrics.replications import Replications

LEAST_BAD_SHARE = 0.01
"""Fraction of failed or late requests from which a traffic class or endpoint is reported as an outlier. Its error
budget applies instead if that is smaller."""
LEAST_REQUESTS = 5
TIMES_THE_REST = 4.0
POINTS_ABOVE_THE_REST = 0.2
TIMES_THE_TOTAL = 1.5
"""Minimum ratio of a group's share of bad requests to that of all traffic. Below it, the total already reflects the
group's performance."""
TIMES_SLOWER = 10.0
"""A traffic class or endpoint without a latency objective counts as slow if its median latency is this many times the
p99 of all other requests."""
LEAST_SLOW_S = 1.0
"""Minimum median latency, in seconds, for a group of requests to be reported as slow. Shorter medians are ordinary
differences between endpoints."""


@dataclass(frozen=True, slots=True)
class RequestGroup:
    """A traffic class, or its requests to one endpoint. `scopes` are the names under which runs record it."""

    source: str
    endpoint: str
    scopes: tuple[str, ...]

    @property
    def name(self) -> str:
        """Return `fans`, or `fans → web.buy`."""
        return f"{self.source} → {self.endpoint}" if self.endpoint else self.source

    def estimates(self, results: Replications, variant: str) -> Estimates:
        """Return the estimated metrics, such as latency and availability, of this group's requests in one variant."""
        if not self.endpoint:
            return results._measured(variant, self.source)
        outages = results.models[variant].outages
        return Estimates(MeasureInput(results.of(variant), self.scopes, "request", outages=outages), results.caveat)


@dataclass(frozen=True, slots=True)
class _Totals:
    """The requests of some groups. The rest of a total is found by subtraction, in constant time for each group."""

    requests: int
    bad: int
    """The requests that failed or were late."""
    failed: int

    @classmethod
    def of(cls, scopes: Collection[Scope]) -> _Totals:
        requests = sum(scope.intended_request_count for scope in scopes)
        good = sum(scope.cohort.good for scope in scopes)
        return cls(requests, requests - good, sum(scope.unsuccessful_count for scope in scopes))

    def __add__(self, other: _Totals) -> _Totals:
        return _Totals(self.requests + other.requests, self.bad + other.bad, self.failed + other.failed)

    def __sub__(self, other: _Totals) -> _Totals:
        return _Totals(self.requests - other.requests, self.bad - other.bad, self.failed - other.failed)


def endpoint_groups(results: Replications, variant: str, source: str) -> list[RequestGroup]:
    """Return a group for each endpoint of a traffic class; none if the class has only one."""
    scopes: dict[str, list[str]] = {}
    for scope in results.of(variant)[0]._calls_from.get(source, ()):
        if scope.kind == "request" and scope.call.about is None:
            scopes.setdefault(str(scope.call.to), []).append(scope.name)
    return (
        [RequestGroup(source, endpoint, tuple(names)) for endpoint, names in scopes.items()] if len(scopes) > 1 else []
    )


def outlier_endpoints(results: Replications, variant: str) -> set[str]:
    """Return the names of the endpoints that perform much worse than the other requests, and than their class."""
    sources = results.models[variant].sources
    endpoints = {source.name: endpoint_groups(results, variant, source.name) for source in sources}
    if not any(endpoints.values()):
        return set()

    def pool(group: RequestGroup) -> Scope:
        return combine_scopes(group.estimates(results, variant).seen.scopes)

    classes = {source.name: pool(RequestGroup(source.name, "", (source.name,))) for source in sources}
    all_classes = _Totals.of(classes.values())
    found: set[str] = set()
    for source in sources:
        whole = classes[source.name]
        other_classes = all_classes - _Totals.of([whole])
        parts = {group.name: pool(group) for group in endpoints[source.name]}
        all_parts = _Totals.of(parts.values())
        for name, part in parts.items():
            siblings = all_parts - _Totals.of([part])
            others = chain(_without(parts, name), _without(classes, source.name))
            is_unlike_siblings = _is_outlier(source, part, siblings, _without(parts, name))
            if is_unlike_siblings and _is_outlier(source, part, siblings + other_classes, others):
                found.add(name)
    return found


def _without(scopes: dict[str, Scope], left_out: str) -> Iterable[Scope]:
    return (scope for name, scope in scopes.items() if name != left_out)


def _is_outlier(source: SourceOutline, own: Scope, rest: _Totals, others: Iterable[Scope]) -> bool:
    """Return whether an endpoint performs much worse than the other requests.

    `rest` has the totals of `others`, which are read only if the endpoint is slow.
    """
    other_count = rest.requests
    if own.intended_request_count < LEAST_REQUESTS or not other_count:
        return False
    bad, other_bad = own.intended_request_count - own.cohort.good, rest.bad
    least = min(LEAST_BAD_SHARE, 1.0 - (source.slo_availability or 0.0))
    counts = ((bad, other_bad), (own.unsuccessful_count, rest.failed))
    traffic_share = own.intended_request_count / (own.intended_request_count + other_count)
    if any(
        _is_far_above_others(hit, own.intended_request_count, other_hit, other_count, least)
        for hit, other_hit in counts
    ):
        return True
    if (
        source.slo_latency_s is None
        and not source.is_scheduled
        and traffic_share < 0.5
        and own.latency.count >= LEAST_REQUESTS
        and own.latency.max_s >= LEAST_SLOW_S
        and (p50_s := own.latency.quantile_s(0.5)) >= LEAST_SLOW_S
    ):
        latency = combine_scopes(list(others)).latency
        other_p99_s = latency.quantile_s(0.99) if latency.count else math.inf
        return p50_s >= TIMES_SLOWER * other_p99_s
    return False


def _is_far_above_others(hit: int, count: int, other_hit: int, other_count: int, least_share: float) -> bool:
    """Return whether the proportion `hit` / `count` is far above that of the other requests, even at the low end of its
    binomial confidence interval."""
    share, other_share = hit / count, other_hit / other_count
    total_share = (hit + other_hit) / (count + other_count)
    if hit < LEAST_REQUESTS or share < max(least_share, TIMES_THE_TOTAL * total_share):
        return False
    return exact_binomial_interval(hit, count)[0] >= min(
        TIMES_THE_REST * other_share, other_share + POINTS_ABOVE_THE_REST
    )
