scenario: repairman
title: Users who think for ten seconds, and one server
run: {duration: 10000s, warmup: 2000s, seed: 1}
services:
  of_5: {concurrency: {threads: {workers: 1}}, cpu: exponential(1s)}
  of_10: {concurrency: {threads: {workers: 1}}, cpu: exponential(1s)}
  of_11: {concurrency: {threads: {workers: 1}}, cpu: exponential(1s)}
  of_20: {concurrency: {threads: {workers: 1}}, cpu: exponential(1s)}
  of_30: {concurrency: {threads: {workers: 1}}, cpu: exponential(1s)}
traffic:
  of_5: {to: of_5, arrivals: {closed: {users: 5, think: exponential(10s)}}}
  of_10: {to: of_10, arrivals: {closed: {users: 10, think: exponential(10s)}}}
  of_11: {to: of_11, arrivals: {closed: {users: 11, think: exponential(10s)}}}
  of_20: {to: of_20, arrivals: {closed: {users: 20, think: exponential(10s)}}}
  of_30: {to: of_30, arrivals: {closed: {users: 30, think: exponential(10s)}}}
