# yaml-language-server: $schema=schema.json
scenario: balancers
title: Which server gets the next request?
question: >-
  Ten servers share bursty traffic; five of them are 25 % faster. How much does the balancing policy change the
  latency?
predict: >-
  All five policies see the same requests with the same work, and utilization is 78 %. Order the policies by their mean
  latency. Which of them notice that the new servers are faster, and how?
look_at: >-
  Mean latency falls from 90 to 24 ms: random, round_robin, weighted_round_robin (knows the speeds), power_of_two
  (compares two servers), least_outstanding (compares all ten). round_robin sends as much to an old server as to a new
  one, so utilization is 87 % (old) and 70 % (new). power_of_two and least_outstanding are close. compare can still tell
  them apart, because both see the same bursts; it prints the correlation.

run: {duration: 2min, warmup: 20s, replications: 10, seed: 3}

nodes:
  old: {count: 5}
  new: {count: 5, speed: 1.25}

services:
  server:
    nodes: [old, new]                                 # server-1 to server-5 are old
    instances: 10
    concurrency: {threads: {workers: 1}}
    cpu: exponential(10ms)                            # 8 ms on a new server

traffic:
  users:
    to: server
    arrivals: {mmpp: {states: [{rate: 800/s, for: 2s}, {rate: 1200/s, for: 0.5s}]}}   # capacity: 1125/s
    balance: power_of_two

variants:
  random: {traffic: {users: {balance: random}}}
  round_robin: {traffic: {users: {balance: round_robin}}}
  weighted_round_robin: {traffic: {users: {balance: {weighted_round_robin: {weights: [4, 4, 4, 4, 4, 5, 5, 5, 5, 5]}}}}}
  power_of_two: {}
  least_outstanding: {traffic: {users: {balance: least_outstanding}}}
baseline: power_of_two

expect:
  - {variant: random, that: mean > 150% of power_of_two}
  - {variant: least_outstanding, that: mean < 100% of power_of_two}

play:
  run.load: 50%..110%
  traffic.users.balance: [round_robin, random, power_of_two, least_outstanding]
