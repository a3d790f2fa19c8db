"""The work of a run, in kernel events. Unlike its wall time, it is the same on every machine."""

from sim.engine.observed.run import Run

CONTROL_EVENT = 80
"""The work of one event of the control plane, which runs in Python."""


def run_work(run: Run) -> float:
    """Return the work of the kernel and of the control plane in one run."""
    return run.events + CONTROL_EVENT * run.control_events
