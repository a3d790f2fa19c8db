"""`envoy`: Envoy's circuit breakers, which limit a client's connections, requests and retries to a service."""

import math
from collections.abc import Mapping
from typing import Any

from sim.core.distributions import Parameter
from sim.kernel.rpc.filters import NO_OTHER
from sim.kernel.state.codes import SHED, UNDER_WAY
from sim.model import CallPolicy
from sim.model.filters.filter import SEND, Bound, Filter, refuse, register


@register
class EnvoyLimits(Filter):
    """Envoy's circuit breakers: limits on connections, pending requests, active requests and retries.

    A request that finds all connections busy waits for one, and fails if too many requests are already waiting. A
    request that gets a connection fails if too many requests are in flight. Neither failure is retried. When too many
    calls are being retried, a failed attempt is not retried and a slow attempt is not hedged; a retry budget replaces
    this limit. Simplification: a waiting request takes the first connection that becomes free, to any server.

    Source: `Thresholds` in envoy/config/cluster/v3/circuit_breaker.proto; `newStreamImpl` and `attachStreamToClient` in
    source/common/conn_pool/conn_pool_base.cc; `RetryStateImpl`, January 2026.
    """

    name, stage = "envoy", "limit"
    queues = is_shared = True
    parameters = {
        "connections": Parameter("integer", "maximum connections", default=1024, at_least=1),
        "streams": Parameter(
            "integer", "concurrent requests that a connection carries; more than 1 with HTTP/2", default=1, at_least=1
        ),
        "pending": Parameter("integer", "maximum requests that wait for a connection", default=1024, at_least=0),
        "requests": Parameter("integer", "maximum requests in flight", default=1024, at_least=1),
        "retries": Parameter("integer", "maximum concurrent retries", default=3, at_least=1),
    }
    client_state = {"has_refused": "i8"}  # 1: this filter rejected the attempt that is ending

    @classmethod
    def adapted(cls, params: Mapping[str, Any], policy: CallPolicy, has_canaries: bool) -> Mapping[str, Any]:
        return {**params, "retries": 0} if "budget" in policy.filters else params

    @classmethod
    def bound(cls, params: Mapping[str, Any]) -> Bound:
        return Bound(min(params["connections"] * params["streams"], params["requests"]))

    def admit(client, under_way, waiting):
        if waiting == 0 and under_way < client.connections * client.streams:
            if under_way < client.requests:
                return SEND
        elif waiting < client.pending:
            return math.inf
        client.has_refused = 1
        return refuse(SHED)

    def next_attempt(client, outcome, wait_s, retrying):
        """Block a retry after an overflow or at the retry limit. `client.retries` is 0 if a retry budget applies."""
        has_refused, client.has_refused = client.has_refused, 0
        if wait_s < 0.0 or outcome == UNDER_WAY:
            return wait_s
        return NO_OTHER if has_refused or 0 < client.retries <= retrying else wait_s

    def may_copy(client, retrying):
        return NO_OTHER if 0 < client.retries <= retrying else SEND
