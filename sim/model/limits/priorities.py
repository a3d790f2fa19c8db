"""`priorities`: a free worker takes the waiting request with the highest priority, or interrupts others for it."""

from sim.core.parameters import Parameter
from sim.model.limits.limit import Limit, register


@register
class Priorities(Limit):
    """Serves requests of higher priority first, and requests of equal priority in order of arrival.

    With `preempt`, a request that finds no free worker takes the worker of the lowest-priority request on the CPU, if
    its own priority is higher. The preempted request waits, and later resumes where it stopped. Requests that have a
    worker share the CPU equally, whatever their priority.

    Source: the head-of-the-line discipline of Cobham, Priority Assignment in Waiting Line Problems, Operations Research
    2, 1954.
    """

    name = "priorities"
    parameters = {"preempt": Parameter("flag", "let a higher priority preempt running requests", default=False)}

    def rank(priority):
        return 1.0 * priority
