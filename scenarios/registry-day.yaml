# yaml-language-server: $schema=schema.json
scenario: registry-day
title: A slow registry, and a deploy at the wrong time
question: >-
  One day in production. An instance crashes at 6:00, a new version is deployed at 10:00, and for half an hour the disks
  of the registry are slow. How much does it matter whether that happens in the evening, or during the deploy?
predict: >-
  Callers find their servers through etcd. Normally its members flush a write in 2 ms; with the slow disks a flush takes
  10 s. Which of the three events do callers notice on a day when they happen apart? What changes if the disks become
  slow five minutes before the deploy?
look_at: >-
  Apart, almost no request fails all day: callers notice the crash only until the lease of the dead instance ends, 10 s
  later, and they notice neither the deploy nor the slow disks. A registry that cannot write still serves its last
  state, which is correct as long as nothing changes. The deploy changes everything. The new instances cannot register,
  the old ones cannot deregister, and callers keep calling servers that are gone. Before a deploy, check that the
  registry accepts writes: no retry helps against a list of dead instances.

run: {duration: 24h, warmup: 10min, window: 10min, replications: 5, seed: 9}

nodes:
  edge: {count: 2, cores: 4}
  app: {count: 8, cores: 4}
  control: {count: 3, cores: 2, disk: {fsync: {lognormal: {mean: 2ms, cv: 0.5}}}}

network:
  same_zone: {latency: 0.25ms}

services:
  shop: {nodes: edge, instances: 2, endpoints: {page: [{call: cart}]}}
  cart: {nodes: app, instances: 8, io: exponential(10ms), start: {boot: 20s}, drain: 5s}

defaults:
  calls: {timeout: 250ms}

traffic:
  users: {to: shop.page, arrivals: poisson(5/s), timeout: 1s}

registry: {etcd: {nodes: control}}

rollouts:
  version 2: {at: 10h, service: cart, change: {io: exponential(9ms)}}

failures:
  crash: {crash: cart-3, at: 6h, for: 10min}
  slow disks: {slow_disk: [control-1, control-2, control-3], factor: 0.0002, at: 20h, for: 30min}

variants:
  apart: {}
  together: {failures: {slow disks: {at: 595min}}} # from 9:55

expect:
  - {variant: apart, that: availability > 99.99%}
  - {variant: together, that: availability < 99%}
