"""Envoy's client-side weighted round robin: weights follow each server's reported requests per unit of CPU."""

from sim.core.parameters import Parameter
from sim.model.balancing.envoy import (
    EDF_CLIENT_FIELDS,
    EDF_SERVER_FIELDS,
    EnvoyRoundRobin,
    pick_by_edf,
    rebuild_schedule,
)
from sim.model.balancing.grpc_weighted_round_robin import (
    REPORT_FIELDS,
    TIMING_PARAMETERS,
    has_valid_weight,
    record_weight,
)
from sim.model.balancing.policy import register


@register
class EnvoyWeightedRoundRobin(EnvoyRoundRobin):
    """Envoy's client-side weighted round robin, which derives the weights from the servers' load reports.

    It works like `grpc_weighted_round_robin`, but weights are integers, a server without a weight gets the median, and
    servers rotate as in `envoy_round_robin`. Failures count only if `error_penalty` is set: Envoy's documentation gives
    a default of 1, but its code uses 0.

    Source: Envoy, early 2026, source/extensions/load_balancing_policies/client_side_weighted_round_robin.
    """

    name = "envoy_weighted_round_robin"
    _follows_load = True
    parameters = TIMING_PARAMETERS | {
        "error_penalty": Parameter("ratio", "CPU utilization added per unit of error rate", default=0.0, at_least=0)
    }
    client_state = EDF_CLIENT_FIELDS | {"next_s": "f8"}
    server_state = EDF_SERVER_FIELDS | REPORT_FIELDS

    def pick(client, view, servers, now, seed):
        if now >= client.next_s:
            client.next_s = now + client.update
            if refresh_weights(client, view, servers, now):
                rebuild_schedule(client, view, servers, now)
        return pick_by_edf(client, view, servers, now, seed)

    def on_response(client, servers, now, endpoint, report):
        servers[endpoint].outstanding -= 1
        if report.rate > 0.0:
            utilization = report.utilization + client.error_penalty * report.errors / report.rate
            if utilization > 0.0:
                record_weight(servers[endpoint], now, max(int(report.rate / utilization), 1))

    def on_view_change(client, view, servers, now):
        for endpoint in view:
            servers[endpoint].weights = max(servers[endpoint].weights, 1.0)
        rebuild_schedule(client, view, servers, now)
        for endpoint in view:
            if servers[endpoint].since == now:
                servers[endpoint].reports = 0


def refresh_weights(client, view, servers, now):
    """Set each server's weight from its reports, or to the median without them. Return whether any weight changed."""
    usual, changed = median_weight(client, view, servers, now), False
    for endpoint in view:
        server = servers[endpoint]
        weight = server.weight if has_valid_weight(client, server, now) else usual
        changed = changed or weight != server.weights
        server.weights = weight
    return changed


def median_weight(client, view, servers, now):
    """Return the median of the server weights that load reports have established. Return 1 if no server has a valid
    weight, or if all have and no default is needed."""
    count, lower, upper = 0, 1.0, 1.0
    for endpoint in view:
        count += has_valid_weight(client, servers[endpoint], now)
    for endpoint in view if count < len(view) else view[:0]:
        weight, below, equal = servers[endpoint].weight, 0, 0
        if has_valid_weight(client, servers[endpoint], now):
            for other in view:
                if has_valid_weight(client, servers[other], now):
                    below += servers[other].weight < weight
                    equal += servers[other].weight == weight
            lower = weight if below <= (count - 1) // 2 < below + equal else lower
            upper = weight if below <= count // 2 < below + equal else upper
    return (lower + upper) // 2
