"""`priorities`: a free worker takes the waiting request with the highest priority, or interrupts others for it."""

from __future__ import annotations

from sim.core.parameters import Parameter
from sim.model.limits.limit import Limit, register


@register
class Priorities(Limit):
    """Requests of higher priority are served first, those of equal priority as they came (the head-of-the-line
    discipline: Cobham, Priority Assignment in Waiting Line Problems, Operations Research 2, 1954).

    With `preempt`, a request that finds no free worker takes that of the least important request on the CPU, if it is
    more important. The other one waits, and later goes on where it stopped (preemptive resume). Requests that have a
    worker share the CPU equally, whatever their priority.
    """

    name = "priorities"
    parameters = {"preempt": Parameter("flag", "let a higher priority preempt running requests", default=False)}

    def rank(priority):
        return 1.0 * priority
