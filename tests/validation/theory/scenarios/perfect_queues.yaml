scenario: perfect-queues
title: Several clients that know the true state of all servers, in mean service times
run: {duration: 3000s, warmup: 500s, seed: 2}
services:
  shortest: {instances: 10, concurrency: {threads: {workers: 1}}, cpu: exponential(1s)}
  idle: {instances: 10, concurrency: {threads: {workers: 1}}, cpu: exponential(1s)}
traffic:
  shortest: {to: shortest, arrivals: poisson(9/s), balance: join_shortest_queue}
  idle: {to: idle, arrivals: poisson(9/s), balance: join_idle_queue}
