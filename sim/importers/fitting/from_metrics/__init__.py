"""Describe a system from manifests and metrics.

- `sketch`: Describe a system without traces: its known services, calls and measurements, with assumptions for the
  rest.
- `graph`: Build the call graph from observed or inferred links, for a system without traces.
- `graph_questions`: Ask the user about the parts of a call graph that the manifests leave open, instead of inventing
  them.
- `assumed_work`: The work that is assumed for a service without measured times, and the question about it.
- `entry_points`: Decide where users enter a system of which no traces exist.
- `queues`: Decide which services consume a queue, which store holds it, and which services publish to it.
- `flows`: Compute the request rate of every service and call, from the measured rates and the call graph.
- `arrivals`: Build the traffic of a scenario without traces: replay a log, follow a rate metric, or use a constant
  rate.
- `measured`: Fit the steps of services from aggregate metrics or logs (latency, errors, calls, CPU), without
  per-request traces.
- `database_times`: Without traces, estimate the part of a service's latency that it spends in a database that has no
  request metrics.
- `upstream_times`: Attribute the latencies that a proxy logged to its upstream, if the log has only the total time.
- `worker_waits`: Subtract the wait for a worker from latencies that a proxy logged.
- `stalls`: Separate rare, very long waits from a service's latencies.
- `proxy_caches`: Add the caches that proxies are configured with, or say why the scenario does not have them.
- `connections`: Add the configured connection limits of SQL databases, and the cost of reconnecting.
"""
