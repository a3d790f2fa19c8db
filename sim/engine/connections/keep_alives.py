"""The keep-alives by which a client finds out that a connection is dead. They are skipped while it is steady."""

from collections.abc import Callable

from sim.engine.connections.tcp import HEADER_BYTES, TcpConnection
from sim.engine.daemons import RpcResult

PING_BYTES = 17.0


def start_keep_alive_timer(
    connection: TcpConnection,
    interval_s: float,
    send: Callable[[], None],
    size_bytes: float,
    limit_s: float,
    is_answered: Callable[[], bool] = lambda: True,
) -> None:
    """Call `send` periodically until the connection closes. Ticks are skipped while `is_answered()` holds and a message
    of this size would return within `limit_s`. A connection that is older than the run starts at a random phase."""
    client, ends = connection.client, (connection.client_host, connection.server_host)

    def until(tick: int) -> float:
        if not (connection.is_steady and is_answered()):
            return tick
        return client.cluster.messages.next_failed_tick(tick - 1, timer.tick_time_s, ends, size_bytes, limit_s)

    def resume(first: int, tick: int) -> int:
        """Replay the last keep-alive, whose reply may still be in flight."""
        return max(first, tick - 1)

    first_s = interval_s * (client.uniform() if client.is_old else 1.0)
    timer = client.exchange(interval_s, send, first_s, until, resume)
    connection.periodic[timer] = None


class TcpKeepAlive:
    """TCP's keep-alive probes, which the server's kernel answers even while its process is paused.

    Source: Linux, `tcp_keepalive_timer`. No probe is sent while data is unacknowledged. The connection is closed after
    `probes` unanswered ones or, if it has a user timeout, once that has passed and one is unanswered.
    """

    def __init__(self, connection: TcpConnection, interval_s: float, probes: int) -> None:
        self._connection, self._interval_s, self._probes = connection, interval_s, probes
        self._unanswered = 0
        start_keep_alive_timer(connection, interval_s, self._probe, HEADER_BYTES, interval_s, self._is_answered)

    def _is_answered(self) -> bool:
        """Return whether all probes were answered, except for the one that has just been sent."""
        return self._unanswered <= 1

    def _has_timed_out(self) -> bool:
        user_timeout_s = self._connection.user_timeout_s
        if user_timeout_s is None:
            return self._unanswered >= self._probes
        return self._unanswered > 0 and (self._unanswered + 1) * self._interval_s >= user_timeout_s

    def _probe(self) -> None:
        connection = self._connection
        if connection.outgoing.is_stalled:
            self._unanswered = 0
        elif self._has_timed_out():
            connection.close()
        else:
            self._unanswered += 1
            network = connection.client.cluster.messages
            network.send_message(connection.client_host, connection.server_host, HEADER_BYTES, self._on_probe)

    def _on_probe(self) -> None:
        connection = self._connection
        if connection.is_known_to_server:
            network = connection.client.cluster.messages
            network.send_message(connection.server_host, connection.client_host, HEADER_BYTES, self._on_acknowledged)
        else:
            connection.send_reset()

    def _on_acknowledged(self) -> None:
        self._unanswered = 0


class Ping:
    """A protocol's ping, which the server's process answers. Without an answer in time, the connection is closed."""

    def __init__(self, connection: TcpConnection, message: object, interval_s: float, timeout_s: float) -> None:
        self.connection, self.interval_s = connection, interval_s
        self._message, self._timeout_s = message, timeout_s
        start_keep_alive_timer(connection, interval_s, self.on_tick, PING_BYTES, min(interval_s, timeout_s))

    def on_tick(self) -> None:
        self.send()

    def send(self) -> None:
        self.connection.request(self._message, self.on_result, self._timeout_s, PING_BYTES, is_periodic=True)

    def on_result(self, result: RpcResult) -> None:
        if result.outcome == "timeout":
            self.connection.close()
