"""The calls that cross regions, at low load and without faults."""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import NamedTuple

import numpy as np

from sim.model import CallPolicy
from sim.model.steps.by_region import callers_region
from sim.model.steps.lock import Lock
from sim.scenario.analysis.load_spread import reached_execution_shares
from sim.scenario.analysis.locality import supported_localities
from sim.scenario.analysis.spread import has_known_distribution
from sim.scenario.analysis.system.context import Variant
from sim.scenario.analysis.system_summary import RegionCrossing

NEGLIGIBLE_SHARE = 1e-9
WorkShares = Mapping[int, Mapping[str, np.ndarray]]
"""For each source with a finite load, by its number: the share of each instance in the work of each service."""


class _Flow(NamedTuple):
    """The attempts of one caller at one endpoint or lock. `attempts_per_s` has the shape (callers, servers)."""

    caller: str
    callee: str
    is_estimate: bool
    caller_sites: np.ndarray
    server_sites: np.ndarray
    attempts_per_s: np.ndarray


def _region_by_site(variant: Variant) -> dict[str, str]:
    model = variant.model
    of_users = {site: region for source in model.sources for site, region in source.regions_by_site.items()}
    of_zones = variant.form.network.region_by_zone
    return dict(of_zones) | {node.site: node.region for node in model.nodes if node.region} | of_users


def describe_crossings(variant: Variant) -> list[RegionCrossing]:
    by_site, paths = _region_by_site(variant), variant.analysis.times.paths
    if len(set(by_site.values())) < 2:
        return []
    regions = np.array([by_site.get(site, "") for site in paths.all])
    totals = defaultdict[tuple[str, str], float](float)
    crossing = defaultdict[tuple[str, str, str, str], np.ndarray](lambda: np.zeros(2))
    estimated = set[tuple[str, str]]()
    work = _work_by_source(variant)
    for flow in (*_call_flows(variant, work), *_lock_flows(variant, work)):
        call = flow.caller, flow.callee
        totals[call] += flow.attempts_per_s.sum()
        if flow.is_estimate:
            estimated.add(call)
        senders, receivers = regions[flow.caller_sites], regions[flow.server_sites]
        there, back = flow.caller_sites, flow.server_sites
        trips_s = paths.delays_between(there, back).mean_s + paths.delays_between(back, there).mean_s.T
        for sender in dict.fromkeys(senders.tolist()):
            for receiver in dict.fromkeys(receivers.tolist()):
                if sender and receiver and sender != receiver:
                    block = np.ix_(senders == sender, receivers == receiver)
                    rates = flow.attempts_per_s[block]
                    crossing[*call, sender, receiver] += rates.sum(), (rates * np.where(rates, trips_s[block], 0)).sum()
    found = [
        RegionCrossing(*key, float(rate / totals[key[:2]]), rate, waited_s / rate, key[:2] in estimated)
        for key, sums in crossing.items()
        for rate, waited_s in [sums.tolist()]
        if rate > NEGLIGIBLE_SHARE * totals[key[:2]]
    ]
    return sorted(found, key=lambda one: -round(one.attempts_per_s, 9))


def _is_routing_known(policy: CallPolicy) -> bool:
    has_other_locality = bool(policy.filters.get("locality")) and not supported_localities(policy)
    return has_known_distribution(policy.balance) and not has_other_locality


def _work_by_source(variant: Variant) -> WorkShares:
    analysis = variant.analysis
    return {
        number: reached_execution_shares(analysis.model, analysis.traffic, analysis.times, number)
        for number, source in enumerate(analysis.model.sources)
        if source.name not in analysis.traffic.endless and np.isfinite(analysis.rates[number])
    }


def _call_flows(variant: Variant, work_by_source: WorkShares) -> Iterator[_Flow]:
    """Yield the attempts along each edge whose callers have a location."""
    analysis = variant.analysis
    model, traffic, times = analysis.model, analysis.traffic, analysis.times
    callers_per_s: dict[int, np.ndarray] = {}
    for number, work in work_by_source.items():
        source = model.sources[number]
        for row, attempts in traffic.attempts_of_source(number).items():
            client, region = traffic.edges[row].client, traffic.edges[row].policy.from_region
            shares = work[client] if client in work else np.array(list(source.sites.values()))
            if region:
                callers = times.locations[client] if client in work else times.client_locations(source)
                shares = times.routing.caller_shares(shares, callers, region)
            callers_per_s[row] = callers_per_s.get(row, 0.0) + shares * attempts * analysis.rates[number]
    for number, rates in callers_per_s.items():
        if not rates.any():
            continue
        edge, index = traffic.edges[number], traffic.source_index_of_edge(number)
        if index is None or edge.client in times.locations:
            callers = times.locations[edge.client]
        else:
            callers = times.client_locations(model.sources[index])
        servers = times.locations[edge.service]
        shares = times.routing.instance_shares(callers, edge.callee, servers, edge.policy)
        caller = variant.written_name(edge.client) if edge.client in variant.services else edge.caller
        callee, is_estimate = variant.written_endpoint(edge.callee), not _is_routing_known(edge.policy)
        yield _Flow(caller, callee, is_estimate, callers.site, servers.site, rates[:, None] * shares)


def _lock_flows(variant: Variant, work_by_source: WorkShares) -> Iterator[_Flow]:
    """Yield the acquisitions of each lock in a store, as if they were spread evenly over its servers."""
    analysis, by_site = variant.analysis, _region_by_site(variant)
    traffic, times = analysis.traffic, analysis.times
    for endpoint, handler in analysis.handlers.items():
        service, visits = endpoint[0], traffic.visits[:, traffic.number[endpoint]]
        visits_per_s = [
            work[service] * visits[number] * analysis.rates[number]
            for number, work in work_by_source.items()
            if service in work and visits[number]
        ]
        for executions, step in handler.executions if visits_per_s else ():
            if isinstance(step, Lock) and step.store in times.locations:
                sites = times.locations[step.store].site
                is_estimate = len({by_site.get(times.paths.all[site]) for site in sites}) > 1
                per_s = np.sum(visits_per_s, axis=0)
                if region := callers_region(variant.services[service], step):
                    per_s = per_s.sum() * times.routing.caller_shares(per_s, times.locations[service], region)
                rates = np.outer(per_s * executions, np.full(len(sites), 1 / len(sites)))
                lock = f"the lock {step.key} in {variant.written_name(step.store)}"
                yield _Flow(
                    variant.written_name(service), lock, is_estimate, times.locations[service].site, sites, rates
                )
