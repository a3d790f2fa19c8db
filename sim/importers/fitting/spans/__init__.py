"""The recorded requests and their traffic.

- `recording`: Traces in the terms of the simulator: the requests that endpoints served (visits), and the call
  attempts that those made.
- `roles`: Classify each span as a request handler, a call made by a handler, or neither.
- `probes`: Tell health checks and metric scrapes from user traffic.
- `missing_handlers`: Report the services and calls that no span of a request handler encloses.
- `untagged_stores`: Find the calls to stores that manual instrumentation records as internal spans.
- `splitting`: Split an endpoint whose requests differ clearly in latency depending on their shape (SQL statement or
  path depth).
- `clocks`: Handle the clocks of traced hosts: millisecond resolution of start times (as in Node.js), and clock skew.
- `sampling`: Detect the share of traces that a `TraceIdRatioBased` sampler kept, from the ids of those traces.
- `traffic`: Estimate the real traffic from traces: the length of the recording, the sampling rate, and the arrival
  process.
- `periods`: Divide a recording into periods of steady load.
- `trace_supplements`: What metrics and logs add to traces: exact counts of the requests, in total and by route.
- `detached_roots`: Find requests that were traced twice, by an HTTP server and by a framework that starts a trace of
  its own.
- `shared_sidecars`: Remove the spans of a service mesh whose sidecars all have one service name, and would look like
  a central proxy.
"""
