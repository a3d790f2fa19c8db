# yaml-language-server: $schema=../schema.json
scenario: raft
title: Reads at a Raft leader
question: >-
  A store on three Raft members puts even its reads into the log. May the leader answer them from its own memory instead?
predict: >-
  A partition separates the leader from the other members, but not from its clients. How does it learn that it has been
  replaced?
look_at: >-
  Look at p50, availability and the linearizability violations. Local reads save a round trip and a disk write, and go on
  during the partition. But the deposed leader then returns values that the new leader has overwritten.

run: {duration: 10s, warmup: 1s, replications: 6}
network: {same_zone: {latency: 5ms}}
nodes: {data: {count: 3, cores: 1, disk: {fsync: 2ms}}}
services:
  kv: {instances: 3, nodes: data, cpu: 100us, process: raft}
traffic:
  clients: {to: kv, arrivals: poisson(30/s), timeout: 1s, workload: {raft_clients: {keys: 2, reads: 70%, settle: 2s}}}
failures:
  first: {at: 2s, partition: [{node: data-1}, {node: [data-2, data-3]}], for: 1.5s}
  second: {at: 4.5s, partition: [{node: data-2}, {node: [data-1, data-3]}], for: 1.5s}
  third: {at: 7s, partition: [{node: data-3}, {node: [data-1, data-2]}], for: 1.5s}

variants:
  logged_reads: {}
  local_reads: {services: {kv: {process: {raft: {local_reads: true}}}}}

expect:
  - one_leader_per_term
  - {variant: logged_reads, that: linearizable}
  - {variant: local_reads, that: linearizability_violations > 0}
