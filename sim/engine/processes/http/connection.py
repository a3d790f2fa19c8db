"""What travels beside the call of an HTTP request: the parts of a streamed response, and the client's disconnect.

Both are messages of the control plane, as for Redis. The call's reply still carries the whole response over its links.
"""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from http import HTTPStatus

from sim.engine.daemons import BROKEN_AFTER_S, RESET_BYTES
from sim.engine.processes.host import Life
from sim.engine.processes.http.content import Headers


@dataclass(eq=False)
class ServerEnd:
    """A server's side of a request. With the retries or hedges of a call policy, a request has several."""

    life: Life
    on_disconnect: Callable[[], None]
    has_read_body: bool = False
    status: int = HTTPStatus.INTERNAL_SERVER_ERROR
    headers: Headers = field(default_factory=list)
    chunks: list[bytes] = field(default_factory=list)
    is_over: bool = False
    is_complete: bool = False
    """A response that is over without being complete has broken off."""


class HttpConnection:
    def __init__(self, client: Life) -> None:
        self._client, self._is_closed = client, False
        self.servers: list[ServerEnd] = []
        self.stream: ServerEnd | None = None
        """The response whose headers have arrived ahead of the call's reply."""
        self.arrived_chunks = 0
        self.has_stream_ended = False
        self.changed = asyncio.Event()
        """Set whenever something arrives at the client."""
        client.on_crash[self] = self.close

    # At the client

    def close(self) -> None:
        if not self._is_closed:
            self._is_closed = True
            del self._client.on_crash[self]
            for server in self.servers:
                self._disconnect(server)

    def _disconnect(self, server: ServerEnd) -> None:
        if not server.is_over:
            _send(self._client, server.life, RESET_BYTES, server.on_disconnect)

    def receive(self, server: ServerEnd, chunk_count: int, is_end: bool) -> None:
        """Take a response up to a chunk. A part also brings those that it has overtaken, as a fast retransmit does."""
        if self._is_closed:
            return
        self.stream = self.stream or server
        if server is self.stream:
            self.arrived_chunks = max(self.arrived_chunks, chunk_count)
            self.has_stream_ended |= is_end
            self.changed.set()

    # At the server

    def accept(self, server: ServerEnd) -> None:
        self.servers.append(server)
        if self._is_closed:
            self._disconnect(server)

    def flush(self, server: ServerEnd, size_bytes: int) -> None:
        """Send the client what a server has written so far, of which so many bytes are new."""
        if not self._is_closed:
            arrive = partial(self.receive, server, len(server.chunks), server.is_over)
            _send(server.life, self._client, size_bytes, arrive)


def _send(sender: Life, receiver: Life, size_bytes: float, arrive: Callable[[], None]) -> None:
    """Call a function in the receiver when a message gets there. The machine of a dead process still sends it."""
    network, source = sender.network, sender.loop.host

    def is_wanted(since_s: float) -> bool:
        return source.node_up and not receiver.loop.is_closed() and network.env.now - since_s < BROKEN_AFTER_S

    def deliver() -> None:
        receiver.loop.call_soon(arrive)
        network.scheduler.run()

    def transmit() -> None:
        if is_wanted(network.env.now):
            network.cluster.messages.send_message(source, receiver.loop.host, size_bytes, deliver, is_wanted)

    network.commands.soon(transmit)
