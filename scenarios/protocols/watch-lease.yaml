# yaml-language-server: $schema=../schema.json
scenario: watch-lease
title: Watch a lease expire
question: A worker holds a lock with a lease of 3 s, and pauses for 6 s. Who holds the lock when it wakes up?
predict: The paused worker cannot renew its lease. Does it know that it has lost the lock before it writes?
look_at: >-
  Watch the lease count down while the jobs wait. The store then grants the lock to the other worker, and both believe
  that they hold it. The ledger accepts the late write, unless it checks the fencing token.

run: {duration: 16s, warmup: 0s, window: 1s, replications: 3}
network: {same_zone: {latency: 20ms}}
stores: {locks: {etcd@3.5: {members: 1}}}
invariants: [fencing]
services:
  worker:
    instances: 2
    steps: [{lock: {store: locks, key: orders, lease: 3s, wait: 10s, steps: [{io: 700ms}, {call: ledger.write}]}}]
  ledger: {endpoints: {write: [{guard: {resource: ledger, fencing: false}}]}}
traffic:
  jobs: {to: worker, from: {zone: default}, arrivals: constant(1/s)}
failures:
  worker-1 pauses: {at: 5.5s, pause: worker-1, for: 6s}

variants:
  no_fencing: {}
  fencing: {services: {ledger: {endpoints: {write: [{guard: {resource: ledger, fencing: true}}]}}}}

expect:
  - {variant: fencing, that: errors < 20%}

x-canvas:
  view: {open: [worker, locks], at: 4.9, speed: 0.25}
  traffic.jobs: [0, 0]
  services.worker: [0, 140]
  stores.locks: [320, 0]
  services.ledger: [320, 140]
