scenario: slowdown
title: Work takes longer with more requests at the instance, up to three times as long with six
run: {duration: 50000s, warmup: 5000s, seed: 1}
services:
  exponential: {cpu: exponential(1s), slowdown: [{requests: 2, times: 1}, {requests: 6, times: 3}]}
  constant: {cpu: 1s, slowdown: [{requests: 2, times: 1}, {requests: 6, times: 3}]}
  queue:
    concurrency: {threads: {workers: 1, queue: 9}}
    cpu: exponential(1s)
    slowdown: [{requests: 2, times: 1}, {requests: 6, times: 3}]
traffic:
  exponential: {to: exponential, arrivals: poisson(0.25/s)}
  constant: {to: constant, arrivals: poisson(0.25/s)}
  queue: {to: queue, arrivals: poisson(0.25/s)}
