description: >-
  Envoy with an HTTP/1.1 cluster, and without Istio's settings. It has no retries, health checks or outlier detection
  until they are configured: write `retry: envoy`, `health: envoy` and `eject: envoy`. Write `total_timeout` for the
  route's `timeout`, and `timeout` for `per_try_timeout`, which ends when the response begins.
version: Envoy at 073db228, with the API of January 2026
evidence: documentation
sources:
  - FAQ, "How do I configure timeouts?"
  - envoy/config/cluster/v3, cluster.proto and circuit_breaker.proto
  - envoy/config/listener/v3/listener.proto
  - source/common/router/router.cc, `Filter::onDestroy`
service:
  forwards_sizes: true
  streams_uploads: true  # no buffer filter
  proxy_buffer: 1MiB  # per_connection_buffer_limit_bytes
  when_caller_leaves: stop  # it resets the upstream requests
  keep_alive: 1h  # idle_timeout
client:
  balance: envoy_round_robin
  total_timeout: 15s  # the route's timeout, for all attempts, until Envoy has the whole response
  read_timeout: 5min  # stream_idle_timeout
  limit: envoy  # circuit breakers: 1,024 connections, pending requests and requests, and 3 retries at once
  transport: {tcp: {connect_timeout: 5s, idle_timeout: 1h}}
