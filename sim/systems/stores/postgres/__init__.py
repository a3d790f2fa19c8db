"""`postgres`: a primary and its replicas, with failover by Patroni.

Commits follow PostgreSQL 17 (see `wal.py`). Failover follows Patroni 4.1 with its defaults. Each client finds the
primary through an HAProxy on its own host, configured like Patroni's `haproxy.cfg`. `synchronous` is Patroni's
`synchronous_mode: quorum`: commits wait for any `quorum` replicas, and a replica is promoted only if it has all
acknowledged writes.

Each server runs one process per connection, idle ones included, and refuses connections beyond `max_connections`.
Clients without `transport: tcp` use one connection per request, which is `shed` if none is free. The three slots that
PostgreSQL reserves for superusers are not subtracted.

Departures from the real system: the distributed configuration store (DCS) is NAME-dcs, which is one process unless
`dcs_nodes` has three nodes, and elects no leader; Patroni dies with its PostgreSQL, as in one container; promotion,
demotion and startup take no time apart from `start`.
"""

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, ClassVar, Literal, Self, get_args

from sim.core.distributions import Constant, Distribution
from sim.core.errors import InputProblem
from sim.core.parameters import SIZE, choice_setting, setting
from sim.core.stored_names import MODEL_FIELDS, stored_names
from sim.core.timer_names import ProductConstant
from sim.core.tuning import CONCURRENCY_CAP, INTERVAL, LEASE
from sim.core.units import format_duration
from sim.model import Endpoint, Log, Service
from sim.model.auxiliaries import AuxiliaryService
from sim.model.forms.initial_data import data_setting
from sim.model.forms.sharding import Sharding, shards_setting
from sim.model.machines import Threads
from sim.model.policies.clients import MAX_COUNT, ServerConnectionLimits
from sim.model.reporting import waits
from sim.model.services import NEAREST_ROLE
from sim.model.steps.cpu import Cpu
from sim.model.steps.io import Io
from sim.model.steps.replicate import Replicate
from sim.systems.base import RegistryScope
from sim.systems.data.value_store import ValueEndpoints, ValueStore
from sim.systems.registries.form import MAX_SERVERS
from sim.systems.stores.placement import PlacedStore, ServerRegion
from sim.systems.stores.postgres import replicas as replicas_module
from sim.systems.stores.postgres import row_versions, wal
from sim.systems.stores.postgres.pgbouncer import PgBouncer
from sim.systems.stores.postgres.roles import REPLICA
from sim.systems.stores.postgres.tables import Table

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster
    from sim.systems.data.direct import DirectAccess
_PATRONI = "Patroni 3.2.2, Dynamic Configuration Settings"
REPLAY_S = 20e-6
"""Seconds that a replica's startup process takes to replay one write."""
DCS_MEMBERS = 3
"""The members of the DCS if `dcs_nodes` has a node for each."""
_REPLICA_READS = "read_stale", "read_nearest"
Commit = Literal["off", "local", "remote_write", "on", "remote_apply"]


@dataclass(frozen=True, slots=True)
class StreamedLog(Log):
    """The write-ahead log of a primary, streamed to its standbys.

    `commit` selects what a commit waits for: nothing, the primary's disk, or that standbys have written, flushed or
    replayed it. A standby replays a write in `replay_s`.
    """

    commit: Commit = "local"
    replay_s: float = 0.0

    has_primary = True

    @property
    def waits_for_replay(self) -> bool:
        return self.commit == "remote_apply"

    def commit_s(self, flushes_s: Sequence[float], round_trips_s: Sequence[float]) -> float:
        if self.commit in ("off", "local") or len(flushes_s) == 1:
            return 0.0 if self.commit == "off" else flushes_s[0]
        standbys = zip(flushes_s[1:], round_trips_s[1:], strict=True)
        return flushes_s[0] + min(
            trip_s + (0.0 if self.commit == "remote_write" else flush_s) for flush_s, trip_s in standbys
        )

    def lower(self, group: Any) -> None:
        group.rules, group.broken_after = wal.WAL.address(wal.handle_wal_operation), wal.SENDER_TIMEOUT_S
        group.commit, group.replay = get_args(Commit).index(self.commit), self.replay_s


MODEL_FIELDS[StreamedLog] = stored_names("replay_s")


@dataclass(frozen=True)
class Postgres(PlacedStore, ValueStore):
    """A PostgreSQL database in which one primary at a time serves reads and writes."""

    kind = "postgres"
    _product_defaults: ClassVar = {"Patroni": ("ttl", "loop_wait", "retry_timeout"), "PostgreSQL": ("max_connections",)}
    versions: ClassVar = {"17": {}}
    traced_as = "postgresql"
    images = r"postgres(ql)?(-repmgr|-ha)?|postgis|timescaledb(-ha)?|pgvector|spilo.*|patroni"
    exporter_port = 9187
    usual_call = "read"
    has_leader = True
    has_transactions = True
    _replication_keys = ("replicas", "synchronous", "lag", "maximum_lag", "ttl")
    _value_endpoints = ValueEndpoints(write="write", reads=("read", "read_stale"))
    _declared_only = ("read_nearest",)
    _has_compare_and_set = True
    _has_client_while_resharded = False
    uses_disk = True
    keeps = "rows"

    nodes: tuple[str, ...] | None = setting("names", "groups of nodes that its servers run on", None)
    replicas: int = setting(
        replicas_module.KIND,
        "servers that follow the primary: a number, or the region of each: `[eu, eu]`",
        1,
        at_least=0,
        at_most=MAX_SERVERS - 1,
    )
    synchronous: Literal["off", "remote_write", "on", "remote_apply"] = choice_setting(
        "what commits wait for at replicas", "off", "remote_write", "on", "remote_apply"
    )
    quorum: int = setting("integer", "replicas that must confirm a commit", 1, at_least=1, needs="synchronous")
    strict: bool = setting("flag", "commits block even when no synchronous replica is left", False, needs="synchronous")
    wait_for_disk: bool = setting("flag", "commits wait for the primary's disk", True)
    read_cpu: Distribution = setting("distribution", "CPU work of a read", Constant(50e-6), example="50us")
    write_cpu: Distribution = setting("distribution", "CPU work of a write", Constant(100e-6), example="100us")
    wal_bytes: float = setting("size", "the WAL bytes that each write adds", 1000.0, **SIZE)
    max_connections: int = setting(
        "integer", "connections of a server, idle ones too", 100, at_least=1, at_most=MAX_COUNT, tuning=CONCURRENCY_CAP
    )
    pgbouncer: PgBouncer | None = setting(
        "settings", "a pooler in front of each server", None, of=PgBouncer, example="{pool_mode: transaction}"
    )
    ttl_s: float = setting(
        "duration", "how long the primary's lock lasts", 30.0, above=0, tuning=LEASE.within(20.0, source=_PATRONI)
    )
    loop_wait_s: float = setting(
        "duration",
        "interval at which Patroni checks and renews the lock",
        10.0,
        above=0,
        tuning=INTERVAL.within(1.0, source=_PATRONI),
    )
    retry_timeout_s: float = setting(
        "duration",
        "how long Patroni tries to reach the DCS",
        10.0,
        above=0,
        tuning=INTERVAL.within(3.0, source=_PATRONI),
    )
    maximum_lag_bytes: float = setting(
        "size", "maximum replication lag: a replica that is further behind is not promoted", float(1 << 20), **SIZE
    )
    dcs_nodes: tuple[str, ...] | None = setting(
        "names", "where the lock is kept (the DCS): by three members if these are three nodes or more", None
    )
    deadlock_timeout_s: float = setting("duration", "the wait for a lock before a deadlock is looked for", 1.0, above=0)

    lag: Distribution | None = setting(
        "distribution", "additional time until a write is visible at a replica", None, example="exponential(50ms)"
    )
    accept_cpu_s: float = setting(
        "duration", "CPU work of starting a backend for a new `tcp` connection", 0.0, at_least=0, example="5ms"
    )
    backlog: int | None = setting(
        "integer",
        "the limit of the accept queue",
        None,
        at_least=1,
        at_most=MAX_COUNT,
        example="200",
        left_out="unlimited",
    )
    sharding: Sharding | None = shards_setting()  # noqa: RUF009 (returns a field)
    leader_zone: str | None = setting("name", "the zone of each primary at time 0", None, example="a")
    leader_region: str | None = setting("name", "the region of each primary at time 0", None, example="eu")
    tables: Mapping[str, Table] | None = setting(
        "named", "initial rows and unique columns, for processes", None, of=Table, example="{stock: {rows: 10}}"
    )
    data: Mapping[str, Any] | None = data_setting("table_rows")
    primary: str | None = setting("name", "a shorter name for `leader_region`", None, example="eu")
    _replica_regions: tuple[str, ...] = ()
    """The region of each replica, if `replicas` names them."""

    @classmethod
    def made(cls, version: str, values: Mapping[str, Any], /, **others: Any) -> Self:
        if isinstance(regions := values.get("replicas"), tuple):
            return super().made(version, {**values, "replicas": len(regions)}, _replica_regions=regions, **others)
        return super().made(version, values, **others)

    def __post_init__(self) -> None:
        object.__setattr__(self, "members", 1 + self.replicas)
        object.__setattr__(self, "leader_region", self.leader_region or self.primary)

    @classmethod
    def deployed(cls, instances: int, settings: str) -> dict[str, Any]:
        most = re.search(r"max[_-]connections[ =]+'?([0-9]{1,5})\b", settings, re.IGNORECASE)
        return {"replicas": instances - 1} | ({"max_connections": int(most[1])} if most else {})

    @property
    def required_sync_replicas(self) -> int:
        """Replicas that must confirm a commit."""
        return 0 if self.synchronous == "off" else self.quorum

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        if self.required_sync_replicas and not self.replicas and not self.strict:
            text = "there is no replica, so the primary commits alone; write replicas: 1, or remove it"
            yield InputProblem(("synchronous",), text, is_idle=True)
        elif self.required_sync_replicas > self.replicas:
            key = "quorum" if "quorum" in given else "synchronous"
            count = "is 1 replica" if self.replicas == 1 else f"are {self.replicas} replicas"
            text = f"got {given[key]}, but there {count}, so no write would ever commit"
            yield InputProblem((key,), f"{text}; write replicas: {self.required_sync_replicas}, or remove it")
        if self.required_sync_replicas and not self.wait_for_disk:
            text = (
                "got false, but a commit waits for synchronous replicas, which only get WAL that the primary "
                "has flushed"
            )
            yield InputProblem(("wait_for_disk",), f"{text}; remove it, or write synchronous: off")
        if self.replicas == 0:
            for key in ("ttl", "loop_wait", "retry_timeout", "maximum_lag", "dcs_nodes"):
                if key in given:
                    yield InputProblem((key,), "there is no replica that could be promoted; remove it", is_idle=True)
        if self.lag is not None and not self.replicas:
            yield InputProblem(("lag",), "there is no replica that could lag; remove it", is_idle=True)
        if self.lag is not None and self.synchronous == "remote_apply" and self.replicas > 1:
            text = "with synchronous: remote_apply, it is supported only for one replica"
            yield InputProblem(("lag",), f"{text}; remove it, and delay the replicas with a latency fault")
        for key in ("accept_cpu", "backlog"):
            if key in given and self.pgbouncer is not None:
                yield InputProblem((key,), "PgBouncer keeps its server connections open; remove it", is_idle=True)
        least_s = self.loop_wait_s + 2.0 * self.retry_timeout_s
        if self.ttl_s < least_s:
            text = f"got {format_duration(self.ttl_s)}; must be at least {format_duration(least_s)}"
            yield InputProblem(("ttl",), f"{text}, which is loop_wait + 2 × retry_timeout, as Patroni demands")

    def _placement_contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        yield from super()._placement_contradictions(given)
        if self.primary not in (None, self.leader_region):
            yield InputProblem(
                ("primary",), f"got {self.primary}, but leader_region is {self.leader_region}; remove one"
            )
        if self._replica_regions and self.per:
            text = "got regions with per: region, which keeps each copy's replicas in its region; write their number"
            yield InputProblem(("replicas",), text)
        elif self._replica_regions and not (self.leader_region or self.region):
            yield InputProblem(("replicas",), "got regions, but the primary has none; write e.g. primary: us")
        if self.region and self.leader_region not in (None, self.region):
            text = f"got {self.region}, but the primary is in {self.leader_region}"
            yield InputProblem(("region",), f"{text}; remove it, and write replicas: [{self.region}]")

    @property
    def stored_copies(self) -> int:
        return self.members

    def server_regions(self, count: int, regions: Sequence[str]) -> list[ServerRegion]:
        """Replicas without regions of their own are in the primary's region, or anywhere on the store's nodes."""
        if not self._replica_regions and (self.nodes or not self.leader_region):
            return super().server_regions(count, regions)
        key = next(key for key in ("primary", "leader_region", "region") if getattr(self, key))
        primary = ServerRegion(getattr(self, key), (key,))
        replicas = [ServerRegion(region, ("replicas", n)) for n, region in enumerate(self._replica_regions)]
        return [primary, *(replicas or [primary] * self.replicas)]

    def auxiliary_regions(self, count: int) -> list[ServerRegion]:
        """With replicas in other regions, the DCS stands for a quorum that survives the loss of any one region."""
        return [] if self._replica_regions else super().auxiliary_regions(count)

    def _auxiliary_services(self) -> tuple[AuxiliaryService, ...]:
        return (AuxiliaryService(self.name, "dcs", explains_outages=True),) if self.replicas else ()

    def services(self, scope: RegistryScope) -> tuple[Service, ...]:
        servers = scope.servers(self.members, self.nodes)
        if self.replicas == 0:
            return (servers,)
        members = DCS_MEMBERS if scope.node_count(self.dcs_nodes or ()) >= DCS_MEMBERS else 1
        return servers, scope.servers(members, self.dcs_nodes, role="dcs", key="dcs_nodes")

    def endpoints(self) -> tuple[Endpoint, ...]:
        """Return the endpoints. The primary serves all but `read_stale`, which goes to a replica if there is one,
        and `read_nearest`, which goes to the healthy servers of the nearest region."""
        read = Endpoint("read", (Cpu(self.read_cpu),))
        write = Endpoint("write", (Cpu(self.write_cpu), Replicate(self.wal_bytes)))
        stale = replace(read, name="read_stale", role=REPLICA if self.replicas else read.role)
        return (
            read,
            write,
            stale,
            replace(read, name="read_nearest", role=NEAREST_ROLE if self.replicas else read.role),
        )

    def serving(self, servers: Service) -> Service:
        commit = "local" if self.synchronous == "off" else self.synchronous
        log = StreamedLog(commit if self.wait_for_disk else "off", REPLAY_S)
        threads = Threads(self.max_connections, queue=0)
        accepting = ServerConnectionLimits(
            self.max_connections, accept_cpu_s=self.accept_cpu_s or None, backlog=self.backlog
        )
        if self.pgbouncer is not None:
            threads, accepting = self.pgbouncer.limits_seen_by_clients(self.max_connections)
        return replace(servers, endpoints=self.endpoints(), log=log, concurrency=threads, accepting=accepting)

    def adapt_to_calls(self, servers: Service, called: Collection[str]) -> Service:
        """Add the wait of a commit for a lagging replica, and the steps that find stale reads if there can be any."""
        read, write, *others = (one for one in servers.endpoints if one.name != "read_nearest" or one.name in called)
        if self.lag is not None and self.synchronous == "remote_apply":
            write = replace(write, steps=(*write.steps, Io(self.lag, activity=waits.COMMIT)))
        servers = replace(servers, endpoints=(read, write, *others))
        return self._with_version_steps(servers) if self._has_replica_reads(called) else servers

    def adapt_to_caches(self, servers: Service, called: Collection[str], cached: Collection[str]) -> Service:
        """Add the steps that find stale reads if a cache can hold rows that are written."""
        is_cached = "write" in called and any(name in cached for name in ("read", *_REPLICA_READS))
        return self._with_version_steps(servers) if is_cached and not self._has_replica_reads(called) else servers

    def _has_replica_reads(self, called: Collection[str]) -> bool:
        """Return whether replicas are read while the primary is written."""
        return self.replicas > 0 and "write" in called and any(name in called for name in _REPLICA_READS)

    def _with_version_steps(self, servers: Service) -> Service:
        read, write, *others = servers.endpoints
        lag = None if self.synchronous == "remote_apply" else self.lag
        check = row_versions.TrackVersion(row_versions.CHECK_READ, lag)
        read, *others = (replace(endpoint, steps=(*endpoint.steps, check)) for endpoint in (read, *others))
        work, *commit = write.steps
        begin = row_versions.BeginWrite(row_versions.BEGIN_WRITE)
        end = row_versions.TrackVersion(row_versions.ACKNOWLEDGE_WRITE)
        return replace(servers, endpoints=(read, replace(write, steps=(work, begin, *commit, end)), *others))

    @classmethod
    def _access_class(cls) -> type[DirectAccess]:
        from sim.systems.stores.postgres.data.access import PostgresAccess

        return PostgresAccess

    def _constants(self) -> Mapping[str, ProductConstant]:
        from sim.systems.stores.postgres import haproxy, patroni, wal

        of_proxy = "from Patroni's haproxy.cfg"
        return {
            patroni.SENDER_TIMEOUT: ProductConstant(wal.SENDER_TIMEOUT_S, "PostgreSQL's default"),
            haproxy.CHECK_INTERVAL: ProductConstant(haproxy.INTERVAL_S, of_proxy),
            haproxy.CHECK_FALL: ProductConstant(haproxy.FALL, of_proxy),
            haproxy.CHECK_RISE: ProductConstant(haproxy.RISE, of_proxy),
        }

    def start(self, cluster: Cluster) -> None:
        from sim.systems.stores.postgres.patroni import Database

        cluster.components[self.name] = Database(cluster, self)
        row_versions.count_stale_reads(cluster, self.name)
