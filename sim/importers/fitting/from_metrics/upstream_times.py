"""Attribute the latencies that a proxy logged to its upstream, if the log has only the total time."""

from collections import Counter
from dataclasses import replace

import numpy as np

from sim.importers.fitting.from_metrics.graph import CallGraph
from sim.importers.known import LatencySample

PROXY_TIME_S = 1e-4


def infer_upstream_times(graph: CallGraph) -> None:
    """Give a proxy's routes to its only upstream. Otherwise the upstream's CPU time would be added to the latency."""
    callers = Counter(link.callee for links in graph.calls.values() for link in links)
    for proxy in map(graph.parts.__getitem__, graph.order):
        links, is_timed = graph.calls[proxy.name], any(load.latency for load in proxy.routes.values())
        if proxy.role != "proxy" or not is_timed or len(links) != 1:
            continue
        link, upstream = links[0], graph.parts[links[0].callee]
        if link.load or link.cache or upstream.routes or upstream.role != "service" or callers[upstream.name] > 1:
            continue
        upstream.routes, link.routes = proxy.routes, dict.fromkeys(proxy.routes, 1.0)
        own = LatencySample(np.array([PROXY_TIME_S]))
        proxy.routes = {route: replace(load, own=own) for route, load in proxy.routes.items()}
        graph.known.notes.append(f"The latency at {proxy.name} is assumed to be spent in {upstream.name}.")
