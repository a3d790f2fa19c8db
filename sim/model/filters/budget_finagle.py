"""`finagle`: a token bucket that limits retries and hedges to a share of the requests."""

from sim.core.compiled.jit import kernel
from sim.core.distributions import Parameter
from sim.kernel.rpc.filters import NO_OTHER
from sim.kernel.state.codes import UNDER_WAY
from sim.model.filters.filter import SEND, Filter, register

SLICES = 10
PAYMENT = 1000


@kernel()
def current_balance(client, now):
    """Expire old deposits and withdrawals, and return the remaining balance."""
    newest = int(now * SLICES / client.live_for)
    client.newest = max(client.newest, newest - SLICES)
    while client.newest < newest:
        client.newest += 1
        client.paid[client.newest % SLICES] = 0
    balance = 0
    for slot in range(SLICES):
        balance += client.paid[slot]
    return balance


@kernel()
def try_withdraw(client, now):
    """Withdraw the cost of one retry if the balance allows it, and return whether it did."""
    cost = int(PAYMENT / client.share) if client.share > 0.0 else 1
    reserve = client.a_second * int(client.live_for) * cost
    if current_balance(client, now) + reserve < cost:
        return False
    client.paid[client.newest % SLICES] -= cost
    return True


@register
class FinagleBudget(Filter):
    """Finagle's retry budget: a leaky token bucket that calls fill and retries drain.

    Each call makes a deposit when its first attempt is sent, and each retry or hedged request withdraws the deposits of
    `1 / share` calls. Deposits and withdrawals expire after `live_for`, in steps of a tenth of that time. The reserve
    is available in each such period. In Finagle's `RetryFilter`, calls that a circuit breaker rejects also make a
    deposit. In clients without a retry policy, only successful calls do.

    Source: `RetryBudget` (finagle-core, service/RetryBudget.scala), built on util's leaky `TokenBucket`.
    """

    name, stage = "finagle", "budget"
    is_shared = True
    parameters = {
        "share": Parameter("percentage", "retries, as a share of the calls", default=0.2, at_least=0.0, at_most=10.0),
        "a_second": Parameter("integer", "retries per second that are always allowed", default=10, at_least=0),
        "live_for": Parameter(
            "duration", "how long a call counts towards the retry budget", default=10.0, at_least=1.0, at_most=60.0
        ),
    }
    client_state = {"newest": "i8", "paid": f"{SLICES}i8"}

    def next_attempt(client, now, outcome, wait_s):
        if wait_s < 0.0 or outcome == UNDER_WAY:
            return wait_s
        return wait_s if try_withdraw(client, now) else NO_OTHER

    def may_copy(client, now):
        return SEND if try_withdraw(client, now) else NO_OTHER

    def on_send(client, now, attempt):
        if attempt == 1 and client.share > 0.0:
            current_balance(client, now)
            client.paid[client.newest % SLICES] += PAYMENT
