# yaml-language-server: $schema=../schema.json
scenario: redis-failover
title: What does a Redis with a replica lose?
question: >-
  Sessions are written to a Redis with a replica and three sentinels. Its process dies, or its zone is cut off for 20 s
  together with its clients. Do acknowledged writes survive?
predict: >-
  There are 100 writes/s. Sentinels promote the replica after 5 s of silence. A primary acknowledges a write before its
  replica has it. How many writes fail, and how many are acknowledged but lost? What changes if a primary rejects writes
  after 2 s without its replica, or if clients wait for the replica?
look_at: >-
  The lost writes. A dead primary loses none in these runs: each was sent to the replica. About 600 fail: 5 s of
  silence, and just over 1 s for the failover. A partitioned primary keeps acknowledging, so 20 s · 100/s = 2,000 are
  lost, and 1,200 more until the sentinels have demoted it. With min_replicas_to_write only 2.5 s · 100/s = 250 are:
  Redis counts whole seconds. With wait none are, and each write takes a round trip of 2 ms. Both cause failed writes,
  also while the new primary has no replica.
run: {duration: 1min, warmup: 0s, replications: 4}
nodes: {here: {zones: [a]}, there: {zones: [b]}, watchers: {count: 3, zones: [c]}}
network: {across_zones: {latency: 1ms}}
stores:
  sessions: {redis@7.4: {nodes: [here, there], memory: 20MB, replicas: 1, sentinel_nodes: watchers, down_after: 5s}}
traffic:
  users: {to: sessions.set, from: {zone: a}, arrivals: poisson(100/s), timeout: 2s}
failures:
  cut off: {at: 10s, for: 20s, partition: [{zone: a}, {zone: [b, c]}]}
variants:
  cut_off: {}
  dies: {failures: {cut off: null, primary dies: {at: 10s, crash: sessions-1}}}
  needs_a_replica: {stores: {sessions: {redis@7.4: {min_replicas_to_write: 1, min_replicas_max_lag: 2s}}}}
  # One replica and 1 s are the defaults of wait.
  waits: {stores: {sessions: {redis@7.4: {wait: {replicas: 1, timeout: 1s}}}}}
expect:
  - {variant: cut_off, that: lost > 1900}
  - {variant: dies, that: lost < 1}
  - {variant: needs_a_replica, that: lost > 200 and lost < 300}
  - {variant: waits, that: lost < 1}
