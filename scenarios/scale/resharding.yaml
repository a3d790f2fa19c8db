# yaml-language-server: $schema=../schema.json
scenario: resharding
title: Adding a shard under load
question: >-
  Four busy shards hold 4 GB, and a fifth is added while they serve. How much data must move, and how many requests are
  late meanwhile? Is it better to move only the biggest tenant?
predict: >-
  What share of the keys keeps its shard when hash mod 4 becomes hash mod 5, and what share on a ring? The calls to each
  chunk wait for half a second when it changes its owner.
look_at: >-
  Modulo moves four fifths of the data and a ring about one fifth. Moving the biggest
  tenant takes one cut-over, and relieves the busiest shard the most.

run: {duration: 110s, warmup: 5s, replications: 4}
stores:
  db: {postgres: {shards: {count: 4, by: modulo}, replicas: 0, read_cpu: exponential(5ms)}}
services:
  api: {instances: 4, steps: [{call: db.read}]}
traffic:
  users:
    to: api
    arrivals: poisson(360/s)
    key: {hot: {keys: 10000, few: 1, share: 20%}}
    slo: {latency: 250ms}
rollouts:
  grow: {at: 15s, service: db, reshard: {shards: 5, data: 4GB, rate: 60MB/s, batch: 4MB, cpu: 15ms}}

variants:
  modulo: {}
  ring: {stores.db.postgres.shards.by: ring}
  move_tenant: {rollouts: {grow: {reshard: {shards: 4, dedicated: 1}}}}

expect:
  - {variant: move_tenant, that: p99 < 60% of modulo}
  - {variant: ring, that: availability > 99%}
