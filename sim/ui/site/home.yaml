# The system on the home page. Each variant after the first is a button, labelled with its name.
title: A small shop
run: {duration: 30s, warmup: 0s, window: 1s, replications: 1}
network: {same_zone: {latency: 20ms}}
services:
  web:
    instances: 3
    concurrency: {threads: {workers: 4, queue: 12}}
    steps: [{cpu: exponential(40ms)}, {call: db}]
  db: {cores: 1, concurrency: {threads: {workers: 1}}, cpu: 25ms}
traffic:
  users: {to: web, arrivals: poisson(20/s), timeout: 3s, slo: {latency: 700ms}}
variants:
  healthy: {}
  crash_a_server: {failures: {web-2 crashes: {at: 8s, crash: web-2, for: 8s}}}
  slow_the_database: {failures: {slow database: {at: 8s, slow: db, factor: 0.2, for: 8s}}}
  triple_the_load: {traffic.users.arrivals: {spike: {base: 20/s, peak: 60/s, at: 8s, for: 8s}}}
