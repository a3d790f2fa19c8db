# yaml-language-server: $schema=../schema.json
scenario: watch-quorum
title: Watch a quorum read
question: Three replicas hold one key, and the readers' zone is cut off from the other two. What do the readers get?
predict: A quorum is two of three replicas. Which side of the partition has one?
look_at: >-
  Watch the versions. The writers reach two replicas and go on, while the third falls behind. A quorum read there waits
  for a second replica, and fails. A read of one replica answers at once, with an old version.

run: {duration: 15s, warmup: 0s, window: 1s, replications: 3}
nodes: {host: {count: 3, zones: [a, b, c]}}
network: {same_zone: {latency: 20ms}, across_zones: {latency: 40ms}}
stores: {db: {cassandra: {members: 3, nodes: host, read_consistency: quorum, write_consistency: quorum}}}
traffic:
  writers: {to: db.write, from: {zone: a}, arrivals: constant(1/s), key: uniform(1), timeout: 2s, locality: prefer_close}
  readers: {to: db.read, from: {zone: c}, arrivals: constant(2/s), key: uniform(1), timeout: 2s, locality: prefer_close}
failures:
  zone c is cut off: {at: 5s, for: 5s, partition: [{zone: [a, b]}, {zone: c}]}

variants:
  quorum: {}
  one: {stores: {db: {cassandra: {read_consistency: one}}}}

expect:
  - {variant: quorum, that: stale < 5%}
  - {variant: one, that: stale > 10%}

play:
  stores.db.cassandra.read_consistency: [one, quorum, all]
  stores.db.cassandra.write_consistency: [one, quorum, all]

x-canvas:
  view: {open: [db], at: 3.9, speed: 0.1, hide: [db/driver, replica]}
  traffic.writers: [0, 0]
  traffic.readers: [0, 140]
  stores.db: [220, 70]
