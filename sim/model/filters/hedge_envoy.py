"""`envoy`: retries a request that takes too long, while still waiting for the first attempt."""

from __future__ import annotations

from sim.core.compiled.draws import uniform
from sim.core.compiled.jit import kernel
from sim.core.compiled.keys import BACKOFF_WORD
from sim.core.distributions import Parameter
from sim.model.filters.filter import AS_PLANNED, CANCEL_OTHERS, NO_OTHER, UNDER_WAY, Filter, register

BACKOFF_S, LONGEST_S = 0.025, 0.25


@kernel()
def jittered_backoff(sent, seed):
    """Return Envoy's fully jittered backoff before retry number `sent`, in seconds."""
    return min(BACKOFF_S * 2.0 ** (sent - 1.0), LONGEST_S) * uniform(seed, BACKOFF_WORD)


@register
class EnvoyHedge(Filter):
    """Envoy's `hedge_on_per_try_timeout` (HedgePolicy in route_components.proto; `onSoftPerTryTimeout` in router.cc).

    An attempt without an answer `after` its start is retried, but not cancelled. One that fails sooner is retried too;
    one that fails later is ignored while the call waits for others. The first good answer, and a failure that is not in
    `on`, end the call and cancel the others. Each retry waits as Envoy's do. Without a `budget`, Envoy's clusters allow
    3 retries at one time; here they do with `limit: envoy`. Envoy may choose the same server again, if it has no
    `previous_hosts` predicate; here it does not.
    """

    name, stage = "envoy", "hedge"
    excludes = "retry"
    hedges = True
    parameters = {
        "after": Parameter("duration", "time without an answer before the next (`per_try_timeout`)", above=0.0),
        "attempts": Parameter("integer", "maximum attempts, including the first", default=2, at_least=2, at_most=1000),
        "on": Parameter(
            "failures", "failures that are retried", default=("error", "timeout", "refused", "reset", "shed")
        ),
        "budget": Parameter("budget", "how many retries the client may make", default=(), words={"none": ()}),
    }
    client_state = {"was_late": "i8"}

    def next_attempt(client, sent, failure, others, seed):
        if failure != UNDER_WAY and not (client.on >> failure) & 1:
            return CANCEL_OTHERS
        if sent >= client.attempts or (failure != UNDER_WAY and others and client.was_late):
            return AS_PLANNED if others else NO_OTHER
        return client.after if failure == UNDER_WAY else jittered_backoff(sent, seed)

    def may_copy(sent, seed):
        return jittered_backoff(sent, seed)

    def on_response(client, now, started):
        client.was_late = now - started >= client.after
