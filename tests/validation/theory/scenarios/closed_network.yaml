scenario: closed-network
title: Ten users before two servers; five jobs that circle through three stations without a pause
run: {duration: 12000s, warmup: 2000s, seed: 1}
services:
  pair: {concurrency: {threads: {workers: 2}}, cpu: exponential(1s)}
  ring: {concurrency: goroutines, steps: [{call: first}, {call: second}, {call: third}]}
  first: {concurrency: {threads: {workers: 1}}, cpu: exponential(0.5s)}
  second: {concurrency: {threads: {workers: 1}}, cpu: exponential(0.4s)}
  third: {concurrency: {threads: {workers: 1}}, cpu: exponential(0.3s)}
traffic:
  ten: {to: pair, arrivals: {closed: {users: 10, think: exponential(10s)}}}
  five: {to: ring, arrivals: {closed: {users: 5, think: 0s}}}
