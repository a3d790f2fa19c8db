"""Progress on stderr: a notice while the kernel compiles, and a bar for anything that takes more than a second."""

from sim.ui.cli.lazy import EVERY_MODULE

__lazy_modules__ = EVERY_MODULE

import os
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Executor
from contextlib import contextmanager, suppress
from types import TracebackType
from typing import TypedDict

from rich.console import Console
from rich.markup import escape
from rich.progress import BarColumn, TextColumn, TimeRemainingColumn
from rich.progress import Progress as Bar
from rich.text import Text

from sim.core.compiled.jit import print_progress, send_progress_to
from sim.core.startup import enable_garbage_collector
from sim.experiment import Progress
from sim.experiment.running.cluster import dask_executor
from sim.search.interim import interim_answers
from sim.ui.cli.errors import CommandStage
from sim.ui.cli.interrupt import InterruptGuard, interim_lines, is_reporting
from sim.ui.cli.options import RunOptions
from sim.ui.cli.output import escape_control_characters

SHOWN_AFTER_S = 1.0
_LOGGED_AFTER_S = 2.0
"""How long a search runs before it prints interim answers to a stderr that is not a terminal."""
LOGGED_EVERY_S = 10.0


class ProgressLog:
    """Prints a line from time to time, for a stderr that is not a terminal, such as the log of a CI job."""

    def __init__(self) -> None:
        self._last_s: float | None = None

    def __call__(self, text: str) -> None:
        now_s = time.perf_counter()
        self._last_s = self._last_s or now_s
        if text and now_s - self._last_s >= LOGGED_EVERY_S:
            self._last_s = now_s
            _write_to_stderr([f"Working: {escape_control_characters(text)}"])


def _write_to_stderr(lines: Iterable[str]) -> None:
    with suppress(OSError):  # like the message after Ctrl-C, this bypasses a caller's `sys.stderr`
        os.write(2, "\n".join([*lines, ""]).encode(errors="backslashreplace"))


def announce_compilation(enabled: bool) -> None:
    """Choose whether the progress of a compilation is printed."""
    send_progress_to(print_progress if enabled else lambda line: None)


class ProgressBar:
    """A context manager that shows each `Progress` that it is called with.

    It prints nothing unless enabled. Without a terminal, lines replace the bar.
    """

    def __init__(self, enabled: bool = True) -> None:
        self._console = Console(stderr=True)
        announce_compilation(enabled)
        self._enabled, self._log = enabled, ProgressLog()
        self._bar: Bar | None = None
        self._first: tuple[float, int] | None = None
        self._started_s = time.perf_counter()

    def __enter__(self) -> ProgressBar:
        return self

    def __call__(self, progress: Progress) -> None:
        now = time.perf_counter()
        if not self._enabled or now - self._started_s < SHOWN_AFTER_S:
            return
        runs = f"{progress.done} of {progress.jobs} runs done, {progress.simulated_s:.0f} s simulated"
        if not self._console.is_terminal:
            self._log(progress.activity or runs)
            return
        if self._bar is None:
            self._bar = _new_bar(self._console)
            self._bar.start()
        self._first = self._first or (now, progress.events)
        self._bar.update(
            self._bar.task_ids[0],
            completed=progress.completed_share,
            description=escape(escape_control_characters(progress.activity)) or runs,
            pace="" if progress.activity else _event_rate_text(progress.events - self._first[1], now - self._first[0]),
        )

    def __exit__(
        self, kind: type[BaseException] | None, value: BaseException | None, trace: TracebackType | None
    ) -> None:
        if self._bar is not None:
            self._bar.stop()


def _new_bar(console: Console) -> Bar:
    columns = TextColumn("{task.description}"), BarColumn(), TextColumn("{task.fields[pace]}"), TimeRemainingColumn()
    bar = Bar(*columns, console=console, transient=True)
    bar.add_task("", total=1.0, pace="")
    return bar


def _event_rate_text(events: int, seconds: float) -> str:
    if seconds <= 0.1:
        return ""
    pace = events / seconds
    return f"{pace / 1e6:.1f} M events/s" if pace >= 1e5 else f"{pace:,.0f} events/s"


class SearchArguments(TypedDict):
    """The keyword arguments that tell a search where to run and how to report its progress."""

    executor: Executor | None
    progress: Callable[[str], None]


@contextmanager
def search_arguments(given: RunOptions, stage: CommandStage) -> Iterator[SearchArguments]:
    """Prepare the process for a search: connect to the cluster, if one is given, and show a status line."""
    enable_garbage_collector()
    with dask_executor(given.cluster) as executor, status_line(given.quiet, stage.mark_simulation_started) as progress:
        yield {"executor": executor, "progress": progress}


@contextmanager
def status_line(quiet: bool, before: Callable[[], object]) -> Iterator[Callable[[str], None]]:
    """Yield a function that shows a status line on a terminal. Each call also runs `before` and checks for Ctrl-C.

    A search's interim answers appear below that line; without a terminal, each new one is printed once.
    """
    console, log_from_s = Console(stderr=True), time.perf_counter() + _LOGGED_AFTER_S
    unlogged, log = dict[str, str](), ProgressLog()
    interim_lines.clear()
    is_reporting.clear()

    def keep(text: str, subject: str) -> None:
        if (line := escape_control_characters(f"So far: {text}")) != interim_lines.get(subject) and not quiet:
            interim_lines[subject] = unlogged[subject] = line

    def report_progress(text: str) -> None:
        before()
        interrupts.check()
        if console.is_terminal:
            status.update(Text("\n".join([escape_control_characters(text), *interim_lines.values()])))
        elif unlogged and time.perf_counter() >= log_from_s:
            _write_to_stderr(unlogged.values())
            unlogged.clear()
        elif not quiet:
            log(text)

    with InterruptGuard() as interrupts, console.status("") as status, interim_answers(keep):
        if quiet or not console.is_terminal:
            status.stop()
        announce_compilation(not quiet)
        yield report_progress
        if interrupts.seen:  # the search has returned a partial result
            is_reporting.set()
