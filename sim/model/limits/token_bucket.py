"""`token_bucket`: admits requests at a fixed rate, plus a burst."""

from collections.abc import Mapping
from typing import Any

from sim.core.parameters import Parameter
from sim.model.limits.limit import REFUSE, TAKE, Limit, register

ROUNDING = 1e-9
"""Rounding tolerance, so that requests arriving exactly at the rate find a token."""


@register
class TokenBucket(Limit):
    """A token-bucket rate limit, with one bucket per instance for all callers.

    The bucket starts full and refills at a steady rate. Each request takes one token, and is rejected if the bucket is
    empty.

    Source: Envoy's local rate limit (source/common/common/token_bucket_impl.h, AtomicTokenBucketImpl).
    """

    name = "token_bucket"
    parameters = {
        "rate": Parameter("rate", "the sustained rate that it admits", above=0.0, example="100/s"),
        "burst": Parameter(
            "integer", "the bucket size: requests admitted at once after a pause", default=1, at_least=1
        ),
    }
    client_state = {"used": "f8", "last": "f8"}

    @classmethod
    def rate_per_s(cls, params: Mapping[str, Any]) -> float:
        return float(params["rate"])

    def on_arrival(client, now):
        client.used = max(client.used - client.rate * (now - client.last), 0.0)
        client.last = now
        if client.used + 1.0 > client.burst + ROUNDING:
            return REFUSE
        client.used += 1.0
        return TAKE
