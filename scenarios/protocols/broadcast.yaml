# yaml-language-server: $schema=../schema.json
scenario: broadcast
title: Flooding or gossip
question: >-
  Sixteen members must all learn each new value, and one of them is down for two seconds. Should they flood each value
  over a grid, or exchange all their values with a random peer five times a second?
predict: >-
  The grid has 24 links. How many messages does one value need? Who tells the restarted member what it has missed?
look_at: >-
  Look at the messages per operation, the stable latency and the lost updates. Flooding takes the shortest paths, but
  needs 33 messages for each value and never repairs a gap. Gossip needs several rounds, but its messages do not depend on
  the load, and each round repairs.

run: {duration: 8s, warmup: 1s, replications: 3}
network: {same_zone: {latency: 10ms}}
services:
  mesh: {instances: 16, cpu: 50us, process: flooding}
traffic:
  clients: {to: mesh, arrivals: poisson(50/s), timeout: 1s, workload: broadcast}
failures:
  restart: {at: 3s, crash: mesh-6, for: 2s}

variants:
  flooding: {}
  gossip: {services: {mesh: {process: gossip}}}

expect:
  - {variant: flooding, that: lost_updates > 10}
  - {variant: gossip, that: no_lost_writes}
