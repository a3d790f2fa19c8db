"""Count the calls to a service that come from one region, wherever they are served."""

from collections.abc import Sequence
from typing import TYPE_CHECKING

from sim.engine.control.regions import in_nearest_region

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


def home_regions(cluster: Cluster, service: str) -> dict[str, str]:
    """Return the nearest region of a service for each of its callers that has a location."""
    model = cluster.env.tables.model
    regions = model.instance_regions(service)
    one_in_each = list({region: name for name, region in reversed(regions.items())}.values())[::-1]
    located = (client for client in cluster.clients_of(service) if _has_location(cluster, client))
    return {one: regions[in_nearest_region(cluster.hosts, model.network, one, one_in_each)[0]] for one in located}


def _has_location(cluster: Cluster, client: str) -> bool:
    return bool(cluster.hosts.find_host(client).region)


class RegionalDemand:
    """Notices that the callers of one region need a service, which another region may be serving for them.

    The kernel counts calls by edge, and all instances of a calling endpoint share one. So a region needs the service
    if such an edge has had calls while the endpoint has had requests in that region.
    """

    def __init__(self, cluster: Cluster, service: str, region: str, edges: Sequence[int]) -> None:
        self._tables = tables = cluster.env.tables
        homes = home_regions(cluster, service)
        user_homes = {
            group.region: homes.get(group.name, region) for group, _ in tables.client_groups if group.name in homes
        }
        self._stat_rows: dict[int, list[int]] = {}
        """For each edge that the region may use, the rows that count its calling endpoint's requests there, if any."""
        for row in edges:
            caller = tables.edges[row].caller
            if (calling := tables.services.get(caller.client)) is None:
                if user_homes.get(caller.region, region) == region:
                    self._stat_rows[row] = []
            elif own := [one.name for one in calling.all_instances if homes.get(one.name, region) == region]:
                endpoints = [endpoint.name for endpoint in calling.endpoints]
                firsts = tables.state["instance"]["stats"][[tables.instance_row[name] for name in own]]
                is_counted = caller.handler in endpoints
                self._stat_rows[row] = (firsts + endpoints.index(caller.handler)).tolist() if is_counted else []
        self.reset()

    def reset(self) -> None:
        self._before = self._counts()

    def has_calls(self) -> bool:
        """Return whether the region has called the service since the last `reset`."""
        pairs = zip(self._counts(), self._before, strict=True)
        return any(
            calls > old_calls and requests > old_requests for (calls, requests), (old_calls, old_requests) in pairs
        )

    def _counts(self) -> list[tuple[int, int]]:
        started, offered = self._tables.state["edge"]["started"], self._tables.state["stat"]["offered"]
        return [
            (int(started[edge]), int(offered[rows, 0].sum() if rows else started[edge]))
            for edge, rows in self._stat_rows.items()
        ]
