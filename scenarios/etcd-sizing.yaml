# yaml-language-server: $schema=schema.json
scenario: etcd-sizing
title: How many members should etcd have?
question: >-
  etcd commits a write when a majority of its members has it on disk: two of three, three of five, four of seven.
  Machines die at random, each for 10 s in 70. How fast are writes with each size, and how often are they unavailable?
predict: >-
  A flush takes 2 ms, sometimes 6; a message takes 0.3 ms. Which write waits longer: one for the median disk of seven,
  or one for the faster of two? In bulk, 64 users write continuously. How many writes a second can a disk with 500
  flushes a second take? One member has no quorum for 14 % of the time, three for 5.5 %, five for 2.3 %, seven for 1 %.
  Is that what writers see?
look_at: >-
  p50 of writers: a single member only flushes. More members add a round trip, and hardly more, however many they are.
  Throughput of bulk is far above 500, because all writes that arrive during a flush are flushed together. With several
  members, the leader learns of the last flush while its next one runs, and most writes come through a follower.
  Availability of writers: each additional member helps less. There is a quorum more often, but when the leader dies,
  nobody can commit until the next election, one to two seconds later. That happens to seven members as often as to
  three. p99 shows the calls that hit a dead machine and were retried 250 ms later. Members flush as etcd's do
  (server/etcdserver/raft.go); etcd's own CPU time is not simulated.

run: {duration: 3min, warmup: 5s, drain: 10s, replications: 10, seed: 11}

nodes:
  db: {count: 7, cores: 4, disk: {fsync: {lognormal: {mean: 2ms, cv: 0.5}}}}

network:
  same_zone: {latency: 0.3ms}

stores:
  config: {etcd: {members: 3, nodes: db}}             # config-1 on db-1, and so on

services:
  api:                                                # retries another member on timeout
    calls: {config: {timeout: 250ms, retry: {attempts: 3}}}
    steps: [{cpu: 0.1ms}, {call: config.put}]

traffic:
  writers: {to: api, arrivals: poisson(50/s), timeout: 1s}

failures:
  machines die: {crash: [db-1, db-2, db-3, db-4, db-5, db-6, db-7], mtbf: exponential(60s), mttr: 10s}

variants:
  one: {stores: {config: {etcd: {members: 1}}}}
  three: {}
  five: {stores: {config: {etcd: {members: 5}}}}
  seven: {stores: {config: {etcd: {members: 7}}}}
  one_full:
    stores: {config: {etcd: {members: 1}}}
    failures: null
    run: &short {duration: 20s}
    traffic: &bulk {bulk: {to: config.put, arrivals: {closed: {users: 64, think: 1ms}}}}
  three_full: {failures: null, run: *short, traffic: *bulk}
  five_full: {stores: {config: {etcd: {members: 5}}}, failures: null, run: *short, traffic: *bulk}
  seven_full: {stores: {config: {etcd: {members: 7}}}, failures: null, run: *short, traffic: *bulk}
baseline: three

expect:
  - {variant: three, that: writers.p50 > 110% of one}
  - {variant: seven, that: writers.p50 < 120% of three}
  - {variant: five, that: writers.availability > 90%}
  - {variant: three_full, that: bulk.throughput > 1000/s}
