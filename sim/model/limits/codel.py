"""`codel`: drops the oldest waiting requests while all requests wait too long."""

import math

from sim.core.parameters import Parameter
from sim.model.limits.limit import DROP_OLDEST, TAKE, Limit, register


@register
class CoDel(Limit):
    """Controlled delay (CoDel), which drops requests while the queueing delay stays above a target.

    When dequeued requests have waited at least `target` for a whole `interval`, one request is dropped. The next drops
    follow after interval/√2, interval/√3, … until a waiting time falls below the target. Linux never drops from a queue
    of one packet; this model never drops from a queue of one request.

    Source: Nichols & Jacobson, ACM Queue 10(5), 2012, as implemented in Linux (include/net/codel_impl.h).
    """

    name = "codel"
    parameters = {
        "target": Parameter("duration", "acceptable wait", default=0.005, above=0.0),
        "interval": Parameter("duration", "time for which waits may exceed the target", default=0.1, above=0.0),
    }
    client_state = {
        "above_since": "f8",  # time at which a whole interval will have been above the target; 0: below
        "dropping": "i8",
        "next_drop": "f8",
        "count": "i8",  # drops since the queue became too slow
        "last_count": "i8",
        "dropped": "i8",  # the request before this one, on schedule: the next time is set if this one is slow too
    }

    def next(client, now, waiting, oldest_s):
        if oldest_s < client.target or waiting <= 2:
            client.above_since = 0.0
            client.dropping = client.dropped = 0
            return TAKE
        if client.above_since == 0.0:
            client.above_since = now + client.interval
        is_slow = now > client.above_since
        if client.dropping and not is_slow:
            client.dropping = 0
        if client.dropped:
            client.dropped = 0
            client.next_drop += client.interval / math.sqrt(1.0 * client.count)
        if client.dropping and now >= client.next_drop:
            client.count += 1
            client.dropped = 1
            return DROP_OLDEST
        if not client.dropping and is_slow:
            grown = client.count - client.last_count
            resumes = grown > 1 and now - client.next_drop < 16.0 * client.interval
            client.count = grown if resumes else 1
            client.last_count = client.count
            client.next_drop = now + client.interval / math.sqrt(1.0 * client.count)
            client.dropping = 1
            return DROP_OLDEST
        return TAKE
