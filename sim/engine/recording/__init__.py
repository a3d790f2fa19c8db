"""Measure a running simulation.

- `observe`: Observe a run: counts per time window, and running totals at both ends of the measured interval.
- `flows`: What the kernel has counted for each flow, and the items that still wait.
- `periods`: Measure each flow by period, traffic class and region. Faults and the spans of claims split periods.
- `collect`: Convert the kernel's counters into the measurements of a run.
- `components`: Record the requests of each instance and queue, and the use of pools and limits, in each time window.
- `scopes`: Map the kernel's counter rows to the measured objects (scopes): traffic classes, calls, endpoints,
  services, instances and nodes.
- `unanswered`: Find the calls that were still open when the run ended, and those that can never be answered.
- `spool`: Writes recorded requests from the kernel's buffer to a Parquet file, one row group at a time.
- `tracer`: Collect the kernel's trace records for a sample of requests.
- `paths`: Set up the kernel's record of critical paths, and read its totals when the run has ended.
- `path_labels`: Turn the kernel's labels into places, activities and reasons.
- `limit_log`: Record adaptive concurrency limits in the run's event log, sampled a hundred times per run.
- `link_usage`: Log the bytes that calls, stores and daemons have sent over each link and interface.
- `stale_reads`: Count a store's stale reads by traffic class, and log the counts when the run ends.
- `answers`: Count the answers that lack the reply of an optional step.
- `cache_periods`: Count the lookups and hits of each cache by period, to find those that are still filling.
- `clients`: Set up the kernel's tenants and long-lived connections, and log their availability when the run ends.
- `filter_log`: Add the first ejection of each server, and the rejections of each circuit breaker, to the event log.
- `eviction_log`: Add the first eviction of each server of a cache, such as Redis or memcached, to the event log.
- `failure_reasons`: Collect the reasons of a run's failures when it has ended.
- `meters`: Read the metrics of a running simulation between any two times.
"""
