"""A TCP connection from a client daemon to a server daemon, with requests and streams multiplexed on it.

It is what gRPC and yamux have in common. Messages keep their order in each direction. The connection dies when the
server's process does, when a rebooted machine resets it, when data stays unacknowledged for too long, or when a
keep-alive fails (`keep_alives`). All pending requests then end as `reset`, and nothing is retransmitted.

Departures: acknowledgements take no time and are never lost; the server sends no keep-alives of its own.
"""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from math import inf
from typing import Literal

from sim.engine.connections.ordered_channel import OrderedChannel
from sim.engine.control.control_messages import MessageRecord
from sim.engine.control.timers import SkippablePeriodicRequest, Timer
from sim.engine.daemons import MESSAGE_BYTES, RESET_BYTES, TIMED_OUT, Daemon, Outcome, RpcResult
from sim.model.policies.clients import Tcp

HEADER_BYTES = 40.0
"""Size of a segment without data, such as a SYN or a TCP keep-alive."""
TCP_GIVES_UP_S = 924.6
"""Time after which Linux drops a connection with unacknowledged data, with tcp_retries2 = 15 (ip-sysctl)."""
_LINUX = Tcp()
RESET = RpcResult("reset")
Then = Callable[[RpcResult], None]


def syn_timeout_s(retransmissions: int) -> float:
    """Return how long a SYN waits for its reply after so many retransmissions. As in a current Linux
    (`tcp_syn_linear_timeouts`), it is sent again after 1, 2, 3, 4, 5, 7, 11, 19 … seconds."""
    return _LINUX.rto_initial_s * 2.0 ** max(retransmissions - _LINUX.syn_linear_timeouts, 0)


@dataclass(eq=False, slots=True, repr=False)
class Call:
    """One request. The server's `asked` gets it as `reply`: calling it sends the response, and ends the request."""

    connection: TcpConnection
    then: Then
    reply_bytes: float
    is_periodic: bool
    on_push: Callable[[object], None] | None
    timeout: Timer | None = None

    def __call__(self, response: object) -> None:
        connection, result = self.connection, RpcResult("ok", response)
        connection.send_to_client(
            result, self.reply_bytes, partial(connection.complete, self, result), self.is_periodic
        )

    def push(self, message: object, size_bytes: float) -> None:
        """Send a message of a streamed response. The request stays open."""
        assert self.on_push is not None, "the client does not expect a stream"
        self.connection.send_to_client(message, size_bytes, partial(self.on_push, message))


class TcpConnection:
    """One connection, from its dial to its close; a client that reconnects creates another.

    `on_closed` is called when an open connection dies, before its pending requests fail. `user_timeout_s` is the socket
    option TCP_USER_TIMEOUT: how long data may stay unacknowledged.
    """

    def __init__(
        self, client: Daemon, address: str, on_closed: Callable[[], None], user_timeout_s: float | None = None
    ) -> None:
        cluster = client.cluster
        self.client, self.server, self.user_timeout_s = client, cluster.daemon(address), user_timeout_s
        self.client_host, self.server_host = (cluster.hosts.find_host(end.host) for end in (client, self.server))
        self.state: Literal["new", "dialling", "open", "closed"] = "new"
        self.calls: dict[Call, None] = {}
        """The pending requests, oldest first."""
        self.periodic: dict[SkippablePeriodicRequest, None] = {}
        """The timers that send periodic messages on this connection. They are cancelled when it closes."""
        self._network, self._on_closed = cluster.messages, on_closed
        self._client_incarnation, self._server_incarnation = self.client_host.incarnation, -1
        self._client_socket, self._server_socket = ClientSocket(self), ServerSocket(self)
        self.outgoing = OrderedChannel(self._network, self.client_host, self.server_host, self._client_socket)
        self.incoming = OrderedChannel(self._network, self.server_host, self.client_host, self._server_socket)

    @property
    def is_open(self) -> bool:
        """Whether the client's process is alive and believes that the connection is open."""
        return self.state == "open" and self.client_host.incarnation == self._client_incarnation

    @property
    def is_known_to_server(self) -> bool:
        return self.server_host.incarnation == self._server_incarnation and not self._server_socket.has_given_up

    @property
    def is_steady(self) -> bool:
        """Whether a message that is not lost would be handled as soon as it arrives."""
        is_stalled = self.outgoing.is_stalled or self.incoming.is_stalled
        return not is_stalled and self.server_host.is_running and self.is_known_to_server

    # Opening and closing

    def dial(self, timeout_s: float, then: Callable[[Outcome], None]) -> None:
        """Open the connection by a handshake, and pass `ok`, `refused` or `timeout` to `then`. The kernel of a paused
        server completes the handshake too."""
        self.state = "dialling"
        self._on_dialled = then
        self._dial_timeout = self.client.after(timeout_s, self._end_dial, "timeout")
        self._send_syn(0)

    def assume_open(self) -> None:
        """Open the connection without a handshake, because that happened before the run began."""
        self._accept()
        self.state = "open"

    def close(self) -> None:
        """Close the client's end, and fail the pending requests."""
        if self.state != "open":
            return
        for timer in list(self.periodic):
            timer.cancel()
        self.state = "closed"
        self._on_closed()
        for call in list(self.calls):
            self.complete(call, RESET)

    def on_server_exit(self) -> None:
        """Close the server's end, as the kernel does for a process that has died. Earlier replies still arrive."""
        self._server_socket.is_orphan = True
        if self.state != "closed" and self.client_host.incarnation == self._client_incarnation:
            record = self._network.record_message(self.server.address, self.client.address, RESET)
            self.incoming.send(RESET_BYTES, partial(self._arrive_at_client, record, self.close))

    def send_reset(self) -> None:
        """Answer a segment for a connection that the server's machine does not know. A reset is sent only once."""
        record = self._network.record_message(self.server.address, self.client.address, RESET)
        arrive = partial(self._arrive_at_client, record, self.close)
        self._network.send_message(self.server_host, self.client_host, RESET_BYTES, arrive)

    def _send_syn(self, retransmissions: int) -> None:
        self._network.send_message(self.client_host, self.server_host, HEADER_BYTES, self._on_syn)
        self._syn_timer = self.client.after(syn_timeout_s(retransmissions), self._send_syn, retransmissions + 1)

    def _on_syn(self) -> None:
        if self.state != "dialling":
            return
        if self.server_host.up:
            self._accept()
        arrive = partial(self.at_client, self._end_dial, "ok" if self.server_host.up else "refused")
        self._network.send_message(self.server_host, self.client_host, HEADER_BYTES, arrive)

    def _accept(self) -> None:
        self._server_incarnation = self.server_host.incarnation
        self.server.on_exit[self.client.address] = self.on_server_exit

    def _end_dial(self, outcome: Outcome) -> None:
        if self.state == "dialling":
            self._dial_timeout.cancel()
            self._syn_timer.cancel()
            self.state = "open" if outcome == "ok" else "closed"
            self._on_dialled(outcome)

    # Requests

    def request(
        self,
        message: object,
        then: Then,
        timeout_s: float = inf,
        size_bytes: float = MESSAGE_BYTES,
        *,
        is_periodic: bool = False,
        on_push: Callable[[object], None] | None = None,
    ) -> Call:
        """Send a request on the open connection. `then` gets the response, which has the request's size, or `reset` or
        `timeout`. `on_push` gets the messages of a streamed response. For `is_periodic`, see `OrderedChannel.send`."""
        call = Call(self, then, size_bytes, is_periodic, on_push)
        self.calls[call] = None
        self._send_to_server(message, size_bytes, partial(self.server.asked, self.client.address, message, call), call)
        if timeout_s < inf:
            call.timeout = self.client.after(timeout_s, partial(self.complete, call, TIMED_OUT))
        return call

    def notify(self, message: object) -> None:
        """Send a message without a response to the server's `received`."""
        self._send_to_server(message, MESSAGE_BYTES, partial(self.server.received, self.client.address, message), None)

    def complete(self, call: Call, result: RpcResult) -> None:
        if call in self.calls:
            self.abandon(call)
            call.then(result)

    def abandon(self, call: Call) -> None:
        """Stop waiting for a response. The request is still delivered."""
        self.calls.pop(call, None)
        if call.timeout is not None:
            call.timeout.cancel()

    # Delivery

    def send_to_client(
        self, message: object, size_bytes: float, handle: Callable[[], None], is_periodic: bool = False
    ) -> None:
        if self.is_known_to_server:
            record = self._network.record_message(self.server.address, self.client.address, message)
            self.incoming.send(size_bytes, partial(self._arrive_at_client, record, handle), is_periodic)

    def at_client(self, act: Callable[..., None], *arguments: object) -> None:
        """Call a function in the client's process: now, when it resumes, or never if it has died."""
        self.client_host.call_when_running(act, self._client_incarnation, *arguments)

    def wake_periodic(self) -> None:
        """Stop skipping the periodic messages, because they may no longer be answered in time."""
        for timer in list(self.periodic):
            self.client.cluster.quiescence.wake(timer)

    def _send_to_server(
        self, message: object, size_bytes: float, handle: Callable[[], None], call: Call | None
    ) -> None:
        if self.is_open:
            record = self._network.record_message(self.client.address, self.server.address, message)
            arrive = partial(self._arrive_at_server, record, handle)
            self.outgoing.send(size_bytes, arrive, call is not None and call.is_periodic)

    def _arrive_at_server(self, record: MessageRecord | None, handle: Callable[[], None]) -> None:
        if not self.is_known_to_server:
            self.send_reset()
            return
        if record is not None:
            record.arrived_s = self.client.now
        self.server_host.call_when_running(handle, self._server_incarnation)

    def _arrive_at_client(self, record: MessageRecord | None, handle: Callable[[], None]) -> None:
        if record is not None and self.client_host.up:
            record.arrived_s = self.client.now
        self.at_client(self._read, handle)

    def _read(self, handle: Callable[[], None]) -> None:
        if self.state == "open":
            handle()


class ClientSocket:
    """The retransmission rules of the client's kernel."""

    def __init__(self, connection: TcpConnection) -> None:
        self._connection = connection
        self._give_up: Timer | None = None

    def may_retransmit(self, since_s: float) -> bool:
        return self._connection.is_open

    def on_stall(self, since_s: float) -> None:
        connection = self._connection
        connection.wake_periodic()
        if self._give_up is not None:
            self._give_up.cancel()
        left_s = since_s + (connection.user_timeout_s or TCP_GIVES_UP_S) - connection.client.now
        self._give_up = connection.client.after(left_s, self._close_if_stalled)

    def _close_if_stalled(self) -> None:
        if self._connection.outgoing.is_stalled:
            self._connection.close()


class ServerSocket:
    """The retransmission rules of the server's kernel. An orphan is the socket of a process that has died."""

    def __init__(self, connection: TcpConnection) -> None:
        self._connection = connection
        self.is_orphan = self.has_given_up = False

    def may_retransmit(self, since_s: float) -> bool:
        connection = self._connection
        if connection.client.now - since_s > TCP_GIVES_UP_S or not connection.server_host.node_up:
            self.has_given_up = True
        return connection.is_open and not self.has_given_up and (self.is_orphan or connection.is_known_to_server)

    def on_stall(self, since_s: float) -> None:
        self._connection.wake_periodic()
