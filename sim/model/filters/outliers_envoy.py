"""`envoy`: ejects a server after five consecutive errors, or if it fails more often than the others."""

import math
from collections.abc import Mapping
from typing import Any

from sim.core.compiled.draws import uniform
from sim.core.distributions import Parameter
from sim.core.tuning import FAILURE_THRESHOLD
from sim.kernel.state.codes import CANCELLED, ERROR, OK
from sim.model import CallPolicy
from sim.model.filters.ejection import IN, OUT, exclude_ejected, sync_server_list
from sim.model.filters.filter import register
from sim.model.filters.outliers import (
    OUTLIER_PARAMETERS,
    TINY,
    OutlierDetection,
    count_eligible_servers,
    ejected_set_key,
    ejection_time,
    schedule_first_sweep,
    success_rate_threshold,
)


def eject_host(client, server, now, draw):
    """Eject a server if the maximum ejected share allows it, as Envoy's `ejectHost` does."""
    allowed = 100.0 * (client.ejected + 1) <= 100.0 * client.share * client.hosts + TINY
    if allowed or (client.at_least_one and client.ejected == 0):
        if server.times * client.out_for < client.longest + client.out_for:
            server.times += 1
        client.ejected += 1
        server.state, server.until = OUT, now + ejection_time(client, server) + client.jitter * draw
        server.first_ejection = server.first_ejection or now


def run_due_sweeps(client, servers, now, seed):
    """Run all sweeps that were due until now, as Envoy's `onIntervalTimer` does."""
    while client.next <= now:
        for endpoint in range(len(servers)):
            server = servers[endpoint]
            if server.state == OUT and client.next >= server.until - TINY:
                client.ejected -= 1
                server.state, server.until = IN, client.next
                server.failures = 0
        least = success_rate_threshold(client, servers, False)
        by_failures = client.failures > 0.0 and count_eligible_servers(client, servers, False) >= client.failure_servers
        for endpoint in range(len(servers)):
            server = servers[endpoint]
            calls = server.good + server.bad
            if server.state != OUT and calls >= client.requests and 100.0 * server.good / calls < least:
                eject_host(client, server, client.next, uniform(seed, endpoint))
        if by_failures:
            for endpoint in range(len(servers)):
                server = servers[endpoint]
                calls = server.good + server.bad
                if server.state != OUT and calls >= client.failure_requests and server.bad / calls >= client.failures:
                    eject_host(client, server, client.next, uniform(seed, endpoint))
        for endpoint in range(len(servers)):
            server = servers[endpoint]
            server.good = server.bad = 0
            if server.state == IN and server.times > 0 and server.until < client.next:
                server.times -= 1
        client.next += client.sweep


@register
class EnvoyOutlierDetection(OutlierDetection):
    """Envoy's outlier detection, which temporarily ejects failing servers.

    Five consecutive errors eject a server immediately, and periodic sweeps eject servers with a low success rate. A
    server returns at the first sweep after its ejection time. At most 10 % of the servers may be ejected, so with fewer
    than 10 servers none ever is; older versions always allowed one, as `at_least_one` does. If fewer than half of all
    servers are healthy and not ejected, Envoy enters panic mode and uses all servers. With `locality`, that filter
    decides about panic mode, and a service with canaries never panics.

    Not modelled: a separate count for connection errors, ejections that are enforced only sometimes, and
    ending an ejection on a successful health check.

    Source: `outlier_detection_impl.cc`, January 2026; defaults of `outlier_detection.proto`.
    """

    name = "envoy"
    parameters = {
        "errors": Parameter(
            "integer",
            "failures in a row that eject a server",
            default=5,
            at_least=1,
            words={"none": 0},
            tuning=FAILURE_THRESHOLD,
        ),
        "gateway_errors": Parameter(
            "integer",
            "consecutive failures other than `error` (502, 503 and 504) that eject a server",
            default=0,
            at_least=1,
            words={"none": 0},
            example="3",
            tuning=FAILURE_THRESHOLD,
        ),
        **OUTLIER_PARAMETERS,
        "jitter": Parameter("duration", "maximum random addition to the ejection time", default=0.0, at_least=0.0),
        "at_least_one": Parameter("flag", "always allow one server to be ejected", default=False),
        "panic": Parameter(
            "percentage",
            "panic threshold: healthy share below which all servers get calls",
            default=0.5,
            at_least=0.0,
            at_most=1.0,
        ),
    }

    client_state = OutlierDetection.client_state | {"first_panic": "f8"}  # for the event log
    server_state = OutlierDetection.server_state | {"gateway_failures": "i8"}  # in a row; valid while `failures` > 0

    @classmethod
    def adapted(cls, params: Mapping[str, Any], policy: CallPolicy, has_canaries: bool) -> Mapping[str, Any]:
        return {**params, "panic": 0.0} if has_canaries or "locality" in policy.filters else params

    @classmethod
    def idles(cls, params: Mapping[str, Any], servers: int, calls_per_s: float) -> str:
        if int(100.0 * params["share"] * servers + TINY) >= 100 or params["at_least_one"]:
            return ""
        enough = f"write share: {math.ceil(100 / servers)}%"
        return f"{100.0 * params['share']:g} % of {servers} servers is less than one; {enough}"

    def _cache_key(client, servers, now, view, listed, version, client_number, seed):
        has_new_list = sync_server_list(client, servers, listed, version)
        schedule_first_sweep(client, now, client_number, seed)
        run_due_sweeps(client, servers, now, seed)
        key = ejected_set_key(client, servers, has_new_list)
        return max(key, 0) if len(view) < client.panic * len(listed) else key

    def candidates(client, servers, now, view, listed, version, room, client_number, seed):
        sync_server_list(client, servers, listed, version)
        schedule_first_sweep(client, now, client_number, seed)
        run_due_sweeps(client, servers, now, seed)
        count = exclude_ejected(client, servers, -math.inf, view, room)
        if count < client.panic * len(listed) and 140 * count < 100 * len(listed):
            if client.first_panic == 0.0:
                client.first_panic = now
            for index in range(len(listed)):
                room[index] = listed[index]
            return len(listed)
        return count

    def on_response(client, servers, now, endpoint, outcome, seed):
        server = servers[endpoint]
        if server.listed == 0 or outcome == CANCELLED:
            return
        run_due_sweeps(client, servers, now, seed)
        if outcome == OK:
            server.good += 1
            server.failures = 0
            return
        server.bad += 1
        if server.failures == 0 or outcome == ERROR:
            server.gateway_failures = 0
        server.failures += 1
        server.gateway_failures += int(outcome != ERROR)
        is_unreachable = 0 < client.gateway_errors == server.gateway_failures
        if (server.failures == client.errors or is_unreachable) and server.state == IN:
            eject_host(client, server, now, uniform(seed, endpoint))
            server.failures = 0
