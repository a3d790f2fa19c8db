scenario: gm1
title: Regular arrivals wait less than Poisson ones, and less than Kingman's formula says
run: {duration: 45000s, warmup: 9000s, seed: 1}
services:
  constant_50: {concurrency: {threads: {workers: 1}}, cpu: exponential(1s)}
  constant_80: {concurrency: {threads: {workers: 1}}, cpu: exponential(1s)}
  constant_90: {concurrency: {threads: {workers: 1}}, cpu: exponential(1s)}
  erlang_50: {concurrency: {threads: {workers: 1}}, cpu: exponential(1s)}
  erlang_80: {concurrency: {threads: {workers: 1}}, cpu: exponential(1s)}
  erlang_90: {concurrency: {threads: {workers: 1}}, cpu: exponential(1s)}
traffic:
  constant_50: {to: constant_50, arrivals: constant(0.5/s)}
  constant_80: {to: constant_80, arrivals: constant(0.8/s)}
  constant_90: {to: constant_90, arrivals: constant(0.9/s)}
  erlang_50: {to: erlang_50, arrivals: {renewal: {gap: {erlang: {mean: 2s, stages: 2}}}}}
  erlang_80: {to: erlang_80, arrivals: {renewal: {gap: {erlang: {mean: 1.25s, stages: 2}}}}}
  erlang_90: {to: erlang_90, arrivals: {renewal: {gap: {erlang: {mean: 1.1111111111111112s, stages: 2}}}}}
