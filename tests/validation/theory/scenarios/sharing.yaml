scenario: sharing
title: One core shared by all who are there, three service laws with the same mean
run: {duration: 50000s, warmup: 10000s, seed: 1}
services:
  exponential: {concurrency: goroutines, cores: 1, cpu: exponential(1s)}
  constant: {concurrency: goroutines, cores: 1, cpu: 1s}
  bimodal:
    concurrency: goroutines
    cores: 1
    endpoints: {short: [{cpu: 0.5s}], long: [{cpu: 10.5s}]}
traffic:
  exponential: {to: exponential, arrivals: poisson(0.8/s)}
  constant: {to: constant, arrivals: poisson(0.8/s)}
  bimodal: {to: {bimodal.short: 95%, bimodal.long: 5%}, arrivals: poisson(0.8/s)}
