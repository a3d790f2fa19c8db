"""DNS servers, resolvers and clients.

Queries are datagrams, retried after a timeout (RFC 1035, section 4.2.1; RFC 7766 keeps UDP first). A client with glibc
does not wait for that timeout if the server's machine refuses the query (res_send.c, which connects its socket).
"""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

from sim.core.timer_names import timer_names
from sim.engine.cluster import Cluster
from sim.engine.control.quiescence import records_topic, view_topic
from sim.engine.control.regions import in_nearest_region, in_nearest_regions
from sim.engine.daemons import RESET_BYTES, Daemon
from sim.model.entries import regional_entries
from sim.systems.registries.dns.constants import FOR_EVER_S
from sim.systems.registries.probing import HealthProber

if TYPE_CHECKING:
    from sim.systems.registries.dns import Dns


QUESTION_BYTES = 60.0
RECORD_BYTES = 16.0
"""Size of an A record with a compressed name, in addition to the query's size."""
RESOLVER_TRY_S = 2.0
"""A resolver's timeout per server; each is tried twice (CoreDNS 1.11, plugin forward: reads of at most 2 s)."""
MIN_LOOKUP_INTERVAL_S = 0.01
"""Minimum interval between two lookups of an expired name."""
FAILURE_RETRY_S = 1.0
"""Delay in seconds before a client repeats a failed DNS lookup whose failure is not cached. It approximates the time
until a busy client's next request."""
FAILS_OPEN = ("route53",)
"""DNS providers that return all records if none is healthy."""


class Records(NamedTuple):
    """The result of a lookup. `members` is None if it failed; `ttl_s` is the remaining TTL."""

    members: tuple[str, ...] | None
    ttl_s: float

    @property
    def size_bytes(self) -> float:
        """The size of the reply that carries these records."""
        return QUESTION_BYTES + RECORD_BYTES * len(self.members or ())


class DnsQuestion(NamedTuple):
    number: int
    service: str


class DnsReply(NamedTuple):
    number: int
    records: Records


class DnsDaemon(Daemon):
    """Base class of daemons that send and answer DNS queries."""

    _number = 0
    _notices_refusals = False

    def started(self) -> None:
        self._open: dict[int, Callable[[Records], None]] = {}
        """Callbacks of the pending queries, by query number."""

    def look_up(self, service: str, servers: Sequence[str], try_s: float, then: Callable[[Records], None]) -> None:
        """Query `servers` in order, each for up to `try_s`. `then` gets the first answer, or a failed result."""
        self._number += 1
        self._query_next_server(DnsQuestion(self._number, service), servers, try_s, then)

    def _query_next_server(
        self, question: DnsQuestion, servers: Sequence[str], try_s: float, then: Callable[[Records], None]
    ) -> None:
        def heard(records: Records) -> None:
            timer.cancel()
            if records.members is None and len(servers) > 1:  # a timeout, or a server failure (SERVFAIL)
                self._query_next_server(question, servers[1:], try_s, then)
            else:
                del self._open[question.number]
                then(records)

        def refused() -> None:
            if self._open.get(question.number) is heard:
                heard(Records(None, 0.0))

        self._open[question.number] = heard
        timer = self.after(try_s, heard, Records(None, 0.0))
        self._send_datagram(servers[0], question, QUESTION_BYTES, refused if self._notices_refusals else None)

    def received(self, sender: str, message: Any) -> None:
        if isinstance(message, DnsReply) and message.number in self._open:
            self._open[message.number](message.records)

    def answer(self, asker: str, question: DnsQuestion, records: Records) -> None:
        self.send(asker, DnsReply(question.number, records), records.size_bytes)


class DnsClient(DnsDaemon):
    """One client's resolver library and runtime cache for one service. `servers` are authoritative if `asks_zone`.

    The client is assumed to be busy: it looks the name up as soon as its answer expires, and uses the old one until the
    reply arrives. A real client's requests would wait for the lookup, which takes one round trip if the servers answer.
    """

    def __init__(
        self, cluster: Cluster, host: str, settings: Dns, service: str, servers: Sequence[str], asks_zone: bool
    ) -> None:
        super().__init__(cluster, host, f"{settings.name}/{service}/client")
        self._asks_zone = asks_zone
        self._notices_refusals = settings.resolver == "glibc"
        self.service, self.servers, self.settings = service, list(servers), settings

    def started(self) -> None:
        """Start this client's DNS lookups. At time 0 its cached answer has a random age; a client without a cache
        queries its resolver."""
        super().started()
        keep_s = self.settings.ttl_s if self.settings.keep_s is None else self.settings.keep_s
        if self.now > 0.0:
            self.cluster.publish(self.host, self.service, ())
            self._start_lookup()
        elif self.settings.keep_s is None and not self._asks_zone:
            self._start_lookup()
        elif keep_s < FOR_EVER_S:
            self.after(keep_s * self.uniform(), self._start_lookup)

    def _start_lookup(self) -> None:
        self.look_up(
            self.service, self.servers * self.settings.attempts, self.settings.retry_interval_s, self._on_answer
        )

    def _on_answer(self, records: Records) -> None:
        name, has_own_cache = self.settings.name, self.settings.keep_s is not None
        timed_by = timer_names(name, "ttl", *(["keep"] if has_own_cache else []))
        self.cluster.publish(self.host, self.service, records.members or (), timed_by=timed_by)
        if (delay_s := self._next_lookup_delay_s(records)) < FOR_EVER_S:
            topics = records_topic(self.service), view_topic(self.host, self.service)
            self.repeat_after(delay_s, self._start_lookup, self._idle_lookup_steps_s(records), topics)

    def _next_lookup_delay_s(self, records: Records) -> float:
        if records.members is None:
            return max(self.settings.negative_keep_s, FAILURE_RETRY_S)
        keep_s = self.settings.keep_s if records.members else self.settings.negative_keep_s or None
        return max(records.ttl_s if keep_s is None else keep_s, MIN_LOOKUP_INTERVAL_S)

    def _idle_lookup_steps_s(self, records: Records) -> list[float] | None:
        """Return the times that the steps of each further lookup take, if these are fixed and it returns `records`
        again. A lookup at a running resolver may renew its cache, which others share."""
        messages, try_s = self.cluster.messages, self._simulated_s(self.settings.retry_interval_s)
        steps_s: list[float] = []
        for server in map(self.cluster.daemon, self.servers * self.settings.attempts):
            host, answer = self.cluster.hosts.find_host(server.host), None
            outcome = messages.steady_outcome(self._at, host)
            if outcome == "ok" and isinstance(server, DnsServer):
                answer = server.records_for(self.host, self.service)
            elif outcome in ("ok", None):
                return None
            if answer is None and not (outcome == "refused" and self._notices_refusals):
                steps_s.append(try_s)
                continue
            reply_bytes = RESET_BYTES if answer is None else answer.size_bytes
            round_trip_s = messages.fixed_round_trip_s(self._at, host, QUESTION_BYTES, reply_bytes, try_s / 2.0)
            if round_trip_s is None:
                return None
            steps_s += round_trip_s
            if answer is not None:
                return steps_s if answer == records else None
        return steps_s if records.members is None else None


class Resolver(DnsDaemon):
    """A recursive resolver that caches answers (RFC 1034, section 5.3.3), including negative ones (RFC 2308)."""

    def __init__(self, cluster: Cluster, host: str, settings: Dns, regions: LatencyRouting) -> None:
        super().__init__(cluster, host, settings.name)
        self.servers, self.settings, self.regions = list(settings.addresses), settings, regions

    def started(self) -> None:
        """Start with an empty cache or, at time 0, with a warm one."""
        super().started()
        self._cache: dict[str, tuple[tuple[str, ...], float]] = {}
        self._waiting: dict[str, list[tuple[str, DnsQuestion]]] = {}
        for service in self.settings.registered if self.now == 0.0 else ():
            left_s = max(self.settings.ttl_s, self.settings.minimum_ttl_s) * self.uniform()
            members = self.regions.nearest_region_members(
                self.host, service, self.cluster.instances_of(service, spare=False)
            )
            self._cache[service] = members, self.clock_s + left_s

    def received(self, sender: str, message: Any) -> None:
        if not isinstance(message, DnsQuestion):
            super().received(sender, message)
            return
        members, until_s = self._cache.get(message.service, ((), 0.0))
        if until_s > self.clock_s:
            self.answer(sender, message, Records(members, until_s - self.clock_s))
            return
        waiting = self._waiting.setdefault(message.service, [])
        waiting.append((sender, message))
        if len(waiting) == 1:
            heard = partial(self._on_answer, message.service)
            self.look_up(message.service, self.servers * 2, RESOLVER_TRY_S, heard)

    def _on_answer(self, service: str, records: Records) -> None:
        if records.members is not None:
            ttl_s = max(records.ttl_s, self.settings.minimum_ttl_s)
            self._cache[service] = records.members, self.clock_s + ttl_s
            records = Records(records.members, ttl_s)
        for sender, question in self._waiting.pop(service, []):
            self.answer(sender, question, records)


class LatencyRouting:
    """Latency-based DNS routing, for services that are the entry point of clients in several regions.

    As Amazon Route 53 does it (Developer Guide, "Latency-based routing" and "How Amazon Route 53 chooses
    records when health checking is configured"): the records are those of the region with the least latency from where
    the question comes, among the regions that have a healthy one. The latencies are measured over weeks, so that faults
    of the network do not change them.
    """

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        model = cluster.env.tables.model
        self._network = model.network
        self._entered = regional_entries(model)
        self._public = model.public_entries

    def nearest_region_members(self, asker: str, service: str, members: Sequence[str]) -> tuple[str, ...]:
        """Return the healthy members to include in the answer to `asker`: the nearest region's, or all without regions.

        Standby members are included only if there are no others (Route 53's failover routing).
        """
        members = self._cluster.in_use(list(members))
        hosts, origin = self._cluster.hosts, self._cluster.hosts.find_host(asker)
        if origin.site in (None, self._network.outside_site):
            return tuple(members)
        if service in self._public and not origin.region:
            return tuple(in_nearest_regions(hosts, self._network, asker, members))
        if service in self._public or service in self._entered:
            return tuple(in_nearest_region(hosts, self._network, asker, members))
        return tuple(members)

    def clients_behind_load_balancer(self, service: str) -> list[str]:
        """Return the clients that reach a service through a regional load balancer."""
        if service in self._public:
            return list(self._cluster.clients_of(service))
        clients = self._cluster.clients_of(service) if service in self._entered else []
        return [client for client in clients if self._cluster.hosts.find_host(client).region and ":" in client]

    def may_use(self, client: str, service: str, instance: str, known: Sequence[str]) -> bool:
        """Return whether a new instance is behind the load balancer through which a client reaches `known`."""
        hosts = self._cluster.hosts
        if not hosts.find_host(client).region:
            return instance in self.nearest_region_members(client, service, [instance, *known])
        return len({hosts.find_host(member).region for member in (instance, *known)}) == 1


class ZoneUpdate(NamedTuple):
    """A new version of the records of a service."""

    service: str
    members: tuple[str, ...]


class DnsServer(DnsDaemon):
    """An authoritative DNS server. Its zone is on disk and survives a crash."""

    def __init__(self, cluster: Cluster, host: str, settings: Dns, regions: LatencyRouting) -> None:
        super().__init__(cluster, host, settings.name)
        self.settings, self.regions = settings, regions
        self.others: list[str] = []
        """Addresses of the other DNS servers, to which record changes are propagated."""
        for service in settings.registered:
            self.kept[service] = tuple(cluster.instances_of(service, spare=False))

    def received(self, sender: str, message: Any) -> None:
        if isinstance(message, DnsQuestion):
            if (records := self.records_for(self.cluster.daemon(sender).host, message.service)) is not None:
                self.answer(sender, message, records)
        elif isinstance(message, ZoneUpdate):
            self._store_records(message.service, message.members)

    def records_for(self, asker: str, service: str) -> Records | None:
        """Return the answer to a query from a host, or None if a fault keeps the server from answering."""
        if self.cluster.is_hidden(service):
            return None
        members = self.regions.nearest_region_members(asker, service, self.kept[service])
        return Records(members, self.settings.ttl_s if members else self.settings.negative_ttl_s)

    def _store_records(self, service: str, members: tuple[str, ...]) -> None:
        self.cluster.quiescence.wake_dependents(records_topic(service))
        self.kept[service] = members

    def replace_records(self, service: str, members: tuple[str, ...]) -> None:
        """Replace the DNS records of a service, on this server and on the other servers."""
        before = self.kept[service]
        self._store_records(service, members)
        for member in (*before, *(member for member in members if member not in before)):
            if (member in members) != (member in before):
                name, event = self.settings.name, "registered" if member in members else "evicted"
                timed_by = timer_names(name, "operator") if self.settings.operator_s else ()
                self.cluster.record(name, event, member, timed_by=timed_by)
        for other in self.others:  # at once (NOTIFY, RFC 1996, and a transfer)
            self.tell(other, ZoneUpdate(service, members))


class ZoneHealthMonitor(HealthProber):
    """A DNS provider's health checker for one service, which updates the zone with the results."""

    def __init__(self, cluster: Cluster, server: DnsServer, service: str, settings: Dns) -> None:
        assert settings.health is not None
        name = f"{settings.name}/{service}"
        super().__init__(cluster, server.host, name, service, settings.health, settings.probe_name(service))
        self.server, self.settings, self.topics = server, settings, [records_topic(service)]
        self.entered = set(server.kept[service])
        """The instances that have a DNS record and a health check."""

    def knows(self, server: str) -> bool:
        return server in self.entered

    def enter(self, server: str, is_present: bool) -> None:
        """Add or remove an instance's record. A new one counts as healthy until enough checks fail.

        Source: Route 53 Developer Guide, "How Amazon Route 53 determines the status of health checks".
        """
        self.cluster.quiescence.wake_dependents(records_topic(self.service))
        (self.entered.add if is_present else self.entered.discard)(server)
        self.verdicts[server] = self._initial_state()
        self._publish_healthy_instances()

    def changed(self, server: str, outcome: str) -> None:
        name, event = self.settings.name, "healthy" if self.is_in_rotation(server) else "unhealthy"
        self.cluster.record(
            name, event, server, self.host, timed_by=timer_names(name, *self.acted_keys(server, outcome))
        )
        self.after(self.settings.operator_s, self._publish_healthy_instances)

    def _publish_healthy_instances(self) -> None:
        """Publish the healthy instances. If there are none, a fail-open provider (Route 53) publishes all."""
        entered = tuple(server for server in self.servers if server in self.entered)
        members = tuple(server for server in entered if self.is_in_rotation(server))
        if not members and self.check.system.partition("@")[0] in FAILS_OPEN:
            members = entered
        self.server.replace_records(self.service, members)


class ZoneUpdater:
    """Updates DNS records and regional load balancers when instances start or stop.

    Orchestrators add a record when an instance is up, and remove it when the instance is told to stop (AWS Cloud Map
    with Amazon ECS; Kubernetes' ExternalDNS). Users in regions and of the default DNS do not see that: their records
    name a regional load balancer with a fixed address, which is notified of starts and stops directly.
    """

    def __init__(
        self, cluster: Cluster, server: DnsServer, regions: LatencyRouting, monitors: Mapping[str, ZoneHealthMonitor]
    ) -> None:
        self._cluster, self._server, self._regions, self._monitors = cluster, server, regions, monitors
        cluster.spares.listeners.append(self.on_instance_change)

    def on_instance_change(self, service: str, instance: str, is_present: bool) -> None:
        """Add the record of an instance that is up, or remove that of one that was told to stop."""
        if service not in self._server.kept:
            return
        if service in self._monitors:
            self._monitors[service].enter(instance, is_present)
        else:
            others = tuple(other for other in self._server.kept[service] if other != instance)
            self._server.replace_records(service, (*others, instance) if is_present else others)
        for client in self._regions.clients_behind_load_balancer(service):
            known = self._cluster.published(client, service)
            others = tuple(other for other in known if other != instance)
            if is_present and self._regions.may_use(client, service, instance, known):
                self._cluster.publish(client, service, (*others, instance))
            elif not is_present and others:
                self._cluster.publish(client, service, others)
