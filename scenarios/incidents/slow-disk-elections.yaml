# yaml-language-server: $schema=../schema.json
# Sources: https://github.com/etcd-io/etcd/issues/5870, with the flush latencies, and 7617.
scenario: slow-disk-elections
title: etcd on a shared virtual disk keeps losing its leader
question: No machine dies, and the network is fine. But one flush in five takes over half a second. Why do writes fail?
predict: A follower starts an election after 1 to 2 s without a heartbeat. How does the disk affect heartbeats?
look_at: >-
  The leader sends nothing while it waits for its disk, so the others elect a new one, and writes fail meanwhile. A
  longer election timeout ends the failures, but writes stay slow. Only a fast disk fixes both.
run: {duration: 10min, warmup: 30s, replications: 6, window: 5s}
nodes:
  db: {count: 3, zones: [a, b, c], disk: {fsync: {buckets: {32ms: 53, 256ms: 55, 512ms: 80, 1024ms: 99, 2048ms: 100}}}}
network: {across_zones: {latency: 0.5ms}}
stores: {config: {etcd: {nodes: db, members: 3}}}
services: {api: {steps: [{call: config.put}], calls: {config: {timeout: 7s}}}}
traffic: {writers: {to: api, arrivals: poisson(5/s)}}
variants:
  slow_disk: {}
  # election makes the difference; heartbeat only keeps the ratio of 1 to 10.
  longer_election: {stores: {config: {etcd: {heartbeat: 500ms, election: 5s}}}}
  ssd: {nodes: {db: {disk: {fsync: exponential(2ms)}}}}
expect:
  - {variant: slow_disk, that: errors > 0.3%}
  - {variant: longer_election, that: errors < 0.1% and p50 > 500ms}
  - {variant: ssd, that: errors < 0.1% and p50 < 10ms}
