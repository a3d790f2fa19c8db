# yaml-language-server: $schema=../schema.json
scenario: shuffle
title: A shuffle on an oversubscribed fabric
question: Eight machines in two racks all exchange data. Do four spine switches make that four times as fast as one?
predict: >-
  Each machine fetches 50 MB from each of the other seven. All links have 1 Gbit/s, so one such transfer alone takes
  0.4 s. Each rack has one link to each spine. How long does the shuffle take with one, two and four spines?
look_at: >-
  Look at the time of a shuffle. 16 transfers leave each rack, so one spine needs 16 · 0.4 s = 6.4 s: the fabric is
  oversubscribed 4:1. Two spines would need 3.2 s if each got eight transfers. But a switch chooses a path by a hash
  (ECMP), and the busiest link gets about ten, which take 4 s. With four spines the machines' own links are the limit,
  as in a single rack: 7 · 0.4 s = 2.8 s, and a little more after an unlucky hash.
judge_by: {mean: time of a shuffle}

run: {duration: 1min, warmup: 0s, replications: 3}

nodes: {machine: {count: 8}}

network:
  topology: {leaf_spine: {spines: 1, leaves: 2, hosts: 4, latency: 10us, bandwidth: 1Gbps}}

services:
  mapper: {nodes: machine, instances: 8, io: 0s, response: 50MB}
  reducer: {nodes: machine, instances: 8, steps: [{broadcast: mapper}]}
  job: {nodes: machine, steps: [{broadcast: reducer}]}

traffic:
  jobs: {to: job, arrivals: {closed: {users: 1, think: 100ms}}}

variants:
  one_spine: {}
  two_spines: {network.topology.leaf_spine.spines: 2}
  four_spines: {network.topology.leaf_spine.spines: 4}
  # The first leaf now holds all eight machines, so a second one would be empty.
  one_rack: {network: {topology: {leaf_spine: {leaves: 1, hosts: 8}}}}

expect:
  - {variant: one_spine, that: mean > 6.3s and mean < 6.6s}
  - {variant: two_spines, that: mean > 3.7s and mean < 4.4s}
  - {variant: four_spines, that: mean > 2.8s and mean < 3.2s}
  - {variant: one_rack, that: mean < 2.9s}
