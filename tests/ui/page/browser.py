"""A fake browser tab that calls the page's app in process, without a network."""

import asyncio
import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from typing import Any

from starlette.types import ASGIApp, Message

from sim.ui.page.editing.source_file import WatchedFile
from sim.ui.page.serving.server import PageServer
from sim.ui.page.serving.session import PageSession

TOKEN, PORT = "secret", 8000


@dataclass
class Answer:
    status: int
    headers: dict[str, str]
    text: str

    @property
    def lines(self) -> list[Any]:
        return [json.loads(line) for line in self.text.splitlines()]


@dataclass
class Tab:
    """`gone` closes it."""

    app: ASGIApp
    session: PageSession
    gone: asyncio.Event = field(default_factory=asyncio.Event)

    async def get(self, path: str, **headers: str) -> Answer:
        return await self._ask("GET", path, b"", headers)

    async def post(self, path: str, body: Any, **headers: str) -> Answer:
        data = body if isinstance(body, bytes) else json.dumps(body).encode()
        return await self._ask("POST", path, data, headers)

    async def _ask(self, method: str, path: str, body: bytes, headers: dict[str, str]) -> Answer:
        given = {"host": f"127.0.0.1:{PORT}", **headers}
        scope = {
            "type": "http",
            "asgi": {"version": "3.0", "spec_version": "2.3"},
            "http_version": "1.1",
            "method": method,
            "scheme": "http",
            "path": path if path.startswith("/") else f"/{TOKEN}/{path}",
            "query_string": b"",
            "headers": [(name.encode(), value.encode()) for name, value in given.items()],
        }
        bodies: list[Message] = [{"type": "http.request", "body": body, "more_body": False}]
        sent: list[Message] = []

        async def receive() -> Message:
            if bodies:
                return bodies.pop()
            await self.gone.wait()
            return {"type": "http.disconnect"}

        async def send(message: Message) -> None:
            sent.append(message)

        await self.app(scope, receive, send)
        start = {name.decode(): value.decode() for name, value in sent[0]["headers"]}
        return Answer(sent[0]["status"], start, b"".join(message["body"] for message in sent[1:]).decode())


@asynccontextmanager
async def opened(file: Any, workers: Any) -> AsyncIterator[Tab]:
    """The page of a file, from its start to its end."""
    session = PageSession(WatchedFile(file), workers)
    app = PageServer(session).app(TOKEN, PORT)
    messages: asyncio.Queue[Message] = asyncio.Queue()
    ready = asyncio.Event()

    async def send(message: Message) -> None:
        ready.set()

    life = asyncio.create_task(app({"type": "lifespan", "asgi": {"version": "3.0"}}, messages.get, send))  # type: ignore[arg-type]
    messages.put_nowait({"type": "lifespan.startup"})
    await ready.wait()
    try:
        yield Tab(app, session)
    finally:
        messages.put_nowait({"type": "lifespan.shutdown"})
        await life
