"""`dsim play`: edit and simulate a scenario interactively in the browser."""

from sim.ui.cli.lazy import EVERY_MODULE

__lazy_modules__ = EVERY_MODULE

import gc
import os
import sys
import webbrowser
from collections.abc import Sequence
from pathlib import Path
from threading import Thread
from typing import TYPE_CHECKING, Annotated

import typer

from sim.core.errors import DsimError
from sim.core.startup import enable_garbage_collector
from sim.core.units import parse_duration
from sim.ui.cli import options
from sim.ui.cli.errors import exit_status
from sim.ui.cli.interrupt import exit_quietly_on_interrupt
from sim.ui.cli.output import escape_control_characters
from sim.ui.page.editing.link import MARK, LinkContent, LinkedSource, read_link
from sim.ui.page.editing.source_file import WatchedFile
from sim.ui.page.running.pool import WorkerPool
from sim.ui.page.running.spawn import prestart_workers
from sim.ui.page.serving.replay import ReplaySession, view_fragment
from sim.ui.page.serving.server import PageServer
from sim.ui.page.serving.session import PageSession
from sim.ui.page.serving.token import new_token, persistent_token

if TYPE_CHECKING:
    from socket import socket


HOST = "127.0.0.1"
_WARM_UP = """scenario: design
run: {duration: 10s, replications: 2}
services: {web: {cpu: 1ms}}
traffic: {users: {to: web, arrivals: poisson(10/s)}}
"""
"""The scenario behind an empty canvas, which starts the simulator while the user draws."""


@prestart_workers()
def play(
    file: Annotated[
        Path | None,
        typer.Argument(
            help="A scenario file, a gallery scenario or a link; by default an empty canvas.",
            metavar="FILE",
            show_default=False,
        ),
    ] = None,
    changes: options.Changes = None,
    plugins: options.Plugins = None,
    port: Annotated[
        int | None,
        typer.Option(
            help="A fixed port, which keeps the address stable; by default a free one.",
            metavar="N",
            show_default=False,
        ),
    ] = None,
    no_browser: Annotated[bool, typer.Option("--no-browser", help="Only print the address.")] = False,
    variant: options.OneVariant = None,
    at: Annotated[
        str | None,
        typer.Option(help="Pause at this simulated time, e.g. 2.5s.", metavar="TIME", show_default=False),
    ] = None,
) -> None:
    """Draw or change a scenario in the browser, and see the effect immediately.

    The simulation runs on this machine, and nobody else can open the page. Ctrl-C stops it. Instead of a file, it also
    accepts a link that was copied from a page.
    """
    with exit_status("the page was not opened"):
        opened, fragment = open_scenario_source(file, changes or (), plugins or (), variant)
        if variant is not None or at is not None:
            if fragment:
                raise DsimError(f"{'--variant' if at is None else '--at'}: needs a scenario file; name one")
            fragment = view_fragment(opened.scenario, variant, None if at is None else _time_s(at))
        with listen_on_loopback(port) as listener:
            session = PageSession if at is None else ReplaySession
            _serve_page(opened, listener, access_token(port), fragment, not no_browser, session)


def _time_s(text: str) -> float:
    try:
        time_s = parse_duration(text)
    except DsimError as error:
        raise DsimError(f"--at: {error}") from None
    if time_s < 0.0:
        raise DsimError(f"--at: got {text}; must be at least 0s")
    return time_s


def open_scenario_source(
    file: Path | None, changes: Sequence[str], plugins: Sequence[Path], variant: str | None = None
) -> tuple[WatchedFile | LinkedSource, str]:
    """Return the scenario source for the page, and the URL fragment. Raises: DsimError."""
    if file is None:
        if changes or plugins:
            raise DsimError(f"{'--set' if changes else '--plugin'}: needs a scenario file; name one")
        return LinkedSource(LinkContent("design.yaml", _WARM_UP, ())), "#new"
    if MARK not in str(file):
        return WatchedFile(file, changes, plugins, variant=variant), ""
    if changes or plugins:
        raise DsimError(f"{'--set' if changes else '--plugin'}: cannot be used with a link; leave this option out")
    carried, fragment = read_link(str(file))
    return LinkedSource(carried), fragment


def access_token(port: int | None) -> str:
    try:
        return persistent_token(port) if port else new_token()
    except (OSError, RuntimeError) as error:
        print(f"The address will change next time, since its token cannot be saved: {error}", file=sys.stderr)
        return new_token()


def listen_on_loopback(port: int | None) -> socket:
    """Return a socket that listens on loopback. Raises: DsimError if the port is unavailable."""
    import socket

    listener = socket.socket()
    if os.name == "posix":  # elsewhere this would share the port with another program
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    try:
        listener.bind((HOST, port or 0))
        listener.listen()  # a browser that is quicker than the server waits
    except (OSError, OverflowError) as error:
        listener.close()
        reason = error.strerror if isinstance(error, OSError) else "must be an integer from 1 to 65535"
        raise DsimError(f"--port {port}: {reason}; choose another, or leave --port out to get a free one") from None
    return listener


def _serve_page(
    opened: WatchedFile | LinkedSource,
    listener: socket,
    token: str,
    fragment: str,
    browser: bool,
    session: type[PageSession],
) -> None:
    """Serve the page until Ctrl-C."""
    address = f"http://{HOST}:{listener.getsockname()[1]}/{token}/{fragment}"
    shown = browser and open_in_browser(address)
    name = escape_control_characters(opened.scenario.name)
    print(f"{name} is {'open' if shown else 'ready'} at {address}  (Ctrl-C ends it)", flush=True)

    def left() -> None:
        print(f"The page was closed. To open it again: {address}", flush=True)

    enable_garbage_collector()
    gc.set_threshold(50_000)  # the state of a large system has about this many long-lived objects
    exit_quietly_on_interrupt()
    PageServer(session(opened, WorkerPool()), left).run(listener, token)


def open_in_browser(address: str) -> bool:
    """Open the address in a graphical browser, and return whether there is one. Text browsers cannot show the page."""
    if sys.platform.startswith("linux") and not (os.environ.get("DISPLAY") or os.environ.get("WAYLAND_DISPLAY")):
        return False
    try:
        webbrowser.get()
    except webbrowser.Error:
        return False
    Thread(target=webbrowser.open, args=(address,), daemon=True).start()  # some wait until the browser has ended
    return True
