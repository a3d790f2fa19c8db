"""Faults that changed nothing in a run, because what they struck had nothing to do with it."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

import numpy as np

from sim.engine.observed.outline import FaultOutline, Outline
from sim.engine.observed.run import Run


def idle_faults(outline: Outline, runs: Sequence[Run]) -> Iterator[str]:
    """`“payment is slow” had no effect: …`, for each entry of `failures` of which that is true in all runs."""
    by_cause: dict[str, list[FaultOutline]] = {}
    for fault in outline.faults:
        by_cause.setdefault(fault.cause, []).append(fault)
    for cause, faults in by_cause.items():
        names = {fault.name for fault in faults}
        if any(line.subject in names for run in runs for line in run.logged("not_struck")):
            continue  # it was for a leader, and nobody led
        if not any(name in names for run in runs for name, *_ in run.faults):
            yield f"“{cause}” never struck in the simulated time"
        elif why := _why_idle(outline, runs, faults):
            yield f"“{cause}” had no effect: {why}"


def _why_idle(outline: Outline, runs: Sequence[Run], faults: Sequence[FaultOutline]) -> str:
    """Empty where one of the faults could change something, or nobody can tell."""
    found = [_reason(outline, runs, fault) for fault in faults]
    return found[0] if found and all(found) else ""


def _reason(outline: Outline, runs: Sequence[Run], fault: FaultOutline) -> str:
    kind, target = fault.target
    on_node = [s.name for s in outline.services if any(place.node == target for place in s.instances + s.spare)]
    if fault.kind == "slow" and kind == "node" and not _most(runs, fault, "node", target, "utilization"):
        first = on_node[0] if on_node else "api"
        waits = f"{first} only waits there" if on_node else "nothing runs there"
        return f"it slows the CPU of {target}, and {waits}. To slow all that {first} does, write slow: {first}"
    if fault.kind == "slow_disk" and not _most(runs, fault, "disk", target, "utilization"):
        return f"nothing used the disk of {target} meanwhile"
    return ""


def _most(runs: Sequence[Run], fault: FaultOutline, kind: str, name: str, column: str) -> float:
    """The largest value of a column in a window while the fault was in force; 1 where it was not measured."""
    most, is_measured = 0.0, False
    for run in runs:
        ends_s = np.append(run.windows.start_s[1:], run.end_s)
        for thing, columns in run.windows.of(kind):
            if thing == name:
                is_measured = True
                for struck, start_s, end_s in run.faults:
                    if struck == fault.name:
                        inside = (run.windows.start_s < end_s) & (ends_s > start_s)
                        most = max(most, float(columns[column][inside].max(initial=0.0)))
    return most if is_measured else 1.0
