"""Compute which instances receive calls while all are healthy, given locality preferences and reserves."""

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

import numpy as np

from sim.model import CallPolicy, Endpoint, Model, Node, PluginChoice, Service
from sim.model.entries import regional_entries
from sim.model.filters.locality import OwnRegion
from sim.model.services import _LEADER_ROLE, NEAREST_ROLE
from sim.model.steps.step import EndpointName
from sim.scenario.analysis.connections import max_reachable_servers
from sim.scenario.analysis.network_latency import NetworkPaths
from sim.scenario.analysis.spread import low_load_instance_shares

if TYPE_CHECKING:
    from sim.scenario.analysis.placement import InstanceLocations


class InstanceRouting:
    """The distribution of calls over the instances of each service, by caller."""

    def __init__(self, model: Model, paths: NetworkPaths) -> None:
        self._paths = paths
        self._shares: dict[tuple[bytes, EndpointName, bytes, int], tuple[CallPolicy, np.ndarray]] = {}
        """The results of `instance_shares`. Each keeps its policy alive, whose `id` is part of the key."""
        places = {site: (node.zone, node.region or "") for node in model.nodes for site in (node.zone, node.site)}
        places |= {one.zone: places[one.from_site] for one in model.sources if one.zone and one.from_site in places}
        places |= {site: ("", region) for one in model.sources for site, region in one.regions_by_site.items()}
        self._places = np.array([places.get(site, (site, "")) for site in paths.all])
        """The zone and the region of each site."""
        nodes = {node.name: node for node in model.nodes}
        self._idle = {
            (service.name, endpoint.name): _standby_mask(service, endpoint, nodes)
            for service in model.services
            for endpoint in service.endpoints
        }
        """For each endpoint, a mask of the instances that get no calls while all are healthy."""
        looked_up = {service for found in model.directories if found.kind == "dns" for service in found.services}
        self._edge_sites = {paths.number[node.site] for node in model.nodes if node.is_edge}
        self._entered = regional_entries(model) & (looked_up | model.listed_across_regions)
        self._looked_up, self._public = looked_up, model.public_entries
        self._outside_site = paths.number.get(model.network.outside_site)
        self._served_nearby = {
            (service.name, endpoint.name)
            for service in model.services
            for endpoint in service.endpoints
            if service.is_per_region or endpoint.role == NEAREST_ROLE
        }
        """The endpoints of stores at which each caller uses only its nearest region."""

    def is_evenly_distributed(self, callee: EndpointName, policy: CallPolicy) -> bool:
        """Return whether calls go to all instances, wherever they come from."""
        by_level = bool(supported_localities(policy))
        is_pinned = max_reachable_servers(policy, 1) < len(self._idle[callee])
        is_entry = callee[0] in self._entered or callee[0] in self._public
        is_regional = is_entry or callee in self._served_nearby or policy.to_region
        return not (by_level or is_pinned or self._idle[callee].any() or is_regional)

    def is_in_region(self, locations: InstanceLocations, region: str) -> np.ndarray:
        """Return a mask of the instances or clients in a region."""
        return np.asarray((locations.site >= 0) & (self._places[locations.site][:, 1] == region))

    def caller_shares(self, work: np.ndarray, caller: InstanceLocations, region: str) -> np.ndarray:
        """Return each caller's share of the calls that only those in `region` make, or all if that is empty.

        `work` has the callers' shares of all the work of their service or traffic class.
        """
        if not region:
            return work
        is_inside = self.is_in_region(caller, region)
        shares = work * is_inside if (work * is_inside).any() else is_inside
        return np.asarray(shares / max(shares.sum(), 1e-300))

    def instance_shares(
        self, caller: InstanceLocations, callee: EndpointName, locations: InstanceLocations, policy: CallPolicy
    ) -> np.ndarray:
        """Return each instance's share of the attempts, with shape (instances,), or (callers, instances) if callers
        differ. The result is shared, and read-only."""
        key = caller.site.tobytes(), callee, locations.site.tobytes(), id(policy)
        if key not in self._shares:
            shares = self._calculate_shares(caller, callee, locations, policy).view()
            shares.flags.writeable = False
            self._shares[key] = policy, shares
        return self._shares[key][1]

    def _calculate_shares(
        self, caller: InstanceLocations, callee: EndpointName, locations: InstanceLocations, policy: CallPolicy
    ) -> np.ndarray:
        even, idle = low_load_instance_shares(policy.balance, len(locations.site)), self._idle[callee]
        if self.is_evenly_distributed(callee, policy):
            return even
        usual = ~idle if not idle.all() else idle
        if policy.to_region and (is_inside := self.is_in_region(locations, policy.to_region)).any():
            usual = is_inside
        weighted = [use.params["weights"] for use in supported_localities(policy) if "weights" in use.params]
        by_level = bool(supported_localities(policy)) and not weighted
        rows = [
            self._nearby_server_mask(
                site,
                locations.site,
                usual,
                callee in self._served_nearby or self._enters_nearby(site, callee[0], policy),
                by_level,
                by_zone=all(use.name != OwnRegion.name for use in supported_localities(policy)),
            )
            for site in caller.site
        ]
        if weighted:
            even = even * self._zone_weighted_shares(locations.site, weighted[0])
        rows = [row & (np.cumsum(row) <= max_reachable_servers(policy, len(caller.site))) for row in rows]
        weights = np.where(rows, even, 0.0)
        weights = np.where(weights.any(axis=1, keepdims=True), weights, rows)  # the balancer's favourite is not near
        return np.asarray(weights / weights.sum(axis=1, keepdims=True))

    def _enters_nearby(self, site: int, service: str, policy: CallPolicy) -> bool:
        """Return whether the callers at a site know only the instances of their nearest region."""
        if service in self._public and site >= 0 and self._places[site][1]:
            return True
        is_outside = site >= 0 and (not self._places[site][0] or site in self._edge_sites)
        are_users = is_outside and not policy.filters.get("locality")
        return service in self._entered and (service in self._looked_up or bool(are_users))

    def _zone_weighted_shares(self, servers: np.ndarray, weights: Sequence[float]) -> np.ndarray:
        """Return each server's share of its zone's weight."""
        zones = self._places[servers][:, 0].tolist()
        order = list(dict.fromkeys(zones))
        return np.array([weights[order.index(zone)] / zones.count(zone) for zone in zones])

    def _nearby_server_mask(
        self, site: int, servers: np.ndarray, usual: np.ndarray, by_name: bool, by_level: bool, *, by_zone: bool
    ) -> np.ndarray:
        """Return a boolean mask of the servers that callers at one network location use under locality-aware
        routing."""
        if site < 0 or site == self._outside_site:
            return usual
        zone, region = self._places[site]
        zones, regions = self._places[servers].T
        if by_name:
            distance = self._paths.delays_between(np.array([site]), servers).mean_s[0]
            nearest = np.lexsort((regions != region, np.where(usual, distance, np.inf)))[0]
            usual = usual & (regions == regions[nearest])
        if by_level:
            is_own_zone = (zones == zone) & by_zone
            level = np.where(is_own_zone, 0, np.where((regions == region) & (region != ""), 1, 2))
            usual = usual & (level == level[usual].min())
        return usual


def supported_localities(policy: CallPolicy) -> list[PluginChoice]:
    """Return the locality policies that the analysis supports, which are Envoy's."""
    return [
        use for use in policy.filters.get("locality", ()) if use.name.startswith("envoy") or use.name == OwnRegion.name
    ]


def _standby_mask(service: Service, endpoint: Endpoint, nodes: Mapping[str, Node]) -> np.ndarray:
    """Return a boolean mask of the instances that get no calls to an endpoint: reserve instances, and database servers
    whose role (primary or replica) does not serve that endpoint."""
    if endpoint.role == _LEADER_ROLE:
        return np.arange(len(service.instances)) > 0
    if endpoint.role == NEAREST_ROLE:
        return np.zeros(len(service.instances), bool)
    if service.has_primary:
        is_first = np.arange(len(service.instances)) == 0
        return np.asarray(is_first if endpoint.role else ~is_first)
    if service.replicas:
        return np.arange(len(service.instances)) >= len(service.instances) - service.replicas
    return np.array([nodes[instance.node].reserve for instance in service.instances])
