scenario: feedback
title: Three counters that send customers on, and sometimes back
description: The desk only passes customers on; every customer that it sends back starts a new round.
run: {duration: 25000s, warmup: 5000s, seed: 1}
services:
  desk:
    concurrency: goroutines
    endpoints:
      one:
        - call: one
        - choose: [{weight: 60%, steps: [{call: desk.two}]}, {weight: 40%, steps: [{call: desk.three}]}]
      two: [{call: two}, {choose: [{weight: 30%, steps: [{call: desk.one}]}, {weight: 70%, steps: []}]}]
      three: [{call: three}, {choose: [{weight: 20%, steps: [{call: desk.one}]}, {weight: 80%, steps: []}]}]
  one: {concurrency: {threads: {workers: 1}}, cpu: exponential(0.5s)}
  two: {concurrency: {threads: {workers: 1}}, cpu: exponential(0.6666666666666666s)}
  three: {concurrency: {threads: {workers: 1}}, cpu: exponential(1s)}
traffic:
  users: {to: desk.one, arrivals: poisson(1/s)}
