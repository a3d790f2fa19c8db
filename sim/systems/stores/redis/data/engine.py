"""A Redis primary from its start or promotion until its crash or demotion: it admits requests, runs their operations,
and resumes blocked clients.

A blocked command does not occupy the server. Its request ends at once, and its reply follows as a message.
"""

from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from math import inf

from sim.engine.processes.commands import Channel, Delivery
from sim.engine.processes.network import MessageNetwork
from sim.systems.stores.redis import entries as table
from sim.systems.stores.redis.data.adapter.contents import last_stream_id
from sim.systems.stores.redis.data.adapter.names import XStream
from sim.systems.stores.redis.data.commands import ON_ALL_KEYS, CommandKind, Operation, hash_slot, refuse
from sim.systems.stores.redis.data.history import WRITE_BYTES, ValueHistory
from sim.systems.stores.redis.data.kernel_keyspace import ServerKeyspace
from sim.systems.stores.redis.data.replies import ErrorReply, Reply, text_of
from sim.systems.stores.redis.data.server_context import ServerContext
from sim.systems.stores.redis.data.session import Session, SharedState
from sim.systems.stores.redis.data.values import Entry
from sim.systems.stores.redis.deployment import RedisStoreDeployment

OUT_OF_MEMORY = "OOM command not allowed when used memory > 'maxmemory'."
TOO_FEW_REPLICAS = "NOREPLICAS Not enough good replicas to write."
CROSS_SLOT = "CROSSSLOT Keys in request don't hash to the same slot"
ACKNOWLEDGEMENT_POLL_S = 0.01
"""How often a WAIT that one round trip has not ended looks at the replicas again."""


@dataclass(eq=False)
class ConnectedClient:
    """`push` sends the client what the server has for it outside a request, and gets the keys that this concerns."""

    session: Session
    push: Callable[[list[Reply], Sequence[str]], None]
    pending: deque[Operation] = field(default_factory=deque)
    """The operation that blocks, and those that the client has sent after it."""
    awaited: Sequence[str] = ()
    deadline_s: float = inf
    timer: int | None = None


class Engine(SharedState):
    keyspace: ServerKeyspace

    def __init__(
        self, network: MessageNetwork, deployment: RedisStoreDeployment, host: str, entries: dict[str, Entry]
    ) -> None:
        self._env, self._stores, self._deployment = network.env, network.commands, deployment
        self.host, self._replication = network.cluster.hosts.find_host(host), deployment.servers.get(host)
        self._incarnation, settings = self.host.incarnation, deployment.settings
        keyspace = ServerKeyspace(network, deployment, host, entries)
        self.context = ServerContext(network.scheduler, self.host, keyspace, settings.version or "7.4")
        with self.context:
            super().__init__(keyspace, self.context.version, self.context.random)
            self.shared_session = Session(self)
            """It serves the requests that leave no state behind."""
        self._is_cluster, self._slot = settings.shards > 1, 0
        self.is_full = self._lacks_replicas = self._has_written = False
        self._blocked: dict[ConnectedClient, None] = {}
        self._with_output: dict[ConnectedClient, None] = {}
        self.history: ValueHistory | None = None
        if self._replication and settings.replicas:
            self.history = ValueHistory(keyspace, self.context, self._first_missing_s)
            self._replication.data.value_history, keyspace.on_gone = self.history, self.history.note_gone

    @property
    def is_running(self) -> bool:
        if not self.host.up or self.host.incarnation != self._incarnation:
            return False
        server = self._replication
        return server is None or (server.is_primary and server.data._values is self.keyspace.entries)

    # Clients

    def connect(self, push: Callable[[list[Reply], Sequence[str]], None]) -> ConnectedClient:
        with self.context:
            client = ConnectedClient(Session(self), push)
        client.session.written_s = self.shared_session.written_s  # `self.redis()` writes there, and waits here
        client.session.on_message = lambda: self._with_output.setdefault(client)
        return client

    def disconnect(self, client: ConnectedClient) -> None:
        self._unblock(client)
        client.session.end()
        self._with_output.pop(client, None)

    # Requests

    def admit(self, delivery: Delivery, may_write: bool) -> bool:
        """Expire and evict keys, and return whether the server takes such a request."""
        self.keyspace.delivery, self._slot = delivery, delivery.command.key or 0
        status = self.keyspace.ask_kernel(table.BEGIN_WRITE if may_write else table.BEGIN_READ)
        self.is_full, self._lacks_replicas = status == table.OUT_OF_MEMORY, status == table.REFUSED
        return status != table.REFUSED

    def serve(self, operations: Sequence[Operation], client: ConnectedClient | None) -> list[Reply]:
        """Run the operations of a request up to the first that blocks, and return their replies."""
        if client or self._blocked or len(operations) != 1 or not operations[0].kind.is_self_contained:
            with self.context:
                return self._serve(operations, client)
        self.context.read_clock()  # the most common requests need nothing else of the context
        return self._serve(operations, None)

    def _serve(self, operations: Sequence[Operation], client: ConnectedClient | None) -> list[Reply]:
        session = client.session if client else self.shared_session
        if self.history:
            self.history.before_request()
        if client is None:
            for operation in operations:
                self._execute(session, operation)
        else:
            client.pending += operations
            if client not in self._blocked:
                self._advance(client)
        replies, session.output = session.output, []
        self._resume_others()
        return replies

    def _execute(self, session: Session, operation: Operation) -> None:
        self._has_written = False
        session.execute(operation)

    def _resume_others(self) -> None:
        """Serve the clients that wait for changed keys, the longest waiting first, and send all messages."""
        changed = self.keyspace.changed
        for name in changed if self._blocked else ():  # a resumed BLMOVE adds to this list
            for client in [client for client in self._blocked if name in client.awaited]:
                self._resume(client)
        if changed:
            changed.clear()
            self.keyspace.sweep_if_grown()
        if self._with_output:
            clients, self._with_output = self._with_output, {}
            for client in clients:
                self._flush(client, ())
        self.keyspace.delivery = None

    def _flush(self, client: ConnectedClient, keys: Sequence[str]) -> None:
        if replies := client.session.output:
            client.session.output = []
            client.push(replies, keys)

    # Blocking

    def _advance(self, client: ConnectedClient) -> None:
        """Run a client's pending operations until one blocks."""
        session = client.session
        while client.pending:
            operation, was_blocked = client.pending[0], client in self._blocked
            self._execute(session, operation)
            if not was_blocked and session.block_s is not None:
                self._block(client, operation, session.block_s)
            must_wait = session.block_s is not None or (was_blocked and _has_other_type(operation, session.output[-1]))
            if must_wait and self._env.now < client.deadline_s:
                session.output.pop()
                return
            if must_wait and isinstance(session.output[-1], ErrorReply):
                session.output[-1] = None
            self._unblock(client)
            client.pending.popleft()

    def _block(self, client: ConnectedClient, operation: Operation, timeout_s: float) -> None:
        self._blocked[client] = None
        client.awaited, client.deadline_s = list(map(client.session.name_of, operation.keys)), self._env.now + timeout_s
        if operation.name == "xread":
            client.pending[0] = _with_last_ids(operation, client.session)
        self._set_timer(client, self._round_trip_s() if operation.name == "wait" else inf)

    def _set_timer(self, client: ConnectedClient, delay_s: float) -> None:
        if (time_s := min(client.deadline_s, self._env.now + delay_s)) < inf:
            client.timer = self._env.call_at(time_s, self.host.rank, self._on_timer, client)

    def _on_timer(self, client: ConnectedClient) -> None:
        client.timer = None
        self.host.call_when_running(self._check_blocked, self._incarnation, client)

    def _check_blocked(self, client: ConnectedClient) -> None:
        if not self.is_running or client not in self._blocked:
            return
        with self.context:
            self._resume(client)
            self._resume_others()
        if client in self._blocked and client.timer is None and client.pending[0].name == "wait":
            self._set_timer(client, ACKNOWLEDGEMENT_POLL_S)

    def _resume(self, client: ConnectedClient) -> None:
        keys, awaited = client.pending[0].keys, client.awaited
        self._slot = hash_slot(keys[0]) if keys else self._slot
        self._advance(client)
        self._flush(client, awaited)

    def _unblock(self, client: ConnectedClient) -> None:
        self._blocked.pop(client, None)
        if client.timer is not None:
            self._env.cancel_call(client.timer)
            client.timer = None

    # Replication

    def _first_missing_s(self) -> float:
        replicas = self._replication.replicas() if self._replication else []
        return min((replica._first_missing_s(self._env.now) for replica in replicas), default=inf)

    def _round_trip_s(self) -> float:
        """Return the time after which the first replica may have acknowledged a write."""
        trips_s = self._replication.round_trips_s.values() if self._replication else ()
        return min([*trips_s, ACKNOWLEDGEMENT_POLL_S])

    def acknowledging_replicas(self, written_s: float) -> int:
        now_s, trips_s = self._env.now, self._replication.round_trips_s if self._replication else {}
        return sum(
            now_s >= written_s + trip_s and replica._first_missing_s(now_s) > written_s
            for replica, trip_s in trips_s.items()
        )

    # For sessions

    def refusal(self, kind: CommandKind, args: list[bytes]) -> str | None:
        if self._stores.log and self.keyspace.delivery and kind.name in ("publish", "subscribe", "unsubscribe"):
            channels = args[:1] if kind.name == "publish" else args
            self.keyspace.delivery.touch(*(Channel(text_of(channel)) for channel in channels))
        if self._is_cluster:
            if kind.name in ON_ALL_KEYS:
                refuse(f"{kind.name} with shards", "keep the names in a set")
            if kind.name == "select" and args != [b"0"]:
                return "ERR SELECT is not allowed in cluster mode"
            if any(hash_slot(key) != self._slot for key in kind.keys(args)):
                return CROSS_SLOT
        if self.is_full and kind.needs_memory and not self._has_written:  # a script that has written must finish
            return OUT_OF_MEMORY
        return TOO_FEW_REPLICAS if self._lacks_replicas and kind.is_write else None

    def note_write(self, database: int, name: str, args: list[bytes], result: object) -> None:
        size, self._has_written = sum(map(len, args), WRITE_BYTES), True
        if self.history:
            if name == "spop":  # it would pick other members again
                name, args = "srem", [args[0], *(result if isinstance(result, list) else [result])]
            self.history.note_write(database, name, args, size)
        if self._replication:
            self.keyspace.ask_kernel(table.COUNT_WRITE, size=size)
        if name in ("copy", "setbit", "setrange") or name.endswith("store"):  # small commands that make large values
            size += self.keyspace.saved_bytes
        self._stores.memory.note_write(size)

    def info_fields(self, section: bytes) -> dict[str, object]:
        if section == b"server":  # fakeredis would describe the real machine
            return {"os": "Linux", "arch_bits": 64, "process_id": 1}
        if section == b"replication" and self._replication:
            return {"connected_slaves": len(self._replication.replicas())}
        return {}


def _has_other_type(operation: Operation, reply: Reply) -> bool:
    """A pop stays blocked if its key is created with another type."""
    is_pop = not operation.name.startswith(("xreadgroup", "blmove", "brpoplpush"))
    return is_pop and isinstance(reply, ErrorReply) and reply.text.startswith("WRONGTYPE")


def _with_last_ids(xread: Operation, session: Session) -> Operation:
    """Replace each `$` by its stream's last id, so that running the command again finds what has been added."""
    args = list(xread.args)
    for position, key in enumerate(xread.keys, len(args) - len(xread.keys)):
        if args[position] == b"$":
            entry = session.entry(key)
            args[position] = last_stream_id(entry.value) if entry and isinstance(entry.value, XStream) else b"0-0"
    return replace(xread, args=args)
