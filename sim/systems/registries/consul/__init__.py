"""`consul`: an agent on each node checks its instances, agents gossip about dead nodes, and servers agree by Raft.

A node's agent health-checks the local instances and reports changes to the servers. If gossip declares an agent dead,
the leader marks its whole node critical. Clients use blocking queries and keep their last result. Locks are held by
sessions, which have a TTL (doubled by the servers) and a lock delay after the owner's death. Without a quorum, stale
reads still return the last known state; default and consistent reads fail, and so do writes.

Models Consul 1.17 with Serf 0.10, memberlist 0.5 and hashicorp/raft 1.5 (no PreVote); each module here names its
sources. Consul has no default check; here checks run every 10 s with a timeout of 10 s, as in its documentation's
examples and its default for HTTP checks. Departures: a server that shares its node with a client agent gossips
separately; there is one datacenter, without ACLs, agent caches or autopilot; script
checks are left out; clients outside all nodes query the servers directly.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, ClassVar

from sim.core.errors import InputProblem
from sim.core.parameters import NEVER, choice_setting, setting
from sim.core.timer_names import ProductConstant
from sim.core.tuning import FAILURE_THRESHOLD, INTERVAL, LEASE, PROBE_INTERVAL, PROBE_TIMEOUT
from sim.core.units import format_duration
from sim.model import Endpoint, Probe, ReplicatedLog, Service
from sim.model.auxiliaries import AuxiliaryService
from sim.model.services import _LEADER_ROLE as LEADER_ROLE
from sim.model.steps.replicate import Replicate
from sim.systems.base import RegistryScope
from sim.systems.data.value_store import ValueEndpoints
from sim.systems.registries.consensus import ConsensusRegistry
from sim.systems.registries.consul.consistency import Consistency
from sim.systems.registries.consul.dns.settings import ConsulDns
from sim.systems.registries.form import MAX_SERVERS, check_outlasts_renewal

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster
    from sim.systems.data.direct import DirectAccess
MIN_SESSION_TTL_S = 10.0
_VALUE_BYTES = 1000.0
MIN_DEREGISTER_S = 60.0
HEARTBEAT_S = 0.15
"""Interval of the leader's heartbeats, before it is multiplied by `raft_multiplier`."""
_LEAVE_S = 3.5
"""How long an agent keeps running after SIGTERM: Serf waits for two broadcasts of its leave, about 0.25 s each, and
then for Consul's `LeavePropagateDelay` of 3 s. An agent of Consul 1.7.3 was measured to exit after this time."""
MAX_WAIT_S = 600.0
"""Maximum duration of a blocking query (`agent/consul/rpc.go`: `maxQueryTime`)."""
CHECK_KEYS = ("interval", "timeout", "success_before_passing", "failures_before_critical", "deregister_critical_after")
"""Scenario keys that configure health checks."""
_PROBE_KEYS = ("interval", "timeout", "success_before_passing", "failures_before_critical")
_TTL_CHECK_KEYS = ("check_ttl", "check_heartbeat")
_WATCH_KEYS = ("consistency", "wait")
_HEARTBEAT_SHARE = 2.0 / 3.0
"""The default interval of an instance's reports, relative to the TTL of its check (see `ttl_checks`)."""


@dataclass(frozen=True)
class Consul(ConsensusRegistry):
    """Settings of Consul. An instance's first check result counts immediately; later changes need consecutive
    results."""

    kind = "consul"
    _product_defaults: ClassVar = {"Consul": ("timeout", "raft_multiplier", "failures_before_critical", "wait")}
    _has_only_inside_clients = True
    versions: ClassVar = {"1.17": {}}
    is_store = True
    _value_endpoints = ValueEndpoints(write="put", reads=("get", "get_consistent", "get_stale"))
    of_discovery = (
        "check",
        *CHECK_KEYS,
        "consistency",
        "wait",
        "sync_interval",
        "reap_interval",
        "dns",
        *_TTL_CHECK_KEYS,
    )
    has_locks = True
    keeps_alive = True
    shortest_lease_s = MIN_SESSION_TTL_S
    checks = ("raft", "linearizable", "swim", "fencing", "views")
    has_leader = True
    uses_disk = True
    probed_as = "check of "

    servers: int = setting("integer", "members of the Raft group", 3, at_least=1, at_most=MAX_SERVERS)
    nodes: tuple[str, ...] | None = setting("names", "groups of nodes that the servers run on", None)
    check: bool = setting("flag", "agents check the instances on their nodes", True)
    interval_s: float = setting(
        "duration", "time from the end of one health check to the next", 10.0, above=0, tuning=PROBE_INTERVAL
    )
    timeout_s: float = setting("duration", "how long a check waits for an answer", 10.0, above=0, tuning=PROBE_TIMEOUT)
    success_before_passing: int = setting(
        "integer", "successes in a row that make an instance healthy", 0, at_least=1, example="2"
    )
    failures_before_critical: int = setting(
        "integer",
        "failures in a row that make an instance unhealthy",
        0,
        at_least=1,
        example="3",
        tuning=FAILURE_THRESHOLD,
    )
    deregister_critical_after_s: float | None = setting(
        "duration", "how long an unhealthy instance stays registered", None, above=0, words=NEVER, example="90s"
    )
    consistency: Consistency = choice_setting("how clients read", "default", "stale", "consistent")
    wait_s: float = setting("duration", "how long a blocking query waits for a change", 300.0, above=0)
    raft_multiplier: int = setting("integer", "multiplier of all Raft timeouts", 5, at_least=1, at_most=10)
    sync_interval_s: float = setting("duration", "how often agents compare their state with the servers", 60.0, above=0)
    reap_interval_s: float = setting("duration", "how often agents look for instances to remove", 30.0, above=0)
    check_ttl_s: float | None = setting(
        "duration",
        "use TTL checks instead of probes: an instance is unhealthy if it has not reported for this long",
        None,
        above=0,
        example="30s",
        tuning=LEASE,
    )
    check_heartbeat_s: float | None = setting(
        "duration",
        "how often an instance reports to its agent",
        None,
        above=0,
        example="10s",
        left_out="two thirds of `check_ttl`",
        needs="check_ttl",
        tuning=INTERVAL,
    )
    dns: ConsulDns | None = setting(
        "settings",
        "callers use the DNS interface instead of blocking queries",
        None,
        of=ConsulDns,
        example="{ttl: 30s}",
    )

    @property
    def sends_probes(self) -> bool:
        """Whether the agents probe their instances."""
        return self.check and self.check_ttl_s is None

    @property
    def report_interval_s(self) -> float:
        """The interval at which an instance with a TTL check reports to its agent."""
        return self.check_heartbeat_s or _HEARTBEAT_SHARE * (self.check_ttl_s or 0.0)

    @property
    def _unused_timers(self) -> tuple[str, ...]:
        return _TTL_CHECK_KEYS if self.check_ttl_s is None else _PROBE_KEYS

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        after_s = self.deregister_critical_after_s
        if after_s is not None and after_s < MIN_DEREGISTER_S:
            text = f"got {format_duration(after_s)}; must be at least 1min, as Consul demands"
            yield InputProblem(("deregister_critical_after",), text)
        if self.wait_s > MAX_WAIT_S:
            text = f"got {format_duration(self.wait_s)}; must be at most {format_duration(MAX_WAIT_S)}, as in Consul"
            yield InputProblem(("wait",), text)
        if self.check_ttl_s is not None:
            yield from check_outlasts_renewal("check_ttl", self.check_ttl_s, "check_heartbeat", self.report_interval_s)
            for key in (key for key in _PROBE_KEYS if key in given):
                yield InputProblem((key,), "with check_ttl, agents send no probes; remove one of the two", is_idle=True)
        for key in (key for key in _WATCH_KEYS if self.dns is not None and key in given):
            text = "with dns, callers send no blocking queries; remove it, and see dns.allow_stale and dns.ttl"
            yield InputProblem((key,), text, is_idle=True)
        for key in (*CHECK_KEYS, *_TTL_CHECK_KEYS) if not self.check else ():
            if key in given:
                yield InputProblem(
                    (key,), "check: false disables the health checks; remove one of the two", is_idle=True
                )

    @property
    def _limits_dns_answers(self) -> bool:
        return self.dns is not None

    def _auxiliary_services(self) -> tuple[AuxiliaryService, ...]:
        return (AuxiliaryService(self.name, "agent"),)

    def services(self, scope: RegistryScope) -> tuple[Service, ...]:
        log = ReplicatedLog(
            HEARTBEAT_S * self.raft_multiplier,
            broken_after_s=10.0,
            asks_again=False,
            has_given_costs=self.has_given_costs,
        )
        servers = self.leader_first(scope, scope.servers(self.servers, self.nodes))
        return replace(servers, log=log), replace(scope.agents("agent"), drain_s=_LEAVE_S)

    def endpoints(self) -> tuple[Endpoint, ...]:
        """Return writes, and reads in the three modes of "Consistency Modes" in Consul's API documentation. Reads that
        need the leader go to it directly, not through a follower."""
        return (
            Endpoint("put", (Replicate(_VALUE_BYTES),)),
            Endpoint("get", self.read_work, role=LEADER_ROLE),
            Endpoint("get_consistent", (Replicate(None), *self.read_work), role=LEADER_ROLE),
            Endpoint("get_stale", self.read_work),
        )

    def probes(self, scope: RegistryScope, services: tuple[Service, ...]) -> tuple[Probe, ...]:
        return self.probes_from(scope, services[1], self.timeout_s) if self.sends_probes else ()

    def _constants(self) -> Mapping[str, ProductConstant]:
        from sim.systems.protocols.swim import SERF
        from sim.systems.registries.consul.datacenter import BACKOFF, GOSSIP_INTERVAL, MAX_RETRY_S, SUSPICION

        return {
            BACKOFF: ProductConstant(MAX_RETRY_S, "Consul's constant"),
            GOSSIP_INTERVAL: ProductConstant(SERF.probe_interval_s, "Consul's default"),
            SUSPICION: ProductConstant(SERF.suspicion_mult, "Consul's default"),
        }

    @classmethod
    def _access_class(cls) -> type[DirectAccess]:
        from sim.systems.registries.consul.data.access import ConsulAccess

        return ConsulAccess

    def start(self, cluster: Cluster) -> None:
        from sim.systems.registries.consul.caller import ConsulCaller
        from sim.systems.registries.consul.calls import RPC_HOLD_S
        from sim.systems.registries.consul.datacenter import Datacenter

        datacenter = cluster.components[self.name] = Datacenter(cluster, self)
        cluster.hold_requests(self.name, RPC_HOLD_S)
        for client in dict.fromkeys([*cluster.clients_of(self.name), *cluster.clients_of(datacenter.raft.leader_view)]):
            ConsulCaller(cluster, client, self, datacenter.raft)
