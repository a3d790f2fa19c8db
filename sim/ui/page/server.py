"""The page's HTTP server. Only this machine can reach it, and only a browser that was given the address.

Another site's page could send requests here, or point its own name at this machine (DNS rebinding). So the address
contains a random token, and `Host` and `Origin` must be this server's own.
"""

from __future__ import annotations

import asyncio
import json
import math
import mimetypes
import re
import secrets
import socket
import traceback
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass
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

from sim.core.errors import DsimError, ScenarioErrors
from sim.core.plugins import loaded_plugins
from sim.scenario.loader import load_untrusted_text
from sim.ui.page.link import MAX_BYTES, LinkContent
from sim.ui.page.session import BUG, Line, PageSession, TabQuery
from sim.ui.page.source_file import WatchedFile
from sim.ui.page.state_cache import State

WEB = Path(__file__).parent / "web"
LARGEST_BODY = 100_000
MOST_SLIDERS = 20
"""Maximum number of sliders that the user can add."""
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

MOST_PROBLEMS = 20
PLUGIN_LOADED = "Edited text may not use plugins, and this dsim has loaded one. Edit the file instead."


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

    def run(self, listener: socket.socket, token: str) -> None:
        """Serve requests until Ctrl-C."""
        app = self.app(token, listener.getsockname()[1])
        quiet: dict[str, Any] = {"log_config": None, "log_level": "critical", "access_log": False}
        config = uvicorn.Config(
            app, loop="asyncio", http="h11", ws="none", server_header=False, timeout_graceful_shutdown=0, **quiet
        )
        with suppress(KeyboardInterrupt):
            uvicorn.Server(config).run([listener])

    def app(self, token: str, port: int) -> ASGIApp:
        posted = partial(_post_route, self._session)
        routes = [
            Route("/", lambda request: FileResponse(WEB / "index.html")),
            Mount("/web", StaticFiles(directory=WEB)),
            Route("/open", lambda request: _respond(self._session.open())),
            posted("/link", lambda session, asked: asyncio.to_thread(session.open)),
            posted("/check", _check_text, opens_link=False),
            posted("/edit", self._open_edited_text),
            posted("/structure", lambda session, asked: session.structure(asked.state, asked.wish.sliders)),
            posted("/numbers", lambda session, asked: session.numbers(asked.state)),
            posted("/ask", _ask),
            posted("/journey", _journey),
            posted("/patch", lambda session, asked: session.patch(asked.state)),
            posted("/save-faults", lambda session, asked: session.save_faults(asked.state)),
            posted("/save", lambda session, asked: session.save(asked.state, asked.name)),
            Route("/changes", lambda request: StreamingResponse(self._changes(), media_type="text/event-stream")),
        ]
        return AccessGuard(Starlette(routes=[Mount(f"/{token}", routes=routes)], lifespan=self._lifespan), token, port)

    async def _open_edited_text(self, session: PageSession, question: PageRequest) -> Line:
        """Open the editor's text. The question's `name` is the id of the text that the tab showed before."""
        session.compare_with_text(self._session, question.name)
        return await asyncio.to_thread(session.open)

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


async def _ask(session: PageSession, question: PageRequest) -> Response:
    lines = session.ask(question.tab, question.wish)
    return StreamingResponse((_to_json(line) + "\n" async for line in lines), media_type="application/x-ndjson")


async def _check_text(session: PageSession, question: PageRequest) -> Line:
    if question.file is None:
        raise DsimError("There is no text to check.")
    return {"problems": await asyncio.to_thread(problems_of_text, question.file)}


async def _journey(session: PageSession, question: PageRequest) -> Line:
    return await session.journey(question.state, question.wish.view or 0, question.at_s, question.slow)


@dataclass(frozen=True, slots=True)
class PageRequest:
    """The validated body of a POST request from the page."""

    wish: TabQuery
    at_s: float
    slow: bool
    name: str
    tab: str
    file: LinkContent | None
    """The scenario carried by a shared link, if this browser tab shows one."""

    @property
    def state(self) -> State:
        return self.wish.state

    @classmethod
    async def read(cls, request: Request) -> PageRequest:
        """Parse a request's body. Raises: ValueError if it is too large or malformed."""
        body = b""
        async for part in request.stream():
            body += part
            if len(body) > LARGEST_BODY:
                raise ValueError("too large")
        try:
            given = json.loads(body)
            return cls(
                _parse_query(given),
                _parse_seconds(given.get("at_s", 0.0)),
                bool(given.get("slow")),
                str(given.get("name", "")),
                str(given.get("tab", "")),
                LinkContent.from_json(given["file"]) if given.get("file") else None,
            )
        except (AttributeError, KeyError, OverflowError, RecursionError, TypeError) as error:
            raise ValueError(f"not a question: {error}") from error


def _parse_query(given: Any) -> TabQuery:
    before, view, sliders = given.get("before"), given.get("view"), given["state"].get("sliders", {})
    return TabQuery(
        _parse_state(given["state"]),
        None if before is None else _parse_state(before),
        None if view is None else max(int(view), 0),
        {str(key): int(place) for key, place in list(sliders.items())[-MOST_SLIDERS:]},
        int(given.get("runs", 0)),
        bool(given.get("until_sure")),
    )


def _parse_state(given: Any) -> State:
    changes = {str(key): str(value) for key, value in given["set"].items()}
    return {"variant": str(given["variant"]), "set": changes, "acts": [_parse_fault(act) for act in given["acts"]]}


def _parse_fault(given: Any) -> State:
    for_s = given.get("for_s")
    times = {"at_s": _parse_seconds(given["at_s"]), "for_s": None if for_s is None else _parse_seconds(for_s)}
    return {"do": str(given["do"]), "target": str(given["target"]), **times}


def _parse_seconds(given: Any) -> float:
    if not math.isfinite(seconds := float(given)):
        raise ValueError("not a time")
    return seconds


def _post_route(
    own: PageSession,
    path: str,
    answer: Callable[[PageSession, PageRequest], Awaitable[Line | Response]],
    *,
    opens_link: bool = True,
) -> Route:
    """Return a POST route that calls `answer`, with the session of the request's own scenario if `opens_link`. User
    errors become a message for the page."""

    async def respond(request: Request) -> Response:
        try:
            question = await PageRequest.read(request)
        except ValueError:
            return _respond({"error": "This is not a valid request from the page."}, 400)
        try:
            found = await answer(await own.for_link(question.file) if question.file and opens_link else own, question)
        except DsimError as error:
            found = {"error": str(error)}
        except Exception:
            traceback.print_exc()
            found = {"error": BUG}
        return found if isinstance(found, Response) else _respond(found)

    return Route(path, respond, methods=["POST"])


def _respond(line: Line, status: int = 200) -> Response:
    return Response(_to_json(line), status, media_type="application/json")


def _to_json(line: Line) -> str:
    return json.dumps(line, allow_nan=False, separators=(",", ":"))


def problems_of_text(edited: LinkContent) -> list[dict[str, Any]]:
    """Return the errors of an edited scenario, each with its `text` and its `line`, which is None if it has none."""
    if loaded_plugins():
        return [{"line": None, "text": PLUGIN_LOADED}]
    try:
        if len(edited.text.encode()) > MAX_BYTES:
            raise DsimError(f"The text has more than {MAX_BYTES:,} bytes. Edit the file instead.")
        load_untrusted_text(edited.text, edited.name, edited.changes)
    except UnicodeError:
        return [{"line": None, "text": "The text contains a character that is not valid Unicode."}]
    except DsimError as error:
        messages = error.messages if isinstance(error, ScenarioErrors) else [str(error)]
        return [_locate_message(message, edited.name) for message in messages[:MOST_PROBLEMS]]
    return []


def _locate_message(message: str, file: str) -> dict[str, Any]:
    found = re.match(rf"{re.escape(file)}:(\d+)(?::\d+)?: ", message)
    return {"line": int(found[1]), "text": message[found.end() :]} if found else {"line": None, "text": message}
