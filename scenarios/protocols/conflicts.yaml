# yaml-language-server: $schema=../schema.json
scenario: conflicts
title: Last write wins, or a CRDT
question: >-
  Three leaders, 50 ms apart, each accept likes for the same post. How many likes are lost if the latest total wins, and
  how many if one leader's clock is a second ahead?
predict: >-
  Two likes arrive at different leaders within 50 ms. Which total survives? What happens to a like that arrives half a
  second after one at the leader with the wrong clock?
look_at: >-
  Look at the lost updates. All variants are equally fast and available, and all converge. With the latest total, one of
  two concurrent likes is lost; with a wrong clock, later likes lose too. The CRDT keeps a total for each leader, so it
  needs no clock, but its messages grow with the number of leaders.

run: {duration: 30s, warmup: 1s, replications: 3}
network: {same_zone: {latency: 50ms}}
nodes: {data: {count: 3, disk: {fsync: 1ms}}}
services:
  likes: {instances: 3, nodes: data, cpu: 100us, process: last_write_wins}
traffic:
  fans: {to: likes, arrivals: poisson(10/s), balance: random, timeout: 1s, workload: counter}

variants:
  last_write_wins: {}
  clock_skew: {failures: {skew: {at: 2s, clock_jump: data-1, by: 1s}}}
  # The wrong clock has no effect here, because the CRDT reads no clock.
  crdt:
    services: {likes: {process: grow_only_counter}}
    failures: {skew: {at: 2s, clock_jump: data-1, by: 1s}}

expect:
  - convergent
  - {variant: last_write_wins, that: lost_updates > 5}
  - {variant: clock_skew, that: lost_updates > 50}
  - {variant: crdt, that: no_lost_writes}
