scenario: copies
title: Several copies of each request
description: The first answer cancels the others. Of tied copies, the one that begins calls the other off.
run: {duration: 2000s, warmup: 200s, seed: 3}
services:
  both: {instances: 2, concurrency: {threads: {workers: 1}}, io: exponential(1s)}
  two_of_ten: {instances: 10, concurrency: {threads: {workers: 1}}, io: exponential(1s)}
  tied: {instances: 2, concurrency: {threads: {workers: 1}}, io: exponential(1s)}
  free: {instances: 2, io: exponential(1s)}
traffic:
  both: {to: both, arrivals: poisson(1.6/s), hedge: {after: 0s, attempts: 2}}
  two_of_ten: {to: two_of_ten, arrivals: poisson(8/s), balance: random, hedge: {after: 0s, attempts: 2}}
  tied: {to: tied, arrivals: poisson(1.6/s), hedge: {tied: {after: 0s}}}
  free: {to: free, arrivals: poisson(10/s), hedge: {after: 693.147ms, attempts: 2}}
