"""Average the CPU time and the residence time of endpoints whose callers state their own cost (`server_cpu`)."""

from collections import defaultdict
from collections.abc import Mapping

import numpy as np

from sim.model import CallPolicy
from sim.model.steps.step import EndpointName
from sim.scenario.analysis.handlers import HandlerDemand
from sim.scenario.analysis.latency import UncontendedLatency
from sim.scenario.analysis.moments import mixture
from sim.scenario.analysis.traffic import TrafficFlows


def average_over_calls(
    handlers: Mapping[EndpointName, HandlerDemand],
    traffic: TrafficFlows,
    times: UncontendedLatency,
    rates_per_s: np.ndarray,
) -> None:
    """Set `cpu_s` and `residence` of each such endpoint to the mean over its attempts, at these rates of the sources.

    The values of single calls stay available from `HandlerDemand.cpu_s_of` and `UncontendedLatency.residence_of`.
    """
    attempts = defaultdict[EndpointName, list[tuple[CallPolicy, float]]](list)
    for number, edge in enumerate(traffic.edges):
        if handlers[edge.callee].cpu_s_by_cost:
            rate_per_s = float(np.nan_to_num(traffic.attempts_per_request(number) * rates_per_s, posinf=0.0).sum())
            if rate_per_s > 0.0:
                attempts[edge.callee].append((edge.policy, rate_per_s))
    for name, calls in attempts.items():
        policies, rates = zip(*calls, strict=True)
        shares = [rate / sum(rates) for rate in rates]
        handlers[name].cpu_s = float(np.dot(shares, [handlers[name].cpu_s_of(policy) for policy in policies]))
        times.residence[name] = mixture(shares, [times.residence_of(name, policy) for policy in policies])
