scenario: shortest-queue
title: Two servers with queues of their own; one client sends to where it has fewer requests under way
run: {duration: 30000s, warmup: 6000s, seed: 1}
services:
  load_50: {instances: 2, concurrency: {threads: {workers: 1}}, cpu: exponential(1s)}
  load_70: {instances: 2, concurrency: {threads: {workers: 1}}, cpu: exponential(1s)}
  load_80: {instances: 2, concurrency: {threads: {workers: 1}}, cpu: exponential(1s)}
  load_90: {instances: 2, concurrency: {threads: {workers: 1}}, cpu: exponential(1s)}
traffic:
  load_50: {to: load_50, arrivals: poisson(1/s), balance: least_outstanding}
  load_70: {to: load_70, arrivals: poisson(1.4/s), balance: least_outstanding}
  load_80: {to: load_80, arrivals: poisson(1.6/s), balance: least_outstanding}
  load_90: {to: load_90, arrivals: poisson(1.8/s), balance: least_outstanding}
