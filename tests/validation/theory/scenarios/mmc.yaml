scenario: mmc
title: Several servers before one queue
description: The larger stations serve more slowly, so that all of them see a similar number of requests.
run: {duration: 20000s, warmup: 4000s, seed: 2}
services:
  two_80: {concurrency: {threads: {workers: 2}}, cpu: exponential(1s)}
  two_90: {concurrency: {threads: {workers: 2}}, cpu: exponential(1s)}
  four_80: {concurrency: {threads: {workers: 4}}, cpu: exponential(1s)}
  ten_90: {concurrency: {threads: {workers: 10}}, cpu: exponential(4s)}
  sixteen_95: {concurrency: {threads: {workers: 16}}, cpu: exponential(4s)}
  hundred_95: {concurrency: {threads: {workers: 100}}, cpu: exponential(20s)}
traffic:
  two_80: {to: two_80, arrivals: poisson(1.6/s)}
  two_90: {to: two_90, arrivals: poisson(1.8/s)}
  four_80: {to: four_80, arrivals: poisson(3.2/s)}
  ten_90: {to: ten_90, arrivals: poisson(2.25/s)}
  sixteen_95: {to: sixteen_95, arrivals: poisson(3.8/s)}
  hundred_95: {to: hundred_95, arrivals: poisson(4.75/s)}
