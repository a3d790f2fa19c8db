# yaml-language-server: $schema=../schema.json
# Source: https://github.com/mitodl/ol-infrastructure/pull/5241
scenario: small-request
title: An autoscaler that scales idle servers
question: Proxies may use 2 cores, and never use a tenth of that. Why does the autoscaler keep adding more?
predict: >-
  Each proxy requests 0.1 cores, and the autoscaler targets 50 %. About every ten minutes, a burst takes 0.5 cores in
  all. What is it 50 % of, the limit or the request? How many proxies does the burst need, then?
look_at: >-
  Of the request: the autoscaler wants each proxy to use 0.05 cores, so a burst scales it up to ten, and it scales down
  five minutes later. Users gain nothing. With a request of one core, the three proxies stay as they are.

run: {duration: 40min, warmup: 1min, replications: 8, window: 10s, seed: 7}
services:
  gateway:
    cores: {request: 0.1, limit: 2}
    cpu: exponential(5ms)
    autoscale: {kubernetes: {min: 3, max: 12, cpu: 50%}}
    start: {boot: 5s}
    drain: 5s
traffic:
  users: {to: gateway, arrivals: {mmpp: {states: [{rate: 12/s, for: 8min}, {rate: 100/s, for: 2min}]}}}
variants:
  request_100m: {}
  request_1: {services: {gateway: {cores: {request: 1}}}}
expect:
  - {variant: request_1, that: instance_hours < 80% of request_100m}
  - {variant: request_1, that: p99 < 110% of request_100m}
