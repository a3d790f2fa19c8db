# yaml-language-server: $schema=../schema.json
scenario: highest-load
title: The highest load that meets the objective
question: 99 % of the requests must complete within 100 ms. How many requests a second can four workers take?
predict: >-
  A request takes 10 ms on average, so four workers can serve 400 a second. Now 99 % must take less than 100 ms. How
  many can they take if each has its own queue, and how many if they share one?
look_at: >-
  Run dsim capacity highest-load "p99 < 100ms". With its own queue, a worker keeps p99 = 10 ms · ln 100 / (1 - load)
  below 100 ms up to 54 % utilization: 216 requests a second. With one queue, a request waits only if all four workers
  are busy.

run: {duration: 2min, warmup: 10s, replications: 6, seed: 8}

services:
  own_queues: {instances: 4, concurrency: {threads: {workers: 1}}, cpu: exponential(10ms)}
  one_queue: {cores: 4, concurrency: {threads: {workers: 4}}, cpu: exponential(10ms)}

traffic:
  users: {to: own_queues, arrivals: poisson(300/s), balance: random}

variants:
  own_queues: {services: {one_queue: null}}
  one_queue: {services: {own_queues: null}, traffic: {users: {to: one_queue}}}
expect:
  - {variant: own_queues, that: p99 > 100ms}
  - {variant: one_queue, that: p99 < 100ms}
play:
  run.load: 10%..130%:25
