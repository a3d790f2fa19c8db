"""`folly_codel`: while all requests wait too long, those that waited longest are dropped at once."""

from sim.core.compiled.jit import kernel
from sim.core.parameters import Parameter
from sim.model.limits.limit import DROP_OLDEST, TAKE, Limit, register


@kernel()
def is_too_old(client, now, waited_s):
    """Update the overload state with a request's wait, and return whether the request should be dropped."""
    if now > client.ends:
        client.overloaded = client.shortest > client.target
        client.ends = now + client.interval
        client.shortest = waited_s
        return False
    client.shortest = min(client.shortest, waited_s)
    return client.overloaded and waited_s > 2.0 * client.target


@register
class FollyCoDel(Limit):
    """Facebook's variant of controlled delay (CoDel), for requests instead of packets.

    The server is overloaded if even the shortest waiting time of the last `interval` was above `target`. Until the next
    interval ends, it then drops every request that has waited for more than twice the target.

    Source: folly/executors/Codel.cpp, 2025.
    """

    name = "folly_codel"
    parameters = {
        "target": Parameter("duration", "acceptable wait", default=0.005, above=0.0),
        "interval": Parameter(
            "duration", "window over which the minimum queue delay is measured", default=0.1, above=0.0
        ),
    }
    client_state = {
        "ends": "f8",  # time at which the present interval ends
        "shortest": "f8",  # wait in it
        "overloaded": "i8",
    }

    def next(client, now, oldest_s):
        return DROP_OLDEST if is_too_old(client, now, oldest_s) else TAKE

    def on_start(client, now, waited_s):
        if waited_s == 0.0:  # `next` was not asked about it
            is_too_old(client, now, waited_s)
