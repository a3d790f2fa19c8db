"""The calls that are in flight in one run, window by window, and the flows for which they are made.

The kernel counts the starts and ends of every call for each pair of caller and endpoint, so these series also cover
probes, retries and rare requests, which a sample of traces misses.
"""

__lazy_modules__ = ["sim.engine.observed.link_usage", "sim.experiment.selection.regional_calls"]

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property

import numpy as np

from sim.core.names import CallName, Endpoint, FlowName
from sim.engine.observed.link_usage import LinkUser, link_users
from sim.engine.observed.outline import Outline
from sim.engine.observed.pools import ClientLimit
from sim.engine.observed.run import CALLS, Run, Scope
from sim.experiment.selection.periods import SLACK_S
from sim.experiment.selection.regional_calls import shares_by_region
from sim.model.steps.transaction import TRANSACTION_ENDPOINT

PROBES = "probes"
"""The origin of the flows that the control plane sends, such as health checks."""
TINY = 1e-9
"""The weight of a fallback, which decides a split only where the better measure is 0."""


@dataclass(eq=False)
class CallSeries:
    """The calls from one caller to one endpoint. Arrays have shape (windows,)."""

    scope: Scope
    columns: Mapping[str, np.ndarray]
    lengths_s: np.ndarray

    @cached_property
    def name(self) -> CallName:
        return self.scope.call

    @property
    def is_session(self) -> bool:
        """Whether each call lasts for a transaction, during which its caller does other work."""
        return self.name.to.name == TRANSACTION_ENDPOINT and self.scope.kind == "call"

    @property
    def handler(self) -> str:
        """The endpoint whose steps run while a call is served."""
        return str(self.name.caller if self.is_session else self.name.to)

    @cached_property
    def attempts_per_call(self) -> float:
        """The mean number of attempts: more than 1 with retries, and less behind a cache."""
        return self.scope.attempts.get("started", 0) / max(self.scope.total.offered, 1)

    @cached_property
    def started(self) -> np.ndarray:
        return self.columns["offered"].astype(float)

    @cached_property
    def ended(self) -> np.ndarray:
        return np.asarray(self.columns["ok"] + self.columns["failed"] + self.columns["cancelled"], float)

    @cached_property
    def in_flight(self) -> np.ndarray:
        """The exact number of calls in flight at the end of each window."""
        return np.cumsum(self.started - self.ended)

    @cached_property
    def mean_in_flight(self) -> np.ndarray:
        """The time average of the calls in flight.

        Little's law gives it for calls that succeed quickly. Failed and lasting calls have no measured duration in a
        window, so their number at its two ends stands in.
        """
        latency_s = np.nan_to_num(self.columns["latency_mean_s"])
        by_duration = self.columns["ok"] * np.minimum(latency_s / self.lengths_s, 1.0)
        lasting = np.minimum(np.append(0.0, self.in_flight[:-1]), self.in_flight)
        is_stuck = lasting > by_duration + 3.0 * np.sqrt(by_duration) + 0.5  # three standard deviations of a Poisson
        is_unmeasured = is_stuck | (self.ended > self.columns["ok"]) | (latency_s > self.lengths_s)
        return np.asarray(np.where(is_unmeasured, np.maximum(between_ends(self.in_flight), by_duration), by_duration))


def between_ends(at_ends: np.ndarray) -> np.ndarray:
    """Return the mean of the values at both ends of each window, given those at its end; windows are the last axis."""
    return np.asarray(at_ends - np.diff(at_ends, prepend=0.0) / 2.0)


def proportions(amounts: np.ndarray) -> np.ndarray:
    """Divide amounts of shape (parts, windows) by their sum in each window; 0 where that is 0."""
    total = amounts.sum(axis=0)
    return np.asarray(amounts / np.where(total > 0.0, total, 1.0))


def ratio(amount: np.ndarray, base: np.ndarray) -> np.ndarray:
    """Divide two arrays, with 0 where the base is 0."""
    return np.asarray(amount / np.where(base > 0.0, base, np.inf))


def latest_arrivals(arrivals: np.ndarray, count: np.ndarray) -> np.ndarray:
    """Return how many of the last `count` arrivals up to the end of each window belong to each part.

    These are the ones that wait in a first-in, first-out queue of that length. `arrivals` has shape (parts, windows).
    """
    arrived = np.cumsum(np.pad(arrivals, ((0, 0), (1, 0))), axis=1)
    total = arrived.sum(axis=0)
    return np.array([own[1:] - np.interp(total[1:] - count, total, own) for own in arrived])


class Activity:
    """The calls of one run. `weights` has the share of each window in a mean over all runs."""

    def __init__(self, run: Run, outline: Outline, weights: np.ndarray) -> None:
        self.run, self.outline, self.weights = run, outline, weights
        self.lengths_s = window_lengths_s(run)
        self._series: dict[tuple[str, str], CallSeries] = {}
        self._mixes: dict[tuple[str, str], dict[str, float]] = {}
        self._regional_shares: dict[str, dict[str, np.ndarray]] = {}

    def mean(self, series: np.ndarray) -> float:
        """Return this run's part of the weighted mean of a series."""
        return float(series @ self.weights)

    @cached_property
    def is_measured(self) -> np.ndarray:
        return measured_windows(self.run)

    def gauge(self, kind: str, names: Sequence[str], column: str) -> np.ndarray:
        """Return a column of some gauges, with shape (names, windows)."""
        return self.run.windows.column_rows(kind, names, column)

    def capacities(self, kind: str, names: Sequence[str], peers: Iterable[str] = ()) -> np.ndarray:
        """Return the units of some gauges, with shape (names, 1). One whose capacity is unknown is as large as the
        largest of its `peers`, or 0."""
        known = self.run._capacity_of
        is_complete = all((kind, name) in known for name in names)
        largest = 0.0 if is_complete else max((known.get((kind, name), 0.0) for name in peers), default=0.0)
        return np.array([known.get((kind, name), largest) for name in names])[:, None]

    def calls_to(self, service: str) -> list[CallSeries]:
        return self._with_series(self.run._calls_to.get(service, ()))

    def calls_from(self, service: str, handler: str) -> list[CallSeries]:
        return self._with_series(self._calls_by_handler.get((service, handler), ()))

    @cached_property
    def _calls_by_handler(self) -> dict[tuple[str, str], list[Scope]]:
        found: dict[tuple[str, str], list[Scope]] = {}
        for scope in (scope for scope in self.run.scopes if scope.kind == "call"):
            found.setdefault((scope.call.caller.client, scope.call.caller.handler), []).append(scope)
        return found

    def _with_series(self, scopes: Iterable[Scope]) -> list[CallSeries]:
        used = (scope for scope in scopes if scope.kind in CALLS and scope.total.offered)
        return list(filter(None, map(self._series_of, used)))

    def _series_of(self, scope: Scope) -> CallSeries | None:
        key = scope.kind, scope.name
        if key not in self._series:
            for _, columns in self.run.windows.columns_of_scopes(scope.kind, [scope.name]):
                self._series[key] = CallSeries(scope, columns, self.lengths_s)
        return self._series.get(key)

    def awaited(self, handler: str) -> dict[str, np.ndarray]:
        """Return the mean number of calls that an endpoint has in flight, by the service that they wait for."""
        found: dict[str, np.ndarray] = {}
        service, name = Endpoint.parse(handler)
        for calls in sorted(self.calls_from(service, name), key=lambda calls: calls.is_session):
            own = calls.mean_in_flight
            if calls.is_session:  # the statements and other calls within a transaction have been counted
                own = np.maximum(own - sum(found.values()), 0.0)
            found[calls.name.to.service] = found.get(calls.name.to.service, 0.0) + own
        return found

    @cached_property
    def link_users(self) -> dict[str, list[LinkUser]]:
        return link_users(self.run)

    @cached_property
    def job_flows(self) -> dict[FlowName, Scope]:
        return {FlowName.parse(scope.name): scope for scope in self.run.scopes if scope.kind == "flow"}

    @cached_property
    def _job_flows_by_handler(self) -> dict[Endpoint, list[FlowName]]:
        found: dict[Endpoint, list[FlowName]] = {}
        for flow in self.job_flows:
            for handler in flow.handlers:
                found.setdefault(handler, []).append(flow)
        return found

    def region_of(self, instances: Iterable[str]) -> str:
        """Return the region in which all of some instances run, or an empty string."""
        return self.outline.regions.common_region(instances) if self.outline.regions else ""

    def callers_region(self, handler: str, store: str, region: str = "") -> str:
        """Return the region whose instances of a handler use a store, or its servers in `region`; empty if all do."""
        if not (regions := self.outline.regions):
            return ""
        return region if store in regions.caches else regions.of_callers.get((handler, store), "")

    def shares_in(self, service: str, region: str) -> np.ndarray:
        """Return the share of each of `calls_to(service)` that was served in a region; 1 if `region` is empty."""
        calls, regions = self.calls_to(service), self.outline.regions
        if not (calls and regions and region) or self.region_of(self.outline.service(service).all_instances):
            return np.ones(len(calls))
        if service not in self._regional_shares:
            scopes = [one.scope for one in calls]
            self._regional_shares[service] = shares_by_region(self.run, regions, self.outline.service(service), scopes)
        return self._regional_shares[service].get(region, np.zeros(len(calls)))

    def calls_through(self, pool: ClientLimit) -> list[CallSeries]:
        """Return the calls that need a slot or a token of a client-side limit."""
        return [one for one in self.calls_to(pool.service) if self._takes_slot(pool, one)]

    def _takes_slot(self, pool: ClientLimit, calls: CallSeries) -> bool:
        caller, to, about, _ = calls.name
        is_own = calls.scope.kind == pool.scopes and caller.client == pool.client and not (caller.probe or about)
        is_statement = self.outline.statements.get((str(caller), str(to))) == 1.0  # it uses its transaction's slot
        return is_own and str(to) in pool.endpoints and not is_statement

    def flows_of_calls(self, calls: CallSeries, region: str = "") -> dict[str, float]:
        """Return the share of each flow in some calls, or in those of them that are served in a region."""
        caller, to = calls.name.caller, calls.name.to
        if caller.probe and caller.client == to.service:  # a store's servers ask each other on behalf of its clients
            requests = [one for one in self.calls_to(to.service) if not one.name.caller.probe]
            if mix := self._mix_of(dict.fromkeys(requests, 1.0), region):
                return mix
        if caller.probe or calls.scope.kind == "request":
            return {str(FlowName(PROBES if caller.probe else caller.client, (to,))): 1.0}
        for flow in self._job_flows_by_handler.get(to, ()):
            if flow.origin in (str(caller), "outbox"):
                return {str(flow): 1.0}
        mix = self.flows_of_handler(str(caller), self.callers_region(str(caller), to.service, region))
        traced = self.run._handler_time_of.get(str(caller))
        factors = {
            name: factor for callee, name, factor in (traced.uneven_calls if traced else ()) if callee == str(to)
        }
        if not factors:
            return mix
        # The factors of the calls to a copy already reflect its region, so they apply to the mix of all regions.
        measured = self.flows_of_handler(str(caller)) if self.callers_region(str(caller), to.service) else mix
        origins = {flow: FlowName.origin_of(flow) for flow in measured}
        uneven = {flow: share * factors[origins[flow]] for flow, share in measured.items() if origins[flow] in factors}
        return _shares(mix | uneven) or mix

    def flows_of_handler(self, handler: str, region: str = "") -> dict[str, float]:
        """Return the share of each flow in the requests of an endpoint, or in the items of channel workers, in all
        regions or in one. Other work, such as that of a process in the background, has the handler's name."""
        if (key := (handler, region)) not in self._mixes:
            self._mixes[key] = {}  # a cycle of calls adds no flow
            service = Endpoint.parse(handler).service
            served = zip(self.calls_to(service), self.shares_in(service, region).tolist(), strict=True)
            incoming = {one: share for one, share in served if str(one.name.to) == handler}
            jobs = self._job_flows_by_handler.get(Endpoint.parse(handler), ())
            of_jobs = _shares({str(name): self.job_flows[name].total.offered for name in jobs})
            self._mixes[key] = self._mix_of(incoming, region) or of_jobs or {handler: 1.0}
        return self._mixes[key]

    def _mix_of(self, incoming: Mapping[CallSeries, float], region: str) -> dict[str, float]:
        """Return the share of each flow in some calls, given the share of each that is served in `region`."""
        amounts = defaultdict[str, float](float)
        for calls, served in incoming.items():
            count = served * calls.attempts_per_call * (self.mean(calls.started) + TINY * calls.scope.total.offered)
            for flow, share in self.flows_of_calls(calls, region).items():
                amounts[flow] += share * count
        return _shares(amounts)


def _shares(amounts: Mapping[str, float]) -> dict[str, float]:
    total = sum(amounts.values())
    return {name: amount / total for name, amount in amounts.items() if amount > 0.0}


def window_lengths_s(run: Run) -> np.ndarray:
    return np.maximum(np.diff(run.windows.start_s, append=run.end_s), TINY)


def measured_windows(run: Run) -> np.ndarray:
    """Return a mask of the windows that begin after the warm-up. If there is none, the last one stands in."""
    is_measured = np.asarray(run.windows.start_s >= run.warmup_s - SLACK_S)
    is_measured[-1:] |= run.measured_s > 0.0
    return is_measured


def activities(runs: Sequence[Run], outline: Outline, weights: Sequence[np.ndarray] | None = None) -> list[Activity]:
    """Return the calls of each run that has time series, with some weights for its windows. Without any, or if all
    are 0, each measured second counts the same."""
    if weights is None or not any(each.any() for each in weights):
        return activities_in(runs, outline, list(map(measured_windows, runs)))
    return _weighted(runs, outline, weights)


def activities_in(runs: Sequence[Run], outline: Outline, masks: Sequence[np.ndarray]) -> list[Activity]:
    """Return the calls of each run that has time series. Each second of the chosen windows counts the same."""
    return _weighted(runs, outline, [window_lengths_s(run) * mask for run, mask in zip(runs, masks, strict=True)])


def _weighted(runs: Sequence[Run], outline: Outline, weights: Sequence[np.ndarray]) -> list[Activity]:
    total = sum(float(each.sum()) for each in weights) or 1.0
    return [Activity(run, outline, each / total) for run, each in zip(runs, weights, strict=True) if len(run.windows)]
