"""Ctrl-C, and a request to terminate, end every command within a second.

Python raises KeyboardInterrupt in the main thread, when that next runs Python. Three things can go wrong. Inside a
callback of the compiler (or a finalizer) the exception is reported as ignored and gone: so it is remembered, and raised
again at the next sign of progress. The main thread may be in compiled code that takes long, such as the compiler's: so
another thread ends the process when its time is up. And a second Ctrl-C would interrupt the tidying after the first: so
it does nothing.
"""

from __future__ import annotations

import os
import signal
import sys
from contextlib import suppress
from threading import Event, Lock, Thread
from types import FrameType, TracebackType
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from socket import socket
    from sys import UnraisableHookArgs

SIGNALS = signal.SIGINT, signal.SIGTERM
PATIENCE_S = 0.7
"""The time for tidying up."""
INTERRUPTED = 130
"""The exit status."""
SENTENCE = "Interrupted; no results were written."
SHOW_CURSOR = b"\x1b[?25h"
"""A progress bar hides it."""
_telling = Lock()
_status = INTERRUPTED


class Interrupts:
    """A context manager for the main thread. `check` raises KeyboardInterrupt when there was one."""

    def __init__(self) -> None:
        self._seen = False

    def __enter__(self) -> Interrupts:
        self._handlers = {number: signal.signal(number, self._remember) for number in SIGNALS}
        self._hook = sys.unraisablehook
        sys.unraisablehook = self._pass_over
        return self

    def check(self) -> None:
        if self._seen:
            raise KeyboardInterrupt

    def __exit__(
        self, kind: type[BaseException] | None, value: BaseException | None, trace: TracebackType | None
    ) -> None:
        for number, handler in self._handlers.items():
            signal.signal(number, handler)
        sys.unraisablehook = self._hook

    def _remember(self, number: int, frame: FrameType | None) -> None:
        if not self._seen:
            self._seen = True
            raise KeyboardInterrupt

    def _pass_over(self, ignored: UnraisableHookArgs) -> None:
        if not isinstance(ignored.exc_value, KeyboardInterrupt):
            self._hook(ignored)


def tell_interrupted() -> int:
    """Say so, once; returns the exit status."""
    if _telling.acquire(blocking=False):
        with suppress(OSError):
            os.write(2, f"{SENTENCE}\n".encode())
    return INTERRUPTED


def end_in_time() -> None:
    """From now on, to the end of the process."""
    Interrupts().__enter__()
    from socket import socketpair

    reader, writer = socketpair()
    writer.setblocking(False)
    signal.set_wakeup_fd(writer.detach(), warn_on_full_buffer=False)
    Thread(target=_wait, args=(reader,), daemon=True).start()


def end_quietly() -> None:
    """From now on Ctrl-C is how one leaves: no sentence, and all is well."""
    global _status
    _telling.acquire(blocking=False)
    _status = 0


def _wait(signals: socket) -> None:
    """The last word, unless the main thread has it. Workers end by themselves."""
    while signals.recv(1)[0] not in SIGNALS:
        pass
    Event().wait(PATIENCE_S)
    try:
        tell_interrupted()
        if os.isatty(2):
            os.write(2, SHOW_CURSOR)
        if folders := sys.modules.get("sim.experiment.unfinished"):
            folders.remove_unfinished()
    finally:
        os._exit(_status)
