# yaml-language-server: $schema=../schema.json
scenario: replication
title: Primary-backup or chain replication
question: >-
  Five replicas hold a linearizable store, and each message takes 5 ms. Should a primary send each write to all backups
  at once, or should the write pass along a chain?
predict: >-
  Count the messages that a write waits for, one after the other. Then count all its messages, and those of the busiest
  replica.
look_at: >-
  Look at p95 and the messages per operation. The primary waits for one round trip to its backups, however many there
  are. The chain waits for every link and every disk in turn, but needs no acknowledgements, and its tail takes the reads
  off its head.

run: {duration: 8s, warmup: 1s, replications: 3}
network: {same_zone: {latency: 5ms}}
nodes: {data: {count: 5, cores: 1, disk: {fsync: 1ms}}}
services:
  kv: {instances: 5, nodes: data, cpu: 100us, process: primary_backup}
traffic:
  clients: {to: kv, arrivals: poisson(50/s), timeout: 1s, workload: {key_value: {keys: 3, reads: 40%, settle: 1s}}}

variants:
  primary_backup: {}
  chain: {services: {kv: {process: chain}}}

expect:
  - linearizable
  - {variant: primary_backup, that: p95 < 25ms}
  - {variant: chain, that: p95 > 35ms}
