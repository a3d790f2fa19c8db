scenario: finite-queue
title: A bounded queue sheds what does not fit
run: {duration: 12000s, warmup: 2000s, seed: 1}
services:
  one_of_5: {concurrency: {threads: {workers: 1, queue: 4}}, cpu: exponential(1s)}
  one_of_10: {concurrency: {threads: {workers: 1, queue: 9}}, cpu: exponential(1s)}
  four_of_10: {cores: 4, limit: {fixed: {concurrent: 4, queue: 6}}, cpu: exponential(1s)}
  four_of_10_over: {concurrency: {threads: {workers: 4, queue: 6}}, cpu: exponential(1s)}
  two_of_4: {cores: 2, limit: {fixed: {concurrent: 2, queue: 2}}, cpu: exponential(1s)}
traffic:
  one_of_5: {to: one_of_5, arrivals: poisson(0.9/s)}
  one_of_10: {to: one_of_10, arrivals: poisson(1.2/s)}
  four_of_10: {to: four_of_10, arrivals: poisson(3.2/s)}
  four_of_10_over: {to: four_of_10_over, arrivals: poisson(5/s)}
  two_of_4: {to: two_of_4, arrivals: poisson(2/s)}
