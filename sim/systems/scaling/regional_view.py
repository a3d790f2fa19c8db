"""What an autoscaler with `per: region` sees of the running system."""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster
    from sim.engine.control.monitor import InstanceLoad


class RegionalView:
    """Stands for a `Cluster` in which one service has only its instances in one region.

    An autoscaler, also that of a plugin, therefore needs no code of its own to scale a region.
    """

    def __init__(self, cluster: Cluster, service: str, region: str) -> None:
        self._cluster, self._service, self.region = cluster, service, region
        regions = cluster.env.tables.model.instance_regions(service)
        self._own = {name for name, place in regions.items() if place == region}

    def __getattr__(self, name: str) -> object:
        return getattr(self._cluster, name)

    def instances_of(self, service: str, *, spare: bool = True) -> list[str]:
        names = self._cluster.instances_of(service, spare=spare)
        return [name for name in names if name in self._own] if service == self._service else names

    def load(self, service: str) -> dict[str, InstanceLoad]:
        loads = self._cluster.load(service)
        return {name: load for name, load in loads.items() if name in self._own} if service == self._service else loads


def region_of_view(cluster: Cluster | RegionalView) -> str:
    """Return the region that an autoscaler scales, or an empty string if it scales its whole service."""
    return cluster.region if isinstance(cluster, RegionalView) else ""
