"""Least outstanding: the instance with the fewest open requests from this client."""

from __future__ import annotations

from sim.model.balancing.policy import register
from sim.model.balancing.shared import CountsOutstanding, fewest_outstanding


@register
class LeastOutstanding(CountsOutstanding):
    """Source: textbook; real ones are `haproxy_leastconn` and `nginx_least_conn`. Ties are broken at random.

    With one client it is join-the-shortest-queue; with many, each sees its own attempts only.
    """

    name = "least_outstanding"
    by_connection = "fewest_connections"
    also = ("least outstanding requests",)  # of AWS
    compares = 0

    def pick(view, servers, seed):
        return fewest_outstanding(view, servers, seed)
