"""`redis`: a shared cache and lock store, as one server, replicas with sentinels, or a cluster.

One thread executes commands in sequence (`redis@7.4`, without `io-threads`). With `evict: allkeys-lru` a full server
evicts the least recently used keys, found by sampling, with times in whole seconds. With `noeviction`, Redis's default,
it rejects further writes. The `volatile-` policies evict only keys with a TTL, and reject writes if there are none.
Nothing is persisted: a restart empties the server.

The memory per key was measured, and capacity is exact to the key (`tests/validation/real`). A command takes 10 µs of
CPU time, including the operating system's network code: servers without pipelining handle about 100,000/s (redis.io,
"Redis benchmark").
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, ClassVar

from sim.core.distributions import Constant
from sim.core.errors import InputProblem
from sim.core.parameters import SIZE, Settings, choice_setting, setting
from sim.core.tuning import LEASE
from sim.core.units import format_size
from sim.model import Service
from sim.model.auxiliaries import AuxiliaryService
from sim.model.forms.initial_data import data_setting
from sim.model.machines import EventLoop, Threads
from sim.model.steps.cpu import Cpu
from sim.model.steps.hooked import Hooked
from sim.model.steps.step import Step
from sim.systems.base import RegistryScope
from sim.systems.data.value_store import ValueEndpoints, ValueStore
from sim.systems.registries.form import MAX_SERVERS
from sim.systems.stores.placement import RegionalCache
from sim.systems.stores.redis import entries  # noqa: F401 (registers its hook)
from sim.systems.stores.redis.commands import (
    LFU,
    LRU,
    NEVER,
    RANDOM,
    TTL,
    ConfirmReplication,
    RedisDelete,
    RedisGet,
    RedisSet,
)

if TYPE_CHECKING:
    import asyncio

    from sim.engine.cluster import Cluster
    from sim.engine.processes.host import Life
    from sim.systems.data.direct import DirectAccess

MIN_FREE_BYTES = 10_000.0
"""Minimum number of bytes by which a Redis server's memory limit must exceed the memory of an empty server."""


EVICTIONS = {"noeviction": NEVER, "allkeys-lru": LRU, "allkeys-lfu": LFU, "allkeys-random": RANDOM}
EVICTIONS |= {"volatile-lru": LRU, "volatile-lfu": LFU, "volatile-random": RANDOM, "volatile-ttl": TTL}
SENTINEL_KEYS = ("sentinel_nodes", "quorum", "down_after", "failover_timeout", "subscribe", "failover_at")


@dataclass(frozen=True, slots=True)
class Wait(Settings):
    """Settings of WAIT: a write succeeds once `replicas` have it, and fails after the timeout though the primary has
    it."""

    replicas: int = setting("integer", "replicas that must have the write", 1, at_least=1)
    timeout_s: float = setting("duration", "how long a write waits for the replicas", 1.0, above=0)


@dataclass(frozen=True)
class RedisCache(RegionalCache, ValueStore):
    kind = "redis"
    _product_defaults: ClassVar = {"Sentinel": ("down_after", "failover_timeout"), "Redis": ("node_timeout",)}
    _value_endpoints = ValueEndpoints(write="set", reads=("get",), commands=("delete",))
    _has_compare_and_set = True
    _packages = ("fakeredis", "redis", "sortedcontainers")
    versions: ClassVar = {"7.4": {}, "8.8": {"own_bytes": 0.785e6, "entry_bytes": 40.0, "expiry_bytes": 12.0}}
    traced_as = "redis"
    has_locks = has_leader = _lacks_fencing_tokens = True
    checks = ("fencing",)
    is_single_threaded = True
    images = r"redis(-stack(-server)?|-server|-cluster)?|valkey|keydb|dragonfly"
    exporter_port = 9121
    cpu_counters = ("redis_cpu_user_seconds_total", "redis_cpu_sys_seconds_total")
    example = "{redis: {memory: 100MB, evict: allkeys-lru}}"

    nodes: tuple[str, ...] | None = setting("names", "the store's placement: groups of nodes that it runs on", None)
    memory_bytes: float = setting("size", "how much it may use (`maxmemory`)", 1e9, **SIZE)
    evict: str = choice_setting("eviction policy when the memory is full", *EVICTIONS)
    command_s: float = setting("duration", "CPU time of a command", 1e-5, above=0)
    replicas: int = setting("integer", "servers that follow each primary", 0, at_least=0, at_most=9)
    wait: Wait | None = setting("settings", "WAIT after each write", None, of=Wait, example="{replicas: 1}")
    min_replicas_to_write: int = setting("integer", "with fewer replicas, a primary refuses writes", 0, at_least=0)
    min_replicas_max_lag_s: float = setting(
        "duration",
        "maximum time since a replica's last acknowledgement for it to count towards min_replicas_to_write",
        10.0,
        above=0,
    )
    sentinels: int = setting("integer", "sentinels, which fail over a dead primary", 3, at_least=0, at_most=MAX_SERVERS)
    sentinel_nodes: tuple[str, ...] | None = setting(
        "names", "groups of nodes that the sentinels run on", None, left_out="`nodes`"
    )
    quorum: int = setting("integer", "sentinels that must agree that the primary is down", 2, at_least=1)
    down_after_s: float = setting(
        "duration",
        "time without a reply before a sentinel considers the primary down",
        30.0,
        above=0,
        tuning=LEASE.within(3.0),
    )
    failover_timeout_s: float = setting("duration", "how long a failover may take", 180.0, above=0)
    subscribe: bool = setting("flag", "sentinels notify clients of a new primary; else clients ask after errors", True)
    failover_at_s: float | None = setting(
        "duration", "time of a manual SENTINEL FAILOVER", None, at_least=0, example="30s"
    )
    shards: int = setting(
        "integer", "primaries of a Redis Cluster; 1 is no cluster", 1, at_least=1, at_most=MAX_SERVERS
    )
    node_timeout_s: float = setting(
        "duration",
        "time without a reply before a cluster node is suspected to have failed",
        15.0,
        at_least=0.5,
        also=("cluster node timeout",),
        tuning=LEASE.within(3.0),
    )
    full_coverage: bool = setting(
        "flag", "the whole cluster stops while a shard has no primary", True, also=("cluster require full coverage",)
    )
    own_bytes: float = 1.0213e6
    """Memory used by an empty server."""
    entry_bytes: float = 56.0
    """Memory used by a key of up to 12 characters, without its value."""
    expiry_bytes: float = 24.0
    """Additional memory used by a key with a TTL."""
    leader_zone: str | None = setting("name", "the zone of each primary at time 0", None, example="a")
    leader_region: str | None = setting("name", "the region of each primary at time 0", None, example="eu")
    data: Mapping[str, Any] | None = data_setting("collections")

    @classmethod
    def deployed(cls, instances: int, settings: str) -> dict[str, Any]:
        """Return the settings found in a deployment's configuration. In redis.conf, 1m is 10⁶ bytes and 1mb is 2²⁰."""
        evict = next((name for name in EVICTIONS if name in settings.lower()), None)
        found: dict[str, Any] = {"evict": evict} if evict else {}
        if most := re.search(r"maxmemory[ =]+([1-9][0-9]{0,12})([kmg]?)(b?)\b", settings.lower()):
            unit = {"": "", "k": "Ki" if most[3] else "k"}.get(most[2], most[2].upper() + ("i" if most[3] else ""))
            found["memory"] = f"{most[1]}{unit}B"
        return found

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        least = self.own_bytes + MIN_FREE_BYTES
        if self.memory_bytes < least:
            text = f"got {format_size(self.memory_bytes)}, which has no room for an entry: the server itself takes"
            yield InputProblem(("memory",), f"{text} {format_size(self.own_bytes)}; write e.g. memory: 100MB")
        yield from self._topology_problems()
        yield from self._ineffective_keys(given)

    def _topology_problems(self) -> Iterator[InputProblem]:
        needed = {"wait": self.wait.replicas if self.wait else 0, "min_replicas_to_write": self.min_replicas_to_write}
        for key, count in needed.items():
            if count > self.replicas:
                text = f"asks for {count} of {self.replicas} replicas, so every write would fail"
                yield InputProblem((key,), f"{text}; write replicas: {count}, or remove it")
        if self.shards == 2:
            yield InputProblem(("shards",), "got 2; must be 1, or at least 3, as Redis Cluster demands")
        if self.members > MAX_SERVERS:
            yield InputProblem(
                ("shards",), f"makes {self.members} servers with their replicas; must be at most {MAX_SERVERS}"
            )
        if self.has_sentinels and self.quorum > self.sentinels:
            text = f"got {self.quorum} of {self.sentinels} sentinels; must be at most {self.sentinels}"
            yield InputProblem(("quorum",), f"{text}, or the primary can never be declared down")

    def _ineffective_keys(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        idle = dict.fromkeys(
            ("node_timeout", "full_coverage") if self.shards == 1 else (), "there is no cluster; write shards: 3"
        )
        if not self.min_replicas_to_write:
            idle["min_replicas_max_lag"] = "no replica is needed for a write; write min_replicas_to_write: 1"
        if self.shards > 1 or not self.replicas:
            why = (
                "a cluster has no sentinels; remove shards"
                if self.shards > 1
                else "there is no replica; write replicas: 1"
            )
            idle |= dict.fromkeys(("sentinels", *SENTINEL_KEYS), why)
        elif not self.sentinels:
            idle |= dict.fromkeys(SENTINEL_KEYS, "there is no sentinel; write sentinels: 3")
        for key in (key for key in idle if key in given):
            yield InputProblem((key,), f"{idle[key]}, or remove it", is_idle=True)

    def __post_init__(self) -> None:
        object.__setattr__(self, "members", self.shards * (1 + self.replicas))

    @property
    def has_sentinels(self) -> bool:
        return self.shards == 1 and self.replicas > 0 and self.sentinels > 0

    @property
    def _unused_timers(self) -> tuple[str, ...]:
        return ("down_after",) if self.shards > 1 else ("node_timeout",)

    @property
    def balance(self) -> str:
        return "hash_slots" if self.members > 1 else ""

    def _auxiliary_services(self) -> tuple[AuxiliaryService, ...]:
        return (AuxiliaryService(self.name, "sentinel", has_internal_elections=True),) if self.has_sentinels else ()

    def services(self, scope: RegistryScope) -> tuple[Service, ...]:
        """Return the server and sentinel services. Primaries come first, then one replica of each, and so on.

        A command that waits for replicas does not block other commands.
        """
        serving = EventLoop() if self.wait else Threads(workers=1)
        servers = scope.servers(self.members, self.nodes, shards=self.shards)
        servers = replace(servers, concurrency=serving, replicas=self.members - self.shards)
        shares_nodes = self.nodes is not None and self.sentinel_nodes is None
        nodes, key = (self.nodes, "nodes") if shares_nodes else (self.sentinel_nodes, "sentinel_nodes")
        return (
            (servers, scope.servers(self.sentinels, nodes, role="sentinel", key=key))
            if self.has_sentinels
            else (servers,)
        )

    @classmethod
    def _access_class(cls) -> type[DirectAccess]:
        from sim.systems.stores.redis.data.access import RedisAccess

        return RedisAccess

    async def _accept_connection(self, life: Life, protocol: asyncio.Protocol) -> asyncio.Transport:
        from sim.systems.stores.redis.data.transport import connect

        return await connect(life, self.name, protocol)

    def start(self, cluster: Cluster) -> None:
        from sim.systems.stores.redis.deployment import RedisStoreDeployment

        if "processes" in cluster.components:
            self._access_class()  # imports redis-py and fakeredis, which must not happen in simulated code
        cluster.components[self.name] = RedisStoreDeployment(cluster, self)
        super().start(cluster)

    @property
    def room_bytes(self) -> float:
        return self.memory_bytes - self.own_bytes

    def answers(self, size_bytes: float) -> float:
        return self.shards * super().answers(size_bytes)

    def commands(self) -> tuple[Sequence[Step], Sequence[Step]]:
        return self._command_steps(RedisGet.name), self._command_steps(RedisSet.name)

    def delete_steps(self) -> Sequence[Step]:
        return self._command_steps(RedisDelete.name)

    def _command_steps(self, command: str) -> tuple[Step, ...]:
        memory = {
            "memory": self.memory_bytes,
            "evicts": EVICTIONS[self.evict],
            "volatile": int(self.evict.startswith("volatile")),
            "used": self.own_bytes,
            "entry": self.entry_bytes,
            "expiry": self.expiry_bytes,
            "buckets": 4,
            "expiring_buckets": 4,
        }
        confirm = [Hooked(ConfirmReplication.name, memory)] if self.members > 1 and command != RedisGet.name else []
        return Cpu(Constant(self.command_s)), Hooked(command, memory), *confirm
