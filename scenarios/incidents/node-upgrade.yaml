# yaml-language-server: $schema=../schema.json
# Sources: https://github.com/kubernetes/kubernetes/issues/38336, and for the budget that blocks
# https://github.com/hitachienergy/epiphany/issues/2380. The sizes and times are ours.
scenario: node-upgrade
title: An upgrade of the nodes takes a service down, or never ends
question: Four nodes are drained one after the other, and each is back in 15 s. The service needs 90 s to start. Is that safe?
predict: There are four instances, and only one node is away at a time. How many requests fail?
look_at: >-
  A drain waits until the old instances are gone, not until the new ones are ready. So it has evicted all four before
  the first replacement has started. A disruption budget makes it wait: the upgrade takes longer, and nobody notices it.
  A budget that requires all instances allows no eviction, and the upgrade hangs at the first node.
run: {duration: 12min, warmup: 30s, replications: 5, window: 5s}
nodes: {app: {count: 4, cores: 4}}
registry: {kubernetes: {period: 5s}}
services:
  web: {nodes: app, instances: 4, cores: 1, cpu: exponential(20ms), start: {boot: 90s}, stop: {pre_stop: 5s}}
traffic: {users: {to: web, arrivals: poisson(100/s), timeout: 2s}}
failures: {upgrade: {at: 1min, drain: app, for: 15s}}
variants:
  no_budget: {}
  one_at_a_time: {services: {web: {disruption_budget: {max_unavailable: 1}}}}
  all_must_stay: {services: {web: {disruption_budget: {min_available: 100%}}}}
expect:
  - {variant: no_budget, that: availability < 95% and drain_time < 2min}
  - {variant: one_at_a_time, that: availability > 99.9% and drain_time < 8min}
  - {variant: all_must_stay, that: availability > 99.9%}
