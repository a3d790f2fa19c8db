"""A running Consul datacenter: servers, an agent on each node, and a client in each process.

A client repeats a completed blocking query immediately, with the index of the last response. It repeats a failed query
after 5 s times the square of the number of consecutive failures, at most 180 s, and keeps using the last response
meanwhile. A process that starts has no list until its first query succeeds. Source: Consul 1.17,
`api/watch/plan.go`.
"""

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from sim.core.names import SOURCE
from sim.core.timer_names import timer_names
from sim.engine.cluster import Cluster
from sim.engine.daemons import RpcResult
from sim.model.checks.events import InstanceRegistered
from sim.systems.initial_leaders import draw_leading_server
from sim.systems.protocols.swim import SERF
from sim.systems.registries.consul.agent import ConsulAgent
from sim.systems.registries.consul.calls import JITTER_FRACTION, RpcFailed, ServerPool, Then
from sim.systems.registries.consul.catalog import Catalog, CatalogInstance, Command, Deregister, NodeHealth, Register
from sim.systems.registries.consul.dns.lookups import DnsInterface
from sim.systems.registries.consul.locks import ConsulLocks, SessionClient
from sim.systems.registries.consul.server import ConsulServer, ServiceQuery, ServiceQueryResult
from sim.systems.registries.consul.ttl_checks import TtlCheckAgent, TtlReporter
from sim.systems.registries.gossip_member import GossipPool
from sim.systems.registries.locks import lock_user_instances
from sim.systems.registries.raft_group import RaftGroup, hashicorp_timers

if TYPE_CHECKING:
    from sim.systems.registries.consul import Consul


RETRY_S, MAX_RETRY_S = 5.0, 180.0
BACKOFF = "back-off after failed queries, up to"
GOSSIP_INTERVAL, SUSPICION = "gossip probe_interval", "suspicion_mult"
REGISTER_TIMEOUT_S = 10.0
AGENT_TIMEOUT_S = 70.0
"""Timeout in seconds of a request to the local Consul agent, in addition to a blocking query's wait time. The agent's
own RPC to the servers times out earlier."""
REGISTER_RETRY_S = 1.0
"""Delay before a failed registration is retried. Consul leaves this to the application."""


class Datacenter:
    """A running Consul cluster. At time 0 it has a leader, all members know each other, and every instance passes its
    health check."""

    def __init__(self, cluster: Cluster, consul: Consul) -> None:
        self.cluster, self.consul = cluster, consul
        nodes = {cluster.node_of(agent): agent for agent in consul.agents}
        pool = GossipPool(cluster, f"{consul.name}.serf", (*consul.hosts, *nodes.values()), SERF)
        self.raft = RaftGroup(
            cluster, consul.name, consul.hosts, hashicorp_timers(consul.raft_multiplier), consul.costs_in(cluster)
        )
        self.leader = self.raft.leader
        by_agent = {agent: node for node, agent in nodes.items()}
        self.servers = {
            host: ConsulServer(cluster, host, self.raft, pool, consul, by_agent, self._journal_command)
            for host in consul.hosts
        }
        entries = {
            instance: CatalogInstance(instance, service, cluster.node_of(instance), "passing")
            for service in consul.registered
            for instance in cluster.instances_of(service)
        }
        self._entries = {instance: entry for instance, entry in entries.items() if cluster.is_up(instance)}
        agent_class = TtlCheckAgent if consul.check and consul.check_ttl_s else ConsulAgent
        self.agents = {
            node: agent_class(
                cluster, agent, node, consul, pool, [entry for entry in self._entries.values() if entry.node == node]
            )
            for node, agent in nodes.items()
        }
        self._make_clients(entries)
        for entry in entries.values():
            if isinstance(agent := self.agents[entry.node], TtlCheckAgent):
                TtlReporter(agent, entry.instance)
        self._dns = None if consul.dns is None else DnsInterface(cluster, consul, consul.dns, self.servers, self.agents)
        self.locks = ConsulLocks(self)
        for entry in self._entries.values():
            cluster.observe(InstanceRegistered(0.0, entry.service, entry.instance))
        health: list[Command] = [NodeHealth(node, "passing") for node in nodes]
        registrations = [Register(entry) for entry in self._entries.values()]
        self.raft.bootstrap([*health, *registrations], draw_leading_server(cluster, consul))

    def _make_clients(self, entries: Mapping[str, CatalogInstance]) -> None:
        consul, cluster = self.consul, self.cluster
        watched = {host: () if consul.dns else tuple(called) for host, _, called in consul.parties(cluster)}
        for user in lock_user_instances(consul.name, cluster):
            watched.setdefault(user, ())
        self.clients = {host: self._new_client(host, entries.get(host), names) for host, names in watched.items()}

    def _new_client(self, host: str, entry: CatalogInstance | None, services: Sequence[str]) -> ConsulClient:
        near = None if host.startswith(SOURCE) else self.agents.get(self.cluster.node_of(host))
        return ConsulClient(self, host, None if near is None else near.address, entry, services)

    def client_at(self, host: str) -> ConsulClient:
        if host not in self.clients:
            self.clients[host] = self._new_client(host, None, ())
            self.clients[host].started()
        return self.clients[host]

    def initial_service_index(self, service: str) -> int:
        return self.servers[self.consul.hosts[0]].catalog.last_change_index(service)

    def _journal_command(self, index: int, command: Command, catalog: Catalog) -> None:
        """Write a committed Consul command to the run's event log, once, when the first server applies it."""
        if self._dns is not None and isinstance(command, Register | Deregister | NodeHealth):
            self._dns.resume_lookups()
        if not self.raft.is_first_to_apply(index) or self.cluster.env.now == 0.0:
            return
        for freed in catalog.freed:
            holder, is_of_step, _ = freed.session.partition("/")
            if is_of_step:
                self.locks.record("expired" if freed.ended else "released", holder, freed.key, freed.lock_index)
        match command:
            case Register(entry) if entry.instance not in self._entries:
                self._entries[entry.instance] = entry
                self.cluster.record(self.consul.name, "registered", entry.instance)
                self.cluster.observe(InstanceRegistered(self.cluster.env.now, entry.service, entry.instance))
            case Deregister(_, instance):
                if self._entries.pop(instance, None) is not None:
                    self.cluster.record(self.consul.name, "deregistered", instance)
            case NodeHealth(node, status):
                self._journal_node_health(node, status, catalog)

    def _journal_node_health(self, node: str, status: str | None, catalog: Catalog) -> None:
        """Write a node's health change to the run's event log, for each of its instances. An instance whose own health
        check fails is not logged as healthy."""
        event = {"passing": "healthy", "critical": "unhealthy", None: "deregistered"}[status]
        timed_by = timer_names(self.consul.name, GOSSIP_INTERVAL, SUSPICION) if status == "critical" else ()
        for instance in [entry.instance for entry in self._entries.values() if entry.node == node]:
            known = catalog.entries.get(instance)
            if status == "passing" and (known is None or known.status != "passing"):
                continue
            self.cluster.record(self.consul.name, event, instance, "serfHealth", timed_by=timed_by)
            if status is None:
                del self._entries[instance]


class ConsulClient(SessionClient):
    """A process that uses Consul: it registers with the agent of its node, and follows services by blocking queries.
    `agent` is the address of that agent, or None if the process queries the servers directly."""

    def __init__(
        self,
        datacenter: Datacenter,
        host: str,
        agent: str | None,
        entry: CatalogInstance | None,
        watched: Sequence[str],
    ) -> None:
        self.settings, self._datacenter = datacenter.consul, datacenter
        super().__init__(datacenter.cluster, host, f"{self.settings.name}.client")
        self._agent, self.entry, self._watched = agent, entry, watched

    def started(self) -> None:
        if self._agent is None:
            self._servers = ServerPool(self, self.settings.addresses)
        if self.entry is not None and not self.is_old:
            self._register()
        self.sessions = 0
        self._failures = dict.fromkeys(self._watched, 0)
        for service in self._watched:
            if self.is_old:
                self._send_blocking_query(
                    service, self._datacenter.initial_service_index(service), self.settings.wait_s * self.uniform()
                )
            else:
                self.cluster.publish(self.host, service, ())
                self._send_blocking_query(service, 0, self.settings.wait_s)

    def stopping(self) -> None:
        if self.entry is not None:
            assert self._agent is not None
            self.ask(self._agent, Deregister(self.entry.node, self.host), lambda _: None, REGISTER_TIMEOUT_S)

    def new_session(self) -> str:
        self.sessions += 1
        return f"{self._session_prefix}{self.sessions}"

    @property
    def _session_prefix(self) -> str:
        return f"{self.address}#{self._at.incarnation}."

    def owns_session(self, session: str) -> bool:
        """Return whether this process created the Consul session since its last restart."""
        return session.startswith(self._session_prefix)

    def request(self, message: Any, then: Then, wait_s: float = 0.0) -> None:
        """Send a request to the Consul servers, through the node's agent if there is one. The callback `then` receives
        the response, or Failed."""
        if self._agent is None:
            self._servers.call(message, then, wait_s)
            return

        def ended(answer: RpcResult) -> None:
            then(answer.message if answer.outcome == "ok" else RpcFailed(answer.outcome))

        self.ask(self._agent, message, ended, wait_s * (1 + 1 / JITTER_FRACTION) + AGENT_TIMEOUT_S)

    def _register(self) -> None:
        assert self._agent is not None and self.entry is not None

        def then(answer: RpcResult) -> None:
            if answer.outcome != "ok":
                self.after(REGISTER_RETRY_S, self._register)

        self.ask(self._agent, Register(self.entry), then, REGISTER_TIMEOUT_S)

    def _send_blocking_query(self, service: str, index: int, wait_s: float) -> None:
        query = ServiceQuery(service, index, wait_s, self.settings.consistency)
        self.request(query, lambda found: self._on_query_result(service, index, found), wait_s)

    def _on_query_result(self, service: str, asked: int, found: Any) -> None:
        if not isinstance(found, ServiceQueryResult):
            self._failures[service] += 1
            wait_s = min(RETRY_S * self._failures[service] ** 2, MAX_RETRY_S)
            self.after(wait_s, self._send_blocking_query, service, 0, self.settings.wait_s)
            return
        failures, self._failures[service] = self._failures[service], 0
        if found.last_index != asked:
            timed_by = timer_names(self.settings.name, BACKOFF) if failures else ()
            self.cluster.publish(self.host, service, found.instances, timed_by=timed_by)
        self._send_blocking_query(service, found.last_index if found.last_index >= asked else 0, self.settings.wait_s)
