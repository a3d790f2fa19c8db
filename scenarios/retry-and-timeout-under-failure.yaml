# yaml-language-server: $schema=schema.json
scenario: retry-and-timeout-under-failure
title: Which timeouts and retries help when a host dies?
question: >-
  One of six hosts is unreachable for 30 s; later two are. Which helps most: waiting, retries, a timeout, both, or only
  a connect timeout?
predict: >-
  A request must succeed within a second. Each first attempt has a chance of 1/6 to hit the dead host, later 1/3. The
  dead host sends nothing back, not even a reset. What do retries do without a timeout? What does a timeout do without
  retries? With a timeout of 250 ms and three attempts, how many requests hit a dead host three times?
look_at: >-
  Look at availability: successes within a second. Without timeouts 13 % are lost, because Go's dial waits for 30 s.
  Retries alone change nothing, because nothing fails. A timeout alone turns waiting into errors. Both together lose
  0.8 %. A timeout of 30 ms is too short: it gives up on healthy hosts too, even without faults. For Go's client a
  connect timeout is as good as a request timeout, because most requests to the dead host need a new connection. gRPC
  keeps one connection for each server, and retransmits only when the host has been back for 23 s: it loses 1.4 %. The
  best is least_outstanding, even without a timeout: it avoids hosts with many active requests, and loses 0.03 %.

run: {duration: 3min, warmup: 20s, replications: 6, seed: 8}

nodes:
  app: {count: 6, zones: [a, b, c], cores: 2}

network:
  same_zone: {latency: {lognormal: {mean: 0.25ms, cv: 0.3}}}
  across_zones: {latency: {lognormal: {mean: 1ms, cv: 0.3}}}
  transport: go-net-http@1.22

services:
  api:
    nodes: app
    instances: 6
    concurrency: goroutines
    cpu: exponential(10ms)
    io: exponential(10ms)

traffic:
  users:
    to: api
    from: {zone: a}
    arrivals: poisson(400/s)
    balance: round_robin
    slo: {latency: 1s, availability: 99.9%}

failures:
  a host dies: {at: 40s, crash: app-2, for: 30s}
  zone b goes dark: {at: 100s, outage: {zone: b}, for: 30s}

variants:
  patient: {}
  retries: {traffic: {users: {retry: {attempts: 3}}}}
  timeout: {traffic: {users: {timeout: 250ms}}}
  timeout_and_retries: {traffic: {users: {timeout: 250ms, retry: {attempts: 3}}}}
  too_short: {traffic: {users: {timeout: 30ms, retry: {attempts: 3}}}}
  connect_timeout:
    network: {transport: {go-net-http@1.22: {connect_timeout: 250ms}}}
    traffic: {users: {retry: {attempts: 3}}}
  grpc:
    network: {transport: grpc-go@1.60}
    traffic: {users: {timeout: 250ms, retry: {attempts: 3}}}
  least_outstanding: {traffic: {users: {balance: least_outstanding}}}

expect:
  - {variant: patient, that: availability < 90%}
  - {variant: timeout_and_retries, that: availability > 98.5%}
  - {variant: least_outstanding, that: availability > 99.8%}
