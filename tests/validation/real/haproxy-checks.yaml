scenario: haproxy-checks
title: HAProxy 2.6.12 probes four backends, one of which dies now and then
run: {duration: 40min, warmup: 0s, drain: 10s, window: 10min, seed: 1}
network: {same_zone: {latency: 0.35ms}}   # each way: what the proxy and the loopback take
services:
  backend:
    zone: machine
    instances: 4
    concurrency: {threads: {workers: 1}}
    endpoints: {main: [{io: exponential(50ms)}], health: []}
traffic:
  clients:
    to: backend.main
    from: {zone: machine}
    arrivals: poisson(40/s)
    balance: round_robin
    health: haproxy@2.6
variants:
  connecting: {}
  asking: {traffic: {clients: {arrivals: poisson(4/s), health: {haproxy@2.6: {endpoint: health}}}}}
  retries: {traffic: {clients: {retry: {haproxy: {on: [refused, reset]}}}}}
