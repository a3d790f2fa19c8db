scenario: tandem
title: Two counters in a row, visited by a front that takes no time itself
run: {duration: 60000s, warmup: 12000s, seed: 2}
services:
  front: {concurrency: goroutines, steps: [{call: first}, {call: second}]}
  first: {concurrency: {threads: {workers: 1}}, cpu: exponential(1s)}
  second: {concurrency: {threads: {workers: 1}}, cpu: exponential(0.8s)}
traffic:
  users: {to: front, arrivals: poisson(0.8/s)}
