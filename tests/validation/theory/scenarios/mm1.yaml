scenario: mm1
title: Four single counters, from half to nearly full
run: {duration: 100000s, warmup: 20000s, seed: 1}
services:
  load_50: {concurrency: {threads: {workers: 1}}, cpu: exponential(1s)}
  load_80: {concurrency: {threads: {workers: 1}}, cpu: exponential(1s)}
  load_90: {concurrency: {threads: {workers: 1}}, cpu: exponential(1s)}
  load_95: {concurrency: {threads: {workers: 1}}, cpu: exponential(1s)}
traffic:
  load_50: {to: load_50, arrivals: poisson(0.5/s)}
  load_80: {to: load_80, arrivals: poisson(0.8/s)}
  load_90: {to: load_90, arrivals: poisson(0.9/s)}
  load_95: {to: load_95, arrivals: poisson(0.95/s)}
