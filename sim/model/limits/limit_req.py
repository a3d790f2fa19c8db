"""`limit_req`: a leaky bucket for each key, or for each client."""

from sim.core.parameters import Parameter
from sim.model.limits.leaky_bucket import REQUEST, LeakyBucket
from sim.model.limits.limit import REFUSE, TAKE, Limit, register

KEY, CLIENT = 0, 1
SETS, WAYS = 1021, 8
"""Dimensions of the set-associative table of per-key leaky buckets: number of sets, and buckets per set. The table
holds about as many keys as a 1 MB nginx zone."""


@register
class LimitReq(Limit):
    """A leaky-bucket rate limit per key, so that a caller who sends too much has only its own requests rejected.

    When nginx's table of buckets (the zone) is full, it evicts the least recently used bucket; this model evicts the
    least recently used bucket of the same set.

    Source: nginx 1.31's `limit_req` with the key of `limit_req_zone` (src/http/modules/ngx_http_limit_req_module.c).
    """

    name = "limit_req"
    parameters = {
        **LeakyBucket.parameters,
        "per": Parameter(
            "word",
            "what gets a bucket: each `key` of the traffic, such as a user, or each calling instance and source",
            KEY,
            words={"key": KEY, "client": CLIENT},
            example="key",
            left_out="key",
            also=("key", "by"),
        ),
    }
    client_state = {
        "owner": f"{SETS * WAYS}i8",
        "excess": f"{SETS * WAYS}i8",  # thousandths of a request above the rate
        "last_ms": f"{SETS * WAYS}i8",
        "used": f"{SETS * WAYS}i8",  # the number of the request that asked it last; 0: it is free
        "asked": "i8",
        "taken": "i8",  # the excess of the request that was taken last
    }

    def on_arrival(client, now, key, caller):
        owner = int(caller) if client.per == CLIENT else int(key) & (2**62 - 1)
        now_ms, first = int(now * 1000.0 + 1e-6), owner % SETS * WAYS
        at, is_known = first, False
        for slot in range(first, first + WAYS):
            if client.used[slot] and client.owner[slot] == owner:
                at, is_known = slot, True
                break
            if client.used[slot] < client.used[at]:
                at = slot
        client.asked += 1
        client.used[at], excess = client.asked, 0
        if is_known:
            leaked = int(client.rate * REQUEST) * (now_ms - client.last_ms[at]) // 1000
            excess = max(client.excess[at] - leaked + REQUEST, 0)
        if excess > client.burst * REQUEST:
            return REFUSE
        client.owner[at], client.excess[at], client.last_ms[at], client.taken = owner, excess, now_ms, excess
        return TAKE

    def delay(client):
        late = max(client.taken - client.at_once * REQUEST, 0)
        return (late * 1000 // int(client.rate * REQUEST)) / 1000.0
