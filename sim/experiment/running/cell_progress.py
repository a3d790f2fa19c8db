"""The progress bar in notebooks. All simulations of a cell share one, since a search runs hundreds of batches."""

import os
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from threading import current_thread, main_thread
from time import perf_counter
from typing import Any, ClassVar

from sim.core.ipython import notebook_shell
from sim.experiment.running.pool import Watch

DELAY_S = INTERVAL_S = 0.25
"""The time before the bar appears, and between its updates."""


class CellProgress:
    """The bar of the running cell. It is plain HTML, and needs no widget."""

    current: ClassVar[CellProgress | None] = None

    def __init__(self, shell: Any) -> None:
        self._shell = shell
        self._output: Any = None
        self._started_s = self._shown_s = self._updated_s = perf_counter()
        self.done = self.planned = 0
        shell.events.register("post_execute", self._finish)

    def update(self, done: int, share: float) -> None:
        """Note the cell's number of finished runs, and the completed share of the present batch."""
        self.done, self._updated_s = done, perf_counter()
        if self._updated_s - self._shown_s >= (INTERVAL_S if self._output else DELAY_S):
            self._show(share)

    def _show(self, share: float) -> None:
        from IPython.display import display

        self._shown_s = self._updated_s
        text = f"{self.done:,} of {self.planned:,} runs, {self._updated_s - self._started_s:.1f} s"
        bar = f'<progress aria-label="Simulation" value="{share:.3f}"></progress> <small>{text}</small>'
        data = {"text/plain": text, "text/html": bar}
        if self._output is None:
            self._output = display(data, raw=True, display_id=True)
        else:
            self._output.update(data, raw=True)

    def _finish(self) -> None:
        if current_thread() is not main_thread():  # a widget's message was handled while the cell runs
            return
        CellProgress.current = None
        self._shell.events.unregister("post_execute", self._finish)
        if self._output is not None:
            self._show(self.done / self.planned)


def _bar_of_cell() -> CellProgress | None:
    """Return the bar of the notebook's cell that waits for this thread, if there is one."""
    shell = notebook_shell()
    if not shell or current_thread() is not main_thread() or os.environ.get("DSIM_PROGRESS") == "0":
        return None
    CellProgress.current = CellProgress.current or CellProgress(shell)
    return CellProgress.current


def counter_in_cell() -> Callable[[int], None]:
    """Return a callback that shows the number of finished runs of a batch whose size is not known."""
    if (bar := _bar_of_cell()) is None:
        return lambda done: None
    before = bar.done

    def show(done: int) -> None:
        if done:
            bar.planned = before + done
            bar.update(bar.planned, 1.0)

    return show


@contextmanager
def shown_in_cell(watch: Watch, durations_s: Sequence[float]) -> Iterator[Watch]:
    """Yield a callback that also shows the progress of a batch of runs, if a notebook's cell waits for them."""
    if not durations_s or (bar := _bar_of_cell()) is None:
        yield watch
        return
    before, total_s = bar.done, sum(durations_s)
    bar.planned = before + len(durations_s)

    def watch_and_show(done: int, simulated_s: float, events: int) -> None:
        watch(done, simulated_s, events)
        bar.update(before + done, min(simulated_s / total_s, 1.0))

    yield watch_and_show
    bar.update(bar.planned, 1.0)
