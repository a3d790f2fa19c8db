"""Make Ctrl-C and SIGTERM end every command within a second.

Python raises KeyboardInterrupt in the main thread when that next runs Python code. Three things can go wrong. Inside a
compiler callback or a finalizer, the exception is ignored, so it is remembered and raised again at the next progress
report. The main thread may be in long-running native code, such as the compiler's, so a watchdog thread ends the
process after a grace period. And a second Ctrl-C would interrupt the cleanup, so it is ignored.

A search that has an answer gets longer, to print its partial result. If it cannot, its interim answer is printed.
"""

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
GRACE_S = 0.7
"""Grace period for cleanup, in seconds."""
INTERRUPTED = 130
"""The exit status after an interrupt."""
SENTENCE = "Interrupted; no results were written."
SHOW_CURSOR = b"\x1b[?25h"
"""The escape sequence that shows the cursor again after a progress bar hid it."""
_reported = Lock()
_status = INTERRUPTED
_REPORTING_S = 10.0
"""The further time in which an interrupted search may print its partial result, unless Ctrl-C is pressed again."""
is_reporting = Event()
interim_lines: dict[str, str] = {}
"""The interim answers of the running search, by subject."""


class InterruptGuard:
    """A context manager that records interrupts of the main thread. `check` raises KeyboardInterrupt if there was
    one."""

    def __init__(self) -> None:
        self.seen = False

    def __enter__(self) -> InterruptGuard:
        self._handlers = {number: signal.signal(number, self._on_signal) for number in SIGNALS}
        self._hook = sys.unraisablehook
        sys.unraisablehook = self._ignore_interrupt
        return self

    def check(self) -> None:
        if self.seen:
            raise KeyboardInterrupt

    def __exit__(
        self, kind: type[BaseException] | None, value: BaseException | None, trace: TracebackType | None
    ) -> None:
        for number, handler in self._handlers.items():
            signal.signal(number, handler)
        sys.unraisablehook = self._hook

    def _on_signal(self, number: int, frame: FrameType | None) -> None:
        if not self.seen:
            self.seen = True
            raise KeyboardInterrupt

    def _ignore_interrupt(self, ignored: UnraisableHookArgs) -> None:
        if not isinstance(ignored.exc_value, KeyboardInterrupt):
            self._hook(ignored)


def report_interrupt() -> int:
    """Print the interrupt message once, and return the exit status."""
    if _reported.acquire(blocking=False):
        with suppress(OSError):
            os.write(2, "\n".join([*interim_lines.values(), SENTENCE, ""]).encode(errors="backslashreplace"))
    return INTERRUPTED


def install_watchdog() -> None:
    """Install the signal handlers and the watchdog thread for the rest of the process."""
    InterruptGuard().__enter__()
    from socket import socketpair

    reader, writer = socketpair()
    writer.setblocking(False)
    signal.set_wakeup_fd(writer.detach(), warn_on_full_buffer=False)
    Thread(target=_watchdog, args=(reader,), daemon=True).start()


def exit_quietly_on_interrupt() -> None:
    """Treat Ctrl-C as a normal exit from now on: no message, and exit status 0."""
    global _status
    _reported.acquire(blocking=False)
    _status = 0


def _await_second_signal(signals: socket) -> None:
    signals.setblocking(False)
    with suppress(OSError):  # `timeout` and `make` deliver the first signal twice
        signals.recv(1024)
    signals.settimeout(_REPORTING_S)
    with suppress(OSError):
        signals.recv(1)


def _watchdog(signals: socket) -> None:
    """Wait for a signal, and end the process if the main thread has not done so in time. Workers exit by themselves."""
    while signals.recv(1)[0] not in SIGNALS:
        pass
    Event().wait(GRACE_S)
    if interim_lines or is_reporting.is_set():
        _await_second_signal(signals)
    try:
        report_interrupt()
        if os.isatty(2):
            os.write(2, SHOW_CURSOR)
        if folders := sys.modules.get("sim.core.unfinished_folders"):
            folders.remove_unfinished_folders()
    finally:
        os._exit(_status)
