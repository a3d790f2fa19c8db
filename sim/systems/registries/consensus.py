"""The settings that etcd and Consul share: the CPU time of their members, and the place of their first leader.

The default costs are those of etcd, from `tests/validation/real/measure_etcd_reads.py`. For Consul they are assumed.
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, NamedTuple

from sim.core.distributions import Constant
from sim.core.parameters import setting
from sim.model import ReplicatedLog, Service
from sim.model.forms import MistakeError, inside, unknown
from sim.model.forms.initial_data import data_setting
from sim.model.steps.cpu import Cpu
from sim.model.steps.replicate import Replicate
from sim.systems.base import RegistryScope
from sim.systems.data.value_store import ValueStore
from sim.systems.initial_leaders import leader_setting, with_pinned_leader
from sim.systems.registries.form import Registry

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


class MemberCosts(NamedTuple):
    """Core-seconds for a read, for an event to one watcher, and for sending or receiving one Raft message."""

    read_s: float = 0.0
    watch_s: float = 0.0
    message_s: float = 0.0


MEASURED = MemberCosts(95e-6, 69e-6, 39e-6)


def _cost(meaning: str, default_s: float) -> float | None:
    found: float | None = setting(
        "duration", meaning, None, at_least=0, example="1ms", left_out=f"`{default_s * 1e6:.0f}us`"
    )
    return found


@dataclass(frozen=True, kw_only=True)
class ConsensusRegistry(Registry, ValueStore):
    _reads_last = "get", "get_consistent", "get_stale"

    read_cpu_s: float | None = _cost("CPU time of a read; if left out, etcd's `get` takes 30 µs more", MEASURED.read_s)
    watch_cpu_s: float | None = _cost("CPU time of notifying one watcher", MEASURED.watch_s)
    message_cpu_s: float | None = _cost(
        "CPU time of a heartbeat or read index message, at each end", MEASURED.message_s
    )
    leader: str | None = leader_setting("control-1")
    leader_zone: str | None = setting("name", "the zone of the leader at time 0", None, example="a")
    leader_region: str | None = setting("name", "the region of the leader at time 0", None, example="eu")
    data: Mapping[str, Any] | None = data_setting("strings")

    @property
    def costs(self) -> MemberCosts:
        given = self.read_cpu_s, self.watch_cpu_s, self.message_cpu_s
        return MemberCosts(*(usual if own is None else own for own, usual in zip(given, MEASURED, strict=True)))

    @property
    def read_work(self) -> tuple[Cpu, ...]:
        return (Cpu(Constant(self.costs.read_s)),) if self.costs.read_s else ()

    @property
    def has_given_costs(self) -> bool:
        return bool(self.read_cpu_s or self.watch_cpu_s or self.message_cpu_s)

    def costs_in(self, cluster: Cluster) -> MemberCosts:
        """Return the costs of the control plane's work, which is free unless requests read or a cost is given."""
        is_read = any(edge.service == self.name and edge.endpoint != "put" for edge in cluster.env.tables.edges)
        return self.costs if is_read or self.has_given_costs else MemberCosts()

    def adapt_to_calls(self, servers: Service, called: Collection[str]) -> Service:
        """Charge for Raft's messages if reads need them."""
        if not any(Replicate(None) in endpoint.steps for endpoint in servers.endpoints if endpoint.name in called):
            return servers
        assert isinstance(servers.log, ReplicatedLog)
        return replace(servers, log=replace(servers.log, message_cpu_s=self.costs.message_s))

    def leader_first(self, scope: RegistryScope, servers: Service) -> Service:
        """Return the servers with those first that may lead at time 0, given `leader_region`, `leader_zone` and
        `leader`."""
        candidates = list(servers.instances)
        for level, place_of in ("region", scope.region_of), ("zone", scope.zone_of):
            if wanted := getattr(self, f"leader_{level}"):
                if wanted not in (places := {place_of(one.node) for one in candidates} - {""}):
                    with inside(f"leader_{level}"):
                        raise MistakeError(unknown(f"{level} of a member", wanted, places))
                candidates = [one for one in candidates if place_of(one.node) == wanted]
        servers = with_pinned_leader(
            replace(servers, _leader_candidates=tuple(one.name for one in candidates)), self.leader
        )
        leaders = servers.initial_leaders
        return replace(servers, instances=tuple(sorted(servers.instances, key=lambda one: one.name not in leaders)))
