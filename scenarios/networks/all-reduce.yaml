# yaml-language-server: $schema=../schema.json
scenario: all-reduce
title: All-reduce in a ring or in a tree
question: Eight machines add up their gradients, and each needs the sum. Is a ring or a tree faster?
predict: >-
  A tree sends whole vectors: three rounds up to the root, and three rounds down. A ring needs 14 rounds, in which each
  machine sends an eighth of the vector to its neighbour. Each machine has an interface of 10 Gbit/s. Which is faster
  for a vector of 100 MB, and which for one of 8 kB?
look_at: >-
  Look at the time of an all-reduce. A vector of 100 MB takes 80 ms on an interface, so the tree needs 6 · 80 ms =
  480 ms, during which most interfaces are idle. The ring uses all of them at once, and needs 14 · 10 ms = 140 ms. For
  8 kB the bytes hardly matter. Each round costs 0.1 ms of latency, for its start, its data and two replies, so the 6
  rounds of the tree beat the 14 of the ring.
judge_by: {p50: time of an all-reduce}

run: {duration: 20s, warmup: 0s, replications: 3}

nodes: {machine: {count: 8, bandwidth: 10Gbps}}

network: {same_zone: {latency: 25us}}

services:
  # Machine N sends from the service mN, and receives in the shards piece-sN and vector-sN. The job starts each round.
  piece: {nodes: machine, shards: 8, io: 0s, request: 12.5MB}
  vector: {nodes: machine, shards: 8, io: 0s, request: 100MB}
  m1: {nodes: machine, endpoints: {ring: [{call: piece-s2}], to5: [{call: vector-s5}], to3: [{call: vector-s3}], to2: [{call: vector-s2}]}}
  m2: {nodes: machine, endpoints: {ring: [{call: piece-s3}], to1: [{call: vector-s1}]}}
  m3: {nodes: machine, endpoints: {ring: [{call: piece-s4}], to1: [{call: vector-s1}], to4: [{call: vector-s4}]}}
  m4: {nodes: machine, endpoints: {ring: [{call: piece-s5}], to3: [{call: vector-s3}]}}
  m5: {nodes: machine, endpoints: {ring: [{call: piece-s6}], to1: [{call: vector-s1}], to7: [{call: vector-s7}], to6: [{call: vector-s6}]}}
  m6: {nodes: machine, endpoints: {ring: [{call: piece-s7}], to5: [{call: vector-s5}]}}
  m7: {nodes: machine, endpoints: {ring: [{call: piece-s8}], to5: [{call: vector-s5}], to8: [{call: vector-s8}]}}
  m8: {nodes: machine, endpoints: {ring: [{call: piece-s1}], to7: [{call: vector-s7}]}}
  job:
    endpoints:
      ring:
        - repeat:
            times: 14
            steps:
              - parallel: [{call: m1.ring}, {call: m2.ring}, {call: m3.ring}, {call: m4.ring},
                           {call: m5.ring}, {call: m6.ring}, {call: m7.ring}, {call: m8.ring}]
      tree:
        - parallel: [{call: m2.to1}, {call: m4.to3}, {call: m6.to5}, {call: m8.to7}]
        - parallel: [{call: m3.to1}, {call: m7.to5}]
        - call: m5.to1
        - call: m1.to5
        - parallel: [{call: m1.to3}, {call: m5.to7}]
        - parallel: [{call: m1.to2}, {call: m3.to4}, {call: m5.to6}, {call: m7.to8}]

traffic:
  training: {to: job.tree, arrivals: constant(1/s)}

variants:
  tree: {}
  ring: {traffic.training.to: job.ring}
  small_tree: {services.vector.request: 8kB}
  small_ring: {traffic.training.to: job.ring, services.piece.request: 1kB}

expect:
  - {variant: tree, that: p50 > 480ms and p50 < 490ms}
  - {variant: ring, that: p50 > 140ms and p50 < 150ms}
  - {variant: small_tree, that: p50 < 50% of small_ring}
