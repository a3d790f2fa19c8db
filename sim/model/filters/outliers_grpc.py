"""`grpc`: ejects a server if it fails more often than the others."""

import math
from collections.abc import Mapping
from typing import Any

from sim.kernel.state.codes import OK
from sim.model.filters.ejection import IN, OUT, exclude_ejected, sync_server_list
from sim.model.filters.filter import register, too_few_calls_reason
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


def eject_host(client, server):
    """Eject a server unless the ejected share has already reached its maximum. As in gRPC, the first ejection is thus
    always allowed."""
    if 100.0 * client.ejected < 100.0 * client.share * client.hosts - TINY:
        client.ejected += int(server.state == IN)
        server.times += 1
        server.state, server.until = OUT, client.next + ejection_time(client, server)
        server.first_ejection = server.first_ejection or client.next


def run_due_sweeps(client, servers, now):
    """Run all sweeps that were due until now, as gRPC's `intervalTimerAlgorithm` does."""
    while client.next <= now:
        least = success_rate_threshold(client, servers, True)
        for endpoint in range(len(servers)):
            server = servers[endpoint]
            calls = server.good + server.bad
            if calls >= client.requests and 100.0 * server.good / calls < least:
                eject_host(client, server)
        if client.failures > 0.0 and count_eligible_servers(client, servers, True) >= client.failure_servers:
            for endpoint in range(len(servers)):
                server = servers[endpoint]
                calls = server.good + server.bad
                if calls >= client.failure_requests and server.bad / calls > client.failures:
                    eject_host(client, server)
        for endpoint in range(len(servers)):
            server = servers[endpoint]
            server.good = server.bad = 0
            if server.state == IN and server.times > 0:
                server.times -= 1
            elif server.state == OUT and client.next >= server.until - TINY:
                client.ejected -= 1
                server.state = IN
        client.next += client.sweep


@register
class GrpcOutlierDetection(OutlierDetection):
    """gRPC's outlier detection, which ejects failing servers only at periodic sweeps.

    Another server may be ejected while fewer than 10 % of the servers are, so one ejection is always allowed. A
    cancelled call counts as failed. If all servers are ejected, calls fail immediately. A server that is ejected again
    during its ejection counts once, as in the proposal; grpc-go counts it twice.

    Source: gRFC A50; grpc-go 1.85, `outlierdetection/balancer.go`, with the defaults of xDS.
    """

    name = "grpc"
    parameters = OUTLIER_PARAMETERS

    @classmethod
    def idles(cls, params: Mapping[str, Any], servers: int, calls_per_s: float) -> str:
        by_share = params["failures"] > 0.0
        least = min(params["servers"], params["failure_servers"] if by_share else params["servers"])
        if servers < least:
            return f"it needs at least {least} servers, but there are only {servers}"
        least = min(params["requests"], params["failure_requests"] if by_share else params["requests"])
        return too_few_calls_reason(calls_per_s / servers, params["sweep"], least, " to a server")

    def _cache_key(client, servers, now, listed, version, client_number, seed):
        has_new_list = sync_server_list(client, servers, listed, version)
        schedule_first_sweep(client, now, client_number, seed)
        run_due_sweeps(client, servers, now)
        return ejected_set_key(client, servers, has_new_list)

    def candidates(client, servers, now, view, listed, version, room, client_number, seed):
        sync_server_list(client, servers, listed, version)
        schedule_first_sweep(client, now, client_number, seed)
        run_due_sweeps(client, servers, now)
        return exclude_ejected(client, servers, -math.inf, view, room)

    def on_response(client, servers, now, endpoint, outcome):
        if servers[endpoint].listed == 1:
            run_due_sweeps(client, servers, now)
            servers[endpoint].good += int(outcome == OK)
            servers[endpoint].bad += int(outcome != OK)
