"""A member's HTTP requests to its peers, by which it forwards keep-alives.

Source: etcd 3.4.16, `rafthttp.NewRoundTripper` and `peerDialTimeout`. A request has no timeout but its caller's. It
needs a connection of its own, so it dials if the idle ones are in use, and a dial has a short timeout. Departures:
there is one idle connection to each peer, whereas etcd keeps as many as it has ever used at once; a request leaves
together with its SYN.
"""

from collections import Counter
from collections.abc import Callable

from sim.engine.connections.tcp import TcpConnection
from sim.engine.daemons import Daemon, Outcome, RpcResult


class PeerRequests:
    def __init__(self, member: Daemon, dial_timeout_s: float) -> None:
        self._member, self._dial_timeout_s = member, dial_timeout_s
        self._pending: Counter[str] = Counter()

    def ask(self, peer: str, message: object, then: Callable[[RpcResult], None], timeout_s: float) -> None:
        """Send a request as `Daemon.ask` does. If its dial times out, it ends as `refused`."""
        is_over = False

        def end(result: RpcResult) -> None:
            nonlocal is_over
            if not is_over:
                is_over = True
                self._pending[peer] -= 1
                then(result)

        def dialled(outcome: Outcome) -> None:
            connection.close()
            if outcome == "timeout":
                end(RpcResult("refused"))

        if self._pending[peer]:
            connection = TcpConnection(self._member, peer, lambda: None)
            connection.dial(self._dial_timeout_s, dialled)
        self._pending[peer] += 1
        self._member.ask(peer, message, end, timeout_s)
