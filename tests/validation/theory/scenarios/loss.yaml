scenario: loss
title: Servers without a queue turn away who finds them all busy, whatever the service law
run: {duration: 5000s, warmup: 500s, seed: 1}
services:
  five: {concurrency: {threads: {workers: 5, queue: 0}}, cpu: exponential(1s)}
  ten_at_8: {cores: 10, limit: {fixed: {concurrent: 10}}, cpu: exponential(1s)}
  ten_at_10: {concurrency: {threads: {workers: 10, queue: 0}}, cpu: exponential(1s)}
  hundred: {concurrency: {threads: {workers: 100, queue: 0}}, cpu: exponential(10s)}
traffic:
  five: {to: five, arrivals: poisson(4/s)}
  ten_at_8: {to: ten_at_8, arrivals: poisson(8/s)}
  ten_at_10: {to: ten_at_10, arrivals: poisson(10/s)}
  hundred: {to: hundred, arrivals: poisson(9/s)}
