# yaml-language-server: $schema=../schema.json
# Source: https://genius.com/James-somers-herokus-ugly-secret-annotated. It gives the latency distribution.
scenario: random-routing
title: A router picks servers at random, and each does one request at a time
question: 250 servers run at 20 % utilization. Why do requests queue for seconds?
predict: Half of the requests take less than 50 ms, and a few take seconds. How many servers would end the queueing?
look_at: >-
  A short request that lands behind a long one waits, while 200 servers are idle. More servers help very little: with
  1,000, the slowest requests still wait. 80 servers behind a router that tracks idle servers do better than that.
run: {duration: 5min, warmup: 30s, replications: 5}
services:
  web: {instances: 250, concurrency: {threads: {workers: 1}}, io: {weibull: {mean: 263ms, shape: 0.46}}}
traffic:
  readers: {to: web, arrivals: poisson(11000/min), balance: random}
variants:
  random_250: {}
  random_1000: {services: {web: {instances: 1000}}}
  informed_80: {services: {web: {instances: 80}}, traffic: {readers: {balance: least_outstanding}}}
expect:
  - {variant: random_250, that: p99 > 4.5s}
  - {variant: informed_80, that: p99 < 3.5s and p95 < 95% of random_1000}
