"""The region at which users enter a service."""

from collections.abc import Sequence
from typing import TYPE_CHECKING

from sim.model import Model, Network
from sim.model.entries import calls_from_the_edge

if TYPE_CHECKING:
    from sim.engine.control.hosts import HostTable


def regional_views(model: Model) -> list[tuple[str, str]]:
    """Return each client group in a region, and each instance at the edge, with each service of which a registry gives
    it all regions' instances."""
    services = model.listed_across_regions
    at_edge = [(one.name, callee) for caller, callee in calls_from_the_edge(model) for one in caller.all_instances]
    return [view for view in at_edge if view[1] in services] + [
        (group.name, service)
        for group, number in model.client_groups
        for service in dict.fromkeys(target.service for target in model.sources[number].targets)
        if group.region and service in services
    ]


def in_nearest_region(all_hosts: HostTable, network: Network, client: str, members: Sequence[str]) -> list[str]:
    """Return the members in the region with the least mean latency from a client. Its own region wins a tie."""
    links, origin = network.links, all_hosts.find_host(client)
    hosts = {member: all_hosts.find_host(member) for member in members}

    def distance(member: str) -> tuple[float, bool]:
        link = links.get((origin.site or "", hosts[member].site or ""))
        return 0.0 if link is None else link.latency.mean(), origin.region != hosts[member].region

    region = hosts[min(members, key=distance)].region if members else ""
    return [member for member in members if hosts[member].region == region]


def in_nearest_regions(all_hosts: HostTable, network: Network, client: str, members: Sequence[str]) -> list[str]:
    """Return the same for a client in no region, which uses all regions that are equally near."""
    origin = all_hosts.find_host(client).site or ""
    hosts = {member: all_hosts.find_host(member) for member in members}
    links = {member: network.links.get((origin, host.site or "")) for member, host in hosts.items()}
    latencies_s = {member: 0.0 if link is None else link.latency.mean() for member, link in links.items()}
    least_s = min(latencies_s.values(), default=0.0)
    regions = {hosts[member].region for member in members if latencies_s[member] == least_s}
    return [member for member in members if hosts[member].region in regions]
