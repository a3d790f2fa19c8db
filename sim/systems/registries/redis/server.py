"""A Redis server: keys that expire, and replicas that follow without anybody waiting for them.

Redis 7.0: `replication.c` (replicationCron, shiftReplicationId), `expire.c`. What is in memory is gone after a crash:
there is no persistence. A replica that lost its primary tries again every second.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from math import inf
from typing import TYPE_CHECKING, Any, NamedTuple

from sim.engine.cluster import Cluster
from sim.engine.daemons import Answer, Daemon

if TYPE_CHECKING:
    from sim.systems.registries.redis import Redis


NAME = "redis"
REPLICATION_CRON_S = 1.0
EXPIRE_CYCLE_S = 0.1
"""`hz 10`: how often a primary looks for keys that are over by the wall clock. Departs from it as long as that clock
does not jump: then a key is removed when its time is over."""
REPLICATION_TIMEOUT_S = 60.0
CONFIG_BYTES = 2000.0


class Info(NamedTuple):
    """`link_down_ms`: how long a replica has not heard of its primary; 0 while it does."""

    is_primary: bool
    primary: str
    offset: int
    link_down_ms: int = 0


class SlaveOf(NamedTuple):
    """Follow a primary; None: be one."""

    primary: str | None


class Put(NamedTuple):
    """SET key … PX ttl"""

    key: str
    ttl_s: float


class Delete(NamedTuple):
    """DEL key"""

    key: str


class Scan(NamedTuple):
    """Keys that begin with a text."""

    prefix: str


Command = Put | Delete | Scan


class Value(NamedTuple):
    """`read_only`: the server is a replica, and takes no writes."""

    keys: tuple[str, ...] = ()
    read_only: bool = False


class Sync(NamedTuple):
    """A replica asks for all data, or says how far it is in the history `branch`."""

    branch: str
    offset: int


class Snapshot(NamedTuple):
    """All data at an offset of a history; of an answer that the replica has it all already, none."""

    branch: str
    offset: int
    data: Mapping[str, float] | None = None


class Write(NamedTuple):
    """One change, on its way to replicas; None: the key is gone."""

    branch: str
    offset: int
    key: str
    expires_s: float | None


@dataclass(slots=True)
class Ledger:
    """For records: how far each history was acknowledged to clients, and how much of that is known to be lost."""

    acknowledged: dict[str, int] = field(default_factory=dict)
    counted: dict[str, int] = field(default_factory=dict)

    def lost_beyond(self, branch: str, offset: int) -> int:
        """Writes of a history behind an offset, that were not counted before."""
        known = max(offset, self.counted.get(branch, 0))
        lost = max(0, self.acknowledged.get(branch, 0) - known)
        self.counted[branch] = known + lost
        return lost


class Server(Daemon):
    """One server. Clients are answered at once, before any replica has heard of a write."""

    def __init__(self, cluster: Cluster, host: str, settings: Redis, ledger: Ledger, data: Mapping[str, float]) -> None:
        super().__init__(cluster, host, NAME)
        self.settings, self.ledger, self.data = settings, ledger, dict(data)
        """`data`: by key, when it expires: on the wall clock, which replicas are told as since 7.0."""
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
        """The server that this one replicates; None: it replicates no other."""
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
            self._connect()
        phase = self.uniform() if self.is_old else 1.0
        self.every(REPLICATION_CRON_S, self._connect, REPLICATION_CRON_S * phase)

    def crashed(self) -> None:
        if self.is_primary:
            self._record("unwritable")

    def received(self, sender: str, message: Any) -> None:
        if self.primary != sender.partition("/")[0] or not self._is_linked:
            return
        if message.branch != self.branch or message.offset != self.offset + 1:
            self._is_linked = False
            self._connect()
            return
        self.offset = message.offset
        self._apply(message.key, message.expires_s)

    def asked(self, sender: str, message: Any, reply: Callable[[Any], None]) -> None:
        """`hold`: a connection stands; its end is told to whoever opened it, if the machine at the other end lives."""
        match message:
            case "hold":
                return
            case "info":
                down_ms = 0 if self._is_linked else max(1, int(1000 * (self.clock_s - self._heard_s)))
                reply(Info(self.is_primary, self.primary or self.host, self.offset, 0 if self.is_primary else down_ms))
            case SlaveOf(primary):
                self._slave_of(primary, lambda: reply(True))
            case Sync():
                reply(self._sync(sender, message))
            case Put() | Delete() | Scan():
                reply(self.execute(message))
            case _:
                reply(True)

    def _record(self, event: str, key: str = "", detail: str = "") -> None:
        """Of itself, or of the instance that has a key."""
        self.cluster.record(self.settings.name, event, key.partition("/")[2] or self.host, detail)

    # Commands

    def execute(self, command: Command) -> Value:
        if isinstance(command, Scan):
            return Value(tuple(key for key in self.data if key.startswith(command.prefix) and self._has(key)))
        if not self.is_primary:
            return Value(read_only=True)
        key = command.key
        if key in self.data and not self._has(key):
            self._expire(key, self.data[key])
        was_there = self._has(key)
        if isinstance(command, Put):
            self._write(key, self._at.clock.wall() + command.ttl_s)
            if not was_there:
                self._record("registered", key)
        elif not was_there:
            return Value()
        else:
            self._write(key, None)
            self._record("deregistered", key)
        self.ledger.acknowledged[self.branch] = self.offset
        return Value()

    def _has(self, key: str) -> bool:
        """By this server's clock: replicas tell by themselves, too."""
        return self.data.get(key, -inf) > self._at.clock.wall()

    def _write(self, key: str, expires_s: float | None) -> None:
        self.offset += 1
        self._apply(key, expires_s)
        for replica in sorted(self._replicas):
            self.tell(replica, Write(self.branch, self.offset, key, expires_s))

    def _apply(self, key: str, expires_s: float | None) -> None:
        if expires_s is None:
            self.data.pop(key, None)
        else:
            self.data[key] = expires_s
            self._expire_later(key, expires_s)

    def _expire_later(self, key: str, expires_s: float) -> None:
        self.after(expires_s - self._at.clock.wall(), self._expire, key, expires_s)

    def _expire(self, key: str, expires_s: float) -> None:
        """Only a primary removes keys, and tells its replicas."""
        if self.data.get(key) != expires_s or not self.is_primary:
            return
        if expires_s - self._at.clock.wall() > 1e-9:
            self._expire_later(key, expires_s)
            return
        self._record("expired", key)
        self._write(key, None)

    def _clock_jumped(self) -> None:
        if self.is_up:
            self.after(EXPIRE_CYCLE_S * self.uniform(), self._look_at_all)

    def _look_at_all(self) -> None:
        for key, expires_s in list(self.data.items()):
            self._expire(key, expires_s)

    # Replication

    def _slave_of(self, primary: str | None, then: Callable[[], None]) -> None:
        """Change the role at once, and keep it (CONFIG REWRITE) before the answer."""
        was_primary = self.is_primary
        self.primary = None if primary == self.host else primary
        if self.is_primary and not was_primary:
            self._promote()
        elif not self.is_primary:
            if was_primary:
                self._demote()
            self._is_linked = False
            self._connect()

        def kept() -> None:
            self.kept["primary"] = self.primary or self.host
            if self.is_primary and not was_primary:
                self._record("promoted")
                self._record("writable")
            then()

        self.flush(CONFIG_BYTES, kept)

    def _promote(self) -> None:
        """Its history goes on under a new name; what the old primary had acknowledged beyond it is lost."""
        self._count_lost(self.branch, self.offset)
        self.branch = f"{self.host}-{self._lives}-{self.offset}"
        self._replicas = set()
        for key, expires_s in list(self.data.items()):
            self._expire_later(key, expires_s)

    def _demote(self) -> None:
        """A primary that comes back behind another loses what it took meanwhile."""
        self._record("unwritable", detail="follows another")
        self._count_lost(self.branch, self.ledger.counted.get(self.branch, self.offset))

    def _count_lost(self, branch: str, offset: int) -> None:
        if lost := self.ledger.lost_beyond(branch, offset):
            self._record("lost_writes", detail=str(lost))

    def _connect(self) -> None:
        """Once a second a replica says how far it is, and hears whether that is where it should be."""
        if self.primary is None:
            return
        asked = self.primary

        def ended(answer: Answer) -> None:
            if self.primary != asked:
                return
            if answer.outcome != "ok" or answer.message is None:
                self._is_linked = False
                return
            self._heard_s = self.clock_s
            snapshot, self._is_linked = answer.message, True
            if snapshot.data is not None:
                self.data, self.branch, self.offset = dict(snapshot.data), snapshot.branch, snapshot.offset

        sync = Sync(self.branch if self._is_linked else "", self.offset)
        self.ask(f"{asked}/{NAME}", sync, ended, REPLICATION_TIMEOUT_S)

    def _sync(self, sender: str, sync: Sync) -> Snapshot | None:
        """None: no primary. A replica that is of another history, or unknown, gets all of it."""
        if not self.is_primary:
            return None
        if sync.branch == self.branch and sender in self._replicas:
            return Snapshot(self.branch, self.offset)
        self._replicas.add(sender)
        return Snapshot(self.branch, self.offset, dict(self.data))
