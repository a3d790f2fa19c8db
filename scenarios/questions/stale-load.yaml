# yaml-language-server: $schema=../schema.json
scenario: stale-load
title: The least loaded server, a second ago
question: Each request goes to the server with the lowest load. The load is measured once a second. Does that beat random?
predict: >-
  20 servers can serve 2000 requests a second, and get 1400. The balancer polls the load of each once a second. Which
  server gets the requests until the next poll? How many is that, and how long does one server work on them?
look_at: >-
  No. All 1400 requests of a second go to the one server that was idle at the last poll. It needs 14 s for them, while
  the others have nothing to do. Random choice responds in 33 ms on average, although it knows nothing. Polling every
  50 ms helps, and still loses: 70 requests at a time go to one server. Two random servers, and the balancer's own count
  of in-flight requests, beat them all: that count is never stale.

run: {duration: 1min, warmup: 20s, replications: 4, seed: 7}

services:
  server: {instances: 20, concurrency: {threads: {workers: 1}}, cpu: exponential(10ms)}

traffic:
  users: {to: server, arrivals: poisson(1400/s), balance: {stale_least_loaded: {every: 1s}}}

variants:
  every_second: {}
  every_50ms: {traffic: {users: {balance: {stale_least_loaded: {every: 50ms}}}}}
  random: {traffic: {users: {balance: random}}}
  two_choices: {traffic: {users: {balance: power_of_two}}}

expect:
  - {variant: random, that: p99 < 10% of every_second}
  - {variant: random, that: p99 < 100% of every_50ms}
  - {variant: two_choices, that: p99 < 100% of random}

play:
  run.load: 10%..95%
  Time between two looks: {traffic.users.balance.stale_least_loaded.every: {log: 1ms..10s}}
