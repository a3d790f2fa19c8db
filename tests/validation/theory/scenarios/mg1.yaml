scenario: mg1
title: One server, any service law; the tests replace the law
run: {duration: 50000s, warmup: 10000s, seed: 1}
services:
  load_50: {concurrency: {threads: {workers: 1}}, cpu: 1s}
  load_70: {concurrency: {threads: {workers: 1}}, cpu: 1s}
  load_80: {concurrency: {threads: {workers: 1}}, cpu: 1s}
  load_90: {concurrency: {threads: {workers: 1}}, cpu: 1s}
traffic:
  load_50: {to: load_50, arrivals: poisson(0.5/s)}
  load_70: {to: load_70, arrivals: poisson(0.7/s)}
  load_80: {to: load_80, arrivals: poisson(0.8/s)}
  load_90: {to: load_90, arrivals: poisson(0.9/s)}
