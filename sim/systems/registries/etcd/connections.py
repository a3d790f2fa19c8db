"""An etcd client's connections: one per member, with keep-alives and reconnection.

Source: etcd's clientv3 3.4 and 3.5 over grpc-go (`http2_client.go`). Requests and streams go round robin over the ready
connections; backoff is as in gRPC's connection-backoff.md. TCP keep-alives are on (`net.Dialer`). gRPC's pings are off
by default; with them, their timeout is also the socket's TCP_USER_TIMEOUT.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable
from functools import partial
from math import inf
from typing import TYPE_CHECKING, Literal

from sim.engine.connections.keep_alives import PING_BYTES, Ping, TcpKeepAlive
from sim.engine.connections.tcp import Call, TcpConnection
from sim.engine.daemons import Daemon, Outcome, RpcResult
from sim.systems.registries.etcd.server import ConnectionHello

if TYPE_CHECKING:
    from sim.systems.registries.etcd import Etcd

DIAL_TIMEOUT_S, BACKOFF_S, BACKOFF_FACTOR, MAX_BACKOFF_S, BACKOFF_JITTER = 20.0, 1.0, 1.6, 120.0, 0.2
"""grpc-go's connection settings: the dial timeout, and the initial value, growth factor, maximum and jitter of the
reconnect back-off."""
TCP_KEEP_ALIVE_S, TCP_KEEP_ALIVE_PROBES = 15.0, 9
"""TCP keep-alive interval of Go's `net.Dialer`, and the number of unanswered probes after which Linux gives up."""


class _GrpcPing(Ping):
    """grpc-go's ping. It is sent only once nothing has been read for its interval, and only while a request or a stream
    is open. `streams` are those of the connection."""

    def __init__(
        self, connection: TcpConnection, interval_s: float, timeout_s: float, streams: list[Callable[[], None]]
    ) -> None:
        super().__init__(connection, ConnectionHello(), interval_s, timeout_s)
        self._streams = streams
        self.last_read_s = -inf if connection.client.is_old else connection.client.clock_s
        """When the client last read anything but the reply to a ping."""

    @property
    def _is_dormant(self) -> bool:
        return not (self._streams or self.connection.calls)

    def on_tick(self) -> None:
        client, due_s = self.connection.client, self.last_read_s + self.interval_s
        if due_s > client.clock_s:
            client.at_clock(due_s, self._send_if_unread_since, self.last_read_s)
        elif not self._is_dormant:
            self.send()

    def before_request(self) -> None:
        if self._is_dormant and self.last_read_s + self.interval_s <= self.connection.client.clock_s:
            self.send()

    def _send_if_unread_since(self, read_s: float) -> None:
        if self.connection.is_open and self.last_read_s == read_s:
            self.connection.wake_periodic()  # a skipped reply counts as read
            if self.last_read_s == read_s and not self._is_dormant:
                self.send()


class Connection:
    """A client's channel to one etcd member, which dials again whenever its TCP connection breaks. The callbacks in
    `streams` are called then.

    `is_busy` says that the client also sends requests which are not messages of this connection, as `call` steps are.
    """

    tcp: TcpConnection

    def __init__(
        self, owner: Daemon, address: str, settings: Etcd, ready: Callable[[], None], *, is_busy: bool = False
    ) -> None:
        self.address, self._is_busy = address, is_busy
        self.state: Literal["dialling", "ready", "waiting"] = "waiting"
        self.streams: list[Callable[[], None]] = []
        self._owner, self._settings, self._ready = owner, settings, ready
        self._failures = 0
        self._ping: _GrpcPing | None = None

    def dial(self) -> None:
        """Connect. The channel is ready once the member's process has answered the handshake of HTTP/2."""
        self.state, self.tcp = "dialling", self._new_tcp_connection()
        self.tcp.dial(DIAL_TIMEOUT_S, partial(self._on_connected, self._owner.clock_s + DIAL_TIMEOUT_S))

    def open(self, is_old: bool = False) -> None:
        """Mark the connection as ready. With `is_old`, it counts as opened before the run began."""
        if is_old:
            self.tcp = self._new_tcp_connection()
            self.tcp.assume_open()
        self.state, self._failures, settings = "ready", 0, self._settings
        if self._is_busy and settings.keep_alive_s is None:
            # TCP sends no keep-alives while data is unacknowledged. This request stands for that data.
            Ping(self.tcp, ConnectionHello(), TCP_KEEP_ALIVE_S, inf)
        else:
            TcpKeepAlive(self.tcp, TCP_KEEP_ALIVE_S, TCP_KEEP_ALIVE_PROBES)
        if settings.keep_alive_s is not None:
            self._ping = _GrpcPing(self.tcp, settings.keep_alive_s, settings.keep_alive_timeout_s, self.streams)
        self._ready()

    def request(
        self,
        message: object,
        then: Callable[[RpcResult], None],
        timeout_s: float = inf,
        *,
        is_periodic: bool = False,
        on_push: Callable[[object], None] | None = None,
    ) -> Call:
        """Send a request on the ready connection; see `TcpConnection.request`."""
        if self._ping is not None:
            self._ping.before_request()
            then = partial(self._on_result, self._ping, then)
            on_push = on_push and partial(self._on_push, self._ping, on_push)
        return self.tcp.request(message, then, timeout_s, is_periodic=is_periodic, on_push=on_push)

    def _on_result(self, ping: _GrpcPing, then: Callable[[RpcResult], None], result: RpcResult) -> None:
        if result.outcome == "ok":
            ping.last_read_s = self._owner.clock_s
        then(result)

    def _on_push(self, ping: _GrpcPing, on_push: Callable[[object], None], message: object) -> None:
        ping.last_read_s = self._owner.clock_s
        on_push(message)

    def _new_tcp_connection(self) -> TcpConnection:
        has_pings = self._settings.keep_alive_s is not None
        user_timeout_s = self._settings.keep_alive_timeout_s if has_pings else None
        return TcpConnection(self._owner, self.address, self._on_closed, user_timeout_s)

    def _on_closed(self) -> None:
        if self.state == "ready":
            streams, self.streams = self.streams, []
            self.dial()
            for on_broken in streams:
                on_broken()

    def _on_connected(self, until_s: float, outcome: Outcome) -> None:
        if outcome == "ok":
            self.tcp.request(ConnectionHello(), self._on_handshake, until_s - self._owner.clock_s, PING_BYTES)
        else:
            self._back_off()

    def _on_handshake(self, answer: RpcResult) -> None:
        if answer.outcome == "ok":
            self.open()
        else:
            self.tcp.close()
            self._back_off()

    def _back_off(self) -> None:
        self.state = "waiting"
        wait_s = min(BACKOFF_S * BACKOFF_FACTOR**self._failures, MAX_BACKOFF_S)
        self._failures += 1
        self._owner.after(wait_s * (1.0 + BACKOFF_JITTER * (2.0 * self._owner.uniform() - 1.0)), self.dial)


class ConnectionOwner(Daemon, ABC):
    """A process with connections to the members, on which streams are opened."""

    streams_opened = 0
    """Number of streams that the process and its predecessors have opened."""

    @abstractmethod
    def with_connection(self, go: Callable[[Connection | None], None]) -> None:
        """Call `go` with a ready connection, or with None if there is none."""


class MemberStream:
    """A client's stream to one etcd member, over a ready connection. When the stream ends, it is reopened after a short
    delay.

    The callbacks `opened` and `ended` are called each time that the stream opens or ends.
    """

    def __init__(
        self, client: ConnectionOwner, retry_s: float, opened: Callable[[Connection], None], ended: Callable[[], None]
    ) -> None:
        self.on: Connection | None = None
        """The connection that carries the stream; None while it is closed."""
        self.number = 0
        """Identifies the stream since it was last opened."""
        self._client, self._retry_s, self._opened, self._ended = client, retry_s, opened, ended
        self._is_begun = False

    def ensure_open(self) -> None:
        """Open the stream to an etcd member, unless that has already been done."""
        if not self._is_begun:
            self._is_begun = True
            self._open()

    def handle_reply(self, connection: Connection, answer: RpcResult, goes_on: bool) -> bool:
        """Handle a reply on the stream over `connection`; `goes_on` says whether the member keeps the stream open.

        Return whether the stream is still open.
        """
        if connection is not self.on:
            return False
        if not goes_on:
            connection.streams.remove(self._end)
            self._end()
        return goes_on

    def _open(self) -> None:
        def go(connection: Connection | None) -> None:
            if connection is None:
                self._client.after(self._retry_s, self._open)
                return
            self._client.streams_opened += 1
            self.on, self.number = connection, self._client.streams_opened
            connection.streams.append(self._end)
            self._opened(connection)

        self._client.with_connection(go)

    def _end(self) -> None:
        self._ended()
        self.on = None
        self._client.after(self._retry_s, self._open)
