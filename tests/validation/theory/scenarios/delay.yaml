scenario: delay
title: Waits that hold nothing, so nobody queues
run: {duration: 3000s, warmup: 300s, seed: 1}
services:
  exponential: {concurrency: goroutines, io: exponential(1s)}
  pareto: {concurrency: event_loop, io: {pareto: {mean: 1s, shape: 3}}}
  hedged: {instances: 2, io: exponential(1s)}
traffic:
  exponential: {to: exponential, arrivals: poisson(10/s)}
  pareto: {to: pareto, arrivals: poisson(10/s)}
  hedged: {to: hedged, arrivals: poisson(10/s), hedge: {after: 2995.732ms, attempts: 2}}
