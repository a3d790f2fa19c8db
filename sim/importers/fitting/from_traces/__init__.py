"""Describe a system from its traces.

- `gathering`: Convert spans into a recording: identify each handler's endpoint, each call's target, and the entry
  points.
- `scenario`: Describe the system that traces show: its services, steps, limits, call policies and traffic.
- `handlers`: Fit the steps of each endpoint's handler (calls, self time and failures) from the traced requests that
  it served.
- `shapes`: Infer a handler's control flow (sequence, parallel, loop, choice) from the calls that its requests made.
- `trace_cpu`: Apply the CPU model to traces: collect each service's workload, and subtract CPU queueing from its
  requests' durations.
- `caches`: Handle caches that never missed during the recording, so that the traces do not show the cost of a miss.
- `functions`: Recognize serverless functions by the `faas.*` attributes of their spans, and scale them with
  `autoscale: lambda`.
- `transactions`: Turn the traced SQL transactions that lock rows into `lock` steps.
- `quorum_stores`: Replace a traced Cassandra, ScyllaDB or DynamoDB with a quorum store that reproduces its recorded
  latencies.
- `proxies`: Keep a reverse proxy that writes no spans.
- `suspicions`: The likeliest reason why a traced endpoint may differ from its simulation.
- `background`: Merge consumers and jobs into the service whose processes run them, so that they share its cores and
  settings.
- `background_conflicts`: Decide whether one service can model both its own work and that of a consumer or of its
  jobs.
- `outages`: Find a period that has most of an endpoint's failures.
- `queues`: Describe the queues between traced producers and consumers.
- `survivors`: Correct the survivorship bias among the traced requests of an endpoint.
"""
