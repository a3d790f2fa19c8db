"""go-micro's daemons: the registry, with TTLs and watchers, and the client, which re-registers and caches lookups.

Sources, in go-micro v2 and v5: `registry/memory.go` (an expired registration is pruned within a second; unlike in etcd,
neither that nor a renewal is sent to watchers), `server/rpc_server.go` (Start, Register) and `registry/cache/cache.go`
(get, set, update, run). An expired cache is refreshed at the next call; here clients are assumed to call constantly.
"""

from collections.abc import Callable, Sequence
from functools import partial
from math import inf
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

from sim.core.timer_names import TimerNames, timer_names
from sim.engine.cluster import Cluster
from sim.engine.control.timers import Timer
from sim.engine.daemons import Daemon, RpcResult
from sim.systems.base import RegistryUser

if TYPE_CHECKING:
    from sim.systems.registries.go_micro import GoMicro


REGISTRY, CLIENT = "registry", "go-micro"
"""Names of the go-micro registry daemon and client daemon, as used in their addresses."""
PRUNE_S = 1.0
WATCH_JITTER_S = 0.1
WATCH_TRIES = 3
FOREVER_S = 1e8
Action = Literal["update", "delete"]


class RegistrationChange(NamedTuple):
    """A registration or deregistration, sent by a process to the registry and by the registry to its watchers."""

    action: Action
    service: str
    node: str


class GetService(NamedTuple):
    service: str


class OpenWatch(NamedTuple):
    """Opens a watch. It is never answered; the watch ends when this request fails."""


class MemoryRegistry(Daemon):
    """go-micro's in-memory registry process; a restart loses all registrations."""

    def __init__(self, cluster: Cluster, host: str, settings: GoMicro) -> None:
        super().__init__(cluster, host, REGISTRY)
        self.settings = settings
        self.order = {service: cluster.instances_of(service) for service in settings.registered}
        self.first: dict[str, dict[str, float]] = {}
        """The time of each node's last registration before the run began, by service and node: the initial value of
        `last_registered_s`."""

    def started(self) -> None:
        self.last_registered_s = {service: dict(nodes) for service, nodes in self.first.items()} if self.is_old else {}
        """Time of the last registration, by service and node."""
        self._watchers: set[str] = set()
        first_s = PRUNE_S * self.uniform() if self.is_old else PRUNE_S
        self._pruning = self.every(PRUNE_S, self._prune_expired_nodes, first_s, self._prune_due_s)

    def asked(self, sender: str, message: Any, reply: Callable[[Any], None]) -> None:
        match message:
            case OpenWatch():
                self._watchers.add(sender)
            case GetService(service):
                known = self.last_registered_s.get(service)
                reply(None if known is None else tuple(name for name in self.order[service] if name in known))
            case RegistrationChange("update"):
                self._register(message)
                reply(True)
            case RegistrationChange("delete", service, node):
                if self.last_registered_s.get(service, {}).pop(node, None) is not None:
                    self.cluster.record(self.settings.name, "deregistered", node)
                if not self.last_registered_s.get(service, True):
                    del self.last_registered_s[service]
                self._notify_watchers(message)
                reply(True)

    def _register(self, change: RegistrationChange) -> None:
        nodes = self.last_registered_s.setdefault(change.service, {})
        is_new = change.node not in nodes
        nodes[change.node] = self.clock_s
        if is_new:
            self._pruning.reschedule()
            self.cluster.record(self.settings.name, "registered", change.node)
            self._notify_watchers(change)

    def _prune_due_s(self) -> float:
        """Return a time just before the next expiry, whatever its rounding."""
        times_s = (time_s for nodes in self.last_registered_s.values() for time_s in nodes.values())
        return min(times_s, default=inf) + self.settings.ttl_s - PRUNE_S / 2.0

    def _prune_expired_nodes(self) -> None:
        for service, nodes in self.last_registered_s.items():
            for node in [node for node, seen_s in nodes.items() if self.clock_s - seen_s > self.settings.ttl_s]:
                del nodes[node]
                self.cluster.record(
                    self.settings.name, "expired", node, timed_by=timer_names(self.settings.name, "ttl")
                )
                if self.settings.expiry_events:
                    self._notify_watchers(RegistrationChange("delete", service, node))

    def _notify_watchers(self, change: RegistrationChange) -> None:
        for watcher in sorted(self._watchers):
            self.tell(watcher, change)


class ServiceCache:
    """A client's cached nodes of one service, each with its expiry time."""

    def __init__(self, order: Sequence[str]) -> None:
        self.order = tuple(order)
        self.until: dict[str, float] = {}
        self.list_until = -inf

    def next_expiry_s(self, node_times: bool) -> float:
        return min([self.list_until, *self.until.values()]) if node_times else self.list_until

    def store_lookup_result(self, nodes: Sequence[str], until_s: float) -> None:
        self.until, self.list_until = dict.fromkeys(nodes, until_s), until_s

    def apply_watch_event(self, node: str, is_present: bool, until_s: float) -> None:
        """Apply a watch event to the client's cache. The event renews the TTL of the service's list, and of the node
        that it concerns."""
        if is_present:
            self.until[node] = until_s
        else:
            self.until.pop(node, None)
        self.list_until = until_s

    @property
    def nodes(self) -> list[str]:
        return [node for node in self.order if node in self.until]


class GoMicroClient(Daemon):
    """The go-micro client of a process that is registered, or that calls registered services."""

    def __init__(self, cluster: Cluster, settings: GoMicro, party: RegistryUser) -> None:
        super().__init__(cluster, party.host, settings._client_name(CLIENT))
        self.settings, self.service, self.wanted = settings, party.service, party.wanted
        self._server = f"{settings.hosts[0]}/{REGISTRY}"
        self.register_phase_s = settings.interval_s * self.uniform()

    def started(self) -> None:
        self._timers: dict[str, Timer] = {}
        self.caches = {service: ServiceCache(members) for service, members in self.wanted.items()}
        if self.service is not None:
            first_s = self.register_phase_s if self.is_old else 0.0
            self._registering = self.every(
                self.settings.interval_s, partial(self._send_registration_change, "update"), first_s
            )
        for service, cache in self.caches.items():
            if self.is_old:
                running = self.cluster.instances_of(service, spare=False)
                cache.store_lookup_result(running, self.clock_s + self.settings.cache_s * self.uniform())
                self._schedule_refresh(service)
            else:
                self._update_balancer(service)
                self._look_up_service(service)
        if self.wanted:
            self._open_watch(0, 0.0 if self.is_old else WATCH_JITTER_S)

    def stopping(self) -> None:
        if self.service is not None:
            self._registering.cancel()
            self._send_registration_change("delete")

    def _send_registration_change(self, action: Action) -> None:
        assert self.service is not None
        self.ask(
            self._server, RegistrationChange(action, self.service, self.host), lambda _: None, self.settings.timeout_s
        )

    # The cache

    def _schedule_refresh(self, service: str, wait_s: float | None = None) -> None:
        """Schedule the next lookup for when the cache expires, or after `wait_s`."""
        if service in self._timers:
            self._timers[service].cancel()
        due_s = self.caches[service].next_expiry_s(self.settings.node_times) - self.clock_s
        self._timers[service] = self.after(due_s if wait_s is None else wait_s, self._look_up_service, service)

    def _look_up_service(self, service: str) -> None:
        def ended(answer: RpcResult) -> None:
            if answer.outcome != "ok" or answer.message is None:
                self._schedule_refresh(service, self.settings.retry_s)
                return
            self.caches[service].store_lookup_result(answer.message, self.clock_s + self.settings.cache_s)
            self._schedule_refresh(service)
            self._update_balancer(service, timer_names(self.settings.name, "cache"))

        self.ask(self._server, GetService(service), ended, self.settings.timeout_s)

    def received(self, sender: str, message: Any) -> None:
        cache = self.caches.get(message.service)
        if cache is not None and cache.list_until > -inf:
            cache.apply_watch_event(message.node, message.action == "update", self.clock_s + self.settings.cache_s)
            self._schedule_refresh(message.service)
            self._update_balancer(message.service)

    def _update_balancer(self, service: str, timed_by: TimerNames = ()) -> None:
        self.cluster.publish(self.host, service, self.caches[service].nodes, timed_by=timed_by)

    # Watching

    def _open_watch(self, attempt: int, jitter_s: float) -> None:
        """Open a watch. After failures, retry in a cycle of 0, 10 ms, 100 ms and 1 s, plus jitter."""

        def ended(answer: RpcResult) -> None:
            wait_s = 10.0**attempt / 1000.0 if attempt else 0.0
            self.after(wait_s, self._open_watch, attempt + 1 if attempt < WATCH_TRIES else 0, WATCH_JITTER_S)

        self.after(jitter_s * self.uniform(), self.ask, self._server, OpenWatch(), ended, FOREVER_S)
