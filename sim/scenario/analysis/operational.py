"""Operational analysis of a model: demands, utilizations, bottleneck and saturation load, without simulating."""

__lazy_modules__ = [
    "sim.scenario.analysis",
    "sim.scenario.analysis.discovery_text",
    "sim.scenario.analysis.explanation",
    "sim.scenario.analysis.inactive_policies",
    "sim.scenario.analysis.python_work",
    "sim.scenario.analysis.sentences",
]

import math
from collections.abc import Sequence
from dataclasses import replace
from functools import cached_property
from typing import NamedTuple

import numpy as np

from sim.core.recent import RecentValues
from sim.core.traffic import Closed
from sim.model import CallPolicy, Model, Service
from sim.model.filters import FILTERS
from sim.scenario.analysis import words
from sim.scenario.analysis.caches import behind_other_caches, cache_hit_ratios, hit_ratio_of
from sim.scenario.analysis.call_costs import average_over_calls
from sim.scenario.analysis.churn import solve_with_churn
from sim.scenario.analysis.connections import connection_warnings
from sim.scenario.analysis.demand import ModelFlows
from sim.scenario.analysis.discovery_text import describe_discovery
from sim.scenario.analysis.explanation import (
    CallLoad,
    EndpointLoad,
    Explanation,
    FaultSummary,
    InstancePlacement,
    LinkSummary,
    NodeSummary,
    SourceLoad,
    StationLoad,
)
from sim.scenario.analysis.handlers import (
    AnalysedCallEdge,
    BackgroundWork,
    HandlerDemand,
    Hits,
    failing_endpoints,
    handler_demands,
    may_cancel_branches,
    source_edges,
)
from sim.scenario.analysis.inactive_policies import inactive_policies
from sim.scenario.analysis.latency import UncontendedLatency
from sim.scenario.analysis.python_work import describe_python_code
from sim.scenario.analysis.rates import OpenRate, endpoint_mix, open_rate
from sim.scenario.analysis.saturation import Saturation, solve_saturation
from sim.scenario.analysis.sentences import analysis_caveats, verdict_sentences
from sim.scenario.analysis.stations import build_stations
from sim.scenario.analysis.traffic import TrafficFlows

MOST_KEPT = 4
_RECENT: RecentValues[OperationalAnalysis] = RecentValues(MOST_KEPT)
"""A command analyses each variant for its notes, for its warning of overload, and for its answer."""


def explain(model: Model) -> Explanation:
    """Return the demands, utilizations, bottleneck and saturation load of a model, by operational analysis."""
    with np.errstate(invalid="ignore", over="ignore"):  # means may be infinite
        return analyse_model(model).explanation()


class Loads(NamedTuple):
    """The parts of an `Explanation` that are fast to compute even with hundreds of traffic sources, plus the latencies
    of the endpoints."""

    rates_per_s: dict[str, float]
    """The request rate of each source."""
    stations: "tuple[StationLoad, ...]"
    endpoints: "tuple[EndpointLoad, ...]"
    calls: "tuple[CallLoad, ...]"
    times: "UncontendedLatency"
    handlers: Sequence[HandlerDemand] = ()
    """The demand of each endpoint's handler, in the order of `endpoints`."""


def analyse_loads(model: Model) -> Loads:
    with np.errstate(invalid="ignore", over="ignore"):
        return analyse_model(model).loads()


def analyse_model(model: Model) -> OperationalAnalysis:
    """Return the request flows and resource demands of a model, assuming warm caches and autoscalers at their
    maximum. The result is shared, and must not be changed."""
    return _RECENT.get(model, None, lambda: analyse_without_cache(model))


def analyse_without_cache(model: Model) -> OperationalAnalysis:
    """Return `analyse_model` of a model that is still being completed."""
    found = OperationalAnalysis(_at_maximum_scale(model), {})
    hits = cache_hit_ratios(found.model, found.traffic, found.wanted)
    cached, adjusted = found, hits
    for _ in hits:  # each round settles one more tier of caches
        cached, before = OperationalAnalysis(found.model, adjusted), adjusted
        adjusted = behind_other_caches(hits, found.traffic, cached.traffic, found.wanted)
        if adjusted == before:
            break
    return cached


def _at_maximum_scale(model: Model) -> Model:
    """Return the model with every autoscaler at its maximum. Services with rollouts keep their old version."""
    return replace(model, services=tuple(map(_scaled_up, model.services)))


def _scaled_up(service: Service) -> Service:
    old = service.all_instances[: service.most]
    may_stop = len(old) - len(service.instances) + (0 if service.version else service.stoppable)
    return replace(service, instances=old, spare=service.new_instances, stoppable=may_stop, standby=None)


class OperationalAnalysis:
    """The stages of the operational analysis of a model, each computed from the previous ones."""

    def __init__(self, model: Model, hits: Hits) -> None:
        self.model = model
        self.hits = hits
        self.failing = failing_endpoints(model)
        self.handlers = handler_demands(model, self.failing, hits)
        duration_s = model.run.duration_s
        self.mixes = [endpoint_mix(source, duration_s) for source in model.sources]
        self.roots = [
            source_edges(source.name, mix, source.policy, self.failing, hits, source.regions_by_copy)
            for source, mix in zip(model.sources, self.mixes, strict=True)
        ]
        jobs = BackgroundWork.of(model)
        for edges in self.roots:
            edges += [one for edge in edges for one in jobs.deliveries(edge.callee, "", edge.calls, self.failing)]
        self.traffic = TrafficFlows(self.handlers, self.roots, [source.name for source in model.sources])
        self.times = UncontendedLatency(model, self.failing)
        self.latencies = [self._mean_latency(number) for number in range(len(model.sources))]
        self.asked = [self._offered_rate(number) for number in range(len(model.sources))]
        self.wanted = np.array([rate.mean_per_s for rate in self.asked])
        average_over_calls(self.handlers, self.traffic, self.times, self.wanted)
        self.stations = build_stations(model, self.handlers, self.traffic, self.times)
        flows = ModelFlows(model, self.handlers, self.traffic, self.times)
        self.stations, saturation = solve_with_churn(flows, self.stations, self.wanted)
        self.saturation: Saturation = saturation
        self.rates = self._limit_closed_users(self.wanted)

    def loads(self) -> Loads:
        return Loads(
            dict(zip(self.traffic.source_names, self.wanted.tolist(), strict=True)),
            self.station_loads(),
            tuple(self._endpoint_load(handler) for handler in self.handlers.values()),
            tuple(self._call_load(number, edge) for number, edge in enumerate(self.traffic.edges)),
            self.times,
            tuple(self.handlers.values()),
        )

    def explanation(self) -> Explanation:
        model, factor, loads = self.model, self.saturation_factor(), self.loads()
        drawn = {name for name, _ in model.chaos.entries} if model.chaos else set()
        found = Explanation(
            scenario=model.scenario,
            variant=model.variant,
            title=model.title,
            factor=factor,
            even_factor=self.saturation.even_factor,
            most_factor=self.optimistic_saturation_factor(),
            sources=tuple(self._source_load(number, factor) for number in range(len(model.sources))),
            stations=loads.stations,
            endpoints=loads.endpoints,
            calls=loads.calls,
            placement=self._instance_placements(),
            nodes=tuple(NodeSummary(n.name, n.zone, n.cores, n.speed, n.bandwidth_bps) for n in model.nodes),
            links=_summarize_links(model),
            routed=model.network.routed,
            convergence_s=model.network.convergence_s,
            faults=tuple(
                FaultSummary(f.name, f.subject, f.condition, words.describe_schedule(f.when), f.cause)
                for f in model.faults
                if f.name not in drawn
            ),
            chaos_seed=model.chaos.seed if model.chaos else None,
            drawn=model.chaos.entries if model.chaos else (),
            directories=tuple(describe_discovery(model)),
            idle=inactive_policies(model, self.traffic, self.rates),
            _unseen_code=describe_python_code(model),
        )
        sentences = (*verdict_sentences(found), *connection_warnings(model))
        return replace(
            found, verdict=sentences, limits=analysis_caveats(model, found, self.handlers, self.traffic.endless)
        )

    @cached_property
    def demands(self) -> np.ndarray:
        """The demand on each station, after load-aware balancers have moved work away from the busiest instances."""
        return self.stations.demands_with(self.saturation.spread)

    @cached_property
    def _channels_to(self) -> dict[str, list[int]]:
        """The numbers of the channels that lead to each service."""
        found: dict[str, list[int]] = {}
        for number, channel in enumerate(self.stations.channels):
            found.setdefault(channel.service, []).append(number)
        return found

    def saturation_factor(self) -> float:
        return float("nan") if self.traffic.endless else self.saturation.factor

    def optimistic_saturation_factor(self) -> float:
        if not may_cancel_branches(self.model, self.failing):
            return self.saturation_factor()
        certain = handler_demands(self.model, self.failing, self.hits, counts_cancelled=False)
        traffic = TrafficFlows(certain, self.roots, self.traffic.source_names)
        return solve_saturation(build_stations(self.model, certain, traffic, self.times), self.wanted).factor

    def _mean_latency(self, number: int) -> float:
        source = self.model.sources[number]
        if source.name in self.traffic.endless:
            return float("nan")
        return float(self.times.source_latency(source, self.mixes[number]).mean[0])

    def _offered_rate(self, number: int) -> OpenRate:
        """Return a source's offered rate; for closed-loop users, its upper bound."""
        arrivals = self.model.sources[number].arrivals
        if not isinstance(arrivals, Closed):
            return open_rate(arrivals, self.model.run.duration_s)
        cycle_s = arrivals.think.mean() + self.latencies[number]
        bound = arrivals.users / cycle_s if cycle_s > 0.0 else float("inf")
        return OpenRate(bound, bound)

    def _limit_closed_users(self, rates: np.ndarray) -> np.ndarray:
        """Return the request rate of each traffic source at the scenario's load. Closed-loop users get at most the
        capacity that open-loop traffic leaves."""
        closed = np.array([isinstance(source.arrivals, Closed) for source in self.model.sources])
        if not closed.any() or self.saturation.factor >= 1.0:
            return rates
        if closed.all():
            held: np.ndarray = rates * self.saturation.factor
            return held
        demands = self.demands
        left = np.maximum(self.stations.capacity - demands[:, ~closed] @ rates[~closed], 0.0)
        closed_demand = demands[:, closed] @ rates[closed]
        share = np.min(left[closed_demand > 0.0] / closed_demand[closed_demand > 0.0], initial=1.0)
        return np.where(closed, rates * share, rates)

    def _source_load(self, number: int, factor: float) -> SourceLoad:
        source, arrivals = self.model.sources[number], self.model.sources[number].arrivals
        closed = arrivals if isinstance(arrivals, Closed) else None
        wanted = float(self.wanted[number])
        return SourceLoad(
            name=source.name,
            arrivals=arrivals.name,
            targets={".".join(target): share for target, share in self.mixes[number].items()},
            rate_per_s=wanted,
            peak_per_s=self.asked[number].peak_per_s,
            what_peaks=self.asked[number].what_peaks,
            latency_s=self.latencies[number],
            saturation_per_s=wanted * factor,
            alone_per_s=self._saturation_rate_alone(number),
            slo_latency_s=source.slo_latency_s,
            users=closed.users if closed else None,
            think_s=closed.think.mean() if closed else None,
            knee_users=closed.users * factor if closed else None,
        )

    def _saturation_rate_alone(self, number: int) -> float:
        if self.traffic.endless or self.saturation.spread:
            return float("nan")
        if len(self.rates) == 1 and self.wanted[0] > 0.0:  # churn makes demands depend on the load
            return float(self.wanted[0] * self.saturation.factor)
        others = np.where(np.arange(len(self.rates)) == number, 0.0, self.rates)
        used = np.flatnonzero(self.demands[:, number] > 0.0)
        left = self.stations.capacity[used] - [_weighted_load(self.demands[row], others) for row in used]
        station_limits = left / self.demands[used, number]
        return max(float(station_limits.min(initial=np.inf)), 0.0)

    def station_loads(self) -> tuple[StationLoad, ...]:
        demands = np.nan_to_num(self.demands, nan=np.inf, posinf=np.inf)
        peaks = np.array([rate.peak_per_s for rate in self.asked])
        held = np.where(self.rates < self.wanted, self.rates, peaks)
        found, saturated = [], set(self.saturation.full)
        for row, station in enumerate(self.stations.places):
            asked = dict(zip(self.traffic.source_names, demands[row].tolist(), strict=True))
            use, peak = (_weighted_load(demands[row], rates) / station.capacity for rates in (self.rates, held))
            full = row in saturated and not self.traffic.endless
            found.append(
                StationLoad(station.kind, station.name, station.capacity, asked, use, peak, full, station.worker_noun)
            )
        return tuple(sorted(found, key=lambda s: (-s.utilization, not s.limits, s.kind, s.capacity)))

    def _endpoint_load(self, handler: HandlerDemand) -> EndpointLoad:
        visits = self.traffic.visits[:, self.traffic.number[handler.name]]
        return EndpointLoad(
            name=handler.text,
            visits=dict(zip(self.traffic.source_names, visits.tolist(), strict=True)),
            rate_per_s=_weighted_load(visits, self.rates),
            failing=handler.failing.share,
            cpu_s=handler.cpu_s,
            residence_s=float(self._instance_work_shares[handler.name[0]] @ self.times.residence[handler.name].mean),
        )

    def _call_load(self, number: int, edge: AnalysedCallEdge) -> CallLoad:
        number_of = self.traffic.source_index_of_edge(number)
        if number_of is None:
            locations, callers = self.times.locations[edge.client], self._instance_work_shares[edge.client]
        else:
            source = self.model.sources[number_of]
            locations, callers = self.times.client_locations(source), np.array([*source.sites.values()] or [1.0])
        callers = self.times.routing.caller_shares(callers, locations, edge.policy.from_region)
        return CallLoad(
            caller=edge.caller,
            callee=f"{edge.service}.{edge.endpoint}",
            filters=_filter_names(edge.policy),
            balance=edge.policy.balance.policy,
            calls_per_s=_weighted_load(self.traffic.calls_per_request(number), self.rates),
            attempts_per_s=_weighted_load(self.traffic.attempts_per_request(number), self.rates),
            attempt_s=float(callers @ self.times.attempt_latency(locations, edge.callee, edge.policy).mean),
            timeout_s=edge.policy.timeout_s,
            total_timeout_s=edge.policy.total_timeout_s,
            read_timeout_s=edge.policy.read_timeout_s,
            hits=hit_ratio_of(edge, self.hits),
            bandwidth_bps=edge.policy.bandwidth_bps,
        )

    def _instance_placements(self) -> tuple[InstancePlacement, ...]:
        zones = {node.name: node.zone for node in self.model.nodes}
        found = []
        for service in self.model.services:
            low, high = self._instance_shares(service.name, len(service.instances))
            found += [
                InstancePlacement(
                    i.name,
                    service.name,
                    i.node,
                    zones[i.node],
                    i.cores,
                    float(low[n]),
                    float(high[n]),
                    service.bandwidth_bps,
                )
                for n, i in enumerate(service.instances)
            ]
        return tuple(found)

    @cached_property
    def _instance_work_shares(self) -> dict[str, np.ndarray]:
        """Each instance's share of its service's work at low load, by service."""
        return {s.name: self._instance_shares(s.name, len(s.instances))[0] for s in self.model.services}

    def _instance_shares(self, service: str, count: int) -> tuple[np.ndarray, np.ndarray]:
        """Return each instance's share of a service's attempts from all clients, both at low load and at saturation."""
        low, high, total = np.zeros(count), np.zeros(count), 0.0
        for number in self._channels_to.get(service, ()):
            channel = self.stations.channels[number]
            weight = _weighted_load(channel.attempts, self.rates)
            even = self.stations.even_shares(channel)
            if even.ndim > 1:
                by_source = np.nan_to_num(channel.attempts * self.rates)
                even = by_source @ even / max(by_source.sum(), 1e-300)
            low += weight * even
            steered = self.saturation.spread.get(number)
            high += weight * (even if steered is None else steered / max(steered.sum(), 1e-300))
            total += weight
        if total == 0.0 or not np.isfinite(total):
            return np.full(count, 1.0 / count), np.full(count, 1.0 / count)
        return low / total, high / total


def _weighted_load(demands: np.ndarray, rates: np.ndarray) -> float:
    """Return Σ rate · demand, with 0 · ∞ = 0. Sources with endless recursion (NaN) contribute nothing."""
    if math.isfinite(total := float((demands * rates).sum())):
        return total
    product = np.where((demands == 0.0) | (rates == 0.0) | np.isnan(demands) | np.isnan(rates), 0.0, demands * rates)
    return float(product.sum())


def _summarize_links(model: Model) -> tuple[LinkSummary, ...]:
    found = []
    for (sender, receiver), link in model.network.links.items():
        latency_s = link.latency.mean() + (0.0 if link.jitter is None else link.jitter.mean())
        found.append(
            LinkSummary(
                sender,
                receiver,
                latency_s,
                link.bandwidth_bps,
                link.loss,
                link.estimated_range_s,
                link.sharing,
                link.buffer_bytes,
            )
        )
    same = model.network.same_node
    return (*found, *([] if same is None else [LinkSummary(None, None, same.mean())]))


def _filter_names(policy: CallPolicy) -> tuple[str, ...]:
    names = {stage: [use.name for use in uses] for stage, uses in policy.filters.items()}
    if policy.retry is not None:
        names["retry"] = ["retry"]
    deadline = () if policy.deadline_s is None else ("deadline",)
    return deadline + tuple(
        name if stage in (name, "filters") else f"{stage}: {name}" for stage in FILTERS for name in names.get(stage, ())
    )
