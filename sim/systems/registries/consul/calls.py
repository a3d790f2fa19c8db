"""RPCs to Consul servers (Consul 1.17: `agent/pool`, `agent/router`, yamux 0.1).

A silent connection is closed when a keep-alive times out, which fails all requests pending on it.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from math import inf
from typing import Any, NamedTuple

from sim.engine.daemons import Daemon, RpcResult

Then = Callable[[Any], None]
RPC_HOLD_S = 7.0
"""How long a request waits for a leader before it fails (`RPCHoldTimeout`)."""
JITTER_FRACTION = 16
"""Consul's waiting and hold times get random jitter of up to 1/JITTER_FRACTION of their length."""
KEEPALIVE_INTERVAL_S = 30.0
KEEPALIVE_TIMEOUT_S = 10.0
"""Keep-alive timeout of yamux, which carries an agent's RPCs. A silent server is dropped after interval plus
timeout."""
RPC_TIMEOUT_S = 60.0
"""Consul's `rpc_client_timeout`, added to the wait of a blocking query."""


class YamuxKeepAlive(NamedTuple):
    """A yamux keep-alive ping."""


class RpcFailed(NamedTuple):
    why: str


class PendingRpc(NamedTuple):
    to: str
    incarnation: int
    then: Callable[[RpcResult], None]


class ServerConnections:
    """The connections from one Consul process to the servers, between the start of that process and its next crash."""

    def __init__(self, owner: Daemon) -> None:
        self._owner = owner
        self._open: dict[int, PendingRpc] = {}
        self._count = 0
        first_s = KEEPALIVE_INTERVAL_S * owner.uniform()
        self._keepalive_timer = owner.every(
            KEEPALIVE_INTERVAL_S, self._send_keepalives, first_s, lambda: 0.0 if self._open else inf
        )

    def ask(self, to: str, message: Any, then: Callable[[RpcResult], None], wait_s: float = 0.0) -> None:
        """Send an RPC to a Consul server. The callback `then` receives the reply, or the reason why the connection
        ended."""
        self._count += 1
        number = self._count
        self._open[number] = PendingRpc(to, self._server_incarnation(to), then)
        if len(self._open) == 1:
            self._keepalive_timer.reschedule()
        timeout_s = wait_s * (1 + 1 / JITTER_FRACTION) + RPC_TIMEOUT_S
        self._owner.ask(to, message, partial(self._complete_rpc, number), timeout_s)

    def _server_incarnation(self, address: str) -> int:
        """Return a server's incarnation; a restarted server resets the connections of its predecessor.

        It is read only when a request is sent and when a keep-alive is answered, which is all that TCP would reveal.
        """
        return self._owner.cluster.hosts.find_host(address.partition("/")[0]).incarnation

    def _complete_rpc(self, number: int, answer: RpcResult) -> None:
        waiting = self._open.pop(number, None)
        if waiting is not None:
            waiting.then(answer)

    def _send_keepalives(self) -> None:
        for server in dict.fromkeys(waiting.to for waiting in self._open.values()):
            numbers = [number for number, waiting in self._open.items() if waiting.to == server]
            self._owner.ask(server, YamuxKeepAlive(), partial(self._on_keepalive_reply, numbers), KEEPALIVE_TIMEOUT_S)

    def _on_keepalive_reply(self, numbers: list[int], answer: RpcResult) -> None:
        for number in numbers:
            waiting = self._open.get(number)
            if waiting is not None and (
                answer.outcome != "ok" or self._server_incarnation(waiting.to) != waiting.incarnation
            ):
                self._complete_rpc(number, RpcResult("reset"))


class ServerPool:
    """Sends RPCs to one server until it fails, then to the next of a list that is shuffled once.

    A failed RPC is retried after a short random delay, for up to `RPC_HOLD_S`.
    """

    def __init__(self, owner: Daemon, addresses: Sequence[str]) -> None:
        self._owner, self._connections = owner, ServerConnections(owner)
        self._addresses = sorted(addresses, key=lambda _: owner.uniform())
        self._server_index = 0

    def call(self, message: Any, then: Then, wait_s: float = 0.0, until_s: float | None = None) -> None:
        """Send an RPC. `then` receives a server's reply, or `RpcFailed`."""
        server_index = self._server_index

        def ended(answer: RpcResult) -> None:
            if answer.outcome == "ok":
                then(answer.message)
                return
            if server_index == self._server_index:
                self._server_index += 1
            last_s = self._owner.clock_s + RPC_HOLD_S if until_s is None else until_s
            if self._owner.clock_s < last_s:
                pause_s = RPC_HOLD_S / JITTER_FRACTION * self._owner.uniform()
                self._owner.after(pause_s, self.call, message, then, wait_s, last_s)
            else:
                then(RpcFailed(f"no server: {answer.outcome}"))

        self._connections.ask(self._addresses[server_index % len(self._addresses)], message, ended, wait_s)
