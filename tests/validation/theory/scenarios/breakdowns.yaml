scenario: breakdowns
title: One server that breaks down at any time, and resumes where it was
run: {duration: 40000s, warmup: 1000s, drain: 10000s, window: 40000s}
services:
  rare: {concurrency: {threads: {workers: 1}}, cpu: exponential(1s)}
  loaded: {concurrency: {threads: {workers: 1}}, cpu: exponential(1s)}
  frequent: {concurrency: {threads: {workers: 1}}, cpu: exponential(1s)}
traffic:
  rare: {to: rare, arrivals: poisson(0.5/s)}
  loaded: {to: loaded, arrivals: poisson(0.7/s)}
  frequent: {to: frequent, arrivals: poisson(0.5/s)}
failures:
  rare stops: {pause: {instance: rare-1}, mtbf: exponential(100s), mttr: exponential(10s)}
  loaded stops: {pause: {instance: loaded-1}, mtbf: exponential(100s), mttr: exponential(10s)}
  frequent stops: {pause: {instance: frequent-1}, mtbf: exponential(10s), mttr: exponential(1s)}
