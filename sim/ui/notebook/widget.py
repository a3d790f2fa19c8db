"""The widget that carries the page's protocol over Jupyter's connection. Its other half is `notebook/widget.ts`."""

import asyncio
import re
from collections.abc import Callable
from threading import Thread
from typing import Any

import anywidget

from sim.ui.page.bundle import WEB, bundle_script
from sim.ui.page.editing.schema_outline import OUTLINE_FILE, outline_json
from sim.ui.page.serving.channel import PageChannel
from sim.ui.page.serving.session import PageSession

POLICY = (
    "default-src 'none'; script-src blob:; style-src blob:; img-src data: blob:; connect-src blob:; form-action 'none'"
)


class SessionThread:
    """Runs a page's session in an event loop of its own, since a running cell blocks the kernel's loop."""

    def __init__(self, session: PageSession, send: Callable[[int, str], object]) -> None:
        self._channel = PageChannel(send, session)
        self._loop, self._closed = asyncio.new_event_loop(), asyncio.Event()
        self._loop.call_soon(session.start)
        Thread(target=self._serve, args=(session,), daemon=True).start()

    def _serve(self, session: PageSession) -> None:
        with asyncio.Runner(loop_factory=lambda: self._loop) as runner:
            runner.run(self._closed.wait())
            session.close()

    def receive(self, number: int, route: str, body: str) -> None:
        self._loop.call_soon_threadsafe(self._channel.receive, number, route, body)

    def close(self) -> None:
        self._loop.call_soon_threadsafe(self._closed.set)


class PageWidget(anywidget.AnyWidget):
    """Has a session, with its worker processes, only while a browser shows it."""

    _esm = bundle_script("widget")

    def __init__(self, new_session: Callable[[], PageSession]) -> None:
        self._new_session, self._views = new_session, set[str]()
        self._thread: SessionThread | None = None
        self.stored: dict[str, str] = {}
        """What the page otherwise keeps in the browser's storage, as JSON by key."""
        super().__init__()
        self.on_msg(self._receive)

    def _receive(self, widget: object, message: dict[str, Any], buffers: object) -> None:
        match message:
            case {"attach": view}:
                self._views.add(view)
                self._thread = self._thread or SessionThread(self._new_session(), self._reply)
                self.send({"view": view, "stored": self.stored, **_page_files()})
            case {"detach": view}:
                self._views.discard(view)
                if not self._views:
                    self._end_session()
            case {"store": [key, value]}:
                self.stored = self.stored | {key: value}  # a cell may be reading it in another thread
            case {"request": [number, route, body]} if self._thread:
                self._thread.receive(number, route, body)

    def _reply(self, number: int, reply: str) -> None:
        self.send({"reply": [number, reply]})

    def _end_session(self) -> None:
        thread, self._thread = self._thread, None
        if thread:
            thread.close()

    def close(self) -> None:
        self._end_session()
        super().close()


def _page_files() -> dict[str, Any]:
    """Return the page's HTML and assets. They travel in a message, since a widget's state may be saved to disk."""
    html = (WEB / "index.html").read_text("utf-8").replace("web/play.js", "web/notebook.js")
    html = html.replace("<title>", f'<meta http-equiv="Content-Security-Policy" content="{POLICY}">\n<title>')
    names = *re.findall(r"web/([\w.-]+)", html), "canvas.js", "canvas.css"
    assets = {name: (WEB / name).read_text("utf-8") for name in names}
    return {"html": html, "assets": assets | {OUTLINE_FILE: outline_json()}}
