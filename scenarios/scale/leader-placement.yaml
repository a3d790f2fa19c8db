# yaml-language-server: $schema=../schema.json
scenario: leader-placement
title: Where should the leader be?
question: >-
  Five members of etcd are in five cities, and each city has the same number of writers. Every write goes through the
  leader, which waits for a majority. How much does the leader's city matter?
predict: >-
  A write takes the round trip to the leader, plus the leader's round trip to its second-nearest follower. Which city
  is best on average, and is it also best for the writers who are farthest away?
look_at: >-
  The mean latency and p99 of writers. Latencies are estimated from distances, so compare the variants with each other,
  and put your own measurements into network.matrix before you rely on the milliseconds.

run: {duration: 30s, warmup: 5s, replications: 4}
judge_by: mean

network:
  regions: {ca: [montreal], ie: [dublin], us: [california], br: [sao-paulo], sg: [singapore]}
  locations: {ca: Montreal, ie: Dublin, us: San Francisco, br: Sao Paulo, sg: Singapore}

nodes:
  host: {count: 5, zones: [montreal, dublin, california, sao-paulo, singapore], cores: 2}

stores:
  kv: {etcd: {members: 5, nodes: host, leader_zone: montreal, election: 3s}}

services:
  api: {nodes: host, instances: 5, steps: [{call: kv.put, locality: envoy}]}   # the local member forwards the write

traffic:
  writers: {to: api, arrivals: poisson(50/s), balance: round_robin}

variants:
  montreal: {}
  dublin: {stores.kv.etcd.leader_zone: dublin}
  singapore: {stores.kv.etcd.leader_zone: singapore}

expect:
  - {variant: singapore, that: mean > 150% of montreal}
  - {variant: dublin, that: mean > 110% of montreal}
