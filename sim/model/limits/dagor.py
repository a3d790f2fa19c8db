"""`dagor`: while requests wait too long, the server rejects those with the lowest priority."""

import numpy as np

from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import kernel
from sim.core.parameters import Parameter
from sim.model.limits.limit import REFUSE, TAKE, Limit, register

PRIORITIES, USERS = 32, 128
HOUR_S = 3600.0


@kernel()
def admission_level(priority, key, now):
    """Return a request's admission level: by its priority, and within that by an hourly hash of its key."""
    user = int(uniform(derive(key, np.uint64(now // HOUR_S)), 0) * USERS)
    return min(max(priority, 0), PRIORITIES - 1) * USERS + user


@register
class Dagor(Limit):
    """WeChat's DAGOR overload control, which sheds low-priority requests when the queueing delay is high.

    Every second, or after 2,000 requests, the server checks how long requests waited for a worker. If the mean is above
    `target`, it admits 5 % fewer requests from then on. Otherwise it admits a further 1 % of all arrivals. From the
    request count of each priority, it derives the lowest priority that it still admits.

    Priorities range from 0 to 31. Each has 128 levels, and the request's `key` (at WeChat, the user) determines the
    level, which changes every hour. So all servers decide alike about the calls of one request, and the request does
    not fail at its last call. Not modelled: callers that know their servers' admission levels and do not send requests
    that would be rejected.

    Source: Zhou et al., Overload Control for Scaling WeChat Microservices, SoCC 2018, section 4.
    """

    name = "dagor"
    parameters = {
        "target": Parameter("duration", "acceptable mean wait", default=0.02, above=0.0),
        "interval": Parameter("duration", "interval between adjustments", default=1.0, above=0.0),
        "requests": Parameter(
            "integer", "number of requests that triggers an earlier adjustment", default=2000, at_least=1
        ),
        "less": Parameter(
            "percentage",
            "share by which admitted requests are reduced during overload",
            default=0.05,
            above=0.0,
            at_most=1.0,
        ),
        "more": Parameter(
            "percentage", "share by which admissions rise otherwise", default=0.01, above=0.0, at_most=1.0
        ),
    }
    client_state = {
        "level": "i8",  # lowest level that is admitted
        "looks": "f8",  # time of the next adjustment
        "waited": "f8",  # s, total wait of the requests started since the last adjustment
        "started": "i8",
        "arrived": "i8",
        "taken": "i8",
        "count": f"{PRIORITIES * USERS}i8",  # arrived, by level
    }

    def on_arrival(client, now, priority, key):
        if client.arrived >= client.requests or now >= client.looks:
            if client.waited > client.target * client.started:
                wanted = client.taken - client.less * client.taken
                while client.taken > wanted and client.level < PRIORITIES * USERS - 1:
                    client.taken -= client.count[client.level]
                    client.level += 1
            else:
                wanted = client.taken + client.more * client.arrived
                while client.taken < wanted and client.level > 0:
                    client.level -= 1
                    client.taken += client.count[client.level]
            client.looks = now + client.interval
            client.waited = 0.0
            client.started = client.arrived = client.taken = 0
            client.count[:] = 0
        level = admission_level(priority, key, now)
        client.arrived += 1
        client.count[level] += 1
        if level < client.level:
            return REFUSE
        client.taken += 1
        return TAKE

    def on_start(client, waited_s):
        client.waited += waited_s
        client.started += 1
