"""Separate rare, very long waits from a service's latencies.

CPU time is divided among routes and requests in proportion to their latency, so stalls would get most of it.
"""

from dataclasses import replace
from typing import NamedTuple

import numpy as np

from sim.importers.fitting.cpu.cpu_metrics import measured_cpu
from sim.importers.fitting.from_metrics.graph import CallGraph
from sim.importers.known import MeasuredLoad
from sim.importers.monitoring.loads import combine_loads

STALL_FACTOR, MIN_STALL_S = 20.0, 0.5
"""A request has stalled if it took this many times the p90 of its route, and at least this long."""
MIN_TIME_SHARE = 0.2
"""Share of a service's total time from which its stalls are fitted separately."""


class Stalls(NamedTuple):
    """The share of the requests that stalled, and their additional time."""

    share: float
    wait_s: np.ndarray


def split_stalls(load: MeasuredLoad) -> tuple[MeasuredLoad, Stalls | None]:
    """Return a load with the latencies of its ordinary requests only, and its stalls."""
    if not load.latency or load.own:
        return load, None
    sample_s = load.latency.sample_s
    is_stall = sample_s > max(STALL_FACTOR * float(np.quantile(sample_s, 0.9)), MIN_STALL_S)
    if not is_stall.any():
        return load, None
    usual = replace(load.latency, sample_s=sample_s[~is_stall])
    return replace(load, latency=usual), Stalls(float(is_stall.mean()), sample_s[is_stall] - usual.mean_s)


def stalling_services(graph: CallGraph) -> set[str]:
    """Return the services with stalls that neither a callee's latency nor the CPU counters explain."""
    found = set()
    for name, part in graph.parts.items():
        callees = [graph.parts[link.callee] for link in graph.calls[name]]
        if not part.routes or any(callee.routes for callee in callees):
            continue
        whole = combine_loads(list(part.routes.values()))
        counters = [measured_cpu(graph.known, one, whole.per_s) for one in (part, *callees)]
        if not counters[0] or not whole.latency:
            continue
        usual = combine_loads([split_stalls(load)[0] for load in part.routes.values()]).latency
        cpu_s = sum(counter.cpu_s for counter in counters if counter)
        if usual and (1.0 - MIN_TIME_SHARE) * whole.latency.mean_s > usual.mean_s > (1.0 - MIN_TIME_SHARE) * cpu_s:
            found.add(name)
    return found
