"""RPCs to Consul servers: one yamux connection to each, the choice of a server, and the rules for retries.

Source: Consul's `agent/pool/pool.go`, `agent/router/manager.go`, `agent/consul/client.go` (`RPC`) and `rpc.go`
(`canRetry`); yamux's `session.go`. A connection is pinged even while it is idle, and is closed if a ping times out.
Only two errors are retried: a missing leader, and a read whose connection was closed. All others, such as a refused
connection, reach the caller.

Departures: the pause before a retry is random, as in Consul 1.7, whereas later versions double it; idle connections
stay open; an agent does not move to another server every few minutes to balance the load.
"""

from collections.abc import Callable, Sequence
from functools import partial
from typing import Any, NamedTuple

from sim.engine.connections.keep_alives import Ping
from sim.engine.connections.tcp import TcpConnection
from sim.engine.daemons import Daemon, Outcome, RpcResult

Then = Callable[[Any], None]
RPC_HOLD_S = 7.0
"""How long a request waits for a leader before it fails (`RPCHoldTimeout`)."""
JITTER_FRACTION = 16
"""Consul's waiting and hold times get random jitter of up to 1/JITTER_FRACTION of their length."""
KEEPALIVE_INTERVAL_S = 30.0
KEEPALIVE_TIMEOUT_S = 10.0
"""Keep-alive timeout of yamux, which carries an agent's RPCs. A silent server is dropped after 10 to 40 s."""
RPC_TIMEOUT_S = 60.0
"""Consul's `rpc_client_timeout`, added to the wait of a blocking query."""
DIAL_TIMEOUT_S = 10.0


class YamuxKeepAlive(NamedTuple):
    """A yamux keep-alive ping."""


class RpcFailed(NamedTuple):
    why: str


NO_LEADER = RpcFailed("no cluster leader")
NO_SERVERS = RpcFailed("no known servers")
CONNECTION_CLOSED = RpcFailed("connection closed")
_ERRORS = {"reset": CONNECTION_CLOSED, "refused": RpcFailed("connection refused"), "timeout": RpcFailed("timed out")}


def response_or_error(result: RpcResult) -> Any:
    """Return a server's response, or the `RpcFailed` for an error of its connection."""
    return result.message if result.outcome == "ok" else _ERRORS[result.outcome]


def retry_deadline_s(message: object, now_s: float) -> float:
    """Return until when a request that starts now may be retried. A blocking query gets its wait on top
    (`HasTimedOut`)."""
    blocks_s: float = getattr(message, "wait_s", 0.0) if getattr(message, "last_index", 0) else 0.0
    return now_s + RPC_HOLD_S + blocks_s * (1 + 1 / JITTER_FRACTION)


def is_retryable(message: object, error: RpcFailed) -> bool:
    """Return whether an error is safe to retry. A write that has lost its connection may have been committed."""
    return error == NO_LEADER or (error == CONNECTION_CLOSED and not getattr(message, "is_write", False))


def retry_pause_s(owner: Daemon) -> float:
    return RPC_HOLD_S / JITTER_FRACTION * owner.uniform()


class ServerConnections:
    """The connections from one Consul process to the servers, between the start of that process and its next crash.
    The first request to a server dials it, and the next ones wait for that dial."""

    def __init__(self, owner: Daemon) -> None:
        self._owner = owner
        self._connections: dict[str, TcpConnection] = {}
        self._waiting: dict[str, list[Callable[[Outcome], None]]] = {}
        """The requests that wait for each dial."""

    def assume_open(self, to: str) -> None:
        """Add a connection that was opened before the run began."""
        self._new_connection(to).assume_open()
        self._start_pings(to)

    def ask(self, to: str, message: Any, then: Callable[[RpcResult], None], wait_s: float = 0.0) -> None:
        """Send an RPC to a Consul server. The callback `then` receives the reply, or the error of the connection."""

        def send(dial: Outcome) -> None:
            if dial == "ok":
                self._connections[to].request(message, then, wait_s * (1 + 1 / JITTER_FRACTION) + RPC_TIMEOUT_S)
            else:
                then(RpcResult(dial))

        if to in self._waiting:
            self._waiting[to].append(send)
        elif to in self._connections:
            send("ok")
        else:
            self._waiting[to] = [send]
            self._new_connection(to).dial(DIAL_TIMEOUT_S, partial(self._on_dialled, to))

    def _new_connection(self, to: str) -> TcpConnection:
        connection = self._connections[to] = TcpConnection(self._owner, to, partial(self._forget, to))
        return connection

    def _forget(self, to: str) -> None:
        del self._connections[to]

    def _start_pings(self, to: str) -> None:
        Ping(self._connections[to], YamuxKeepAlive(), KEEPALIVE_INTERVAL_S, KEEPALIVE_TIMEOUT_S)

    def _on_dialled(self, to: str, outcome: Outcome) -> None:
        if outcome == "ok":
            self._start_pings(to)
        else:
            self._forget(to)
        for send in self._waiting.pop(to):
            send(outcome)


class ServerPool:
    """Sends RPCs to the first of a shuffled list of servers. After any error, that server moves to the end."""

    def __init__(self, owner: Daemon, addresses: Sequence[str]) -> None:
        self._owner, self._connections = owner, ServerConnections(owner)
        self._addresses = sorted(addresses, key=lambda _: owner.uniform())
        if owner.is_old and addresses:
            self._connections.assume_open(self._addresses[0])

    def add(self, address: str) -> bool:
        """Add a server at the end of the list, and return whether it is new."""
        is_new = address not in self._addresses
        if is_new:
            self._addresses.append(address)
        return is_new

    def remove(self, address: str) -> None:
        """Send no more RPCs to a server. The pending ones keep waiting for it."""
        if address in self._addresses:
            self._addresses.remove(address)

    def call(self, message: Any, then: Then, wait_s: float = 0.0, until_s: float | None = None) -> None:
        """Send an RPC, with retries until `until_s`. `then` receives a server's reply, or `RpcFailed`."""
        owner, addresses = self._owner, self._addresses
        if not addresses:
            owner.after(0.0, then, NO_SERVERS)
            return
        server = addresses[0]
        last_s = retry_deadline_s(message, owner.clock_s) if until_s is None else until_s

        def ended(result: RpcResult) -> None:
            response = response_or_error(result)
            if isinstance(response, RpcFailed):
                if addresses[:1] == [server]:
                    addresses.append(addresses.pop(0))
                if is_retryable(message, response) and owner.clock_s < last_s:
                    owner.after(retry_pause_s(owner), self.call, message, then, wait_s, last_s)
                    return
            then(response)

        self._connections.ask(server, message, ended, wait_s)
