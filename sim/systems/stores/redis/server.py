"""A Redis server process: its role, its replication links, and the writes lost when roles change.

Follows `replication.c` of Redis 7.4. A primary acknowledges a write before its replicas have it. So a failover loses
the writes that were still on their way (`replication`), and all that a partitioned primary acknowledges meanwhile.
Nothing is persisted: a restarted server is empty, and so are the replicas that then follow it.

Departures from Redis: a full resynchronization takes no time; packet loss does not lengthen the setting `wait`.
"""

from collections.abc import Callable
from dataclasses import dataclass
from math import inf
from typing import TYPE_CHECKING, Any

import numpy as np

from sim.core.timer_names import timer_names
from sim.engine.control.log_entries import Countdown, State
from sim.engine.daemons import Daemon, RpcResult
from sim.engine.measures.lost_writes import EVENT as LOST_WRITES
from sim.engine.tables.devices import store_in_arena
from sim.systems.registries.redis.server import NAME, REPLICATION_CRON_S, REPLICATION_TIMEOUT_S, Info, SlaveOf
from sim.systems.stores import refills
from sim.systems.stores.redis.dataset import Dataset, DatasetSnapshot
from sim.systems.stores.redis.replication import ReplicationLink

if TYPE_CHECKING:
    from sim.systems.stores.redis.deployment import RedisStoreDeployment


@dataclass(eq=False)
class ReplicationHistory:
    """The writes that one Redis primary accepted, from its start or promotion until it stops being the primary. The
    writes after offset `kept` are lost in a failover."""

    owner: RedisStoreServer
    kept: float = inf
    confirmed: int = 0


_FLUSH_AFTER_CRASH_S = 0.005
"""If only the primary's process dies, its writes are assumed to keep arriving for this long.

Its machine still sends what it has, so a fast link loses nothing.
"""
LAG_DETECTION_DELAY_S = 0.5
"""Mean delay until a primary detects that a silent replica lags (`refreshGoodSlavesCount`).

It counts whole seconds since the last acknowledgement, and checks once a second.
"""


class RedisStoreServer(Daemon):
    """A Redis server. It follows `first_primary` at time 0, or is a primary if that is its own name."""

    def __init__(self, running: RedisStoreDeployment, host: str, first_primary: str) -> None:
        super().__init__(running.cluster, host, NAME)
        self.running, self.settings, self.data = running, running.settings, Dataset(running.cluster, host)
        self.kept["primary"] = first_primary
        self.history = ReplicationHistory(self)
        """The replication history that this server's data belongs to."""
        self.copy: DatasetSnapshot | None = None
        """A replica's own snapshot of the data, or None while it is in sync with its primary."""
        self._acked_s: dict[str, float] = {}
        """Time of each replica's last acknowledgement to this primary, or infinity while the replica is still
        acknowledging."""
        self.round_trips_s: dict[RedisStoreServer, float] = {}
        """The round-trip time to each replica that acknowledges this primary's writes."""
        self._link: ReplicationLink | None = None
        """The working link of a replica, unless every write waits for it."""

    @property
    def is_primary(self) -> bool:
        return bool(self.kept["primary"] == self.host)

    @property
    def primary(self) -> RedisStoreServer:
        return self.running.servers[self.kept["primary"]]

    @property
    def offset(self) -> int:
        return self.copy.offset if self.copy else int(self.primary.data.role["offset"])

    @property
    def is_serving(self) -> bool:
        return self.is_primary

    @property
    def silence_s(self) -> float:
        """Seconds since a replica lost contact with its primary."""
        return 0.0 if self.copy is None else self.now - self._heard_s

    def started(self) -> None:
        self._heard_s = self.now if self.is_old else -inf
        self.is_linked = self.is_old and not self.is_primary
        self.data.restore_snapshot(DatasetSnapshot())
        self._acked_s, self._link = {}, None
        self.copy = None if self.is_primary or self.is_old else DatasetSnapshot()
        self.history = self.primary.history if self.is_old else ReplicationHistory(self)
        if not self.is_old:
            self._connect()
        self.running.reconcile_soon()

    def crashed(self) -> None:
        if self.is_primary:
            self._unlink_replicas()
            self._count_lost()
            self.record("unwritable")

    def record(self, event: str, detail: str = "", *keys: str) -> None:
        """Log an event of this server, with the keys of the timers that made it happen."""
        name = self.settings.name
        self.cluster.record(name, event, self.host, detail, timed_by=timer_names(name, *keys))

    def _visible_state(self) -> State:
        locks = {f"lock {key}": Countdown(ends_s, holder) for key, (holder, ends_s) in self.data.locks.items()}
        return {"role": "primary", **locks} if self.is_primary else {"role": "replica", "follows": self.kept["primary"]}

    def asked(self, sender: str, message: Any, reply: Callable[[Any], None]) -> None:
        """Handle a request to this Redis server. The request `hold` represents a persistent connection and is never
        answered."""
        match message:
            case "hold":
                return
            case "info":
                is_down = not self.is_primary and (not self.is_linked or self.silence_s > REPLICATION_TIMEOUT_S)
                down_ms = max(1, int(1000 * min(self.silence_s, 1e9))) if is_down else 0
                reply(Info(self.is_primary, self.kept["primary"], self.offset, down_ms))
            case SlaveOf(primary):
                self.follow(primary or self.host)
                reply(True)
            case "sync":
                reply(self.is_primary)
            case _:
                reply(self.running.locks.execute(self, message))

    # Roles

    def follow(self, primary: str) -> None:
        """Become a replica of `primary` (REPLICAOF), or a primary if that is this server's own name."""
        if primary == self.kept["primary"]:
            return
        if self.is_primary:
            self._unlink_replicas()
            self._count_lost()
            self.copy, self._heard_s = self.data.copy(), self.now
            self.record("unwritable", "follows another")
        self._snapshot_primary()
        self.kept["primary"], self.is_linked = primary, False
        if self.is_primary:
            self._promote()
        else:
            self._connect()
        self.running.reconcile()

    def _promote(self) -> None:
        assert self.copy is not None
        copy, old = self.copy, self.history
        if old.owner is not self:
            old.kept = min(old.kept, copy.offset)
            old.owner._count_lost(old)
        self.data.restore_snapshot(copy)
        self.copy, self.history, self._acked_s = None, ReplicationHistory(self), {}
        self.record("promoted")
        self.record("writable")

    def _count_lost(self, history: ReplicationHistory | None = None) -> None:
        """Record as lost the acknowledged writes that the next primary lacks, except those that were already
        counted."""
        history = history or self.history
        if history is self.history and self.is_primary:
            history.confirmed = int(self.data.role["confirmed"])
        if history.confirmed > history.kept:
            self.record(LOST_WRITES, str(int(history.confirmed - history.kept)))
            history.kept = history.confirmed

    # Replication

    def _snapshot_primary(self) -> None:
        if self.copy is None:
            is_flushed = self.primary._at.node_up and not self.primary.is_up
            until_s = self.now + (_FLUSH_AFTER_CRASH_S if is_flushed else 0.0)
            self.copy = self.primary.data.copy_before(self._first_missing_s(until_s))
            self._heard_s, self._link = self.now, None

    def _first_missing_s(self, time_s: float) -> float:
        """Return when the oldest write was made that this replica's working link has not delivered by `time_s`."""
        return self._link.first_missing_s(time_s) if self._link else inf

    def _unlink_replicas(self) -> None:
        for replica in self.replicas():
            replica._snapshot_primary()
            replica.is_linked = False
            replica.after(REPLICATION_CRON_S * replica.uniform(), replica._connect)

    def replicas(self) -> list[RedisStoreServer]:
        return [
            server
            for server in self.running.servers.values()
            if server.is_up and server.is_linked and server.primary is self
        ]

    def _connect(self) -> None:
        """Try to connect to the primary, once a second until it succeeds."""
        wanted = self.kept["primary"]

        def ended(answer: RpcResult) -> None:
            if self.kept["primary"] != wanted or self.is_linked:
                return
            if answer.outcome == "ok" and answer.message and self.primary.is_primary and self.primary.is_up:
                self._synchronize()
            else:
                self.after(REPLICATION_CRON_S, self._connect)

        if not self.is_primary and not self.is_linked:
            self.ask(f"{wanted}/{NAME}", "sync", ended, REPLICATION_TIMEOUT_S)

    def _synchronize(self) -> None:
        """Replace this replica's data with its primary's. If the primary has restarted empty, this discards the last
        copy of all keys."""
        assert self.copy is not None
        old, new = self.history, self.primary.history
        if old.owner is new.owner and old is not new and old.kept == inf and len(self.copy.entries):
            old.kept = 0
            self.record(LOST_WRITES, str(len(self.copy.entries)))
            old.confirmed = 0
        self.copy, self.history, self.is_linked = None, new, True
        if contents := self.cluster.components.get(refills.NAME):
            contents.copy(self.primary.host, self.host)
        self.running.reconcile()

    def reconcile(self) -> None:
        """Update the replication links and the role state of commands after a network, process or role change."""
        trips_s: dict[RedisStoreServer, float] = {}
        linked = self.replicas() if self.is_up else []
        for replica in dict.fromkeys([*linked, *map(self.running.servers.__getitem__, self._acked_s)]):
            trip_s = self.running.round_trip_s(self, replica)
            if replica in linked and trip_s == inf:
                replica._snapshot_primary()
            elif replica in linked:
                replica.copy = None
            if trip_s == inf or (replica in linked and replica._at.paused):
                self._acked_s[replica.host] = min(self._acked_s.get(replica.host, self.now), self.now)
            elif replica in linked:
                self._acked_s[replica.host] = inf
                trips_s[replica] = trip_s
            else:  # it has closed its connection
                del self._acked_s[replica.host]
        self.round_trips_s = trips_s
        self._update_role_state(sorted(trips_s.values()))
        self._update_streams()
        awaited = sorted(trips_s, key=trips_s.__getitem__)[: self.settings.wait.replicas] if self.settings.wait else []
        for replica in linked:
            if replica in awaited:
                replica._link = None
            elif replica.copy is None:
                replica._update_link()

    def _update_link(self) -> None:
        messages = self.cluster.messages
        if self._link is None:
            self._link = ReplicationLink(self.primary.data.write_log(), messages.route(self.primary._at, self._at))
        self._link.update(self.now, messages.network.changes)

    def _update_streams(self) -> None:
        """Tell the compiled commands where to send each write, if the network has a bandwidth."""
        tables, role, wait = self.cluster.env.tables, self.data.role, self.settings.wait
        if not tables.state["links_unit"]:
            return
        if not role["stream_words"]:
            role["stream_words"] = store_in_arena(tables.state, np.zeros(len(role["replica"]), np.int64))
        role["streams"] = count = len(self.round_trips_s)
        role["replica"][:count] = [tables.instance_row[replica.host] for replica in self.round_trips_s]
        role["round_trip_s"][:count] = list(self.round_trips_s.values())
        role["wanted"], role["timeout_s"] = (wait.replicas, wait.timeout_s) if wait else (0, 0.0)

    def _update_role_state(self, trips_s: list[float]) -> None:
        role, settings = self.data.role, self.settings
        wanted, lag_s = settings.wait.replicas if settings.wait else 0, settings.min_replicas_max_lag_s
        left_s = [acked_s + lag_s + LAG_DETECTION_DELAY_S - self.now for acked_s in self._acked_s.values()]
        role["serves"] = self.is_serving
        role["takes_writes"] = sum(time_s > 1e-9 for time_s in left_s) >= settings.min_replicas_to_write
        role["confirms"] = len(trips_s) >= wanted
        if settings.wait:
            role["wait_s"] = min([*trips_s[wanted - 1 : wanted], settings.wait.timeout_s])
            role["confirms"] &= role["wait_s"] < settings.wait.timeout_s
        if settings.min_replicas_to_write and (soon_s := [time_s for time_s in left_s if 1e-9 < time_s < inf]):
            self.cluster.env.call_later(min(soon_s), self.reconcile)
