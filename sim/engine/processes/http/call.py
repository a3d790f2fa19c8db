"""One HTTP request as a call, with the timeouts and errors of httpx 0.29. A URL's host is a service or an instance."""

import asyncio
import json
from http import HTTPStatus
from math import inf
from typing import NamedTuple
from urllib.parse import urlsplit

import httpx

from sim.core.errors import DsimError
from sim.engine.processes.event_loop import MIN_DELAY_S
from sim.engine.processes.host import Life
from sim.engine.processes.http.connection import HttpConnection
from sim.engine.processes.http.content import HTTP_ENDPOINT, BrokenResponse, HttpRequest, HttpResponse
from sim.engine.processes.http.progress import paused_servers, progress_of
from sim.engine.processes.messages import CallError
from sim.engine.processes.unsupported import end_run

SOCKET_BUFFER_BYTES = 4 << 20
"""A larger body can only be written if the server reads it. This is the maximum in Linux's `tcp_wmem`."""
STATUS_OF_OUTCOME = {"error": HTTPStatus.INTERNAL_SERVER_ERROR, "shed": HTTPStatus.SERVICE_UNAVAILABLE}
INCOMPLETE_BODY = "peer closed connection without sending complete message body"


class Timeouts(NamedTuple):
    """Each is infinite if httpx has none."""

    pool_s: float
    connect_s: float
    write_s: float
    read_s: float

    @classmethod
    def of(cls, request: httpx.Request) -> Timeouts:
        given = map(request.extensions.get("timeout", {}).get, ("pool", "connect", "write", "read"))
        return cls(*(inf if timeout_s is None else timeout_s for timeout_s in given))


class HttpCall:
    """Creating one sends the request. `must_connect` is false on a connection that has been kept alive."""

    def __init__(self, life: Life, host: str, request: HttpRequest, timeouts: Timeouts, must_connect: bool) -> None:
        self._life, self._timeouts, self._must_connect = life, timeouts, must_connect
        self._is_large = len(request.body) > SOCKET_BUFFER_BYTES
        self._connection = HttpConnection(life)
        self._is_connected, self._has_ended = not must_connect, False
        self._result: object = None
        self._error: CallError | None = None
        self._reply = HttpResponse(HTTPStatus.OK)
        """The unread rest of a response that has arrived in one piece."""
        self._read_chunks = 0
        self._paused_servers = paused_servers(life, host)
        try:
            self._number = self._send(host, request)
        except DsimError as error:
            end_run(DsimError(f"{request.method} http://{host}: {error}"))
        if self._speaks_http and (message := life.network.messages.get(self._number)):
            message.connection = self._connection

    def _send(self, host: str, request: HttpRequest) -> int:
        """A service without HTTP is called at the endpoint that the path's first segment names."""
        if host in self._life.network.commands.destinations:
            raise DsimError(f"{host} is a store, whose HTTP interface is not simulated; use its client")
        endpoints = self._life.background.routes.endpoints_of(host)
        self._speaks_http = HTTP_ENDPOINT in endpoints
        if self._speaks_http:
            return self._life.send(host, HTTP_ENDPOINT, ((request,), {}), self._on_end)
        segment = urlsplit(request.target).path.split("/")[1]
        endpoint = endpoints[0] if len(endpoints) == 1 else segment or "main"
        return self._life.send(host, endpoint, ((), request.arguments()), self._on_end)

    def _on_end(self, result: object, error: CallError | None) -> None:
        self._has_ended, self._result, self._error = True, error.detail if error else result, error
        stream = self._connection.stream
        if stream and stream.is_over and isinstance(self._result, HttpResponse):
            self._connection.receive(stream, len(stream.chunks), is_end=True)
        if stream is None:
            self._connection.close()  # the reply may have overtaken the parts of its own stream
        self._connection.changed.set()

    def close(self, outcome: str = "cancelled") -> None:
        if not self._life.loop.is_closed():
            self._life.network.give_up(self._number, outcome)
            self._connection.close()

    async def _wait(self, timeout_s: float) -> bool:
        """Return whether something arrives in time."""
        changed = self._connection.changed
        changed.clear()
        try:
            async with asyncio.timeout(timeout_s):
                await changed.wait()
        except TimeoutError:
            return changed.is_set()  # a paused process finds both when it resumes
        return True

    # The headers

    async def read_headers(self) -> HttpResponse:
        """Return the response without its body."""
        await self._wait_for_headers()
        if stream := self._connection.stream:
            response = HttpResponse(stream.status, stream.headers)
        else:
            self._reply = self._whole_response()
            response = HttpResponse(self._reply.status, self._reply.headers)
        if work := self._life.message_work():
            await work
        return response

    async def _wait_for_headers(self) -> None:
        """The kernel does not report a request's progress, so look at it whenever a timeout may have expired."""
        timeouts, clock = self._timeouts, self._life.loop.clock
        connect_s = timeouts.connect_s if self._must_connect else inf
        shortest_s = max(MIN_DELAY_S, min(connect_s, timeouts.write_s if self._is_large else inf, timeouts.read_s))
        sent_s, left_s = clock.monotonic(), inf
        while not await self._wait(min(shortest_s, left_s)):
            kind, limit_s = self._running_timeout()
            left_s = sent_s + limit_s - clock.monotonic()
            if left_s < MIN_DELAY_S:
                self._life.network.messages[self._number].is_withdrawn = kind is httpx.ConnectTimeout
                self.close("timeout")
                raise kind("timed out") from self._error

    def _running_timeout(self) -> tuple[type[httpx.TimeoutException], float]:
        """Return the timeout that applies now, and how long after the call's start it expires."""
        if not (self._must_connect or self._is_large):
            return httpx.ReadTimeout, self._timeouts.read_s
        progress, servers = progress_of(self._life, self._number), self._connection.servers
        if not (self._is_connected or progress.is_connected or servers):
            return httpx.ConnectTimeout, self._timeouts.connect_s
        self._is_connected = True
        is_read = any(server.has_read_body for server in servers) if self._speaks_http else progress.is_received
        if self._is_large and not is_read:
            return httpx.WriteTimeout, self._timeouts.write_s
        return httpx.ReadTimeout, progress.travel_s + self._timeouts.read_s

    def _whole_response(self) -> HttpResponse:
        if isinstance(self._result, HttpResponse):
            return self._result
        if self._error is None:
            body = json.dumps({} if self._result is None else self._result).encode()
            return HttpResponse(HTTPStatus.OK, [(b"content-type", b"application/json")], body)
        if self._error.outcome in STATUS_OF_OUTCOME:
            return HttpResponse(STATUS_OF_OUTCOME[self._error.outcome])
        raise self._transport_error(self._error) from self._error

    def _transport_error(self, error: CallError) -> httpx.TransportError:
        if error.outcome == "timeout":
            return httpx.ReadTimeout("timed out")
        if self._connection.stream:
            return httpx.RemoteProtocolError(INCOMPLETE_BODY)
        if error.is_definite:
            # The kernel refuses what has waited for a paused process that dies, but its machine had accepted that.
            if any(not host.up or host.incarnation != before for host, before in self._paused_servers.items()):
                return httpx.ReadError("reset")
            return httpx.ConnectError("All connection attempts failed")
        if self._speaks_http and not self._connection.servers:  # closing a socket with unread data resets it
            return httpx.ReadError(error.outcome)
        return httpx.RemoteProtocolError("Server disconnected without sending a response.")

    # The body

    async def read_chunk(self) -> bytes:
        """Return the next part of the body, or nothing at its end. The read timeout applies to each wait."""
        connection = self._connection
        if (stream := connection.stream) is None:
            chunk, self._reply.body = self._reply.body, b""
            if not chunk and isinstance(self._reply, BrokenResponse):
                raise httpx.RemoteProtocolError(INCOMPLETE_BODY)
            return chunk
        while self._read_chunks == connection.arrived_chunks:
            if self._error and not isinstance(self._result, HttpResponse):
                raise self._transport_error(self._error) from self._error
            if self._has_ended and connection.has_stream_ended:
                if not stream.is_complete:
                    raise httpx.RemoteProtocolError(INCOMPLETE_BODY)
                return b""
            if not await self._wait(self._timeouts.read_s):
                self.close("timeout")
                raise httpx.ReadTimeout("timed out") from self._error
        self._read_chunks += 1
        return stream.chunks[self._read_chunks - 1]
