"""`retry`: repeats a failed attempt after a backoff."""

from typing import Any

import numpy as np

from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import kernel
from sim.core.compiled.keys import BACKOFF_WORD
from sim.kernel.rpc.filters import AS_PLANNED, CANCEL_OTHERS, NO_OTHER
from sim.kernel.state.codes import CANCELLED, OK, SHED, UNDER_WAY
from sim.model import Retry as Policy
from sim.model.filters.filter import Filter, register


@kernel()
def decorrelated_wait(client, sent, call_seed):
    """Return the decorrelated jitter wait min(max, U(initial, factor · previous wait)), starting from `initial`.

    Earlier waits are recomputed from their seeds, so that calls need not store them.
    """
    wait = client.initial_s
    for attempt in range(sent):
        share = uniform(derive(call_seed, np.uint64(attempt)), BACKOFF_WORD)
        wait = min(client.max_s, client.initial_s + share * (client.factor * wait - client.initial_s))
    return wait


@register
class RetryFilter(Filter):
    """Retries failed calls with exponential back-off.

    The delay before retry n is min(max, initial · factor^(n-1)), multiplied by a random jitter factor. Alternatively,
    the delay uses decorrelated jitter (Brooker, "Exponential Backoff and Jitter", AWS Architecture Blog, 2015). With
    `retry_after`, a `Retry-After` header replaces the delay, without jitter (urllib3, `Retry.sleep`).

    Together with `hedge`, retries and copies share `attempts` and the budget, and `on` says which failures do not end
    the call (Envoy, `RetryStateImpl::shouldHedgeRetryPerTryTimeout` and "Request Hedging").
    """

    name = stage = "retry"
    client_state = {
        "attempts": "i8",
        "on": "i8",  # bit per outcome
        "decorrelated": "i8",
        "least": "f8",  # share of the back-off that it waits in any case
        "spread": "f8",  # how much more it may be
        "initial_s": "f8",
        "factor": "f8",
        "max_s": "f8",
        "caps_last": "i8",  # 1: `max_s` applies after the jitter
        "retry_after": "i8",  # 1: it waits as long as a server asks
        "is_hedged": "i8",  # 1: `wait_s` is the answer of a hedging filter
    }

    def next_attempt(client, sent, failure, seed, call_seed, retry_after_s=0, wait_s=NO_OTHER):
        if client.is_hedged:
            if failure in (UNDER_WAY, OK, CANCELLED) or wait_s == AS_PLANNED:  # a server cancels a tied copy
                return wait_s if wait_s < 0.0 or sent < client.attempts else NO_OTHER
            if not (client.on >> failure) & 1:
                return CANCEL_OTHERS
        if sent >= client.attempts or not (client.on >> failure) & 1:
            return NO_OTHER
        if client.retry_after and failure == SHED and retry_after_s > 0:
            return 1.0 * retry_after_s
        if client.decorrelated:
            return decorrelated_wait(client, sent, call_seed)
        backoff_s = client.initial_s * client.factor ** (1.0 * (sent - 1))
        share = client.least + client.spread * uniform(seed, BACKOFF_WORD)
        return min(client.max_s, backoff_s * share) if client.caps_last else min(client.max_s, backoff_s) * share


def retry_fields(policy: Policy) -> dict[str, Any]:
    least, most = policy.jitter_range
    return {
        "attempts": policy.attempts,
        "on": tuple(outcome for outcome in policy.on if outcome != "too_deep"),
        "decorrelated": int(policy.jitter == "decorrelated"),
        "least": least,
        "spread": most - least,
        "initial_s": policy.initial_s,
        "factor": policy.factor,
        "max_s": policy.max_s,
        "caps_last": int(policy.cap == "after_jitter"),
        "retry_after": int(policy.retry_after),
        "is_hedged": 0,
    }
