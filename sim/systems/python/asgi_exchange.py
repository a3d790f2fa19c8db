"""One request and its response as events of ASGI, following `RequestResponseCycle` of Uvicorn 0.58."""

import asyncio
from collections.abc import MutableMapping
from http import HTTPStatus
from ipaddress import IPv4Network
from typing import Any
from urllib.parse import unquote
from zlib import crc32

from sim.engine.processes.host import Life
from sim.engine.processes.http.connection import HttpConnection, ServerEnd
from sim.engine.processes.http.content import BrokenResponse, HttpRequest, HttpResponse

Event = MutableMapping[str, Any]
HOST_ADDRESSES, WORKLOAD_ADDRESSES = IPv4Network("10.0.0.0/8"), IPv4Network("172.16.0.0/12")
CLIENT_PORT, SERVER_PORT = 49152, 80
ERROR_HEADERS = (b"content-type", b"text/plain; charset=utf-8"), (b"connection", b"close")
STATUSES_WITHOUT_BODY = HTTPStatus.NO_CONTENT, HTTPStatus.NOT_MODIFIED


class Exchange:
    """`connection` is None for a request of the instance itself."""

    def __init__(self, life: Life, request: HttpRequest, connection: HttpConnection | None) -> None:
        self._life, self._request, self._connection = life, request, connection
        self._end = ServerEnd(life, self.disconnect)
        self._has_started = self._is_streamed = self._is_flush_due = False
        self._body_bytes = self._flushed_bytes = 0
        self._declared_bytes: int | None = None
        self._is_abandoned = False
        self._over, self._disconnected = asyncio.Event(), asyncio.Event()
        self.error: Exception | None = None
        if connection:
            connection.accept(self._end)

    def scope(self, client: str) -> dict[str, object]:
        path, _, query = self._request.target.partition("?")
        return {
            "type": "http",
            "asgi": {"version": "3.0", "spec_version": "2.3"},
            "http_version": "1.1",
            "method": self._request.method,
            "scheme": "http",
            "path": unquote(path),
            "raw_path": path.encode(),
            "root_path": "",
            "query_string": query.encode(),
            "headers": [(name.lower(), value) for name, value in self._request.headers],
            "client": (self._address_of(client), CLIENT_PORT),
            "server": (self._address_of(self._life.name), SERVER_PORT),
        }

    def _address_of(self, name: str) -> str:
        if host := self._life.network.cluster.hosts.of.get(name):
            return str(HOST_ADDRESSES[host.number])
        return str(WORKLOAD_ADDRESSES[crc32(name.encode()) % WORKLOAD_ADDRESSES.num_addresses])

    # For the server

    async def response(self) -> HttpResponse:
        """Wait for the end of the response. A stream that ends because its client has left is not broken."""
        await self._over.wait()
        end = self._end
        kind = HttpResponse if end.is_complete or (self._is_abandoned and not self.error) else BrokenResponse
        return kind(end.status, end.headers, b"".join(end.chunks))

    def disconnect(self) -> None:
        self._is_abandoned = True
        self._disconnected.set()

    def on_application_end(self) -> None:
        if not self._has_started:
            self._end.headers = list(ERROR_HEADERS)
            self._write(b"Internal Server Error")
        self._finish(is_complete=not self._has_started)

    # For the application

    async def receive(self) -> Event:
        if self._end.has_read_body or self._disconnected.is_set():
            await self._disconnected.wait()
            return {"type": "http.disconnect"}
        self._end.has_read_body = True
        return {"type": "http.request", "body": self._request.body, "more_body": False}

    async def send(self, event: Event) -> None:
        if self._end.is_over:
            return
        if event["type"] == "http.response.start":
            self._start(event)
        elif event["type"] == "http.response.body":
            self._write(event.get("body", b""))
            if not event.get("more_body"):
                self._finish(is_complete=self._declared_bytes in (None, self._body_bytes))
                await asyncio.sleep(0)  # the request ends before any background task begins
                return
        if self._connection and not self._is_flush_due:
            self._is_flush_due = True
            self._life.network.commands.soon(self._stream_if_unfinished)

    def _start(self, event: Event) -> None:
        self._has_started, self._end.status = True, event["status"]
        self._end.headers = [(name, value) for name, value in event.get("headers", ())]
        if self._request.method != "HEAD" and self._end.status not in STATUSES_WITHOUT_BODY:
            lengths = (int(value) for name, value in self._end.headers if name.lower() == b"content-length")
            self._declared_bytes = next(lengths, None)

    def _write(self, chunk: bytes) -> None:
        if not chunk or self._request.method == "HEAD":
            return
        self._body_bytes += len(chunk)
        if self._declared_bytes is not None and self._body_bytes > self._declared_bytes:
            self._finish(is_complete=False)
        else:
            self._end.chunks.append(bytes(chunk))

    # Sending

    def _stream_if_unfinished(self) -> None:
        """A response that is written within one instant needs only the call's reply."""
        self._is_flush_due = False
        if not self._end.is_over:
            self._is_streamed = True
            self._life.on_crash[self] = lambda: self._finish(is_complete=False)
            self._flush()

    def _flush(self) -> None:
        if self._connection:
            self._connection.flush(self._end, self._body_bytes - self._flushed_bytes)
            self._flushed_bytes = self._body_bytes

    def _finish(self, *, is_complete: bool) -> None:
        if self._end.is_over:
            return
        self._end.is_over, self._end.is_complete = True, is_complete
        self._over.set()
        self._disconnected.set()
        if self._is_streamed:
            del self._life.on_crash[self]
            self._flush()
