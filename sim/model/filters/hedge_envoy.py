"""`envoy`: retries a request that takes too long, while still waiting for the first attempt."""

from collections.abc import Mapping
from typing import Any

from sim.core.compiled.draws import uniform
from sim.core.compiled.jit import kernel
from sim.core.compiled.keys import BACKOFF_WORD
from sim.core.distributions import Parameter
from sim.kernel.rpc.filters import AS_PLANNED, CANCEL_OTHERS, NO_OTHER
from sim.kernel.state.codes import UNDER_WAY
from sim.model import CallPolicy
from sim.model.filters.filter import Filter, register

BACKOFF_S, LONGEST_S = 0.025, 0.25


@kernel()
def jittered_backoff(sent, seed):
    """Return Envoy's fully jittered backoff before retry number `sent`, in seconds."""
    return min(BACKOFF_S * 2.0 ** (sent - 1.0), LONGEST_S) * uniform(seed, BACKOFF_WORD)


@register
class EnvoyHedge(Filter):
    """Envoy's hedging (`hedge_on_per_try_timeout`), which retries a slow attempt without cancelling it.

    An attempt is retried if it has no response `after` its start, or if it fails before then. A later failure is
    ignored while the call waits for other attempts. The first success, or a failure that is not listed in `on`, ends
    the call and cancels the other attempts. Each retry uses Envoy's back-off. Without a `budget`, an Envoy cluster
    allows 3 concurrent retries; here that requires `limit: envoy`. Envoy may pick the same server again unless it has a
    `previous_hosts` predicate; this model does not.

    Source: HedgePolicy in route_components.proto; `onSoftPerTryTimeout` in router.cc.
    """

    name, stage = "envoy", "hedge"
    excludes = "retry"
    _combines = True
    hedges = True
    parameters = {
        "after": Parameter("duration", "delay before the next hedged attempt (`per_try_timeout`)", above=0.0),
        "attempts": Parameter("integer", "maximum attempts, including the first", default=2, at_least=2, at_most=1000),
        "on": Parameter(
            "failures", "failures that are retried", default=("error", "timeout", "refused", "reset", "shed")
        ),
        "budget": Parameter("budget", "a budget that limits the client's retries", default=(), words={"none": ()}),
    }
    client_state = {"was_late": "i8", "initial_s": "f8", "factor": "f8", "max_s": "f8"}  # the backoff of `retry`, or 0

    @classmethod
    def adapted(cls, params: Mapping[str, Any], policy: CallPolicy, has_canaries: bool) -> Mapping[str, Any]:
        if (retry := policy.retry) is None:
            return params
        return {**params, "on": retry.on, "initial_s": retry.initial_s, "factor": retry.factor, "max_s": retry.max_s}

    def next_attempt(client, sent, failure, others, seed):
        if failure != UNDER_WAY and not (client.on >> failure) & 1:
            return CANCEL_OTHERS
        if client.max_s > 0.0 and failure != UNDER_WAY and not (others and client.was_late):
            return NO_OTHER  # no copy has replaced this attempt, so `retry` decides
        if sent >= client.attempts or (failure != UNDER_WAY and others and client.was_late):
            return AS_PLANNED if others else NO_OTHER
        return client.after if failure == UNDER_WAY else jittered_backoff(sent, seed)

    def may_copy(sent, seed, client=None):
        if client is not None and client.max_s > 0.0:
            return min(client.initial_s * client.factor ** (sent - 1.0), client.max_s) * uniform(seed, BACKOFF_WORD)
        return jittered_backoff(sent, seed)

    def on_response(client, now, started):
        client.was_late = now - started >= client.after
