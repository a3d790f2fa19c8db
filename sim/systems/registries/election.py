"""A leader election among the instances of a service, as a component of a model."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

from sim.model import Component
from sim.systems.initial_leaders import draw_leader

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster
    from sim.systems.registries.candidate import ElectionCandidate


@dataclass(frozen=True)
class Election(Component):
    """Leader election: all instances of `service` compete for a lock in `store` that is named after the service."""

    name: str
    service: str
    store: str
    lease_s: float
    _region: str = ""
    """The region whose instances take part, if each region elects its own leader."""
    _leader: str | None = None
    """The instance to which the scenario pins the leader at time 0."""

    def start(self, cluster: Cluster) -> None:
        from sim.systems.registries.candidate import ElectionCandidate

        regions = cluster.env.tables.model.instance_regions(self.service)
        instances = [name for name, region in regions.items() if self._region in ("", region)]
        candidates = _Candidates((host, ElectionCandidate(cluster, host, self)) for host in instances)
        cluster.components[self.name] = candidates
        if running := [host for host in instances if cluster.is_up(host)]:
            leader = self._leader if self._leader in running else draw_leader(cluster, self.name, running)
            for host in running:
                if host != leader:
                    candidates[host].queue_behind(candidates[leader])


class _Candidates(dict[str, "ElectionCandidate"]):
    """The running candidates of an election, by instance."""

    def replica_set(self) -> list[str]:
        return list(self)

    def leader(self) -> str | None:
        """Return the live instance that holds the lock, or None. If two believe that they do, the later one wins."""
        tokens = {host: one.holding.order for host, one in self.items() if one.is_up and one.holding is not None}
        return max(tokens, key=tokens.__getitem__) if tokens else None
