"""The keys by which a store is placed and sized without a node group, and caches with a server in each region."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, ClassVar, NamedTuple

from sim.core.errors import InputProblem, Location
from sim.core.parameters import SIZE, setting
from sim.model import Service
from sim.systems.stores.store import CacheStore, Store

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


class ServerRegion(NamedTuple):
    """The region of a server, and the key of its store that asks for it."""

    region: str
    key: Location


@dataclass(frozen=True, kw_only=True)
class PlacedStore(Store):
    """A store whose servers can be given a region and cores."""

    is_managed: ClassVar[bool] = False
    """Whether a provider spreads it over the zones of its region, so that it survives the loss of one."""

    region: str | None = setting(
        "name", "the region of its servers", None, example="eu", left_out="the first of several regions that call it"
    )
    cores: float | None = setting(
        "cores", "the cores of each server, if it has no `nodes`", None, above=0, example="4", left_out="1, unpriced"
    )
    stored_bytes: float | None = setting(
        "size", "the data that it holds, for `prices.storage`", None, **SIZE, example="2TB"
    )

    @property
    def stored_copies(self) -> int:
        """How many copies of `stored` are paid for."""
        return 1

    def server_regions(self, count: int, regions: Sequence[str]) -> list[ServerRegion]:
        """Return the region of each of its servers, given those of the network; none if they may run anywhere."""
        return self.auxiliary_regions(count)

    def auxiliary_regions(self, count: int) -> list[ServerRegion]:
        """Return the region of each of its other processes, such as sentinels, if these have no nodes of their own."""
        return [ServerRegion(self.region, ("region",))] * count if self.region else []

    def _placement_contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        yield from super()._placement_contradictions(given)
        if "cores" in given and "nodes" in given:
            yield InputProblem(("cores",), "its servers have the cores of their nodes; remove it", is_idle=True)


@dataclass(frozen=True, kw_only=True)
class RegionalCache(PlacedStore, CacheStore):
    """A cache whose copies need no services of their own if each is a single server.

    With `per: region` these servers are the instances of one service, `hot-1`, `hot-2` …, which is how results and
    faults name them. A caller uses only the server of its nearest region, even while that is down. All other stores
    are replaced by their copies (`sim.scenario.resolution.regional_stores`).
    """

    @property
    def _is_single_cache_server(self) -> bool:
        return self.members == 1 and not getattr(self, "data", None)

    def server_regions(self, count: int, regions: Sequence[str]) -> list[ServerRegion]:
        if self.per:
            return [ServerRegion(region, ("per",)) for region in regions]
        return super().server_regions(count, regions)

    def serving(self, servers: Service) -> Service:
        return replace(super().serving(servers), is_per_region=bool(self.per))

    @property
    def _runs_daemons(self) -> bool:
        return bool(self.per) or type(self).start is not RegionalCache.start

    def start(self, cluster: Cluster) -> None:
        from sim.engine.control.regions import in_nearest_region

        network = cluster.env.tables.model.network
        for client in cluster.clients_of(self.name) if self.per else ():
            cluster.publish(client, self.name, in_nearest_region(cluster.hosts, network, client, self.hosts))
