"""A running Redis store: its servers, its sentinels, and the clients that discover its primaries."""

from collections.abc import Callable, Sequence
from math import inf
from statistics import fmean
from typing import TYPE_CHECKING, Any

import numpy as np

from sim.core.compiled.draws import uniform
from sim.engine.cluster import Cluster
from sim.engine.daemons import Daemon, RpcResult
from sim.engine.inspection.shard_keys import SEARCHED_KEYS, hashed_keys_state, key_count
from sim.model.balancing.hash_slots import SLOTS
from sim.systems.registries.locks import lock_user_instances
from sim.systems.registries.redis import Redis
from sim.systems.registries.redis import sentinel as watching
from sim.systems.registries.redis.server import NAME
from sim.systems.registries.redis.steady import SentinelGroup
from sim.systems.stores.redis.bus import ClusterBus, ClusterServer
from sim.systems.stores.redis.locks import KeyLocks
from sim.systems.stores.redis.server import RedisStoreServer

if TYPE_CHECKING:
    from sim.engine.inspection.writer import EventWriter
    from sim.systems.stores.redis import RedisCache

ASK_AGAIN_S, ASK_TIMEOUT_S = 0.2, 0.5
"""Interval and timeout of a failing client's requests for the current primaries.

Sources: go-redis 9, `clusterStateHolder.LazyReload`; redis.io, "Sentinel client spec" ("a few hundreds of
milliseconds").
"""
SAMPLED_BYTES = range(100, 108)
"""Message sizes sampled to estimate the mean latency of a route."""


def shard_of(key: int, shards: int) -> int:
    """Return the shard to which the policy `hash_slots` sends a call with this key."""
    return int(uniform(np.uint64(key), 0) * SLOTS) * shards // SLOTS


class RedisStoreDeployment:
    def __init__(self, cluster: Cluster, settings: RedisCache) -> None:
        self.cluster, self.settings = cluster, settings
        self.servers: dict[str, RedisStoreServer] = {}
        self.clients: dict[str, RedisClient] = {}
        self.locks = KeyLocks(self)
        self._is_due = False
        self.on_change: Callable[[], None] = lambda: None
        """Called after a server's role, or a client's choice of primaries, may have changed."""
        cluster.on_run_end.append(self._rule_out_reasons)
        lockers = lock_user_instances(settings.name, cluster)
        if settings.members == 1 and not lockers:
            return
        kind = ClusterServer if settings.shards > 1 else RedisStoreServer
        for number, host in enumerate(settings.hosts):
            self.servers[host] = kind(self, host, settings.hosts[number % settings.shards])
        self.clients = {
            host: RedisClient(self, host) for host in dict.fromkeys([*cluster.clients_of(settings.name), *lockers])
        }
        sentinels = [PublishingSentinel(self, host) for host in settings.agents]
        if sentinels:
            SentinelGroup(cluster, sentinels)
        if bus_members := [server for server in self.servers.values() if isinstance(server, ClusterServer)]:
            ClusterBus(cluster, bus_members)
        if settings.failover_at_s is not None:
            cluster.env.call_later(settings.failover_at_s, self._fail_over, sentinels)
        cluster.quiescence.listeners.append(self.reconcile_soon)

    def _rule_out_reasons(self) -> None:
        """Rule out those reasons of a failed `set` that cannot have occurred."""
        notes, name = self.cluster._failure_notes, self.settings.name
        if not self.settings.wait:
            notes.ruled_out.add((name, "not_replicated"))
        if not self.servers:
            notes.ruled_out.add((name, "not_primary"))
        elif not any(server.data.role["was_full"] for server in self.servers.values()):
            notes.ruled_out.add((name, "store_full"))

    def replica_set(self) -> tuple[str, ...]:
        """Return the servers of the first shard."""
        return self.settings.hosts[:: self.settings.shards]

    def leader(self) -> str | None:
        """Return the first shard's live primary, or None. If there are two, prefer the one that has lost fewer
        writes."""
        hosts = self.replica_set()
        if not self.servers:
            return hosts[0] if self.cluster.is_up(hosts[0]) else None
        alive = [server for server in map(self.servers.__getitem__, hosts) if server.is_up and server.is_primary]
        return max(alive, key=lambda server: server.history.kept).host if alive else None

    def _inspect(self, writer: EventWriter) -> None:
        """Log each shard's lowest keys. Processes name their own keys, which appear with their values instead."""
        if (shards := self.settings.shards) == 1:
            return
        count = 0 if writer.runtime else key_count(writer)
        owners = [shard_of(key, shards) for key in range(min(count, SEARCHED_KEYS))]
        for number, host in enumerate(self.settings.hosts):
            own_keys = [str(key) for key, owner in enumerate(owners) if owner == number % shards]
            writer.set_state(host, "shards", hashed_keys_state(own_keys, count, 1 / shards))

    def _fail_over(self, sentinels: Sequence[PublishingSentinel]) -> None:
        """Send a manual failover command to the first running sentinel."""
        for sentinel in [candidate for candidate in sentinels if candidate.is_up][:1]:
            sentinel.fail_over()

    def reconcile_soon(self) -> None:
        """Schedule all Redis servers and clients to re-evaluate their state once the current change has been
        applied."""
        if not self._is_due:
            self._is_due = True
            self.cluster.env.call_later(0.0, self.reconcile)

    def reconcile(self) -> None:
        self._is_due = False
        for server in self.servers.values():
            server.reconcile()
        for client in self.clients.values():
            client.reconcile()
        self.on_change()

    def round_trip_s(self, one: Daemon, other: Daemon) -> float:
        """Return the current round-trip time between two daemons in seconds, or inf if no message arrives."""
        ends, total_s = [self.cluster.hosts.find_host(daemon.host) for daemon in (one, other)], 0.0
        for route in (self.cluster.messages.route(*ends), self.cluster.messages.route(*reversed(ends))):
            times_s = [time_s for size in SAMPLED_BYTES if (time_s := route.latency_s(size)) >= 0.0]
            total_s += fmean(times_s) if times_s and route.receiver.node_up else inf
        return total_s


class PublishingSentinel(watching.Sentinel):
    """A sentinel that also announces a new primary to clients (`+switch-master`)."""

    def __init__(self, running: RedisStoreDeployment, host: str) -> None:
        settings = running.settings
        timers = {
            "quorum": settings.quorum,
            "down_after_s": settings.down_after_s,
            "failover_timeout_s": settings.failover_timeout_s,
        }
        registry = Redis(name=settings.name, hosts=settings.hosts, agents=settings.agents, **timers)  # type: ignore[arg-type]
        super().__init__(running.cluster, host, registry)
        self._running = running

    def _switch_primary(self, primary: str) -> None:
        super()._switch_primary(primary)
        for client in self._running.clients.values() if self._running.settings.subscribe else ():
            self.tell(client.address, (self.config_epoch, primary))

    def _answer_request(self, message: Any, reply: Callable[[Any], None]) -> None:
        if message == "primaries":
            self.defer_send(lambda: reply([(self.config_epoch, self.current_primary)]))
        else:
            super()._answer_request(message, reply)


class RedisClient(Daemon):
    """The Redis client library of one process, which keeps using its known primaries while they serve it.

    When one is dead, unreachable or a replica, commands fail or are redirected (MOVED), and the client asks for the
    current primaries. Departure: it does so immediately, not at its next command.
    """

    def __init__(self, running: RedisStoreDeployment, host: str) -> None:
        settings = running.settings
        super().__init__(running.cluster, host, f"{settings.name}/client")
        self.running, self._is_asking, self._turn = running, False, 0
        self.primaries = [(0, name) for name in settings.hosts[: settings.shards]]
        """Each shard's primary, as a pair of the epoch in which it took over and its name."""
        self._informed = [f"{name}/{watching.NAME}" for name in settings.agents]
        self._informed += [f"{name}/{NAME}" for name in settings.hosts if settings.shards > 1]
        self._calls = host in running.cluster.clients_of(settings.name)

    def started(self) -> None:
        self._is_asking = False
        self._publish()
        if not self.is_old:
            self._ask_for_primaries()

    def received(self, sender: str, message: Any) -> None:
        self._adopt_newer_primaries([message])

    def reconcile(self) -> None:
        if self.is_up and not self._is_asking and not self._are_primaries_serving():
            self._ask_for_primaries()

    def _are_primaries_serving(self) -> bool:
        servers = [self.running.servers[name] for _, name in self.primaries]
        runs = all(server.is_primary and self.cluster.hosts.find_host(server.host).is_running for server in servers)
        return runs and all(self.running.round_trip_s(self, server) < inf for server in servers)

    def _ask_for_primaries(self) -> None:
        def ended(answer: RpcResult) -> None:
            self._turn += answer.outcome != "ok" or not self._adopt_newer_primaries(answer.message)
            if self._are_primaries_serving():
                self._is_asking = False
            else:
                self.after(
                    ASK_AGAIN_S if answer.outcome != "refused" else ASK_AGAIN_S / len(self._informed),
                    self._ask_for_primaries,
                )

        if self._informed:
            self._is_asking = True
            self.ask(self._informed[self._turn % len(self._informed)], "primaries", ended, ASK_TIMEOUT_S)

    def _adopt_newer_primaries(self, reported: Sequence[tuple[int, str]]) -> bool:
        """Adopt the reported primaries that have a newer epoch. Return whether any changed."""
        before = self.primaries
        self.primaries = [new if new[0] > old[0] else old for old, new in zip(before, reported, strict=True)]
        if self.primaries != before:
            self._publish()
            self.running.on_change()
        for (_, old), (_, new) in zip(before, self.primaries, strict=True):
            if old != new and self._calls:
                self.cluster.cut_sessions(self.host, self.running.settings.name, old)
        return self.primaries != before

    def _publish(self) -> None:
        if self._calls:
            self.cluster.publish(self.host, self.running.settings.name, [name for _, name in self.primaries])
