"""The page's HTTP server. Only this machine can reach it, and only a browser that was given the address.

Another site's page could send requests here, or point its own name at this machine (DNS rebinding). So the address
contains a random token, and `Host` and `Origin` must be this server's own.
"""

import asyncio
import mimetypes
import secrets
import socket
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress
from functools import partial
from itertools import count
from pathlib import Path
from typing import Any

import uvicorn
from starlette.applications import Starlette
from starlette.datastructures import Headers, MutableHeaders
from starlette.requests import Request
from starlette.responses import FileResponse, PlainTextResponse, Response, StreamingResponse
from starlette.routing import Mount, Route
from starlette.staticfiles import StaticFiles
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from sim.ui.page.editing.schema_outline import OUTLINE_FILE, outline_json
from sim.ui.page.editing.source_file import WatchedFile
from sim.ui.page.serving.dispatch import INVALID, ROUTES, PageRequest, dispatch, to_json
from sim.ui.page.serving.session import Line, PageSession

WEB = Path(__file__).parents[1] / "web"
POLL_S = 0.15
"""Seconds between polls of the file; a change is read once it has settled."""
POLLS_PER_HEARTBEAT = 30
"""Number of polls of the scenario file between two heartbeats that the server sends to the browser."""
RECONNECT_S = 2.0
"""A browser that reconnects within this many seconds has only reloaded the page."""
HEADERS = {
    "Content-Security-Policy": "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; "
    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
    "Cross-Origin-Resource-Policy": "same-origin",
    "Referrer-Policy": "no-referrer",  # the address holds the token
    "X-Content-Type-Options": "nosniff",
    "Cache-Control": "no-store",
}

mimetypes.add_type("text/javascript", ".js")  # some systems know another type, with which browsers run no module


class AccessGuard:
    """ASGI middleware that admits only requests with the token and with this server's own `Host` and `Origin`."""

    def __init__(self, app: ASGIApp, token: str, port: int) -> None:
        self._app, self._token = app, token
        self._hosts = {f"{name}:{port}" for name in ("127.0.0.1", "localhost")}

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        async def send_with_headers(message: Message) -> None:
            if message["type"] == "http.response.start":
                MutableHeaders(scope=message).update(HEADERS)
            await send(message)

        if scope["type"] == "lifespan":
            await self._app(scope, receive, send)
        elif self._is_authorized(scope):
            await self._app(scope, receive, send_with_headers)
        else:
            refused = PlainTextResponse("Open the whole address that dsim play printed.", 403)
            await refused(scope, receive, send_with_headers)

    def _is_authorized(self, scope: Scope) -> bool:
        headers = Headers(scope=scope)
        host, origin = headers.get("host", ""), headers.get("origin")
        token = scope["path"].removeprefix("/").split("/")[0]  # of `OPTIONS *` there is no path
        is_own = host in self._hosts and origin in (None, f"http://{host}")
        return is_own and secrets.compare_digest(token.encode(), self._token.encode())


class PageServer:
    """The HTTP routes of one page. `left` is called when its last tab has been closed."""

    def __init__(self, session: PageSession, left: Callable[[], None] = lambda: None) -> None:
        self._session, self._left, self._tabs = session, left, 0
        self._server: uvicorn.Server | None = None

    def run(self, listener: socket.socket, token: str) -> None:
        """Serve requests until Ctrl-C."""
        app = self.app(token, listener.getsockname()[1])
        quiet: dict[str, Any] = {"log_config": None, "log_level": "critical", "access_log": False}
        config = uvicorn.Config(
            app, loop="asyncio", http="h11", ws="none", server_header=False, timeout_graceful_shutdown=0, **quiet
        )
        self._server = uvicorn.Server(config)
        with suppress(KeyboardInterrupt):
            self._server.run([listener])

    def _stop(self) -> None:
        if self._server and self._server.started:
            self._server.should_exit = True

    def app(self, token: str, port: int) -> ASGIApp:
        routes = [
            Route("/", lambda request: FileResponse(WEB / "index.html")),
            Route(f"/web/{OUTLINE_FILE}", lambda request: Response(outline_json(), media_type="application/json")),
            Mount("/web", StaticFiles(directory=WEB)),
            Route("/open", lambda request: _respond(self._session.open())),
            *(Route(f"/{name}", partial(self._post, name), methods=["POST"]) for name in ROUTES),
            Route("/changes", lambda request: StreamingResponse(self._changes(), media_type="text/event-stream")),
        ]
        return AccessGuard(Starlette(routes=[Mount(f"/{token}", routes=routes)], lifespan=self._lifespan), token, port)

    async def _post(self, route: str, request: Request) -> Response:
        try:
            question = await PageRequest.read(request)
        except ValueError:
            return _respond({"error": INVALID}, 400)
        reply = await dispatch(self._session, route, question)
        if isinstance(reply, dict):
            return _respond(reply)
        return StreamingResponse((to_json(line) + "\n" async for line in reply), media_type="application/x-ndjson")

    @asynccontextmanager
    async def _lifespan(self, app: Starlette) -> AsyncIterator[None]:
        self._session.start()
        watching = asyncio.create_task(self._watch())
        try:
            yield
        finally:
            watching.cancel()
            self._session.close()

    async def _watch(self) -> None:
        """Reload the scenario file whenever it is saved."""
        opened = self._session.opened
        while isinstance(opened, WatchedFile):
            await asyncio.sleep(POLL_S)
            if opened.was_saved():
                await asyncio.to_thread(opened.read)

    def _state_versions(self) -> dict[str, int]:
        return {"file": self._session.opened.version, "knobs": self._session.probed}

    async def _changes(self) -> AsyncIterator[str]:
        """Yield server-sent events while a browser tab is open: `file` when the scenario file has changed, and `knobs`
        when the sensitivity probe has found more controls."""
        self._tabs += 1
        try:
            versions = self._state_versions()
            for poll in count():
                before, versions = versions, self._state_versions()
                for event, number in versions.items():
                    if number != before[event]:
                        yield f"event: {event}\ndata: {number}\n\n"
                if poll % POLLS_PER_HEARTBEAT == 0:
                    yield ": here\n\n"
                await asyncio.sleep(POLL_S)
        finally:
            self._tabs -= 1
            asyncio.get_running_loop().call_later(RECONNECT_S, lambda: None if self._tabs else self._left())


def _respond(line: Line, status: int = 200) -> Response:
    return Response(to_json(line), status, media_type="application/json")
