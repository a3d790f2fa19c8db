"""A Eureka server: leases, self-preservation, the eviction task, the response cache, replication between peers.

Read in Eureka 1.10: `com.netflix.eureka.lease.Lease`, `AbstractInstanceRegistry` (evict, register, internalCancel,
updateRenewsPerMinThreshold, EvictionTask.getCompensationTimeMs), `PeerAwareInstanceRegistryImpl`
(isLeaseExpirationEnabled, updateRenewalThreshold, openForTraffic) and `MeasuredRate`.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

from sim.core.timer_names import timer_names
from sim.engine.cluster import Cluster
from sim.engine.daemons import MESSAGE_BYTES, Daemon, RpcResult

if TYPE_CHECKING:
    from sim.systems.registries.eureka import Eureka


NAME = "eureka-server"
Members = tuple[str, ...]
"""Names of instances, in the order of the model."""
READ_TIMEOUT_S = 8.0
"""Timeout of a client's request (`eurekaServerReadTimeoutSeconds`)."""
PEER_TIMEOUT_S = 0.2
"""Timeout of a replication request (`peerNodeReadTimeoutMs` in Spring Cloud's `EurekaServerConfigBean`)."""
PEER_RETRY_S = 0.1
BATCH_DELAY_S = 0.5
REPLICATION_EXPIRY_S = 30.0
"""Peer replication timing (`PeerEurekaNode`, `TaskExecutors`): a batch is sent 0.5 s after its first task, and retried
0.1 s after a network failure; tasks older than 30 s are dropped."""
SYNC_TRIES = 5
SYNC_RETRY_S = 30.0
"""Number of attempts, and the wait between them, when a starting Eureka server copies a peer's registry
(`registrySyncRetries`, `registrySyncRetryWaitMs`)."""
RATE_S = 60.0
"""Length of the window in which renewals are counted; the last complete window is used."""


class LeaseRequest(NamedTuple):
    """A register, renew or cancel request, sent by a client or replicated between servers."""

    kind: Literal["register", "renew", "cancel"]
    instance: str
    since_s: float = 0.0
    """Time at which a server accepted the request; set for replication."""


class ReplicationBatch(NamedTuple):
    """A batch of requests that a peer server has accepted."""

    acts: tuple[LeaseRequest, ...]


class FetchRegistry(NamedTuple):
    """A client asks for the whole registry."""


class EurekaResponse(NamedTuple):
    """An HTTP response: 200 (with the registry for a fetch), 404 for an unknown instance, or 503 if not ready."""

    code: int
    members: Members = ()
    unknown: Members = ()
    """For a replication batch, the instances whose renewals found no lease."""


@dataclass(slots=True)
class Lease:
    """An instance's lease, on the wall clock. `updated_s` is the registration time, or the renewal time *plus a
    duration*.

    Expiry adds the duration again, so a renewed lease lasts twice as long as Eureka's documentation says.
    """

    duration_s: float
    updated_s: float

    def renew(self, now_s: float) -> None:
        self.updated_s = now_s + self.duration_s

    def is_expired(self, now_s: float, compensation_s: float = 0.0) -> bool:
        return now_s > self.updated_s + self.duration_s + compensation_s


@dataclass(slots=True)
class RenewalCounter:
    """Counts renewals per minute and compares them with the self-preservation threshold."""

    expected_interval_s: float
    share: float
    last: int = 0
    current: int = 0
    clients: int = 0
    """Number of clients that are expected to renew."""

    def start_next_minute(self) -> None:
        self.last, self.current = self.current, 0

    @property
    def threshold(self) -> int:
        """Renewals per minute at or below which self-preservation starts."""
        return int(self.clients * (60.0 / self.expected_interval_s) * self.share)

    @property
    def has_enough_renewals(self) -> bool:
        """Whether the last minute had enough renewals; if not, the server stops evicting (self-preservation)."""
        return self.threshold > 0 and self.last > self.threshold

    def on_registration(self) -> None:
        """Count a new registration towards the number of clients that Eureka expects to renew. If that number is zero,
        it stays zero until the next `update_expected_clients`."""
        if self.clients > 0:
            self.clients += 1

    def on_cancellation(self) -> None:
        if self.clients > 0:
            self.clients -= 1

    def update_expected_clients(self, known: int, preserves: bool) -> None:
        """Update the number of clients that Eureka expects to renew. Under self-preservation, a drop to the fraction
        `share` of the old number, or less, is ignored."""
        if known > self.share * self.clients or not preserves:
            self.clients = known


def eviction_limit(known: int, share: float) -> int:
    """Return the maximum number of leases that one eviction run may expire."""
    return known - int(known * share)


class EurekaServer(Daemon):
    """One peer of a Eureka cluster. All peers take registrations, and none waits for another."""

    def __init__(self, cluster: Cluster, host: str, settings: Eureka, first: Mapping[str, float]) -> None:
        super().__init__(cluster, host, NAME)
        self.settings, self.first = settings, first
        """The Eureka settings, and for each instance that is registered at time 0 the time since its last renewal."""
        registered = (instance for service in settings.registered for instance in cluster.instances_of(service))
        self._order = {instance: position for position, instance in enumerate(registered)}
        self.peers: tuple[str, ...] = ()
        """Addresses of the other servers."""
        self.cache_phase_s = 0.0
        """Phase of the response cache refresh on the wall clock, shared by all servers."""

    def started(self) -> None:
        settings = self.settings
        self.leases: dict[str, Lease] = {}
        self.renewals = RenewalCounter(settings.expected_renewal_s, settings.threshold)
        self._outboxes: dict[str, list[LeaseRequest]] = {peer: [] for peer in self.peers}
        self._cached: Members | None = None
        self._opens_s = self._evicted_s = 0.0
        self._preserves = self._is_ready = False
        if settings.response_cache_s is not None:
            offset_s = self._at.clock.wall() - self._at.clock.monotonic()
            wait_s = (self.cache_phase_s - self.clock_s - offset_s) % settings.response_cache_s
            self.every(settings.response_cache_s, self._fill_cache, first_s=wait_s)
        if self.is_old:
            self._start_in_steady_state()
        else:
            self.every(RATE_S, self.renewals.start_next_minute)
            self._sync_from_peers(1, self.peers)

    def asked(self, sender: str, message: Any, reply: Callable[[Any], None]) -> None:
        if not self._is_ready:
            reply(EurekaResponse(503))
            return
        match message:
            case FetchRegistry():
                reply(self._fetch_response())
            case ReplicationBatch(acts):
                unknown = [act.instance for act in acts if self._apply(act).code == 404 and act.kind == "renew"]
                reply(EurekaResponse(200, unknown=tuple(unknown)))
            case LeaseRequest():
                status = self._apply(message)
                if status.code == 200:
                    self._replicate(LeaseRequest(message.kind, message.instance, self.clock_s))
                reply(status)

    # The registry

    def _apply(self, act: LeaseRequest) -> EurekaResponse:
        now_s, lease = self._at.clock.wall(), self.leases.get(act.instance)
        if act.kind == "register":
            if lease is None:
                self.renewals.on_registration()
                self.cluster.record(self.settings.name, "registered", act.instance, self.host)
            self.leases[act.instance] = Lease(self.settings.lease_s, now_s)
            return EurekaResponse(200)
        if lease is None:
            return EurekaResponse(404)
        if act.kind == "renew":
            self.renewals.current += 1
            lease.renew(now_s)
        else:
            self._cancel(act.instance)
            self.cluster.record(self.settings.name, "deregistered", act.instance, self.host)
        return EurekaResponse(200)

    def _cancel(self, instance: str) -> None:
        del self.leases[instance]
        self.renewals.on_cancellation()

    def _evict(self) -> None:
        """Evict a random subset of the expired leases, up to the eviction limit.

        If this run is late, leases are extended by the delay.
        """
        elapsed_s, self._evicted_s = self.clock_s - self._evicted_s, self.clock_s
        self.after(self.settings.evict_s, self._evict)
        if self.settings.self_preservation and not self.renewals.has_enough_renewals:
            self._set_self_preservation(True)
            return
        self._set_self_preservation(False)
        now_s, compensation_s = self._at.clock.wall(), max(0.0, elapsed_s - self.settings.evict_s)
        expired = [name for name, lease in self.leases.items() if lease.is_expired(now_s, compensation_s)]
        limit = min(len(expired), eviction_limit(len(self.leases), self.settings.threshold))
        for _ in range(limit):
            instance = expired.pop(int(self.uniform() * len(expired)))
            self._cancel(instance)
            timed_by = timer_names(self.settings.name, "lease", "evict")
            self.cluster.record(self.settings.name, "expired", instance, self.host, timed_by=timed_by)

    def _set_self_preservation(self, preserves: bool) -> None:
        if preserves != self._preserves:
            self._preserves = preserves
            name, event = self.settings.name, "preserving" if preserves else "evicting"
            self.cluster.record(name, event, self.host, timed_by=timer_names(name, "threshold", "expected_renewal"))

    def _update_expected_renewals(self) -> None:
        """Update the expected renewals from the local registry.

        A real server counts what its client fetched from its peers, which matches the local registry within 30 s.
        """
        self.renewals.update_expected_clients(len(self.leases), self.settings.self_preservation)

    # Responses

    def _registered_instances(self) -> Members:
        return tuple(sorted(self.leases, key=self._order.__getitem__))

    def _fetch_response(self) -> EurekaResponse:
        if self.clock_s < self._opens_s:
            return EurekaResponse(503)
        if self._cached is None or self.settings.response_cache_s is None:
            self._cached = self._registered_instances()
        return EurekaResponse(200, self._cached)

    def _fill_cache(self) -> None:
        """Refresh the read-only cache straight from the registry, since the cache behind it is invalidated at each
        change."""
        if self._cached is not None:
            self._cached = self._registered_instances()

    # Peers

    def _replicate(self, act: LeaseRequest) -> None:
        for peer, outbox in self._outboxes.items():
            outbox.append(act)
            if len(outbox) == 1:
                self.after(BATCH_DELAY_S, self._send_replication_batch, peer)

    def _send_replication_batch(self, peer: str) -> None:
        outbox = self._outboxes[peer]
        outbox[:] = [act for act in outbox if self.clock_s - act.since_s < REPLICATION_EXPIRY_S]
        sent = [act for act in outbox if act.since_s <= self.clock_s]  # a replay is older than the latest tasks
        if not sent:
            return

        def ended(answer: RpcResult) -> None:
            if answer.outcome != "ok" or answer.message.code != 200:
                self._retry_replication(peer)
                return
            del outbox[: outbox.index(sent[-1]) + 1]
            missing = [
                LeaseRequest("register", name, self.clock_s) for name in answer.message.unknown if name in self.leases
            ]
            outbox.extend(missing)
            if outbox:
                self.after(BATCH_DELAY_S, self._send_replication_batch, peer)

        self.ask(peer, ReplicationBatch(tuple(sent)), ended, PEER_TIMEOUT_S)

    def _retry_replication(self, peer: str) -> None:
        """Send a batch again. Retries to a dead or unreachable peer are skipped until shortly before the tasks expire.

        A task that is added meanwhile can only prolong the retries.
        """
        messages, ends = self.cluster.messages, (self._at, self.cluster.hosts.find_host(peer.partition("/")[0]))
        expiry_s = self._outboxes[peer][-1].since_s + REPLICATION_EXPIRY_S if self._outboxes[peer] else 0.0
        until_s = expiry_s - 2.0 * (PEER_TIMEOUT_S + PEER_RETRY_S)
        timeout_s = self._simulated_s(PEER_TIMEOUT_S)
        steps_s: Sequence[float] | None = None
        match messages.steady_outcome(*ends) if self.clock_s < until_s else None:
            case "timeout":
                steps_s = [timeout_s]
            case "refused":
                steps_s = messages.fixed_round_trip_s(*ends, MESSAGE_BYTES, MESSAGE_BYTES, timeout_s / 2.0)
        timer = self.repeat_after(PEER_RETRY_S, partial(self._send_replication_batch, peer), steps_s)
        if timer in self.cluster.quiescence.skipped:
            self.at_clock(until_s, self.cluster.quiescence.wake, timer)

    # Startup

    def _start_in_steady_state(self) -> None:
        """Start at time 0 in steady state, with each lease as its last renewal left it."""
        settings, now_s = self.settings, self._at.clock.wall()
        for instance, ago_s in self.first.items():
            self.leases[instance] = Lease(settings.lease_s, now_s - ago_s)
            self.leases[instance].renew(now_s - ago_s)
        minute_s = RATE_S * self.uniform()
        into_s = RATE_S - minute_s
        renewals = range(int(2 * RATE_S / settings.renew_s) + 2)  # back from the last one, over two minutes
        ages = [ago_s + renewal * settings.renew_s for ago_s in self.first.values() for renewal in renewals]
        self.renewals.current = sum(age_s < into_s for age_s in ages)
        self.renewals.last = sum(into_s <= age_s < into_s + RATE_S for age_s in ages)
        self.renewals.clients = len(self.first)
        self.every(RATE_S, self.renewals.start_next_minute, first_s=minute_s)
        self._open_for_traffic(is_old=True)
        self._cached = self._registered_instances()

    def _sync_from_peers(self, attempt: int, peers: Sequence[str]) -> None:
        """Copy a peer's registry before serving any requests."""
        if not peers:
            if attempt < SYNC_TRIES and self.peers:
                self.after(SYNC_RETRY_S, self._sync_from_peers, attempt + 1, self.peers)
            else:
                self.renewals.clients = self.settings.open_for
                self._opens_s = self.clock_s + self.settings.wait_when_empty_s
                self._open_for_traffic()
            return

        def ended(answer: RpcResult) -> None:
            if answer.outcome != "ok" or not answer.message.members:
                self._sync_from_peers(attempt, peers[1:])
                return
            self._copy_peer_registry(answer.message.members)

        self.ask(peers[0], FetchRegistry(), ended, READ_TIMEOUT_S)

    def _copy_peer_registry(self, members: Iterable[str]) -> None:
        now_s = self._at.clock.wall()
        self.leases = {instance: Lease(self.settings.lease_s, now_s) for instance in members}
        self.renewals.clients = len(self.leases)
        self._opens_s = self.clock_s
        self._open_for_traffic()

    def _open_for_traffic(self, is_old: bool = False) -> None:
        phase, update_phase = (self.uniform(), self.uniform()) if is_old else (1.0, 1.0)
        self._is_ready = True
        self._evicted_s = self.clock_s - (1.0 - phase) * self.settings.evict_s
        self.after(phase * self.settings.evict_s, self._evict)
        update_s = self.settings.threshold_update_s
        self.every(update_s, self._update_expected_renewals, first_s=update_s * update_phase)
