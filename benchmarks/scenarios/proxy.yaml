scenario: proxy
title: Responses of 50 kB through a proxy, from another zone
run: {duration: 60s, warmup: 0s, replications: 1}
network: {across_zones: {latency: 1ms}}
services:
  proxy: {zone: a, steps: [{call: api}], response: 50kB}
  api: {zone: b, instances: 8, cpu: exponential(2ms), response: 50kB}
traffic:
  users: {to: proxy, from: {zone: a}, arrivals: poisson(2000/s)}
