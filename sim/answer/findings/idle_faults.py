"""Detect faults that had no effect, because their target was unused or they never started."""

from collections.abc import Iterator, Sequence

from sim.engine.observed.outline import FaultOutline, Outline
from sim.engine.observed.run import Run
from sim.experiment.selection.activity import activities
from sim.experiment.selection.machines import Machines


def ineffective_fault_sentences(outline: Outline, runs: Sequence[Run], *, has_long_run: bool = False) -> Iterator[str]:
    """Yield `“payment is slow” had no effect: …` for each entry of `failures` that had no effect in any run.

    With `has_long_run`, a fault that the runs did not meet is left out, since the error budget covers it.
    """
    by_cause: dict[str, list[FaultOutline]] = {}
    for fault in outline.faults:
        by_cause.setdefault(fault.cause, []).append(fault)
    for cause, faults in by_cause.items():
        names = {fault.name for fault in faults}
        if any(line.subject in names for run in runs for line in run.logged("not_struck")):
            continue  # it targeted the leader, and there was none
        if not any(name in names for run in runs for name, *_ in run.faults):
            if not has_long_run:
                yield f"“{cause}” never occurred in the simulated time"
        elif why := _why_faults_had_no_effect(outline, runs, faults):
            yield f"“{cause}” had no effect: {why}"


def _why_faults_had_no_effect(outline: Outline, runs: Sequence[Run], faults: Sequence[FaultOutline]) -> str:
    """Return why the faults had no effect, or "" if one of them may have had one."""
    found = [_no_effect_reason(outline, runs, fault) for fault in faults]
    return found[0] if found and all(found) else ""


def _no_effect_reason(outline: Outline, runs: Sequence[Run], fault: FaultOutline) -> str:
    kind, target = fault.target
    on_node = [s.name for s in outline.services if any(place.node == target for place in s.instances + s.spare)]
    if fault.kind == "slow" and kind == "node" and not _was_used(outline, runs, fault, "node"):
        first = on_node[0] if on_node else "api"
        waits = f"{first} only waits there" if on_node else "nothing runs there"
        return f"it slows the CPU of {target}, and {waits}. To slow every operation of {first}, write slow: {first}"
    if fault.kind == "slow_disk" and not _was_used(outline, runs, fault, "disk"):
        return f"nothing used the disk of {target} meanwhile"
    return ""


def _was_used(outline: Outline, runs: Sequence[Run], fault: FaultOutline, kind: str) -> bool:
    """Return whether the cores or the disk of a fault's target were used while it was active, or that is unknown."""
    machines, is_measured = Machines(activities(runs, outline)), False
    for activity in machines.activities:
        if (utilization := machines.series(activity, kind, fault.target[1])) is None:
            continue
        is_measured, starts_s = True, activity.run.windows.start_s
        for struck, start_s, end_s in activity.run.faults:
            if (
                struck == fault.name
                and utilization[(starts_s < end_s) & (starts_s + activity.lengths_s > start_s)].any()
            ):
                return True
    return not is_measured
