"""Progress on stderr: the compilation while it lasts, and a bar for anything that takes more than a second."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import TracebackType
from typing import TYPE_CHECKING

from rich.console import Console
from rich.text import Text

from sim.ui.cli.interrupt import Interrupts
from sim.ui.cli.output import printable

if TYPE_CHECKING:
    from rich.progress import Progress as Bar

    from sim.experiment import Progress

SHOWN_AFTER_S = 1.0


def announce_compilation(enabled: bool) -> None:
    """From now on, say why nothing happens for a while when the kernel has to be compiled first."""
    from sim.core.compiled.jit import KERNEL

    text = "Compiling the kernel (once; about 25 s) …"
    KERNEL.before_compiling = lambda: print(text, file=sys.stderr, flush=True) if enabled else None


class ProgressBar:
    """A context manager to call with each `Progress`.

    Says nothing when not enabled. The bar needs a terminal, the announcement does not.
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
            completed=progress.share,
            description=f"{progress.done} of {progress.jobs} runs done, {progress.simulated_s:.0f} s simulated",
            pace=_pace(progress.events - self._first[1], now - self._first[0]),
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


def _pace(events: int, seconds: float) -> str:
    if seconds <= 0.1:
        return ""
    pace = events / seconds
    return f"{pace / 1e6:.1f} M events/s" if pace >= 1e5 else f"{pace:,.0f} events/s"


@contextmanager
def status_line(quiet: bool, before: Callable[[], object]) -> Iterator[Callable[[str], None]]:
    """A function that shows on a terminal what is being tried. Each time it calls `before`, and looks for Ctrl-C."""
    console = Console(stderr=True)
    with Interrupts() as interrupts, console.status("") as status:
        if quiet or not console.is_terminal:
            status.stop()
        announce_compilation(not quiet)

        def tell(text: str) -> None:
            before()
            interrupts.check()
            status.update(Text(printable(text)))

        yield tell
