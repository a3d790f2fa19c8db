# yaml-language-server: $schema=../schema.json
scenario: range-or-hash
title: Shard by range or by hash?
question: >-
  Four database shards store events under increasing IDs, and reports scan runs of adjacent old events. Should a shard
  hold a range of IDs, or the IDs with certain hashes?
predict: >-
  Which shard gets the next ID under each scheme? How many shards hold a run of adjacent IDs?
look_at: >-
  With ranges, the last shard takes every insert while the others are nearly idle. Hashing spreads the inserts, but each
  scan must ask all four shards and wait for the slowest.

run: {duration: 40s, warmup: 5s, replications: 4}
stores:
  db: {postgres: {shards: {count: 4, by: range}, replicas: 0, write_cpu: exponential(2ms), read_cpu: exponential(4ms)}}
services:
  api: {endpoints: {insert: [{call: db.write}], scan: [{call: db.read}]}}
traffic:
  inserts: {to: api.insert, arrivals: poisson(420/s), key: sequential(1000000)}
  scans: {to: api.scan, arrivals: poisson(40/s), key: uniform(1000000)}

variants:
  range: {}
  hash: {stores.db.postgres.shards.by: modulo, services.api.endpoints.scan: [{scatter: db.read}]}

expect:
  - {variant: hash, that: inserts.p99 < 40% of range}
  - {variant: hash, that: scans.p50 > 150% of range}
