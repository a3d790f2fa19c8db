scenario: priorities
title: One server, three classes of requests; the tests replace the law of their work
run: {duration: 100000s, warmup: 10000s, seed: 1}
services:
  api: {concurrency: {threads: {workers: 1}}, cpu: exponential(1s), limit: priorities}
traffic:
  first: {to: api, arrivals: poisson(0.2/s), priority: 5}
  second: {to: api, arrivals: poisson(0.3/s), priority: 1}
  third: {to: api, arrivals: poisson(0.3/s)}
