scenario: shared-node
title: Three services on one node of four cores
run: {duration: 6000s, warmup: 1000s, seed: 1}
nodes: {box: {count: 1, cores: 4}}
services:
  web: {nodes: box, concurrency: goroutines, cpu: exponential(0.2s)}
  data: {nodes: box, concurrency: {threads: {workers: 3}}, steps: [{cpu: exponential(0.25s)}, {io: exponential(0.1s)}]}
  loop: {nodes: box, concurrency: event_loop, steps: [{cpu: exponential(0.1s)}, {io: 1s}, {cpu: exponential(0.2s)}]}
traffic:
  readers: {to: web, arrivals: poisson(6/s)}
  writers: {to: data, arrivals: poisson(4/s)}
  waiters: {to: loop, arrivals: poisson(2/s)}
