"""Envoy's weighted round robin by reports: servers that answer more requests for their use of CPU get more."""

from __future__ import annotations

from sim.core.parameters import Parameter
from sim.model.balancing.envoy import BY_TURNS, TURN, EnvoyRoundRobin, by_turns, plan_anew
from sim.model.balancing.grpc_weighted_round_robin import REPORTED, TIMES, counts, hear
from sim.model.balancing.policy import register


@register
class EnvoyWeightedRoundRobin(EnvoyRoundRobin):
    """Source: Envoy, early 2026, source/extensions/load_balancing_policies/client_side_weighted_round_robin.

    As `grpc_weighted_round_robin`, but weights are whole numbers, a server without one gets the median, and servers
    take turns as in `envoy_round_robin`. Failures count only with an `error_penalty`: Envoy's documentation says 1, its
    code takes 0.
    """

    name = "envoy_weighted_round_robin"
    parameters = TIMES | {
        "error_penalty": Parameter("ratio", "CPU use that a share of failures counts as", default=0.0, at_least=0)
    }
    client_state = BY_TURNS | {"next_s": "f8"}
    server_state = TURN | REPORTED

    def pick(client, view, servers, now, seed):
        if now >= client.next_s:
            client.next_s = now + client.update
            if set_weights(client, view, servers, now):
                plan_anew(client, view, servers, now)
        return by_turns(client, view, servers, now, seed)

    def on_response(client, servers, now, endpoint, report):
        servers[endpoint].outstanding -= 1
        if report.rate > 0.0:
            utilization = report.utilization + client.error_penalty * report.errors / report.rate
            if utilization > 0.0:
                hear(servers[endpoint], now, max(int(report.rate / utilization), 1))

    def on_view_change(client, view, servers, now):
        for endpoint in view:
            servers[endpoint].weights = max(servers[endpoint].weights, 1.0)
        plan_anew(client, view, servers, now)
        for endpoint in view:
            if servers[endpoint].since == now:
                servers[endpoint].reports = 0


def set_weights(client, view, servers, now):
    """Let the weights be those that servers have earned. Does any change?"""
    usual, changed = median(client, view, servers, now), False
    for endpoint in view:
        server = servers[endpoint]
        weight = server.weight if counts(client, server, now) else usual
        changed = changed or weight != server.weights
        server.weights = weight
    return changed


def median(client, view, servers, now):
    """Of all weights that count, 1 without any; nobody needs it if all count."""
    count, lower, upper = 0, 1.0, 1.0
    for endpoint in view:
        count += counts(client, servers[endpoint], now)
    for endpoint in view if count < len(view) else view[:0]:
        weight, below, equal = servers[endpoint].weight, 0, 0
        if counts(client, servers[endpoint], now):
            for other in view:
                if counts(client, servers[other], now):
                    below += servers[other].weight < weight
                    equal += servers[other].weight == weight
            lower = weight if below <= (count - 1) // 2 < below + equal else lower
            upper = weight if below <= count // 2 < below + equal else upper
    return (lower + upper) // 2
