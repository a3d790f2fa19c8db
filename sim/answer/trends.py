"""What averages hide: systems that never recover, and queues that grow to the end of the run."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from sim.answer.queues import read_queues
from sim.core.names import Call
from sim.core.numbers import write
from sim.core.words import first_few, listed
from sim.engine.observed.run import Run
from sim.engine.observed.windows import Windows, windows_of
from sim.experiment import Results

PARTS = 4
"""The measured time is looked at in so many parts."""
STUCK_GAP = 0.2
"""A run is stuck where the share of good answers at its end is lower than at its beginning by more than this."""
SAME_LOAD = 1.2
"""Times as many requests at the end as at the beginning: what then fails is load, not a lack of recovery."""
GROWTH = 1.5
"""Times as many requests in progress in the last part as in the first, growing from part to part: overload."""
MANY_HANGING = 0.01
"""Share of calls that nobody will answer, with what closed users did not ask because of them, from which
on they are told."""
LEAST_GROWTH = 20.0
"""Requests in progress."""


@dataclass(frozen=True, slots=True)
class Stuck:
    """Runs that went wrong and were wrong to the end, without a fault in force then."""

    runs: int
    of: int
    since_s: float
    """When the first of them went wrong."""
    good_share: float
    """Mean share of good answers from then on."""
    replications: tuple[int, ...]
    """Which runs."""

    @property
    def which(self) -> str:
        return "It never recovers" if self.runs == self.of else f"In {self.runs} of {self.of} runs it never recovers"

    @property
    def then(self) -> str:
        answered = "no request is" if self.good_share < 5e-4 else f"only {write(self.good_share, 'share', 2)} are"
        return f"from {write(self.since_s, 'time', 2)} on {answered} answered well"

    @property
    def sentence(self) -> str:
        """`In 7 of 12 runs it never recovers: from 61 s on only 0.3 % are answered well`"""
        return f"{self.which}: {self.then}"


@dataclass(frozen=True, slots=True)
class Growth:
    """Requests in progress at the beginning and at the end of the measured time, a mean over the runs."""

    service: str
    """Or a queue."""
    first: float
    last: float
    of: str = "requests to do"

    @property
    def sentence(self) -> str:
        """`It gets worse to the end: from 310 to 2,400 requests in progress at db`"""
        numbers = f"from {write(self.first, digits=2)} to {write(self.last, digits=2)}"
        return f"Overload: {self.service} has more and more {self.of}, {numbers} in this time"


def stuck(results: Results, variant: str) -> Stuck | None:
    """The runs that never recovered, if there are any."""
    runs, sources = results.of(variant), [source.name for source in results.models[variant].sources]
    found = {run.replication: since for run in runs if (since := _since(run, sources))}
    if not found:
        return None
    starts_s, shares = zip(*found.values(), strict=True)
    return Stuck(len(found), len(runs), min(starts_s), float(np.mean(shares)), tuple(found))


def _since(run: Run, sources: Sequence[str]) -> tuple[float, float] | None:
    """From when on a run was stuck, and the share of good answers after that."""
    windows = [windows_of(run, "source", name) for name in sources]
    parts = _parts(run, windows[0])
    if run.stopped is not None or not parts:
        return None
    if any(end_s > windows[0].start_s[parts[-1][0]] for _, _, end_s in run.faults):
        return None
    good, ended, offered = (_sum(windows, column) for column in ("good", "over", "offered"))
    shares = [_share(good, ended, offered, part) for part in parts]
    loads = [offered[part].sum() for part in parts]
    if not shares[-1] < shares[0] - STUCK_GAP or loads[-1] > SAME_LOAD * loads[0]:
        return None
    level = (shares[0] + shares[-1]) / 2.0
    well = np.flatnonzero((ended > 0.0) & (good >= level * ended))
    first = int(well[-1]) + 1 if len(well) else 0
    if first > parts[-1][0]:  # a busy moment at the end
        return None
    return float(windows[0].start_s[first]), shares[-1]


def deadlock_of(run: Run) -> str:
    """`calls shop.main → shop.main …`, or nothing."""
    calls = [line.subject for line in run.logged("deadlock")]
    if calls:
        return f"calls {' and '.join(calls)} about the same key wait for each other. A timeout would end that"
    stuck = [line.subject for line in run.logged("stuck", "calls")]
    if not stuck:
        return ""
    return (
        f"all workers of {listed(first_few(stuck, 3))} hold requests that wait for another free worker there. A "
        "timeout would end that; workers of their own for the inner calls avoid it"
    )


def hanging(results: Results, variant: str) -> str:
    """Calls that wait for ever for a dead host, where there are many; or nothing."""
    counts = Counter[Call]()
    runs = results.of(variant)
    for run in runs:
        counts.update({Call.read(line.subject): line.number for line in run.logged("unanswered", "calls")})
    if not counts:
        return ""
    call, count = counts.most_common(1)[0]
    sources = [scope for run in runs for scope in run.scopes if scope.kind == "source"]
    if count + sum(scope.unasked for scope in sources) < MANY_HANGING * sum(scope.wanted for scope in sources):
        return ""
    caller = call.caller._replace(handler="")
    return (
        f"{round(count / len(runs)):,} calls{' a run' if len(runs) > 1 else ''} from {caller} to "
        f"{call.to.service} wait for ever: a dead host gives no answer, and they have no timeout. Give them one"
    )


def growth(results: Results, variant: str) -> Growth | None:
    """The service with the most requests in progress, or the queue with the most messages, where every run has more of
    them from part to part. A queue that no service reads only grows, as one for dead letters should."""
    found: dict[str, list[np.ndarray]] = {}
    runs = results.of(variant)
    for run in runs:
        parts = _parts(run, windows_of(run, "source", results.models[variant].sources[0].name))
        if not parts:
            continue
        instances = dict(run.windows.of("instance"))
        for outline in results.models[variant].services:
            present = [instances[i.name]["in_system"] for i in outline.instances if i.name in instances]
            if present:
                total = np.sum(present, axis=0)
                found.setdefault(outline.name, []).append(np.array([total[part].mean() for part in parts]))
        read = read_queues(run)
        for queue, columns in run.windows.of("queue"):
            if queue in read:
                found.setdefault(queue, []).append(np.array([columns["in_system"][part].mean() for part in parts]))
    growing = {
        service: np.mean(of, axis=0) for service, of in found.items() if len(of) == len(runs) and all(map(_grows, of))
    }
    if not growing:
        return None
    service, most = max(growing.items(), key=lambda item: float(item[1][-1]))
    is_queue = service in dict(runs[0].windows.of("queue"))
    return Growth(service, float(most[0]), float(most[-1]), "messages" if is_queue else "requests to do")


def _grows(present: np.ndarray) -> bool:
    enough = present[-1] >= GROWTH * present[0] and present[-1] - present[0] >= LEAST_GROWTH
    return bool(enough and (np.diff(present) > 0.0).all())


def _parts(run: Run, windows: Windows) -> list[np.ndarray]:
    """Numbers of the windows of each part of the measured time; nothing where there are too few."""
    measured = np.flatnonzero(windows.measured & (windows.start_s < run.end_s))
    return np.array_split(measured, PARTS) if len(measured) >= PARTS else []


def _sum(windows: Sequence[Windows], column: str) -> np.ndarray:
    return np.asarray(np.sum([getattr(of, column) for of in windows], axis=0))


def _share(good: np.ndarray, ended: np.ndarray, offered: np.ndarray, part: np.ndarray) -> float:
    """Of good answers; 0 where requests came and none ended."""
    if ended[part].sum() > 0.0:
        return float(good[part].sum() / ended[part].sum())
    return 0.0 if offered[part].sum() > 0.0 else math.nan
