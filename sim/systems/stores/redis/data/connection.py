"""A client's connection to a Redis store, which keeps its session: a transaction, subscriptions, a blocked command.

Each request is an ordinary call. What the server sends later travels as messages of the control plane, which are
retransmitted. The receiver gets replies and messages in the order in which the server has sent them.
"""

from collections import deque
from collections.abc import Callable, Hashable, Sequence
from dataclasses import dataclass
from functools import partial
from typing import NamedTuple, Protocol

from sim.engine.control.hosts import Host
from sim.engine.daemons import RESET_BYTES
from sim.engine.processes.commands import Channel
from sim.engine.processes.host import Life
from sim.engine.processes.messages import size_of
from sim.systems.stores.redis.data.commands import Operation, parse_operation
from sim.systems.stores.redis.data.engine import ConnectedClient, Engine
from sim.systems.stores.redis.data.replies import Reply, readable


class Receiver(Protocol):
    def receive(self, replies: list[Reply]) -> None: ...

    def on_reset(self) -> None:
        """The server has gone, or is no longer the primary."""


class Push(NamedTuple):
    number: int
    replies: list[Reply]
    log_arrival: Callable[[], None]


@dataclass(slots=True)
class Request:
    """The content of a call to Redis."""

    operations: Sequence[Operation]
    may_write: bool
    connection: Connection | None
    result: Callable[[list[Reply]], object]
    """Returns what the client's code gets for the replies. It may be an exception, which the client then raises."""


class Connection:
    """`open_connections` is the store's list of those that a server knows."""

    def __init__(self, life: Life, receiver: Receiver, open_connections: dict[Connection, None]) -> None:
        self._life, self._receiver, self._open_connections = life, receiver, open_connections
        self.is_closed = False
        self.ends: dict[int, tuple[Engine, ConnectedClient]] = {}
        """Its session at each shard that it has used."""
        self._pushes, self._is_in_request = deque[Push](), False
        self._pushed = self._arrived = self._pushed_before_reply = 0
        self._has_unserved_request = False
        self._ending_shards: set[int] = set()
        """The shards at which the end of the connection has overtaken its last request."""
        life.on_crash[self] = self.close

    @property
    def client_name(self) -> str:
        return self._life.name

    # At the client

    def begin_request(self) -> None:
        self._is_in_request = self._has_unserved_request = True

    def end_request(self, replies: list[Reply]) -> None:
        self._is_in_request = False
        self._deliver_until(self._pushed_before_reply)
        self._receiver.receive(replies)
        self._deliver_until(self._arrived)

    def _deliver_until(self, number: int) -> None:
        while self._pushes and self._pushes[0].number <= number and not self.is_closed:
            push = self._pushes.popleft()
            push.log_arrival()
            self._receiver.receive(push.replies)

    def _on_push(self, number: int) -> None:
        """A message also brings those that it has overtaken, as a fast retransmit does."""
        self._arrived = max(self._arrived, number)
        if not self._is_in_request:
            self._deliver_until(number)

    def close(self) -> None:
        """Until the servers learn of this, a blocked pop may still take an element, which is then lost."""
        if not self.is_closed:
            self.is_closed = True
            self._life.on_crash.pop(self, None)
            self._life.network.commands.soon(self._tell_servers)

    def _tell_servers(self) -> None:
        own = self._life.loop.host
        for shard, (engine, _) in list(self.ends.items()) if own.node_up else ():
            self._send(
                own, engine.host, RESET_BYTES, partial(self._on_end, shard), partial(self.ends.__contains__, shard)
            )

    def reset(self) -> None:
        """Break the connection at the client."""
        self._in_process(self._on_reset)

    def _on_reset(self) -> None:
        if not self.is_closed:
            self.close()
            self._receiver.on_reset()

    def _in_process(self, function: Callable[[], None]) -> None:
        if self.is_closed:
            self._tell_servers()  # they have missed the end, for example because the machine had no power
        else:
            self._life.loop.call_soon(function)
            self._life.network.commands.soon(self._life.network.scheduler.run)

    # At the server

    def serve(self, engine: Engine, shard: int, request: Request) -> list[Reply] | None:
        """Run a request, and return its replies, or None if the connection belongs to another server."""
        if shard not in self.ends:
            client = engine.connect(partial(self._push, engine))
            if any(other.session.protocol == 3 for _, other in self.ends.values()):
                client.session.call(parse_operation([b"hello", b"3"]))
            self.ends[shard], self._open_connections[self] = (engine, client), None
        known_engine, client = self.ends[shard]
        if known_engine is not engine:
            return None
        self._pushed_before_reply = self._pushed
        is_retry = bool(client.pending) and any(one is client.pending[-1] for one in request.operations)
        replies = engine.serve(() if is_retry else request.operations, client)
        self._has_unserved_request = False
        if shard in self._ending_shards:
            self._drop(shard)
        if self.is_closed:  # a server without a session has not been told yet
            self._life.network.commands.soon(self._tell_servers)
        return replies

    def _push(self, engine: Engine, replies: list[Reply], keys: Sequence[str]) -> None:
        self._pushed += 1
        self._pushes.append(Push(self._pushed, replies, self._log_push(engine, replies, keys)))
        arrive = partial(self._in_process, partial(self._on_push, self._pushed))
        self._send(engine.host, self._life.loop.host, size_of(replies), arrive, lambda: engine.is_running)

    def _log_push(self, engine: Engine, replies: list[Reply], keys: Sequence[str]) -> Callable[[], None]:
        stores = self._life.network.commands
        shown = list(map(readable, replies)) if stores.log else []
        messages = [] if keys else [one for one in shown if isinstance(one, list) and len(one) >= 3]
        subjects: list[Hashable] = [*keys, *(Channel(message[-2]) for message in messages)]
        texts = [f"message {message[-1]!r} on {message[-2]}" for message in messages]
        text = ", ".join(texts) or f"returns {', '.join(map(repr, shown))}"
        return stores.log_push(engine.host.name, self._life.name, text, *subjects)

    def on_server_end(self, engine: Engine) -> None:
        """Let the machine of a former server reset the connection."""
        del self._open_connections[self]
        self._send(engine.host, self._life.loop.host, RESET_BYTES, self.reset, lambda: not self.is_closed)

    def _on_end(self, shard: int) -> None:
        """TCP delivers the end after the data, so the last request still needs its session.

        That request may be lost. So a blocked session ends at once, and any other when it is told a second time.
        """
        is_idle = shard in self.ends and not self.ends[shard][1].pending
        if self._has_unserved_request and is_idle and shard not in self._ending_shards:
            self._ending_shards.add(shard)
        else:
            self._drop(shard)

    def _drop(self, shard: int) -> None:
        if shard in self.ends:
            engine, client = self.ends.pop(shard)
            engine.disconnect(client)
        if not self.ends:
            self._open_connections.pop(self, None)

    def _send(
        self, sender: Host, receiver: Host, size: float, arrive: Callable[[], None], is_wanted: Callable[[], bool]
    ) -> None:
        self._life.network.cluster.messages.send_message(sender, receiver, size, arrive, lambda since_s: is_wanted())
