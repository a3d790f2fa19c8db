# yaml-language-server: $schema=schema.json
scenario: utilization-knee
title: The knee of the latency curve
question: >-
  A server responds in 1 ms when it is otherwise idle. How long does it take at 50, 70, 80, 90 and 95 % load?
predict: >-
  95 % load is less than twice the work of 50 %. Draw the curve of the mean latency before you run it. Mark the load at
  which you would stop sending more.
look_at: >-
  The mean follows the formula for M/M/1, 1 ms / (1 - load): 2, 3.3, 5, 10 and 20 ms. p99 is 4.6 times the mean (ln 100)
  at every load. The intervals get wider too: the busier the server, the longer you have to simulate.

run: {duration: 5min, warmup: 30s, replications: 10, seed: 1}

services:
  api:
    concurrency: {threads: {workers: 1}}   # one request at a time, the others wait
    cpu: exponential(1ms)

traffic:
  users: {to: api, arrivals: poisson(500/s)}

variants:
  load_50: {}
  load_70: {traffic: {users: {arrivals: poisson(700/s)}}}
  load_80: {traffic: {users: {arrivals: poisson(800/s)}}}
  load_90: {traffic: {users: {arrivals: poisson(900/s)}}}
  load_95: {traffic: {users: {arrivals: poisson(950/s)}}}

expect:
  - {variant: load_50, that: mean < 2.2ms}
  - {variant: load_90, that: mean > 8ms}
  - {variant: load_95, that: mean > 500% of load_50}
