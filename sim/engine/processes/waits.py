"""Name what the request of the running coroutine waits for, in its breakdown."""

from contextlib import AbstractContextManager

from sim.engine.paths.named_waits import NOT_FOLLOWED
from sim.engine.processes.event_loop import ACTIVITY, ProcessLoop
from sim.model.reporting.waits import Wait


def charged_to(loop: ProcessLoop, wait: Wait) -> AbstractContextManager[None]:
    """Return a context whose time is charged to `wait`, and not to waiting in code."""
    activity = ACTIVITY.get(None)
    if activity is None or loop.owner is None or loop.is_closed():
        return NOT_FOLLOWED
    return loop.owner.named_waits.waiting((activity.row, activity.generation), wait)
