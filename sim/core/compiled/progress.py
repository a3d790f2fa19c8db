"""Report the progress of a compilation as a count of functions. Its duration varies too much to be promised.

This module imports Numba, so it is imported only when a unit is compiled.
"""

from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from types import CodeType, FunctionType

from numba.core import event

from sim.core.compiled.declarations import declared

FUNCTIONS_PER_REPORT = 50
"""A unit with fewer functions than this, such as a policy, is compiled without a report."""
_compiled: set[CodeType] = set()
"""The functions that this process has compiled. Later units reuse them."""


class _FunctionCounter(event.Listener):  # type: ignore[misc]
    def __init__(self, unit: str, pending: set[CodeType], show: Callable[[str], None]) -> None:
        self._unit, self._pending, self._total, self._show = unit, pending, len(pending), show

    def on_start(self, compilation: event.Event) -> None:
        """Numba requires this method; only finished functions are counted."""

    def on_end(self, compilation: event.Event) -> None:
        code = compilation.data["dispatcher"].py_func.__code__
        if code in self._pending:
            self._pending.remove(code)
            _compiled.add(code)
            self.report_if_due()

    def report_if_due(self) -> None:
        if self._total < FUNCTIONS_PER_REPORT:
            return
        done, subject = self._total - len(self._pending), f"Compiling the simulator for its first use ({self._unit})"
        if not self._pending:
            self._show(f"{subject}: step 2 of 2, optimizing the machine code")
        elif done % FUNCTIONS_PER_REPORT == 0:
            self._show(f"{subject}: step 1 of 2, {done} of {self._total} functions")


@contextmanager
def reporting_progress(unit: str, functions: Iterable[FunctionType], show: Callable[[str], None]) -> Iterator[None]:
    """Call `show` with a line of text as Numba works through the functions of a unit."""
    pending = {function.__code__ for function in functions if function in declared} - _compiled
    counter = _FunctionCounter(unit, pending, show)
    counter.report_if_due()
    with event.install_listener("numba:compile", counter):
        yield
