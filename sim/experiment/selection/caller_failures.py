"""The failures of instances as their callers see them, in each time window of a run.

An instance that is down or cut off gets no requests, so its own counters show no failures. Its callers count their
timeouts and their refused or reset connections.
"""

from collections.abc import Sequence

from sim.engine.observed.more_windows import recorded, recorded_total
from sim.engine.observed.run import Run
from sim.experiment.selection.windowed import Measures, Windowed


def caller_measures(run: Run, instances: Sequence[str]) -> Measures:
    """Return the shares of the attempts at some instances that failed, by the window in which they ended.

    Health probes and cancelled attempts do not count. A run without these series has none of these measures.
    """
    if not any("caller_ended" in columns for columns in recorded(run, "instance", instances)):
        return {}
    ended, failed, timeouts = (
        recorded_total(run, "instance", instances, f"caller_{name}") for name in ("ended", "failed", "timeouts")
    )
    return {
        "caller_errors": Windowed("failures that callers see", "share", "less", failed, ended, "share"),
        "caller_timeouts": Windowed("timeouts that callers see", "share", "less", timeouts, ended, "share"),
    }
