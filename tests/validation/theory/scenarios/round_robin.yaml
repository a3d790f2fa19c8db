scenario: round-robin
title: One dispatcher deals to 2, 4, 10 and 100 servers in turn, at loads 0.8 and 0.9
description: More servers work more slowly, so that no row drowns the others.
run: {duration: 25000s, warmup: 8000s, seed: 2}
services:
  two_80: {instances: 2, concurrency: {threads: {workers: 1}}, cpu: exponential(2s)}
  four_80: {instances: 4, concurrency: {threads: {workers: 1}}, cpu: exponential(4s)}
  ten_80: {instances: 10, concurrency: {threads: {workers: 1}}, cpu: exponential(10s)}
  hundred_80: {instances: 100, concurrency: {threads: {workers: 1}}, cpu: exponential(20s)}
  two_90: {instances: 2, concurrency: {threads: {workers: 1}}, cpu: exponential(2s)}
  four_90: {instances: 4, concurrency: {threads: {workers: 1}}, cpu: exponential(4s)}
  ten_90: {instances: 10, concurrency: {threads: {workers: 1}}, cpu: exponential(10s)}
  hundred_90: {instances: 100, concurrency: {threads: {workers: 1}}, cpu: exponential(20s)}
traffic:
  two_80: {to: two_80, arrivals: poisson(0.8/s), balance: round_robin}
  four_80: {to: four_80, arrivals: poisson(0.8/s), balance: round_robin}
  ten_80: {to: ten_80, arrivals: poisson(0.8/s), balance: round_robin}
  hundred_80: {to: hundred_80, arrivals: poisson(4/s), balance: round_robin}
  two_90: {to: two_90, arrivals: poisson(0.9/s), balance: round_robin}
  four_90: {to: four_90, arrivals: poisson(0.9/s), balance: round_robin}
  ten_90: {to: ten_90, arrivals: poisson(0.9/s), balance: round_robin}
  hundred_90: {to: hundred_90, arrivals: poisson(4.5/s), balance: round_robin}
