"""`lifo`: a free worker takes the newest waiting request."""

from sim.model.limits.limit import TAKE_NEWEST, Limit, register


@register
class Lifo(Limit):
    """Serves the newest waiting request first (last come, first served), without preemption.

    The mean waiting time equals that of a FIFO queue, but most requests wait less, and a few wait very long (Kleinrock,
    Queueing Systems, volume 1, 1975).
    """

    name = "lifo"

    def next(client):
        return TAKE_NEWEST
