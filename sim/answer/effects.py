"""What a fault does to services that it does not strike: more requests reach them, and for how long.

When a cache is empty after a restart, its database has to do the work; when a server dies, the others get its share.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import numpy as np

from sim.core.numbers import write
from sim.core.words import listed
from sim.engine.observed.outline import FaultOutline, Outline
from sim.engine.observed.run import Run

BEFORE_S = 30.0
"""The level before a fault is that of so many seconds at most."""
TOGETHER = 5
"""Windows whose mean is looked at."""
MORE = 1.15
"""Times as many requests as before: less is not worth a word."""
SPREAD = 5.0
"""Standard deviations of a Poisson count by which they must be more."""
MOST_TOLD = 2


@dataclass(frozen=True, slots=True)
class Effect:
    """Means over the runs."""

    cause: str
    service: str
    before_per_s: float
    most_per_s: float
    for_s: float
    """From when it got more to when that was over."""
    lasts: bool
    """Until the end of what was measured."""

    @property
    def sentence(self) -> str:
        """`redis restarts: postgres gets up to 980 requests a second instead of 640, for 35 s`"""
        for_s = f", for {write(self.for_s, 'time', 2)}{' and more' * self.lasts}" if self.for_s else ""
        return (
            f"{self.cause}: {self.service} gets up to {write(self.most_per_s, digits=2)} requests a second instead of "
            f"{write(self.before_per_s, digits=2)}{for_s}"
        )


def effects(outline: Outline, runs: Sequence[Run]) -> tuple[Effect, ...]:
    """Of faults that strike once, at the same time in every run: the services that then get most more. Faults
    that are at work together are named together: one run cannot tell which of them it was."""
    episodes = {name: (start_s, end_s) for name, start_s, end_s in runs[0].faults}
    windows = min(len(run.windows) for run in runs)
    if not windows or not all(run.faults == runs[0].faults for run in runs):
        return ()
    faults = [(*episodes[fault.name], fault) for fault in outline.faults if fault.name in episodes]
    begins_s: dict[str, float] = {}
    for start_s, _, fault in faults:
        begins_s[fault.cause] = min(start_s, begins_s.get(fault.cause, start_s))
    found = []
    for start_s in dict.fromkeys(begins_s.values()):
        until_s = min((at_s for at_s, _, _ in faults if at_s > start_s), default=runs[0].end_s)
        at_work = [of for from_s, to_s, of in faults if begins_s[of.cause] == start_s or from_s < start_s < to_s]
        cause, struck = listed(dict.fromkeys(of.cause for of in at_work)), _struck(outline, at_work)
        seen = [of for of in _effects(runs, windows, cause, start_s, until_s) if of.service not in struck]
        found += sorted(seen, key=lambda effect: effect.before_per_s / effect.most_per_s)[:1]
    return tuple(found[:MOST_TOLD])


def _struck(outline: Outline, faults: Sequence[FaultOutline]) -> set[str]:
    """Services of which a part is dead: what they do then and afterwards is no surprise."""
    names = {name for fault in faults for _, name in (fault.target, *fault.takes_down)}
    return {
        service.name
        for service in outline.services
        if service.name in names or any({place.name, place.node} & names for place in service.instances)
    }


def _effects(runs: Sequence[Run], windows: int, cause: str, start_s: float, until_s: float) -> Iterator[Effect]:
    times_s = runs[0].windows.start_s[:windows]
    lengths_s = np.diff(np.append(times_s, min(run.end_s for run in runs)))
    before = (times_s >= max(runs[0].warmup_s, start_s - BEFORE_S) - 1e-9) & (times_s + lengths_s <= start_s + 1e-9)
    after = np.flatnonzero((times_s + lengths_s > start_s) & (times_s < until_s))
    if before.sum() < TOGETHER or len(after) < TOGETHER:
        return
    offered: dict[str, np.ndarray] = {}
    for run in runs:
        for name, columns in run.windows.of("service"):
            offered[name] = offered.get(name, 0.0) + columns["offered"][:windows]
    for service, counts in offered.items():
        level = float(counts[before].sum() / lengths_s[before].sum())
        rates = np.convolve(counts[after] / lengths_s[after], np.full(TOGETHER, 1.0 / TOGETHER), "valid")
        chance = SPREAD * np.sqrt(level / (TOGETHER * float(np.median(lengths_s))))
        more = np.flatnonzero(rates > max(MORE * level, level + chance))
        if level > 0.0 and len(more):
            as_before = np.flatnonzero(rates[more[0] :] <= level + chance / 2.0)
            over = more[0] + int(as_before[0]) if len(as_before) else len(rates) - 1
            for_s = float(times_s[after[over]] - times_s[after[more[0]]])
            most, each = float((counts[after] / lengths_s[after]).max()), len(runs)
            yield Effect(cause, service, level / each, most / each, for_s, not len(as_before))
