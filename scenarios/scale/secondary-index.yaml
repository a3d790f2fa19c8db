# yaml-language-server: $schema=../schema.json
scenario: secondary-index
title: A local or a global secondary index?
question: >-
  Orders are sharded by ID over eight shards, and are looked up by customer. Should each shard index its own orders, or
  should the index be sharded by customer?
predict: >-
  With a local index, a lookup waits for the slowest of eight shards. Do sixteen shards take load off each of them? With
  a global index, what does a write have to do?
look_at: >-
  Twice the shards leave the utilization almost unchanged, and make lookups slower. A global index answers from one
  shard, but a write needs a two-phase commit over the shards of the order and of the customer.

run: {duration: 20s, warmup: 2s, replications: 4}
network: {same_zone: {latency: 0.5ms}}
stores:
  db: {postgres: {shards: 8, replicas: 0, read_cpu: exponential(3ms), write_cpu: 1ms}}
services:
  api: {endpoints: {lookup: [{scatter: db.read}], place: [{call: db.write}]}}
traffic:
  lookups: {to: api.lookup, arrivals: poisson(200/s)}
  orders: {to: api.place, arrivals: poisson(100/s)}

variants:
  local: {}
  local_16_shards: {stores.db.postgres.shards: 16}
  global:
    services.api.endpoints:
      lookup: [{call: db.read}]
      place:
        - two_phase_commit:
            stores: [db]
            steps: [{scatter: db, keys: 2, steps: [{transaction: {store: db, steps: []}}]}]

expect:
  - {variant: local_16_shards, that: lookups.p50 > 105% of local}
  - {variant: global, that: lookups.p50 < 30% of local}
  - {variant: global, that: orders.p50 > 110% of local}
