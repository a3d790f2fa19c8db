"""Starts the worker processes that run simulations for the web page.

This module imports nothing slow, so that the workers can start before the rest of the program has loaded.
"""

import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager

PROCESSES = 2
AHEAD = 1 if (os.cpu_count() or 1) <= PROCESSES else PROCESSES
"""Number of worker processes that start together with the server, which needs a core too."""
START = (
    "import sys; sys.path[:] = {path!r}; from sim.core.startup import prepare_for_imports; prepare_for_imports(); "
    "from sim.ui.page.running.worker import main; main()"
)
_ahead: list[subprocess.Popen[bytes]] = []


def get_worker_process() -> subprocess.Popen[bytes]:
    """Return a worker process that was started in advance, or a new one."""
    return _ahead.pop() if _ahead else _start_worker_process()


@contextmanager
def prestart_workers() -> Iterator[None]:
    """Start worker processes early, so that they import the simulator while the server does. Unused ones are killed."""
    _ahead.extend(_start_worker_process() for _ in range(AHEAD))
    try:
        yield
    finally:
        while _ahead:
            with _ahead.pop() as process:
                process.kill()


def _start_worker_process() -> subprocess.Popen[bytes]:
    """Start a worker process in its own session, so that Ctrl-C does not reach it."""
    command = [sys.executable, "-c", START.format(path=sys.path)]
    return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True)
