"""Stand in for `httpx.AsyncHTTPTransport`, with the pool and the retries of httpcore 1.0.9."""

import asyncio
from collections.abc import AsyncIterator, Callable
from math import inf
from typing import NamedTuple
from weakref import WeakKeyDictionary

import h11
import httpx

from sim.engine.processes.host import Life
from sim.engine.processes.http.call import HttpCall, Timeouts
from sim.engine.processes.http.content import Headers, HttpRequest, HttpResponse

SCHEMES = "http", "https", "ws", "wss"
FIRST_BACKOFF_S = 0.5
"""The first retry is immediate. The second waits so long, and each further one twice as long as the last."""
SERVER_KEEP_ALIVE_S = 5.0
"""Uvicorn's default `timeout_keep_alive`."""


async def handle_request(life: Life, transport: httpx.AsyncHTTPTransport, request: httpx.Request) -> httpx.Response:
    if request.url.scheme not in SCHEMES:
        raise httpx.UnsupportedProtocol("Request URL is missing an 'http://' or 'https://' protocol.")
    try:
        h11.Request(method=request.method, target=request.url.raw_path, headers=request.headers.raw)
    except h11.LocalProtocolError:  # its text would quote the header, which may be a credential
        raise httpx.LocalProtocolError("Illegal method or header") from None
    pools = life.loop.library_state.setdefault("httpx pools", WeakKeyDictionary())
    if transport not in pools:
        pools[transport] = _Pool(life, transport)
    pool: _Pool = pools[transport]
    return await pool.request(request)


class _IdleConnection(NamedTuple):
    host: str
    expires_s: float


class _Pool:
    """A request holds its connection until its response has been read or closed."""

    def __init__(self, life: Life, transport: httpx.AsyncHTTPTransport) -> None:
        settings = transport._pool  # httpx has no public access to these
        self._life, self._retries = life, settings._retries
        self._slots = asyncio.Semaphore(settings._max_connections)
        self._most_idle = settings._max_keepalive_connections
        expiry_s = settings._keepalive_expiry
        self._keep_alive_s = min(inf if expiry_s is None else expiry_s, SERVER_KEEP_ALIVE_S)
        self._idle: list[_IdleConnection] = []

    async def request(self, request: httpx.Request) -> httpx.Response:
        host, timeouts = request.url.host, Timeouts.of(request)
        try:
            async with asyncio.timeout(timeouts.pool_s if self._slots.locked() else None):
                await self._slots.acquire()
        except TimeoutError:
            raise httpx.PoolTimeout("timed out") from None
        try:
            call, response = await self._send(host, await HttpRequest.read(request), timeouts)
        except BaseException:
            self._slots.release()
            raise

        def release(is_read: bool) -> None:
            is_reusable = is_read and not _asks_to_close([*request.headers.raw, *response.headers])
            if is_reusable and len(self._idle) < self._most_idle:
                self._idle.append(_IdleConnection(host, self._life.loop.time() + self._keep_alive_s))
            self._slots.release()

        return httpx.Response(response.status, headers=response.headers, stream=_Body(call, release), request=request)

    async def _send(self, host: str, request: HttpRequest, timeouts: Timeouts) -> tuple[HttpCall, HttpResponse]:
        """Return a call whose headers have arrived. Only a failure to connect is retried."""
        retries_left, backoff_s = self._retries, 0.0
        while True:
            call = HttpCall(self._life, host, request, timeouts, must_connect=not self._take_idle(host))
            try:
                return call, await call.read_headers()
            except BaseException as error:
                call.close()
                if isinstance(error, httpx.ConnectError):  # the server has closed the other connections too
                    self._idle = [idle for idle in self._idle if idle.host != host]
                if retries_left <= 0 or not isinstance(error, httpx.ConnectError | httpx.ConnectTimeout):
                    raise
            await asyncio.sleep(backoff_s)
            retries_left -= 1
            backoff_s = max(2 * backoff_s, FIRST_BACKOFF_S)

    def _take_idle(self, host: str) -> bool:
        now_s = self._life.loop.time()
        self._idle = [idle for idle in self._idle if idle.expires_s > now_s]
        for idle in reversed(self._idle):
            if idle.host == host:
                self._idle.remove(idle)
                return True
        return False


def _asks_to_close(headers: Headers) -> bool:
    return any(name.lower() == b"connection" and b"close" in value.lower() for name, value in headers)


class _Body(httpx.AsyncByteStream):
    """`release` is called once, with whether the body has been read to its end."""

    def __init__(self, call: HttpCall, release: Callable[[bool], None]) -> None:
        self._call, self._release = call, release
        self._is_read = self._is_closed = False

    async def __aiter__(self) -> AsyncIterator[bytes]:
        try:
            while chunk := await self._call.read_chunk():
                yield chunk
            self._is_read = True
        finally:
            await self.aclose()

    async def aclose(self) -> None:
        if not self._is_closed:
            self._is_closed = True
            self._call.close()
            self._release(self._is_read)
