"""`fixed_window`: admits a number of requests in each window of time, and tells the others when the window ends."""

from collections.abc import Mapping
from typing import Any

import numpy as np

from sim.core.parameters import Parameter
from sim.model.limits.limit import REFUSE, TAKE, Limit, register

ROUNDING_S = 1e-9
"""Rounding tolerance, so that a request that arrives exactly when a window starts belongs to that window."""


@register
class FixedWindow(Limit):
    """A quota of requests per window, with one counter per instance for all callers.

    Windows are aligned with the start of the run, so up to twice the quota can pass around the end of a window. A
    rejection carries `Retry-After`: the time until the next window, rounded up to whole seconds as in HTTP.
    """

    name = "fixed_window"
    parameters = {
        "requests": Parameter("integer", "the requests that it admits in each window", at_least=1, example="60"),
        "per": Parameter("duration", "the length of a window", at_least=0.001, example="1min"),
    }
    client_state = {"window": "f8", "admitted": "i8"}

    @classmethod
    def rate_per_s(cls, params: Mapping[str, Any]) -> float:
        return float(params["requests"] / params["per"])

    def on_arrival(client, now):
        window = np.floor((now + ROUNDING_S) / client.per)
        if window != client.window:
            client.window, client.admitted = window, 0
        if client.admitted >= client.requests:
            return REFUSE
        client.admitted += 1
        return TAKE

    def retry_after(client, now):
        return max(int(np.ceil((client.window + 1.0) * client.per - now - ROUNDING_S / 2.0)), 1)
