"""A Eureka server: leases, self-preservation, the eviction task, the response cache, replication between peers.

Read in Eureka 1.10: `com.netflix.eureka.lease.Lease`, `AbstractInstanceRegistry` (evict, register, internalCancel,
updateRenewsPerMinThreshold, EvictionTask.getCompensationTimeMs), `PeerAwareInstanceRegistryImpl`
(isLeaseExpirationEnabled, updateRenewalThreshold, openForTraffic) and `MeasuredRate`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

from sim.engine.cluster import Cluster
from sim.engine.daemons import Answer, Daemon

if TYPE_CHECKING:
    from sim.systems.registries.eureka import Eureka


NAME = "eureka-server"
Members = tuple[str, ...]
"""Names of instances, in the order of the model."""
READ_TIMEOUT_S = 8.0
"""`eurekaServerReadTimeoutSeconds`: of a client's request, over a connection of its pool."""
PEER_TIMEOUT_S = 0.2
PEER_RETRY_S = 0.1
BATCH_DELAY_S = 0.5
REPLICATION_EXPIRY_S = 30.0
"""`PeerEurekaNode`, `TaskExecutors`: a batch is sent half a second after its first task; one that meets a failure of
the network is tried again after 0.1 s; a task that is 30 s old is dropped."""
SYNC_TRIES = 5
SYNC_RETRY_S = 30.0
"""`registrySyncRetries`, `registrySyncRetryWaitMs`: how a server that starts copies the registry of a peer."""
RATE_S = 60.0
"""Renewals are counted by the minute, and the count that is used is the one of the last full minute."""


class Act(NamedTuple):
    """What a client tells a server about an instance, or a server its peers."""

    kind: Literal["register", "renew", "cancel"]
    instance: str
    since_s: float = 0.0
    """When a server took it on, for its peers."""


class Replicated(NamedTuple):
    """Acts that another server has taken on."""

    acts: tuple[Act, ...]


class Fetch(NamedTuple):
    """A client asks for the whole registry."""


class Status(NamedTuple):
    """An answer: 200, 404 for an instance that is not known, 503 of a server that is not ready; with the registry."""

    code: int
    members: Members = ()
    unknown: Members = ()
    """Of a batch: instances whose renewals found no lease."""


@dataclass(slots=True)
class Lease:
    """`updated_s` is when it was registered; at a renewal, the time of it *and a duration*. Since expiry adds the
    duration again, a lease that was renewed once lasts twice as long as the documentation says. On the wall clock."""

    duration_s: float
    updated_s: float

    def renew(self, now_s: float) -> None:
        self.updated_s = now_s + self.duration_s

    def is_expired(self, now_s: float, compensation_s: float = 0.0) -> bool:
        return now_s > self.updated_s + self.duration_s + compensation_s


@dataclass(slots=True)
class Renewals:
    """How many renewals came in the last full minute, and how many have to."""

    expected_interval_s: float
    share: float
    last: int = 0
    current: int = 0
    clients: int = 0
    """Who is expected to renew."""

    def roll(self) -> None:
        self.last, self.current = self.current, 0

    @property
    def threshold(self) -> int:
        """So many renewals a minute are too few."""
        return int(self.clients * (60.0 / self.expected_interval_s) * self.share)

    @property
    def are_enough(self) -> bool:
        """Else the server takes the network for broken, and keeps all that it knows (self-preservation)."""
        return self.threshold > 0 and self.last > self.threshold

    def joined(self) -> None:
        """A new instance has registered. A server that expects nobody goes on doing so until it counts again."""
        if self.clients > 0:
            self.clients += 1

    def left(self) -> None:
        if self.clients > 0:
            self.clients -= 1

    def recount(self, known: int, preserves: bool) -> None:
        """Every quarter of an hour: a fall by more than the share is not believed."""
        if known > self.share * self.clients or not preserves:
            self.clients = known


def eviction_limit(known: int, share: float) -> int:
    """How many leases one round may end."""
    return known - int(known * share)


class Server(Daemon):
    """One peer of a Eureka cluster. All peers take registrations, and none waits for another."""

    def __init__(self, cluster: Cluster, host: str, settings: Eureka, first: Mapping[str, float]) -> None:
        super().__init__(cluster, host, NAME)
        self.settings, self.first = settings, first
        """`first`: at time 0, who is registered, and how long ago each renewed last."""
        registered = (instance for service in settings.registered for instance in cluster.instances_of(service))
        self._order = {instance: place for place, instance in enumerate(registered)}
        self.peers: tuple[str, ...] = ()
        """Addresses of the other servers."""
        self.cache_phase_s = 0.0
        """When the response caches of all servers are filled for the first time: at multiples of the interval of the
        wall clock."""

    def started(self) -> None:
        settings = self.settings
        self.leases: dict[str, Lease] = {}
        self.renewals = Renewals(settings.expected_renewal_s, settings.threshold)
        self._outboxes: dict[str, list[Act]] = {peer: [] for peer in self.peers}
        self._cached: Members | None = None
        self._opens_s = self._evicted_s = 0.0
        self._preserves = self._is_ready = False
        if settings.response_cache_s is not None:
            offset_s = self._at.clock.wall() - self._at.clock.monotonic()
            wait_s = (self.cache_phase_s - self.clock_s - offset_s) % settings.response_cache_s
            self.every(settings.response_cache_s, self._fill_cache, first_s=wait_s)
        if self.is_old:
            self._begin_in_the_middle()
        else:
            self.every(RATE_S, self.renewals.roll)
            self._sync(1, self.peers)

    def asked(self, sender: str, message: Any, reply: Callable[[Any], None]) -> None:
        if not self._is_ready:
            reply(Status(503))
            return
        match message:
            case Fetch():
                reply(self._fetched())
            case Replicated(acts):
                unknown = [act.instance for act in acts if self._take(act).code == 404 and act.kind == "renew"]
                reply(Status(200, unknown=tuple(unknown)))
            case Act():
                status = self._take(message)
                if status.code == 200:
                    self._replicate(Act(message.kind, message.instance, self.clock_s))
                reply(status)

    # The registry

    def _take(self, act: Act) -> Status:
        now_s, lease = self._at.clock.wall(), self.leases.get(act.instance)
        if act.kind == "register":
            if lease is None:
                self.renewals.joined()
                self.cluster.record(self.settings.name, "registered", act.instance, self.host)
            self.leases[act.instance] = Lease(self.settings.lease_s, now_s)
            return Status(200)
        if lease is None:
            return Status(404)
        if act.kind == "renew":
            self.renewals.current += 1
            lease.renew(now_s)
        else:
            self._cancel(act.instance)
            self.cluster.record(self.settings.name, "deregistered", act.instance, self.host)
        return Status(200)

    def _cancel(self, instance: str) -> None:
        del self.leases[instance]
        self.renewals.left()

    def _evict(self) -> None:
        """A round later than planned lets leases last that much longer, and of those that are over it ends at most
        the share that self-preservation would bear, at random."""
        elapsed_s, self._evicted_s = self.clock_s - self._evicted_s, self.clock_s
        self.after(self.settings.evict_s, self._evict)
        if self.settings.self_preservation and not self.renewals.are_enough:
            self._preserve(True)
            return
        self._preserve(False)
        now_s, compensation_s = self._at.clock.wall(), max(0.0, elapsed_s - self.settings.evict_s)
        expired = [name for name, lease in self.leases.items() if lease.is_expired(now_s, compensation_s)]
        limit = min(len(expired), eviction_limit(len(self.leases), self.settings.threshold))
        for _ in range(limit):
            instance = expired.pop(int(self.uniform() * len(expired)))
            self._cancel(instance)
            self.cluster.record(self.settings.name, "expired", instance, self.host)

    def _preserve(self, preserves: bool) -> None:
        if preserves != self._preserves:
            self._preserves = preserves
            self.cluster.record(self.settings.name, "preserving" if preserves else "evicting", self.host)

    def _recount(self) -> None:
        """A real server counts what its own client has fetched from its peers, which is what it knows itself or will
        within half a minute."""
        self.renewals.recount(len(self.leases), self.settings.self_preservation)

    # Answers

    def _known(self) -> Members:
        return tuple(sorted(self.leases, key=self._order.__getitem__))

    def _fetched(self) -> Status:
        if self.clock_s < self._opens_s:
            return Status(503)
        if self._cached is None or self.settings.response_cache_s is None:
            self._cached = self._known()
        return Status(200, self._cached)

    def _fill_cache(self) -> None:
        """The cache behind the one that clients read is emptied at each change, so this reads the registry."""
        if self._cached is not None:
            self._cached = self._known()

    # Peers

    def _replicate(self, act: Act) -> None:
        for peer, outbox in self._outboxes.items():
            outbox.append(act)
            if len(outbox) == 1:
                self.after(BATCH_DELAY_S, self._send, peer)

    def _send(self, peer: str) -> None:
        outbox = self._outboxes[peer]
        sent = [act for act in outbox if self.clock_s - act.since_s < REPLICATION_EXPIRY_S]
        outbox[:] = sent
        if not sent:
            return

        def ended(answer: Answer) -> None:
            if answer.outcome != "ok" or answer.message.code != 200:
                self.after(PEER_RETRY_S, self._send, peer)
                return
            del outbox[: outbox.index(sent[-1]) + 1]
            missing = [Act("register", name, self.clock_s) for name in answer.message.unknown if name in self.leases]
            outbox.extend(missing)
            if outbox:
                self.after(BATCH_DELAY_S, self._send, peer)

        self.ask(peer, Replicated(tuple(sent)), ended, PEER_TIMEOUT_S)

    # Beginnings

    def _begin_in_the_middle(self) -> None:
        """As if it had run for long: every lease is where its last renewal left it."""
        settings, now_s = self.settings, self._at.clock.wall()
        for instance, ago_s in self.first.items():
            self.leases[instance] = Lease(settings.lease_s, now_s - ago_s)
            self.leases[instance].renew(now_s - ago_s)
        minute_s = RATE_S * self.uniform()
        into_s = RATE_S - minute_s
        turns = range(int(2 * RATE_S / settings.renew_s) + 2)  # back from the last one, over two minutes
        ages = [ago_s + turn * settings.renew_s for ago_s in self.first.values() for turn in turns]
        self.renewals.current = sum(age_s < into_s for age_s in ages)
        self.renewals.last = sum(into_s <= age_s < into_s + RATE_S for age_s in ages)
        self.renewals.clients = len(self.first)
        self.every(RATE_S, self.renewals.roll, first_s=minute_s)
        self._open(is_old=True)
        self._cached = self._known()

    def _sync(self, attempt: int, peers: Sequence[str]) -> None:
        """A server that starts copies what a peer knows, before it answers anybody."""
        if not peers:
            if attempt < SYNC_TRIES and self.peers:
                self.after(SYNC_RETRY_S, self._sync, attempt + 1, self.peers)
            else:
                self.renewals.clients = self.settings.open_for
                self._opens_s = self.clock_s + self.settings.wait_when_empty_s
                self._open()
            return

        def ended(answer: Answer) -> None:
            if answer.outcome != "ok" or not answer.message.members:
                self._sync(attempt, peers[1:])
                return
            self._copy(answer.message.members)

        self.ask(peers[0], Fetch(), ended, READ_TIMEOUT_S)

    def _copy(self, members: Iterable[str]) -> None:
        now_s = self._at.clock.wall()
        self.leases = {instance: Lease(self.settings.lease_s, now_s) for instance in members}
        self.renewals.clients = len(self.leases)
        self._opens_s = self.clock_s
        self._open()

    def _open(self, is_old: bool = False) -> None:
        phase, update_phase = (self.uniform(), self.uniform()) if is_old else (1.0, 1.0)
        self._is_ready = True
        self._evicted_s = self.clock_s - (1.0 - phase) * self.settings.evict_s
        self.after(phase * self.settings.evict_s, self._evict)
        update_s = self.settings.threshold_update_s
        self.every(update_s, self._recount, first_s=update_s * update_phase)
