"""Serve the page of a scenario in memory from a thread of the program that holds it."""

from socket import socket
from threading import Thread

from sim.scenario import Scenario
from sim.ui.page.editing.in_memory import CodeSnapshot, MemorySource
from sim.ui.page.running.pool import WorkerPool
from sim.ui.page.serving.handle import PageHandle
from sim.ui.page.serving.server import PageServer
from sim.ui.page.serving.session import PageSession


class BackgroundPage(PageHandle):
    """A page that is served until `terminate` is called or the program ends."""

    def __init__(self, scenario: Scenario, listener: socket, token: str) -> None:
        self._server = PageServer(PageSession(MemorySource(scenario), WorkerPool(CodeSnapshot(scenario).including)))
        self._thread = Thread(target=self._server.run, args=(listener, token), daemon=True)
        self._thread.start()

    def _ends_within(self, timeout_s: float | None) -> bool:
        self._thread.join(timeout_s)
        return not self._thread.is_alive()

    def terminate(self) -> None:
        """Stop the server and its worker processes."""
        while self._thread.is_alive():  # the server may still be starting
            self._server._stop()
            self._thread.join(0.1)
