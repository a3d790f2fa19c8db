"""Limit the events of the control plane, such as health checks. They run in Python, outside the kernel's count."""

from collections.abc import Callable
from itertools import count

from sim.model import Model
from sim.search.budget import EventLimitError

MAX_CONTROL_EVENTS = 1_000_000


class ControlLimitError(Exception):
    """A run needs more than `MAX_CONTROL_EVENTS`."""


def check_control_events(model: Model, max_kernel_events: float, watch: Callable[[object], None]) -> None:
    """Simulate one run of a model that has a control plane. Raises: ControlLimitError or EventLimitError."""
    from sim.engine import Simulation

    if not model.components:
        return
    checks = count()  # each check takes a sequence number itself

    def check(time_s: float, kernel_events: int) -> None:
        if simulation.env.next_sequence_number() - next(checks) > MAX_CONTROL_EVENTS:
            raise ControlLimitError
        if kernel_events > max_kernel_events:
            raise EventLimitError
        watch(time_s)

    simulation = Simulation(model, progress=check)
    try:
        run = simulation.run(is_brief=True)
        check(run.stopped_at_s, run.events)
    finally:
        simulation.tables.release_memory()
