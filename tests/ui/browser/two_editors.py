"""A scenario that is edited by turns in the page and in another editor, with a server that can be restarted."""

import socket
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path

from playwright.sync_api import Browser, Page

from tests.ui.browser.canvas import Canvas
from tests.ui.browser.tab import Server, opened, played, wait_until

SHOP = """\
scenario: shop  # 0
run: {duration: 4s, warmup: 1s, replications: 1}  # 1
services:  # 2
  api: {instances: 3, cpu: 1ms}  # 3
traffic:  # 4
  users: {to: api, arrivals: poisson(9/s), timeout: 1s}  # 5
"""
EDITOR_TEXT = "(editor) => [...editor.querySelectorAll('.cm-line')].map((line) => line.textContent).join('\\n')"
NOTICED_MS = 700
"""Longer than the pause after typing, and than the server's polls of the file."""


class RestartedServer:
    """`dsim play` on a fixed port, so that its address survives a restart."""

    def __init__(self, file: Path) -> None:
        with socket.create_server(("127.0.0.1", 0)) as unused:
            self._port = str(unused.getsockname()[1])
        self.file, self.address, self._process = file, "", ExitStack()
        file.write_text(SHOP, "utf-8")
        self.start()

    def start(self) -> None:
        if not self.address:
            self.address = self._process.enter_context(played(self.file, "--port", self._port))

    def close(self) -> None:
        self._process.close()
        self.address = ""


class TwoEditors(Canvas):
    """A tab that shows the YAML, and the file behind it."""

    def __init__(self, tab: Page, server: RestartedServer) -> None:
        super().__init__(tab)
        self.server = server
        tab.on("dialog", lambda dialog: dialog.accept())
        self._show_text()

    def _show_text(self) -> None:
        self.text()
        self.click("YAML")

    @property
    def on_disk(self) -> str:
        return self.server.file.read_text("utf-8")

    @property
    def in_editor(self) -> str:
        self.text()
        return str(self.tab.locator(".cm-content").evaluate(EDITOR_TEXT))

    @property
    def banner(self) -> str:
        self.text()
        return self.tab.inner_text(".banners")

    def type(self, old: str, new: str) -> None:
        changed = self.in_editor.replace(old, new, 1)
        self.tab.locator(".cm-content").press("Control+a")
        self.tab.keyboard.insert_text(changed)

    def edit_outside(self, old: str, new: str) -> None:
        self.server.file.write_text(self.on_disk.replace(old, new, 1), "utf-8")

    def pause(self) -> None:
        self.tab.wait_for_timeout(NOTICED_MS)

    def save(self) -> None:
        self.tab.keyboard.press("Control+s")
        self.text()

    def press(self, name: str) -> bool:
        """Press a button if it is there and enabled, and return whether it was."""
        self.text()
        if is_possible := bool(self.button(name).count() and self.button(name).is_enabled()):
            self.click(name)
        return is_possible

    def reload(self) -> None:
        self.tab.reload()
        self._show_text()

    def stop_server(self) -> None:
        self.server.close()
        wait_until(self.tab, "page.notices.has('gone')")

    def start_server(self) -> None:
        self.server.start()
        wait_until(self.tab, "!page.notices.has('gone')")
        self.pause()


@contextmanager
def restartable(file: Path) -> Iterator[RestartedServer]:
    with closing(RestartedServer(file)) as server:
        yield server


@contextmanager
def two_editors(browser: Browser, server: RestartedServer, text: str = SHOP) -> Iterator[TwoEditors]:
    server.start()
    Server(server.file, server.address).show(text)
    with opened(server.address, (1366, 768), motion=False, browser=browser) as (tab, wrong):
        try:
            yield TwoEditors(tab, server)
        finally:
            wrong[:] = [one for one in wrong if "net::ERR_" not in one]  # from the time without a server
