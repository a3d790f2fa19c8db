"""Estimate metrics from runs.

- `replications`: The runs of an experiment, and the metrics estimated from them.
- `estimates`: Estimates of metrics, such as latency, availability and utilization, with confidence intervals from
  the replications of one variant.
- `flows`: The table of flows: each endpoint that a traffic class calls, and each kind of background work.
- `groups`: Groups of requests that a total can hide: traffic classes, and the endpoints of a class that has several.
- `bimodal`: Detect bimodal outcomes: some replications recover and others do not, so that their average describes
  neither.
- `outlooks`: Run the static analysis of a variant only if the summary can show its result, since it is slow to load
  and run.
- `availability`: Availability reports for each traffic class end to end, and for each service as its callers see it.
- `downtime`: Downtime: when a traffic class or a service was down, for how long, and which faults were active.
- `registry`: Service-discovery and coordination metrics of each variant, with confidence intervals, and as tidy
  tables.
- `cuts`: Which instances a caller cannot reach because of a network fault, and when.
"""
