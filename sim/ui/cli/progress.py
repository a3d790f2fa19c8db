"""Progress on stderr: a notice while the kernel compiles, and a bar for anything that takes more than a second."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import TracebackType
from typing import TYPE_CHECKING, TypedDict

from rich.console import Console
from rich.text import Text

from sim.core.startup import enable_garbage_collector
from sim.ui.cli.interrupt import InterruptGuard
from sim.ui.cli.output import escape_control_characters

if TYPE_CHECKING:
    from concurrent.futures import Executor

    from rich.progress import Progress as Bar

    from sim.experiment import Progress
    from sim.ui.cli.errors import CommandStage
    from sim.ui.cli.options import RunOptions

SHOWN_AFTER_S = 1.0


def announce_compilation(enabled: bool) -> None:
    """Arrange for a notice to be printed if the kernel has to be compiled, so that the pause is explained."""
    from sim.core.compiled.jit import KERNEL

    text = "Compiling the kernel (once; about 25 s) …"
    KERNEL.before_compiling = lambda: print(text, file=sys.stderr, flush=True) if enabled else None


class ProgressBar:
    """A context manager that shows each `Progress` that it is called with.

    It prints nothing unless enabled. The bar needs a terminal; the compilation notice does not.
    """

    def __init__(self, enabled: bool = True) -> None:
        self._console = Console(stderr=True)
        announce_compilation(enabled)
        self._enabled = enabled and self._console.is_terminal
        self._bar: Bar | None = None
        self._first: tuple[float, int] | None = None
        self._started_s = time.perf_counter()

    def __enter__(self) -> ProgressBar:
        return self

    def __call__(self, progress: Progress) -> None:
        now = time.perf_counter()
        if not self._enabled or now - self._started_s < SHOWN_AFTER_S:
            return
        if self._bar is None:
            self._bar = _new_bar(self._console)
            self._bar.start()
        self._first = self._first or (now, progress.events)
        self._bar.update(
            self._bar.task_ids[0],
            completed=progress.completed_share,
            description=f"{progress.done} of {progress.jobs} runs done, {progress.simulated_s:.0f} s simulated",
            pace=_event_rate_text(progress.events - self._first[1], now - self._first[0]),
        )

    def __exit__(
        self, kind: type[BaseException] | None, value: BaseException | None, trace: TracebackType | None
    ) -> None:
        if self._bar is not None:
            self._bar.stop()


def _new_bar(console: Console) -> Bar:
    from rich.progress import BarColumn, TextColumn, TimeRemainingColumn
    from rich.progress import Progress as Bar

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
    from sim.experiment._running.cluster import dask_executor

    enable_garbage_collector()
    with dask_executor(given.cluster) as executor, status_line(given.quiet, stage.mark_simulation_started) as progress:
        yield {"executor": executor, "progress": progress}


@contextmanager
def status_line(quiet: bool, before: Callable[[], object]) -> Iterator[Callable[[str], None]]:
    """Yield a function that shows a status line on a terminal. Each call also runs `before` and checks for Ctrl-C."""
    console = Console(stderr=True)
    with InterruptGuard() as interrupts, console.status("") as status:
        if quiet or not console.is_terminal:
            status.stop()
        announce_compilation(not quiet)

        def report_progress(text: str) -> None:
            before()
            interrupts.check()
            status.update(Text(escape_control_characters(text)))

        yield report_progress
