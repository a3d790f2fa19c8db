"""`haproxy`: limits the concurrent requests of each server, and queues the others."""

import math
from collections.abc import Mapping
from typing import Any

from sim.core.distributions import Parameter
from sim.kernel.state.codes import SHED
from sim.model import CallPolicy
from sim.model.balancing.policy import POLICIES
from sim.model.filters.filter import SEND, Bound, Filter, refuse, register
from sim.model.policies.clients import Tcp

AFTER_OTHERS = 1e-9
"""Tiny delay in seconds that lets calls which were queued earlier be admitted first."""
FOR_EVER, AS_CONNECT = 0.0, -1.0
"""Special values of the `wait` parameter (the queue timeout): no timeout, or the transport's `connect_timeout`."""


@register
class HAProxyMaxconn(Filter):
    """HAProxy's `maxconn` of servers (2.0 to 3.5: `srv_dynamic_maxconn` and `process_srv_queue` in src/queue.c,
    `assign_server` in src/backend.c).

    The balancer chooses among the servers that have room. If none has, the request is queued, and the first slot
    that becomes free is for the oldest one. A request that belongs to a full server, by its session (`stick`) or the
    hash of its key, waits for this server. With `minconn`, servers get fewer requests while the proxy has little to do:
    their limit grows with all its requests, those that wait included, and is `maxconn` from `fullconn` on.

    A request waits for as long as a connection may take to open, if nothing else is said: `timeout queue` is `timeout
    connect` where it is not set (configuration manual, section 4.2).

    With `haproxy_random`, a new request also waits if the server that it has drawn is full, whatever others do
    (`get_server_rnd`).
    """

    name, stage = "haproxy", "limit"
    queues = is_shared = True
    parameters = {
        "maxconn": Parameter("integer", "maximum concurrent requests per server", at_least=1, example="100"),
        "minconn": Parameter(
            "integer",
            "the per-server limit when the proxy is lightly loaded",
            0,
            at_least=1,
            words={"none": 0},
            needs="fullconn",
        ),
        "fullconn": Parameter(
            "integer",
            "requests at the proxy at which the limit reaches `maxconn`",
            0,
            at_least=1,
            words={"none": 0},
            needs="minconn",
        ),
        "wait": Parameter(
            "duration",
            "queue wait after which a request fails (`timeout queue`); connect_timeout: use the transport's value",
            AS_CONNECT,
            above=0.0,
            words={"none": FOR_EVER, "connect_timeout": AS_CONNECT},
        ),
    }
    client_state = {
        "limit": "i8",
        "goes_by_key": "i8",  # 1: the balancer picks by key (`adapted`)
        "draws_full": "i8",  # 1: the balancer may pick a full server
        "is_new": "i8",  # 1: the current request has not been queued
        "freed": "f8",  # s, when a server last freed a slot
    }
    server_state = {"served": "i8"}

    @classmethod
    def contradiction(cls, given: Mapping[str, Any]) -> str:
        low, high = given.get("minconn", 0), given.get("maxconn", math.inf)
        return f"got minconn: {low} with maxconn: {high}; minconn must be at most maxconn" if low > high else ""

    @classmethod
    def adapted(cls, params: Mapping[str, Any], policy: CallPolicy, has_canaries: bool) -> Mapping[str, Any]:
        balancer, wait_s, transport = POLICIES[policy.balance.policy], params["wait"], policy.transport
        if wait_s == AS_CONNECT:
            wait_s = (isinstance(transport, Tcp) and transport.connect_timeout_s) or FOR_EVER
        return {**params, "wait": wait_s, "goes_by_key": balancer.goes_by_key(), "draws_full": balancer.draws_full}

    @classmethod
    def bound(cls, params: Mapping[str, Any]) -> Bound:
        return Bound(params["maxconn"], is_per_server=True)

    def admit(client, now, under_way, waiting, in_line, waited_s):
        client.limit = client.maxconn
        present = under_way + in_line + 1
        if present < client.fullconn:
            client.limit = max(client.minconn, present * client.maxconn // client.fullconn)
        client.is_new = int(waited_s == 0.0)
        if 0.0 < client.wait <= waited_s:
            return refuse(SHED)
        return AFTER_OTHERS if client.is_new and waiting > 0 and client.freed == now else SEND

    def candidates(client, servers, view):
        if client.goes_by_key or (client.draws_full and client.is_new):
            return len(view)
        count = 0
        for endpoint in view:
            if servers[endpoint].served < client.limit:
                view[count] = endpoint
                count += 1
        return count if count > 0 else len(view)

    def admit_to(client, servers, endpoint, waited_s):
        if servers[endpoint].served < client.limit:
            return SEND
        return client.wait - waited_s if client.wait > 0.0 else math.inf

    def on_send(servers, endpoint):
        servers[endpoint].served += 1

    def on_response(client, servers, now, endpoint):
        servers[endpoint].served -= 1
        client.freed = now
