"""`kubernetes`: a kubelet on each node probes its instances, and a proxy on each node forwards to those that are ready.

API servers store everything in an etcd cluster, each with a member in its own process (kubeadm's stacked topology).
They write and read through that member, and serve watches from what it has applied. Without a quorum nothing is
written, and a partitioned API server keeps serving its last state.

Controllers maintain the endpoint lists. An instance is removed when its process dies, its readiness probe fails three
times, it is told to stop, or its node's lease is not renewed for a grace period (40 s up to 1.31, 50 s since 1.32:
kubernetes/kubernetes#126287). While writes fail the lists are frozen; kubelets keep probing and report later. A
controller manager runs beside each API server, and is active while it holds a lease in the store (15 s, the default of
`--leader-elect-lease-duration`), independently of the etcd leader.

A kubelet lists its containers every second (`relist`, `genericPlegRelistPeriod` in pkg/kubelet/kubelet.go), so an
instance whose process has died is removed promptly. `relist: none` models a process under a supervisor, whose death
only probes notice. A `crash` keeps a process down for its whole duration, although a real kubelet would restart it.

Departures: an API server, its etcd member and its controllers are one process, without internal latency; kubelets and
proxies choose API servers themselves and leave one that cannot write, as a load balancer that checks `/readyz` would;
clients outside all nodes have their own proxy; API servers
have no priority and fairness queues; a pod without a readiness probe is ready once its process is up, whereas a real
one gets requests while it boots.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, ClassVar

from sim.core.errors import InputProblem
from sim.core.parameters import NEVER, setting
from sim.core.tuning import FAILURE_THRESHOLD, INTERVAL, LEASE, PROBE_INTERVAL, PROBE_TIMEOUT
from sim.model import Probe, ReplicatedLog, Service
from sim.model.auxiliaries import AuxiliaryService
from sim.model.machines import ReadinessProbe
from sim.systems.base import RegistryScope
from sim.systems.initial_leaders import draw_leading_server, leader_setting, with_pinned_leader
from sim.systems.registries.form import MAX_SERVERS, Registry, check_outlasts_renewal

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


@dataclass(frozen=True)
class Kubernetes(Registry):
    """Kubernetes as a service registry: API servers backed by etcd, and a kubelet and a proxy on each node."""

    kind = "kubernetes"
    _product_defaults: ClassVar = {
        "Kubernetes": (
            "period",
            "timeout",
            "failures",
            "relist",
            "lease",
            "monitor",
            "grace",
            "proxy_sync",
            "toleration",
        )
    }
    also = ("k8s",)
    versions: ClassVar = {"1.32": {}, "1.31": {"grace_s": 40.0}}
    checks = ("raft",)
    has_leader = True
    uses_disk = True
    probed_as = "readiness of "

    servers: int = setting("integer", "API servers", 3, at_least=1, at_most=MAX_SERVERS)
    nodes: tuple[str, ...] | None = setting("names", "groups of nodes that the API servers run on", None)
    period_s: float = setting(
        "duration", "time from one readiness probe to the next", 10.0, above=0, tuning=PROBE_INTERVAL
    )
    timeout_s: float = setting("duration", "how long a probe waits for an answer", 1.0, above=0, tuning=PROBE_TIMEOUT)
    failures: int = setting(
        "integer", "failures in a row that make an instance unready", 3, at_least=1, tuning=FAILURE_THRESHOLD
    )
    successes: int = setting("integer", "successes in a row that make an instance ready", 1, at_least=1)
    relist_s: float | None = setting(
        "duration", "how often kubelets check that containers are alive", 1.0, above=0, words=NEVER
    )
    status_sync_s: float = setting("duration", "how often a kubelet repeats a report that failed", 10.0, above=0)
    lease_s: float = setting(
        "duration", "how often a node renews its lease", 10.0, above=0, tuning=INTERVAL.within(5.0)
    )
    monitor_s: float = setting(
        "duration", "how often the controller checks the nodes' leases", 5.0, above=0, tuning=INTERVAL
    )
    grace_s: float = setting(
        "duration", "how long a node stays ready without renewing its lease", 50.0, above=0, tuning=LEASE.within(20.0)
    )
    endpoint_batch_s: float = setting(
        "duration", "how long endpoint changes are batched", 0.0, at_least=0, tuning=INTERVAL
    )
    proxy_sync_s: float = setting(
        "duration", "minimum time from one change of a proxy's rules to the next", 1.0, at_least=0, tuning=INTERVAL
    )
    reschedule: bool = setting("flag", "replace the pods of a lost node on the other nodes of their service", True)
    toleration_s: float = setting(
        "duration",
        "how long the pods of a lost node stay there once it is tainted",
        300.0,
        at_least=0,
        example="30s",
        also=("tolerationSeconds",),
        tuning=LEASE.within(10.0),
    )
    leader: str | None = leader_setting("control-1", "leads etcd and runs the active controller manager")

    @property
    def _unused_timers(self) -> tuple[str, ...]:
        return () if self.reschedule else ("toleration",)

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        yield from check_outlasts_renewal("grace", self.grace_s, "lease", self.lease_s)
        if "toleration" in given and not self.reschedule:
            yield InputProblem(("toleration",), "pods stay on a lost node; remove reschedule: false", is_idle=True)

    def _auxiliary_services(self) -> tuple[AuxiliaryService, ...]:
        return (AuxiliaryService(self.name, "node"),)

    def services(self, scope: RegistryScope) -> tuple[Service, ...]:
        servers = replace(scope.servers(self.servers, self.nodes), log=ReplicatedLog())
        return with_pinned_leader(servers, self.leader), scope.agents("node")

    def probes(self, scope: RegistryScope, services: tuple[Service, ...]) -> tuple[Probe, ...]:
        found = []
        for probe in self.probes_from(scope, services[1], self.timeout_s):
            own = self.readiness_of(scope.readiness(probe.service))
            if own.endpoint is not None:
                policy = replace(probe.policy, timeout_s=own.timeout_s)
                found.append(replace(probe, endpoint=own.endpoint or probe.endpoint, policy=policy))
        return tuple(found)

    def readiness_of(self, own: ReadinessProbe | None) -> ReadinessProbe:
        """Return a service's own readiness probe if it has one, else the registry's default."""
        return own or ReadinessProbe(self.period_s, self.timeout_s, self.failures, self.successes)

    def start(self, cluster: Cluster) -> None:
        from sim.systems.registries.kubernetes.api import ApiServer, ControllerManager
        from sim.systems.registries.kubernetes.evictions import LostNodes, TaintController
        from sim.systems.registries.kubernetes.node import Kubelet, Pod
        from sim.systems.registries.kubernetes.store import KubernetesStore
        from sim.systems.registries.raft_group import RaftGroup, etcd_timers

        services = {service: tuple(cluster.instances_of(service)) for service in self.registered}
        nodes = {pod: cluster.node_of(pod) for pods in services.values() for pod in pods}
        agents = {cluster.node_of(agent): agent for agent in self.agents}
        active_manager = draw_leading_server(cluster, self, "controller manager")
        founding = KubernetesStore.initial_state(
            services, nodes, active_manager, [pod for pod in nodes if not cluster.is_up(pod)]
        )
        group = cluster.components[self.name] = RaftGroup(cluster, self.name, self.hosts, etcd_timers())
        servers = [ApiServer(cluster, host, group, founding) for host in self.hosts]
        may_move = any(cluster.env.tables.services[service].standby is not None for service in self.registered)
        lost_nodes = LostNodes(cluster, self) if self.reschedule and may_move else None
        for server in servers:
            manager = ControllerManager(cluster, server.host, self, server)
            if lost_nodes is not None:
                manager.taints = TaintController(manager, server, lost_nodes, self.toleration_s)
        group.bootstrap(leader=draw_leading_server(cluster, self))
        own = {service.name: service.readiness for service in cluster.env.tables.model.services}
        pods: dict[str, dict[str, tuple[str, ReadinessProbe]]] = {node: {} for node in agents}
        for service, names in services.items():
            for pod in names:
                pods[nodes[pod]][pod] = self.probe_name(service), self.readiness_of(own[service])
        for node, agent in agents.items():
            kubelet = Kubelet(cluster, agent, node, self, pods[node])
            for pod in pods[node]:
                Pod(cluster, pod, kubelet)
        self._make_proxies(cluster, agents)

    def _make_proxies(self, cluster: Cluster, agents: Mapping[str, str]) -> None:
        from sim.core.names import SOURCE
        from sim.systems.registries.kubernetes.node import KubeProxy

        clients: dict[str, dict[str, list[str]]] = {}
        for service in self.registered:
            for client in cluster.clients_of(service):
                host = client if client.startswith(SOURCE) else agents[cluster.node_of(client)]
                clients.setdefault(host, {}).setdefault(service, []).append(client)
        for host, called in clients.items():
            KubeProxy(cluster, host, self, called)
