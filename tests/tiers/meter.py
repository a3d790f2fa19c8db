"""Measure the CPU time of test cases. Work that several cases share is divided among them.

Otherwise the first case would pay for all. The others would look cheap, and make `make test` slow.
"""

from __future__ import annotations

import functools
import os
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterator
from contextlib import contextmanager, suppress

SUBPROCESS_SCAN_S = 0.05
"""Listing the running subprocesses takes milliseconds, so it is done at most this often."""


class Meter:
    """Charges CPU time to the piece of work that is running: a case, or shared work within it."""

    def __init__(self, clock: Callable[[], float]) -> None:
        self._clock, self._last_s = clock, clock()
        self._running: list[Hashable] = []
        self._own_s = Counter[Hashable]()
        self._uses: dict[Hashable, set[Hashable]] = defaultdict(set)

    @contextmanager
    def running(self, work: Hashable) -> Iterator[None]:
        self._charge()
        self.use(work)
        self._running.append(work)
        try:
            yield
        finally:
            self._charge()
            self._running.pop()

    def use(self, work: Hashable) -> None:
        """Note that the running work needs the result of other work."""
        if self._running:
            self._uses[self._running[-1]].add(work)

    def costs_s(self, cases: list[str]) -> dict[str, float]:
        """Return each case's own time, plus an equal share of all the work that it needs."""
        needed = {case: self._needed_by(case) for case in cases}
        users = Counter(work for works in needed.values() for work in works)
        return {case: sum(self._own_s[work] / users[work] for work in works) for case, works in needed.items()}

    def _needed_by(self, case: str) -> set[Hashable]:
        needed: set[Hashable] = set()
        pending: list[Hashable] = [case]
        while pending:
            work = pending.pop()
            needed.add(work)
            pending += self._uses[work] - needed
        return needed

    def _charge(self) -> None:
        before_s, self._last_s = self._last_s, self._clock()
        if self._running:
            self._own_s[self._running[-1]] += max(0.0, self._last_s - before_s)


class CpuClock:
    """The CPU time of this process and all its subprocesses, such as workers, servers and a browser."""

    def __init__(self) -> None:
        self._subprocesses_s, self._scanned_at_s = 0.0, 0.0

    def __call__(self) -> float:
        if time.monotonic() - self._scanned_at_s > SUBPROCESS_SCAN_S:
            self._subprocesses_s, self._scanned_at_s = _subprocesses_cpu_s(), time.monotonic()
        return time.process_time() + self._subprocesses_s


def _subprocesses_cpu_s() -> float:
    import psutil  # most importers of this module only want `shared`

    ended = os.times()
    total_s = ended.children_user + ended.children_system
    for process in psutil.Process().children(recursive=True):
        with suppress(psutil.Error):  # it has just ended
            times = process.cpu_times()
            total_s += times.user + times.system + times.children_user + times.children_system
    return total_s


active: Meter | None = None
"""Set while costs are recorded."""


def shared[**Arguments, Result](function: Callable[Arguments, Result]) -> Callable[Arguments, Result]:
    """Like `functools.cache`, but the recorded cost of a result is divided among all cases that use it."""
    results: dict[Hashable, Result] = {}

    @functools.wraps(function)
    def cached(*arguments: Arguments.args, **keywords: Arguments.kwargs) -> Result:
        work = (function, arguments, tuple(keywords.items()))
        if active is None:
            if work not in results:
                results[work] = function(*arguments, **keywords)
        elif work in results:
            active.use(work)
        else:
            with active.running(work):
                results[work] = function(*arguments, **keywords)
        return results[work]

    return cached
