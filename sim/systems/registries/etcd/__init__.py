"""`etcd`: each instance renews a lease, members agree by Raft, and clients watch for changes.

An instance puts a key under a lease and keeps it alive; the leader revokes expired leases through the log; clients read
the keys once and then watch one member for changes. A new leader does not know when leases were last renewed, and
extends all of them. Without a quorum nothing changes, and clients keep their last known state.

Modelled on the source of versions 3.4 and 3.5; each module here names its files. They differ in `pre_vote`
(`embed/config.go`: off in 3.4, on since 3.5.0), and since 3.5 a member retries a read index request that has not been
answered within 500 ms (`v3_server.go`; here, once the connection on which it was lost is closed). CheckQuorum is on in
both (`etcdserver/raft.go`). Defaults are those of `etcd`'s flags and of clientv3; the lease has none (10 s here).

A member that is told to stop exits one heartbeat interval later, which is how often a leader polls its leadership
transfer (`server.go`: `MoveLeader`). Real etcd waits up to `ReqTimeout` if the transfer takes longer, and a follower
exits immediately.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, ClassVar, Literal

from sim.core.distributions import Constant
from sim.core.errors import InputProblem
from sim.core.parameters import NEVER, choice_setting, setting
from sim.core.tuning import INTERVAL, LEASE
from sim.core.units import format_duration
from sim.model import Endpoint, ReplicatedLog, Service
from sim.model.steps.cpu import Cpu
from sim.model.steps.replicate import Replicate
from sim.systems.base import RegistryScope
from sim.systems.data.value_store import ValueEndpoints
from sim.systems.registries.consensus import ConsensusRegistry
from sim.systems.registries.etcd.state import minimum_ttl_s
from sim.systems.registries.form import MAX_SERVERS

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster
    from sim.systems.data.direct import DirectAccess

LONGEST_ELECTION_S = 50.0
ELECTION_OVER_HEARTBEAT = 5
"""Limits that etcd enforces on its election timeout (`embed/config.go`): a maximum (`maxElectionMs`), and a minimum of
five heartbeat intervals."""
VALUE_BYTES = 1000.0
"""Size in bytes of an etcd key with its value. It equals dsim's default request size."""
_READ_WAIT_CPU_S = 30e-6
"""What a linearizable read costs more than a serializable one, however large its batch. Each signals the read loop,
blocks, is woken and adds a trace step (3.4.16, `v3_server.go`: `Range`, `linearizableReadNotify`). The value is not a
measurement of that code: it is fitted to the ratio of capacities with 48 clients in `tests/validation/real`."""


@dataclass(frozen=True)
class Etcd(ConsensusRegistry):
    kind = "etcd"
    _product_defaults: ClassVar = {"etcd": ("heartbeat", "election")}
    _has_only_inside_clients = True
    versions: ClassVar = {"3.5": {}, "3.4": {"pre_vote": False, "asks_again": False}}
    is_store = True
    _value_endpoints = ValueEndpoints(write="put", reads=("get", "get_stale"))
    _has_compare_and_set = True
    of_discovery = ("lease", "reads", "retry")
    has_locks = True
    keeps_alive = True
    checks = ("raft", "linearizable", "fencing", "views")
    has_leader = True
    uses_disk = True

    members: int = setting("integer", "members of the Raft group", 3, at_least=1, at_most=MAX_SERVERS)
    nodes: tuple[str, ...] | None = setting("names", "groups of nodes that the members run on", None)
    lease_s: float = setting("duration", "time to live of an instance's key", 10.0, above=0, tuning=LEASE)
    heartbeat_s: float = setting(
        "duration", "the leader's heartbeat interval", 0.1, above=0, tuning=INTERVAL.within(0.05)
    )
    election_s: float = setting(
        "duration",
        "election timeout: time without a heartbeat before members start an election",
        1.0,
        above=0,
        tuning=LEASE.within(0.5),
    )
    pre_vote: bool = setting("flag", "a member checks that it could win before it starts an election", True)
    reads: Literal["linearizable", "serializable"] = choice_setting("how clients read", "linearizable", "serializable")
    keep_alive_s: float | None = setting(
        "duration", "idle time before a client sends a keepalive ping", None, above=0, words=NEVER, example="2s"
    )
    keep_alive_timeout_s: float = setting(
        "duration", "time after which an unanswered ping closes the connection", 6.0, above=0, needs="keep_alive"
    )
    request_timeout_s: float = setting("duration", "how long clients wait for an answer", 5.0, above=0)
    retry_s: float = setting("duration", "how long clients wait after a request that failed", 1.0, above=0)
    asks_again: bool = True
    """Whether a member retries a lost read index request."""

    @property
    def minimum_ttl_s(self) -> float:
        """Minimum lease TTL. The election timeout is rounded down to whole heartbeats (`embed/config.go`:
        `ElectionTicks`)."""
        return minimum_ttl_s(int(self.election_s / self.heartbeat_s + 1e-9), self.heartbeat_s)

    @property
    def server_request_s(self) -> float:
        """Server-side timeout of a request (`ReqTimeout`)."""
        return 5.0 + 2.0 * self.election_s

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        least_s = ELECTION_OVER_HEARTBEAT * self.heartbeat_s
        got = f"got {format_duration(self.election_s)}; must be"
        if self.election_s < least_s:
            yield InputProblem(
                ("election",), f"{got} at least {format_duration(least_s)}, five heartbeats, as etcd demands"
            )
        elif self.election_s > LONGEST_ELECTION_S:
            yield InputProblem(("election",), f"{got} at most {format_duration(LONGEST_ELECTION_S)}, as etcd demands")

    def services(self, scope: RegistryScope) -> tuple[Service, ...]:
        log = ReplicatedLog(
            self.heartbeat_s, self.server_request_s, asks_again=self.asks_again, has_given_costs=self.has_given_costs
        )
        servers = self.leader_first(scope, scope.servers(self.members, self.nodes))
        return (replace(servers, drain_s=self.heartbeat_s, log=log),)

    def endpoints(self) -> tuple[Endpoint, ...]:
        """Return the endpoints: 1 kB writes, linearizable reads and serializable reads. The member that is asked serves
        both; for the first it gets a read index from the leader."""
        put, get = (Replicate(VALUE_BYTES),), (Replicate(None), *self.read_work)
        if self.read_cpu_s is None:
            get = Replicate(None), Cpu(Constant(self.costs.read_s + _READ_WAIT_CPU_S))
        return Endpoint("put", put), Endpoint("get", get), Endpoint("get_stale", self.read_work)

    @classmethod
    def _access_class(cls) -> type[DirectAccess]:
        from sim.systems.registries.etcd.data.access import EtcdAccess

        return EtcdAccess

    def start(self, cluster: Cluster) -> None:
        from sim.systems.registries.etcd.caller import EtcdCaller
        from sim.systems.registries.etcd.group import EtcdCluster

        cluster.components[self.name] = EtcdCluster(cluster, self)
        for client in cluster.clients_of(self.name):
            EtcdCaller(cluster, client, self)
