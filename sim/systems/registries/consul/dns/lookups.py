"""The DNS listeners of Consul's agents and servers, and the callers that query them.

Source: Consul's `agent/dns.go` (`lookupServiceNodes`, `handleServiceQuery`, `trimUDPResponse`, `rCodeFromError`). An
agent caches nothing: each query becomes one RPC, which is a stale read with `allow_stale`. The answer lists the healthy
instances in a random order, cut to `udp_answer_limit` for a caller without EDNS. Without any, it is NXDOMAIN; if the
RPC fails, it is SERVFAIL.

A caller behaves like nginx's resolver (`src/core/ngx_resolver.c`): it keeps an answer for its TTL, resends a query
after 5 s, and does not fall back to an expired answer. Departures: the caller is assumed to be busy, so it looks the
name up as soon as the answer expires. Real requests wait for a slow lookup; here they use the expired answer for 1 s,
and then fail until the lookup succeeds.
"""

from collections.abc import Mapping, Sequence
from functools import partial
from typing import Any

from sim.core.names import SOURCE
from sim.core.timer_names import timer_names
from sim.engine.cluster import Cluster
from sim.engine.control.timers import SkippablePeriodicRequest, Timer
from sim.engine.daemons import MESSAGE_BYTES, Daemon
from sim.model import Model
from sim.model.steps.step import calls_in
from sim.systems.base import System
from sim.systems.registries.consul.dns.settings import ConsulDns
from sim.systems.registries.consul.server import ConsulServer, ServiceQuery, ServiceQueryResult
from sim.systems.registries.dns.lookups import FAILURE_RETRY_S, DnsDaemon, DnsQuestion, Records

MIN_KEEP_S = 1.0
"""The shortest time for which a caller keeps an answer. nginx counts in whole seconds, and includes the last one."""
RESEND_S, ATTEMPTS = 5.0, 2
"""A caller's timeout for one query (nginx: `resend_timeout`), and its queries to each listener in one lookup."""
SLOW_LOOKUP_S = 1.0
"""The duration of a lookup after which the caller's requests fail."""


class ConsulDnsListener(DnsDaemon):
    """The DNS port of `backend`, which is an agent or a server."""

    def __init__(self, backend: Daemon, name: str, settings: ConsulDns) -> None:
        super().__init__(backend.cluster, backend.host, f"{name}.dns")
        self._backend, self._settings = backend, settings
        self.answer_limits: dict[str, int | None] = {}
        """The most instances in an answer, by the address of the client, whose queries have EDNS or not."""

    def received(self, sender: str, message: Any) -> None:
        query = ServiceQuery(message.service, 0, 0.0, "stale" if self._settings.allow_stale else "default")
        self._backend.asked(sender, query, partial(self._answer_with, sender, message))

    def _answer_with(self, asker: str, question: DnsQuestion, result: object) -> None:
        members = self.limited(result.instances, asker) if isinstance(result, ServiceQueryResult) else None
        self.answer(asker, question, Records(members, self._settings.ttl_s))

    def limited(self, members: tuple[str, ...], asker: str) -> tuple[str, ...]:
        """Return the random subset of members that a client gets. The order is left to the caller's balancer."""
        limit = self.answer_limits[asker]
        if limit is None or len(members) <= limit:
            return members
        chosen = sorted(members, key=lambda _: self.uniform())[:limit]
        return tuple(member for member in members if member in chosen)


class ConsulDnsClient(DnsDaemon):
    """One caller's lookups of one service. It queries `listeners` in order, and begins with the last one that
    answered, as a forwarding resolver does."""

    def __init__(
        self, interface: DnsInterface, host: str, service: str, listeners: Sequence[ConsulDnsListener]
    ) -> None:
        super().__init__(interface.cluster, host, f"{interface.name}.dns/{service}")
        self._interface, self._service = interface, service
        self._listeners = sorted(listeners, key=lambda _: self.uniform())
        for listener in listeners:
            listener.answer_limits[self.address] = interface.answer_limit(host, service)
        self._keep_s = max(interface.settings.ttl_s, MIN_KEEP_S)
        self.lookups: SkippablePeriodicRequest | None = None

    def started(self) -> None:
        """Start the lookups. At time 0 the cached answer has a random age; a later process has none."""
        super().started()
        self._slow_lookup: Timer | None = None
        """The timer that ends the use of the expired answer. It is None unless a lookup is pending."""
        self._answered_s = -1.0
        """The start time of the last lookup, if it found instances without delay."""
        if self.is_old:
            members = self.cluster.published(self.host, self._service)
            self.cluster.publish(self.host, self._service, self._listeners[0].limited(members, self.address))
        else:
            self._drop_answer()
        self._schedule_lookups(self._keep_s * self.uniform() if self.is_old else 0.0)

    def received(self, sender: str, message: Any) -> None:
        if message.records.members is not None:
            self._listeners.sort(key=lambda listener: listener.address != sender)
        super().received(sender, message)

    def _schedule_lookups(self, first_s: float) -> None:
        if self.lookups is not None:
            self.lookups.cancel()
        self.lookups = self.exchange(
            self._keep_s, self._start_lookup, first_s, self._skippable_until, lambda first, tick: tick
        )

    def _start_lookup(self) -> None:
        if self._slow_lookup is None:
            self._slow_lookup = self.after(SLOW_LOOKUP_S, self._on_slow_lookup)
            addresses = [listener.address for listener in self._listeners] * ATTEMPTS
            self.look_up(self._service, addresses, RESEND_S, partial(self._on_answer, self.now))

    def _on_slow_lookup(self) -> None:
        self._answered_s = -1.0
        self._drop_answer()
        self.cluster.quiescence.wake(self.lookups)

    def _drop_answer(self) -> None:
        self.cluster.publish(self.host, self._service, ())

    def _on_answer(self, asked_s: float, records: Records) -> None:
        assert self._slow_lookup is not None
        self._slow_lookup.cancel()
        self._slow_lookup, self._answered_s = None, -1.0
        settings = self._interface.settings
        timed_by = timer_names(self._interface.name, "dns.ttl") if settings.ttl_s else ()
        self.cluster.publish(self.host, self._service, records.members or (), timed_by=timed_by)
        if not records.members:
            self._schedule_lookups(FAILURE_RETRY_S)
        elif self.now - asked_s >= SLOW_LOOKUP_S:
            self._schedule_lookups(self._keep_s)
        else:
            self._answered_s = asked_s

    def _skippable_until(self, tick: int) -> float:
        """Return the tick up to which lookups can be skipped, because they would return the cached answer in time."""
        cluster, servers = self.cluster, self._interface.servers.values()
        if self._answered_s <= cluster.quiescence.woken_s:
            return tick
        cached = cluster.published(self.host, self._service)
        if any(server.catalog.healthy_instances(self._service) != cached for server in servers):
            return tick
        assert self.lookups is not None
        until = []
        for server in servers:
            route = dict.fromkeys((self.host, self._listeners[0].host, server.host))
            stops = [cluster.hosts.find_host(host) for host in route]
            if not all(stop.is_running for stop in stops):
                return tick
            times_s = self.lookups.tick_time_s
            until.append(cluster.messages.next_failed_tick(tick, times_s, stops, MESSAGE_BYTES, SLOW_LOOKUP_S / 2.0))
        return min(until)


def _edns_by_client(model: Model) -> dict[tuple[str, str], bool]:
    """Return `edns` by calling host and called service, where a call policy has it."""
    found = [
        (instance.name, call.service, call.policy)
        for service in model.services
        for call in calls_in(service.steps)
        if call.policy.sends_edns is not None
        for instance in service.all_instances
    ]
    found += [
        (group.name, target.service, source.policy)
        for source in model.sources
        for group in source.client_groups
        for target in source.targets
    ]
    return {(host, service): policy.sends_edns for host, service, policy in found if policy.sends_edns is not None}


class DnsInterface:
    """The DNS listeners and clients of a datacenter. `agents` has the agent of each node."""

    def __init__(
        self,
        cluster: Cluster,
        consul: System,
        settings: ConsulDns,
        servers: Mapping[str, ConsulServer],
        agents: Mapping[str, Daemon],
    ) -> None:
        self.cluster, self.name, self.settings, self.servers = cluster, consul.name, settings, servers
        self._at_nodes = {node: ConsulDnsListener(agent, self.name, settings) for node, agent in agents.items()}
        self._at_servers = [ConsulDnsListener(server, self.name, settings) for server in servers.values()]
        self._clients: list[ConsulDnsClient] = []
        self.sends_edns = _edns_by_client(cluster.env.tables.model)
        for service in consul.registered:
            self._add_clients(service)

    def answer_limit(self, host: str, service: str) -> int | None:
        """Return the most instances of a service that the answers to a caller have."""
        return self.settings.answer_limit(self.sends_edns.get((host, service)))

    def _add_clients(self, service: str) -> None:
        """Make all callers of a service look it up. Those outside all nodes query the servers."""
        for host in self.cluster.clients_of(service):
            local = None if host.startswith(SOURCE) else self._at_nodes.get(self.cluster.node_of(host))
            self._clients.append(ConsulDnsClient(self, host, service, [local] if local else self._at_servers))

    def resume_lookups(self) -> None:
        """Stop skipping lookups, because a server's catalog has changed."""
        for client in self._clients:
            self.cluster.quiescence.wake(client.lookups)
