scenario: station
title: One service; the tests replace the servers, the law and the arrivals, and record every request
run: {duration: 100000s, warmup: 20000s, drain: 20000s, window: 100000s, seed: 3, record: all, max_in_flight: 1M}
services:
  station: {concurrency: {threads: {workers: 1}}, cpu: exponential(1s)}
traffic:
  users: {to: station, arrivals: poisson(0.9/s)}
