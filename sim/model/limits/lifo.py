"""`lifo`: a free worker takes the newest waiting request."""

from __future__ import annotations

from sim.model.limits.limit import TAKE_NEWEST, Limit, register


@register
class Lifo(Limit):
    """Last come, first served; nobody is interrupted (Kleinrock, Queueing Systems, volume 1, 1975). The mean wait is
    that of a queue in order of arrival. But most requests wait for a shorter time, and a few for very long.
    """

    name = "lifo"

    def next(client):
        return TAKE_NEWEST
