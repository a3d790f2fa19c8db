# yaml-language-server: $schema=../schema.json
# Source: https://slack.engineering/slacks-incident-on-2-22-22/. The sizes and times are ours.
scenario: cold-caches
title: A quarter of the caches restart, and the database does not come back
question: An update restarts two of eight caches. A miss costs a query on all eight shards. Do the caches fill again?
predict: The caches are back after 5 s. How long does the outage last?
look_at: >-
  The misses overload every shard, so queries time out, and the caches never refill. Retries sustain the overload. If a
  miss queries only the shard that has its data, the same restart is over in seconds.
run: {duration: 7min, warmup: 4min, replications: 3, window: 5s}
nodes: {cache: {count: 8, cores: 4}, shard: {count: 8, cores: 1}}
services:
  cache: {nodes: cache, instances: 8, steps: [{cpu: 0.5ms}, {call: database}],
          calls: {database: {timeout: 1s, cache: {local: {entries: 10k}}}}}
  database: {steps: [{parallel: {times: 8, of: [{call: shard}]}}]}
  shard: {nodes: shard, instances: 8, concurrency: {threads: {workers: 4, queue: 500}}, cpu: exponential(18ms)}
traffic:    # ramps up slowly, since the caches start empty
  users: {to: cache, arrivals: {ramp: {from: 40/s, to: 600/s, at: 10s, over: 220s}}, key: zipf(10000),
          balance: ring_hash, timeout: 2s, retry: {attempts: 3, backoff: 500ms}}
failures: {update: {at: 5min, restart: [cache-1, cache-2], for: 5s}}
variants:
  all_shards: {}
  one_shard: {services: {database: {steps: [{call: shard}]}}}
expect:
  - {variant: all_shards, that: availability > 99.9%, before: 5min}
  - {variant: all_shards, that: availability < 90%, after: 6min}
  - {variant: one_shard, that: availability > 99.9%, after: 6min}
