"""Detect instances, pools and call policies in traces.

- `limits`: Detect concurrency limits in the timestamps of spans.
- `capacities`: Concurrency limits observed in traces: the workers of each service and the connection pools of
  callers.
- `instances`: Analyse the instances of services: their number, slow outliers, and the load balancing among them.
- `pools`: Detect connection pools that have no spans: a request waits for a slot before its client span begins.
- `waiting`: Find where requests waited for a thread of a service, or for a connection pool of its callers.
- `policies`: Infer callers' timeouts, retries and backoff from the attempts in traces.
"""
