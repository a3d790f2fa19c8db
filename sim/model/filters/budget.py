"""`envoy`: allows retries only as a share of the client's attempts, so that they cannot start a storm."""

from sim.core.compiled.jit import kernel
from sim.core.distributions import Parameter
from sim.kernel.rpc.filters import NO_OTHER
from sim.kernel.state.codes import UNDER_WAY
from sim.model.filters.filter import SEND, Filter, register


@kernel()
def is_within_budget(client, active, retrying):
    return retrying < max(int(client.share * active), client.at_least)


@register
class RetryBudget(Filter):
    """Envoy's retry budget, which limits concurrent retries to a share of the active attempts.

    A retry is allowed if the number of retries that are active or in back-off is below `share` of all active attempts
    (rounded down), or below `at_least`. Otherwise the call fails immediately. Hedged requests in flight count as
    retries too. Envoy counts per proxy and cluster; here each client counts what it sends to a service.

    Source: `RetryBudget` in envoy/config/cluster/v3/circuit_breaker.proto, and `RetryBudgetImpl`.
    """

    name, stage = "envoy", "budget"
    parameters = {
        "share": Parameter(
            "percentage", "maximum retries, as a share of the active attempts", default=0.2, at_least=0.0, at_most=1.0
        ),
        "at_least": Parameter("integer", "retries that are always allowed", default=3, at_least=0),
    }

    def next_attempt(client, outcome, wait_s, active, retrying):
        return (
            wait_s if wait_s < 0.0 or outcome == UNDER_WAY or is_within_budget(client, active, retrying) else NO_OTHER
        )

    def may_copy(client, active, retrying):
        return SEND if is_within_budget(client, active, retrying) else NO_OTHER
