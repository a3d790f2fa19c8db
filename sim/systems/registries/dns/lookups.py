"""DNS servers, resolvers and clients.

Questions are datagrams, asked again when nothing is heard (RFC 1035, section 4.2.1; RFC 7766 keeps UDP first).
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

from sim.engine.cluster import Cluster
from sim.engine.daemons import Daemon
from sim.systems.registries.dns.constants import FOR_EVER_S
from sim.systems.registries.probing import HealthProber

if TYPE_CHECKING:
    from sim.systems.registries.dns import Dns


QUESTION_BYTES = 60.0
RECORD_BYTES = 16.0
"""Of an A record whose name is compressed, beside what the question takes."""
RESOLVER_TRY_S = 2.0
"""For which one server is waited; each is asked twice (CoreDNS 1.11, plugin forward: reads of at most 2 s)."""
SOONEST_S = 0.01
"""Between two lookups of a name whose time to live is over."""
AGAIN_S = 1.0
"""After a failure that nothing keeps: the next request of a busy client."""
FAILS_OPEN = ("route53",)
"""Providers that give all records where none is healthy."""


class Records(NamedTuple):
    """What is known of a name: `members` None means that nobody could say. `ttl_s` is what is left."""

    members: tuple[str, ...] | None
    ttl_s: float


class Question(NamedTuple):
    number: int
    service: str


class Reply(NamedTuple):
    number: int
    records: Records


class Asker(Daemon):
    """Looks names up at others."""

    _number = 0

    def started(self) -> None:
        self._open: dict[int, Callable[[Records], None]] = {}
        """By the numbers of questions: who waits for their answers."""

    def look_up(self, service: str, servers: Sequence[str], try_s: float, then: Callable[[Records], None]) -> None:
        """Ask some servers in order, each for `try_s`; `then` gets the first answer, or that there was none."""
        self._number += 1
        self._try(Question(self._number, service), servers, try_s, then)

    def _try(self, question: Question, servers: Sequence[str], try_s: float, then: Callable[[Records], None]) -> None:
        def heard(records: Records) -> None:
            timer.cancel()
            if records.members is None and len(servers) > 1:  # nothing in time, or a failure of the server (SERVFAIL)
                self._try(question, servers[1:], try_s, then)
            else:
                del self._open[question.number]
                then(records)

        self._open[question.number] = heard
        timer = self.after(try_s, heard, Records(None, 0.0))
        self.send(servers[0], question, QUESTION_BYTES)

    def received(self, sender: str, message: Any) -> None:
        if isinstance(message, Reply) and message.number in self._open:
            self._open[message.number](message.records)

    def answer(self, asker: str, question: Question, records: Records) -> None:
        count = len(records.members or ())
        self.send(asker, Reply(question.number, records), QUESTION_BYTES + RECORD_BYTES * count)


class Client(Asker):
    """The part of one client that looks one service up: its resolver library, and what its runtime keeps. `servers` are
    caches, or else (`asks_zone`) have the zone itself.

    A busy client is meant: it asks again as soon as what it knows is out of date, and uses that until it hears. A real
    one's requests would wait for the lookup, which takes a round trip where the servers answer.
    """

    def __init__(
        self, cluster: Cluster, host: str, settings: Dns, service: str, servers: Sequence[str], asks_zone: bool
    ) -> None:
        super().__init__(cluster, host, f"{settings.name}/{service}/client")
        self._asks_zone = asks_zone
        self.service, self.servers, self.settings = service, list(servers), settings

    def started(self) -> None:
        """At time 0 the client has known the answer for a while. If it keeps none, it asks its resolver's cache."""
        super().started()
        keep_s = self.settings.ttl_s if self.settings.keep_s is None else self.settings.keep_s
        if self.now > 0.0:
            self.cluster.publish(self.host, self.service, ())
            self._ask()
        elif self.settings.keep_s is None and not self._asks_zone:
            self._ask()
        elif keep_s < FOR_EVER_S:
            self.after(keep_s * self.uniform(), self._ask)

    def _ask(self) -> None:
        self.look_up(self.service, self.servers * self.settings.attempts, self.settings.try_s, self._heard)

    def _heard(self, records: Records) -> None:
        self.cluster.publish(self.host, self.service, records.members or ())
        if records.members is None:
            self.after(max(self.settings.negative_keep_s, AGAIN_S), self._ask)
            return
        keep_s = self.settings.keep_s if records.members else self.settings.negative_keep_s or None
        if keep_s is None:
            keep_s = records.ttl_s
        if keep_s < FOR_EVER_S:
            self.after(max(keep_s, SOONEST_S), self._ask)


class Resolver(Asker):
    """Asks for its clients, and keeps the answers (RFC 1034, section 5.3.3), also empty ones (RFC 2308)."""

    def __init__(self, cluster: Cluster, host: str, settings: Dns, regions: Regions) -> None:
        super().__init__(cluster, host, settings.name)
        self.servers, self.settings, self.regions = list(settings.addresses), settings, regions

    def started(self) -> None:
        """With an empty cache; at time 0 with one that has been in use."""
        super().started()
        self._cache: dict[str, tuple[tuple[str, ...], float]] = {}
        self._waiting: dict[str, list[tuple[str, Question]]] = {}
        for service in self.settings.registered if self.now == 0.0 else ():
            left_s = max(self.settings.ttl_s, self.settings.minimum_ttl_s) * self.uniform()
            members = self.regions.nearest(self.host, service, self.cluster.instances_of(service, spare=False))
            self._cache[service] = members, self.clock_s + left_s

    def received(self, sender: str, message: Any) -> None:
        if not isinstance(message, Question):
            super().received(sender, message)
            return
        members, until_s = self._cache.get(message.service, ((), 0.0))
        if until_s > self.clock_s:
            self.answer(sender, message, Records(members, until_s - self.clock_s))
            return
        waiting = self._waiting.setdefault(message.service, [])
        waiting.append((sender, message))
        if len(waiting) == 1:
            heard = partial(self._heard, message.service)
            self.look_up(message.service, self.servers * 2, RESOLVER_TRY_S, heard)

    def _heard(self, service: str, records: Records) -> None:
        if records.members is not None:
            ttl_s = max(records.ttl_s, self.settings.minimum_ttl_s)
            self._cache[service] = records.members, self.clock_s + ttl_s
            records = Records(records.members, ttl_s)
        for sender, question in self._waiting.pop(service, []):
            self.answer(sender, question, records)


class Regions:
    """Answers that depend on who asks, for services that clients from several regions enter by.

    As Amazon Route 53 does it (Developer Guide, "Latency-based routing" and "How Amazon Route 53 chooses
    records when health checking is configured"): the records are those of the region with the least latency from where
    the question comes, among the regions that have a healthy one. The latencies are measured over weeks, so that faults
    of the network do not change them.
    """

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        model = cluster.env.tables.model
        self._links = model.network.links
        self._entered = {target.service for source in model.sources if source.regions for target in source.targets}

    def nearest(self, asker: str, service: str, members: Sequence[str]) -> tuple[str, ...]:
        """What a host is told of the healthy members of a service: all, unless clients from regions enter by it; those
        in reserve only if there are no others (Route 53's failover routing)."""
        members = self._cluster.in_use(list(members))
        if service not in self._entered or self._cluster.hosts.find(asker).site is None:
            return tuple(members)
        region_of = {member: self._cluster.hosts.find(member).region for member in members}
        chosen = region_of[min(members, key=lambda member: self._distance(asker, member))] if members else ""
        return tuple(member for member in members if region_of[member] == chosen)

    def balanced(self, service: str) -> list[str]:
        """Clients that reach a service through the load balancer of a region."""
        clients = self._cluster.clients_of(service) if service in self._entered else []
        return [client for client in clients if self._cluster.hosts.find(client).region and ":" in client]

    def are_together(self, members: Sequence[str]) -> bool:
        """Do they stand in one region?"""
        return len({self._cluster.hosts.find(member).region for member in members}) == 1

    def _distance(self, asker: str, member: str) -> tuple[float, bool]:
        """The mean latency; of equally near regions the asker's own comes first."""
        at, to = self._cluster.hosts.find(asker), self._cluster.hosts.find(member)
        link = self._links.get((at.site or "", to.site or ""))
        return 0.0 if link is None else link.latency.mean(), at.region != to.region


class Zone(NamedTuple):
    """A new version of the records of a service."""

    service: str
    members: tuple[str, ...]


class Server(Asker):
    """Answers from its zone, which is on its disk: it outlives a crash."""

    def __init__(self, cluster: Cluster, host: str, settings: Dns, regions: Regions) -> None:
        super().__init__(cluster, host, settings.name)
        self.settings, self.regions = settings, regions
        self.others: list[str] = []
        """Addresses of servers to which changes are passed on."""
        for service in settings.registered:
            self.kept[service] = tuple(cluster.instances_of(service, spare=False))

    def received(self, sender: str, message: Any) -> None:
        if isinstance(message, Question):
            if not self.cluster.is_hidden(message.service):
                asker = self.cluster.daemon(sender).host
                members = self.regions.nearest(asker, message.service, self.kept[message.service])
                ttl_s = self.settings.ttl_s if members else self.settings.negative_ttl_s
                self.answer(sender, message, Records(members, ttl_s))
        elif isinstance(message, Zone):
            self.kept[message.service] = message.members

    def edit(self, service: str, members: tuple[str, ...]) -> None:
        """Replace the records of a service, here and at the other servers."""
        before, self.kept[service] = self.kept[service], members
        for member in (*before, *(member for member in members if member not in before)):
            if (member in members) != (member in before):
                self.cluster.record(self.settings.name, "registered" if member in members else "evicted", member)
        for other in self.others:  # at once (NOTIFY, RFC 1996, and a transfer)
            self.tell(other, Zone(service, members))


class Monitor(HealthProber):
    """The provider's health checks of one service, and what follows from them for the zone."""

    def __init__(self, cluster: Cluster, server: Server, service: str, settings: Dns) -> None:
        assert settings.health is not None
        name = f"{settings.name}/{service}"
        super().__init__(cluster, server.host, name, service, settings.health, settings.probe_name(service))
        self.server, self.settings = server, settings
        self.entered = set(server.kept[service])
        """Instances that have a record and a check."""

    def knows(self, server: str) -> bool:
        return server in self.entered

    def enter(self, server: str, is_there: bool) -> None:
        """A record comes or goes. A new one counts as healthy until enough checks say otherwise (Route 53 Developer
        Guide, "How Amazon Route 53 determines the status of health checks")."""
        (self.entered.add if is_there else self.entered.discard)(server)
        self.verdicts[server] = self._new()
        self._edit()

    def changed(self, server: str) -> None:
        self.cluster.record(
            self.settings.name, "healthy" if self.is_in_rotation(server) else "unhealthy", server, self.host
        )
        self.after(self.settings.operator_s, self._edit)

    def _edit(self) -> None:
        """Give the healthy ones; where none is, nothing, or all (Route 53: "considers all to be healthy")."""
        entered = tuple(server for server in self.servers if server in self.entered)
        members = tuple(server for server in entered if self.is_in_rotation(server))
        if not members and self.check.system.partition("@")[0] in FAILS_OPEN:
            members = entered
        self.server.edit(self.service, members)


class Operator:
    """Who starts and stops instances keeps their records, and the balancers in front of regions.

    Orchestrators enter a record when an instance is up, and remove it when the instance is told to stop (AWS Cloud Map
    with Amazon ECS; Kubernetes' ExternalDNS). Users of regions never see that: their records name a region's load
    balancer, whose address stays, and which hears of such starts and stops itself.
    """

    def __init__(self, cluster: Cluster, server: Server, regions: Regions, monitors: Mapping[str, Monitor]) -> None:
        self._cluster, self._server, self._regions, self._monitors = cluster, server, regions, monitors
        cluster.spares.listeners.append(self.hear)

    def hear(self, service: str, instance: str, is_there: bool) -> None:
        """An instance is up, or was told to stop."""
        if service not in self._server.kept:
            return
        if service in self._monitors:
            self._monitors[service].enter(instance, is_there)
        else:
            others = tuple(other for other in self._server.kept[service] if other != instance)
            self._server.edit(service, (*others, instance) if is_there else others)
        for client in self._regions.balanced(service):
            known = self._cluster.published(client, service)
            others = tuple(other for other in known if other != instance)
            if is_there and self._regions.are_together([instance, *known]):
                self._cluster.publish(client, service, (*others, instance))
            elif not is_there and others:
                self._cluster.publish(client, service, others)
