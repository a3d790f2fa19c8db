# yaml-language-server: $schema=../schema.json
scenario: watch-raft
title: Watch a Raft election
question: Users write to an etcd cluster of three members. What happens to their writes when the leader crashes?
predict: A follower starts an election after 1 to 2 s without a heartbeat. Who can accept a write until then?
look_at: >-
  Watch the election timers run out. The first follower to time out asks for votes in a new term, and leads once it has
  two of three. Until then nothing is committed, and the users wait. With a second member down there is no majority.

run: {duration: 20s, warmup: 0s, window: 0.5s, replications: 3}
network: {same_zone: {latency: 20ms}}
nodes: {host: {count: 3}}
stores: {etcd: {etcd@3.4: {members: 3, nodes: host, leader: etcd-1}}}
traffic:
  users: {to: etcd.put, from: {zone: default}, arrivals: constant(4/s), timeout: 1s, retry: {attempts: 4, server: another}, slo: {latency: 500ms}}
failures:
  the leader crashes: {at: 5s, crash: {leader: etcd}, for: 7s}

variants:
  leader_crashes: {}
  no_majority: {failures: {the next leader crashes: {at: 8s, crash: {leader: etcd}, for: 4s}}}

expect:
  - {variant: leader_crashes, that: errors < 5%}

x-canvas: {view: {open: [etcd], at: 4.7, speed: 0.1, hide: [listener]}}
