"""A Redis server: keys that expire, and asynchronous replication.

Redis 7.0: `replication.c` (replicationCron, shiftReplicationId), `expire.c`. What is in memory is gone after a crash:
there is no persistence. A replica that lost its primary tries again every second.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from math import inf
from typing import TYPE_CHECKING, Any, NamedTuple

from sim.core.timer_names import timer_names
from sim.engine.cluster import Cluster
from sim.engine.daemons import Daemon, RpcResult

if TYPE_CHECKING:
    from sim.systems.registries.redis import Redis


NAME = "redis"
REPLICATION_CRON_S = 1.0
EXPIRE_CYCLE_S = 0.1
"""Interval of a primary's active expiry cycle (`hz 10`). It is used only after a clock jump; otherwise keys are removed
exactly when they expire."""
REPLICATION_TIMEOUT_S = 60.0
CONFIG_BYTES = 2000.0


class Info(NamedTuple):
    """Reply to INFO. `link_down_ms` is how long a replica's link to its primary has been down, or 0."""

    is_primary: bool
    primary: str
    offset: int
    link_down_ms: int = 0


class SlaveOf(NamedTuple):
    """The SLAVEOF command: replicate `primary`, or become a primary if it is None."""

    primary: str | None


class SetCommand(NamedTuple):
    """The command `SET key … PX ttl`."""

    key: str
    ttl_s: float


class DelCommand(NamedTuple):
    """The command `DEL key`."""

    key: str


class ScanCommand(NamedTuple):
    """Request for all keys with a prefix."""

    prefix: str


Command = SetCommand | DelCommand | ScanCommand


class CommandReply(NamedTuple):
    """Reply to a command. `read_only` means that a replica rejected a write."""

    keys: tuple[str, ...] = ()
    read_only: bool = False


class SyncRequest(NamedTuple):
    """A replica's periodic sync request, with its replication ID (`branch`) and offset."""

    branch: str
    offset: int


class Snapshot(NamedTuple):
    """Reply to `SyncRequest`: the full data set at an offset, or no data if the replica is in sync."""

    branch: str
    offset: int
    data: Mapping[str, float] | None = None


class ReplicatedWrite(NamedTuple):
    """A write sent to a replica. `expires_s` is None for a deletion."""

    branch: str
    offset: int
    key: str
    expires_s: float | None


@dataclass(slots=True)
class WriteLedger:
    """Counts the writes lost in failovers, for the run's event log. For each replication history it tracks the
    acknowledged offset, and the offset up to which losses were already counted."""

    acknowledged: dict[str, int] = field(default_factory=dict)
    counted: dict[str, int] = field(default_factory=dict)

    def count_writes_lost_beyond(self, branch: str, offset: int) -> int:
        """Return the number of acknowledged writes beyond `offset` that have not been counted as lost yet."""
        known = max(offset, self.counted.get(branch, 0))
        lost = max(0, self.acknowledged.get(branch, 0) - known)
        self.counted[branch] = known + lost
        return lost


class RedisServer(Daemon):
    """A Redis server. It acknowledges a write before any replica has received it."""

    def __init__(
        self, cluster: Cluster, host: str, settings: Redis, ledger: WriteLedger, data: Mapping[str, float]
    ) -> None:
        super().__init__(cluster, host, NAME)
        self.settings, self.ledger, self.data = settings, ledger, dict(data)
        """The server's settings, the ledger of lost writes, and its data: each key with its wall-clock expiry time,
        which is replicated as an absolute time (since Redis 7.0)."""
        self.kept["primary"] = settings.hosts[0]
        self.branch, self.offset = f"{settings.hosts[0]}-0", 0
        self._lives = 0
        self._at.clock.on_jump.append(self._clock_jumped)

    @property
    def is_primary(self) -> bool:
        return self.primary is None

    def started(self) -> None:
        primary = self.kept["primary"]
        self._lives += 1
        self.primary = None if primary == self.host else primary
        """The primary that this server replicates, or None if it is a primary itself."""
        self._heard_s, self._is_linked, self._replicas = self.clock_s, self.is_old, set[str]()
        if self.is_old:
            if self.is_primary:
                self._replicas = {f"{host}/{NAME}" for host in self.settings.hosts[1:]}
            for key, expires_s in self.data.items():
                self._expire_later(key, expires_s)
        else:
            self.data, self.branch, self.offset = {}, f"{self.host}-{self._lives}", 0
            if self.is_primary:
                self._record("writable")
            self._sync_with_primary()
        phase = self.uniform() if self.is_old else 1.0
        self.every(REPLICATION_CRON_S, self._sync_with_primary, REPLICATION_CRON_S * phase)

    def crashed(self) -> None:
        if self.is_primary:
            self._record("unwritable")

    def received(self, sender: str, message: Any) -> None:
        if self.primary != sender.partition("/")[0] or not self._is_linked:
            return
        if message.branch != self.branch or message.offset != self.offset + 1:
            self._is_linked = False
            self._sync_with_primary()
            return
        self.offset = message.offset
        self._apply(message.key, message.expires_s)

    def asked(self, sender: str, message: Any, reply: Callable[[Any], None]) -> None:
        """Handle a request to this Redis server. The request `hold` is never answered: it represents an open
        connection, so that its sender notices when the connection fails."""
        match message:
            case "hold":
                return
            case "info":
                down_ms = 0 if self._is_linked else max(1, int(1000 * (self.clock_s - self._heard_s)))
                reply(Info(self.is_primary, self.primary or self.host, self.offset, 0 if self.is_primary else down_ms))
            case SlaveOf(primary):
                self._slave_of(primary, lambda: reply(True))
            case SyncRequest():
                reply(self._answer_sync_request(sender, message))
            case SetCommand() | DelCommand() | ScanCommand():
                reply(self.execute(message))
            case _:
                reply(True)

    def _record(self, event: str, key: str = "", detail: str = "") -> None:
        """Write an event to the run's event log, about this server or, with `key`, about the instance that owns the
        key."""
        timed_by = timer_names(self.settings.name, "ttl") if event == "expired" else ()
        self.cluster.record(self.settings.name, event, key.partition("/")[2] or self.host, detail, timed_by=timed_by)

    # Commands

    def execute(self, command: Command) -> CommandReply:
        if isinstance(command, ScanCommand):
            return CommandReply(
                tuple(key for key in self.data if key.startswith(command.prefix) and self._is_live(key))
            )
        if not self.is_primary:
            return CommandReply(read_only=True)
        key = command.key
        if key in self.data and not self._is_live(key):
            self._expire(key, self.data[key])
        was_there = self._is_live(key)
        if isinstance(command, SetCommand):
            self._write(key, self._at.clock.wall() + command.ttl_s)
            if not was_there:
                self._record("registered", key)
        elif not was_there:
            return CommandReply()
        else:
            self._write(key, None)
            self._record("deregistered", key)
        self.ledger.acknowledged[self.branch] = self.offset
        return CommandReply()

    def _is_live(self, key: str) -> bool:
        """Return whether a key exists and has not expired by this server's clock; replicas check this too."""
        return self.data.get(key, -inf) > self._at.clock.wall()

    def _write(self, key: str, expires_s: float | None) -> None:
        self.offset += 1
        self._apply(key, expires_s)
        for replica in sorted(self._replicas):
            self.tell(replica, ReplicatedWrite(self.branch, self.offset, key, expires_s))

    def _apply(self, key: str, expires_s: float | None) -> None:
        if expires_s is None:
            self.data.pop(key, None)
        else:
            self.data[key] = expires_s
            self._expire_later(key, expires_s)

    def _expire_later(self, key: str, expires_s: float) -> None:
        self.after(expires_s - self._at.clock.wall(), self._expire, key, expires_s)

    def _expire(self, key: str, expires_s: float) -> None:
        """Delete an expired key and replicate the deletion; only a primary does this."""
        if self.data.get(key) != expires_s or not self.is_primary:
            return
        if expires_s - self._at.clock.wall() > 1e-9:
            self._expire_later(key, expires_s)
            return
        self._record("expired", key)
        self._write(key, None)

    def _clock_jumped(self) -> None:
        if self.is_up:
            self.after(EXPIRE_CYCLE_S * self.uniform(), self._expire_all)

    def _expire_all(self) -> None:
        for key, expires_s in list(self.data.items()):
            self._expire(key, expires_s)

    # Replication

    def _slave_of(self, primary: str | None, then: Callable[[], None]) -> None:
        """Change the role immediately, and persist it (CONFIG REWRITE) before replying."""
        was_primary = self.is_primary
        self.primary = None if primary == self.host else primary
        if self.is_primary and not was_primary:
            self._promote()
        elif not self.is_primary:
            if was_primary:
                self._demote()
            self._is_linked = False
            self._sync_with_primary()

        def kept() -> None:
            self.kept["primary"] = self.primary or self.host
            if self.is_primary and not was_primary:
                self._record("promoted")
                self._record("writable")
            then()

        self.flush(CONFIG_BYTES, kept)

    def _promote(self) -> None:
        """Start a new replication history. Writes that the old primary acknowledged beyond this offset are lost."""
        self._count_lost(self.branch, self.offset)
        self.branch = f"{self.host}-{self._lives}-{self.offset}"
        self._replicas = set()
        for key, expires_s in list(self.data.items()):
            self._expire_later(key, expires_s)

    def _demote(self) -> None:
        """Become a replica, losing the writes accepted since another server was promoted."""
        self._record("unwritable", detail="follows another")
        self._count_lost(self.branch, self.ledger.counted.get(self.branch, self.offset))

    def _count_lost(self, branch: str, offset: int) -> None:
        if lost := self.ledger.count_writes_lost_beyond(branch, offset):
            self._record("lost_writes", detail=str(lost))

    def _sync_with_primary(self) -> None:
        """Send this replica's offset to its primary, and load a full snapshot if one comes back; runs once a second."""
        if self.primary is None:
            return
        asked = self.primary

        def ended(answer: RpcResult) -> None:
            if self.primary != asked:
                return
            if answer.outcome != "ok" or answer.message is None:
                self._is_linked = False
                return
            self._heard_s = self.clock_s
            snapshot, self._is_linked = answer.message, True
            if snapshot.data is not None:
                self.data, self.branch, self.offset = dict(snapshot.data), snapshot.branch, snapshot.offset

        sync = SyncRequest(self.branch if self._is_linked else "", self.offset)
        self.ask(f"{asked}/{NAME}", sync, ended, REPLICATION_TIMEOUT_S)

    def _answer_sync_request(self, sender: str, sync: SyncRequest) -> Snapshot | None:
        """Answer a replica: None if this is not a primary, or a full snapshot if the replica is unknown or has
        diverged."""
        if not self.is_primary:
            return None
        if sync.branch == self.branch and sender in self._replicas:
            return Snapshot(self.branch, self.offset)
        self._replicas.add(sender)
        return Snapshot(self.branch, self.offset, dict(self.data))
