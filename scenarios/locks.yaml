# yaml-language-server: $schema=schema.json
scenario: locks
title: A lock that its holder has lost
question: >-
  Three workers take turns to write to a ledger, under a lock with a lease of 5 s. Sometimes a worker pauses for 8 s
  (garbage collection, a stalled machine) and then continues. What prevents it from overwriting newer data?
predict: >-
  A worker needs the lock for 0.3 s a job, 1.5 jobs arrive a second, and each worker pauses every 30 s on average. How
  often does the paused worker hold the lock? How many of its late writes does the ledger accept: without fencing, with
  it, with Redlock, with a lease of 30 s, and with Consul, whose shortest session ends after 20 s? How long do the
  others wait?
look_at: >-
  Look at the stale writes, accepted and fenced, and at the violations. Without fencing, about one pause in five ends in
  a stale write, with etcd's lock as with Redlock's. No lock service can prevent this, because the write does not pass
  through it. With fencing, each write carries a token (the lock's create revision), and the ledger rejects old tokens.
  A lease longer than the pause works too, until a pause is longer still, and the others wait for the whole pause. In
  clocks no worker pauses, but now and then three of Redlock's five clocks jump forward by 10 s. Their keys expire at
  once, and two workers hold the lock. M. Kleppmann, How to do distributed locking, 2016.

run: {duration: 3min, warmup: 10s, drain: 30s, window: 5s, replications: 5, seed: 5, long_run: none}  # a stress test

nodes:
  work: {count: 3}
  books: {}
  control: {count: 5}

network:
  same_zone: {latency: 0.5ms}

stores:
  locks: {etcd@3.5: {nodes: control}}

invariants: [fencing, linearizable]

services:
  worker:
    nodes: work
    instances: 3
    steps:
      - lock: {store: locks, key: orders, lease: 5s, wait: 20s, steps: [{io: exponential(300ms)}, {call: ledger.write}]}
  ledger:
    nodes: books
    endpoints:
      write: [{guard: {resource: ledger, fencing: false}}]

traffic:
  jobs: {to: worker, arrivals: poisson(1.5/s)}

failures:
  stalls: {pause: [work-1, work-2, work-3], mtbf: exponential(30s), mttr: 8s}

variants:
  no_fencing: {}
  fencing: {services: {ledger: {endpoints: {write: [{guard: {resource: ledger, fencing: true}}]}}}}
  long_lease:
    services:
      worker:
        steps:
          - lock: {store: locks, key: orders, lease: 30s, wait: 20s, steps: [{io: exponential(300ms)}, {call: ledger.write}]}
  # Three servers are also the default.
  consul: # rejects sessions below 10 s
    stores: {locks: {etcd@3.5: null, consul: {servers: 3, nodes: control}}}
    services:
      worker:
        steps:
          - lock: {store: locks, key: orders, lease: 10s, wait: 20s, steps: [{io: exponential(300ms)}, {call: ledger.write}]}
  redlock: {stores: {locks: {etcd@3.5: null, redlock: {nodes: control}}}}
  clocks:
    stores: {locks: {etcd@3.5: null, redlock: {nodes: control}}}
    failures:
      stalls: null
      clocks leap: {clock_jump: [control-1, control-2, control-3], by: 10s, mtbf: exponential(10s), mttr: 1s, common_cause: 100%}

expect:
  - {variant: fencing, that: p50 < 5s}                         # fails where a stale write is accepted
  - {variant: long_lease, that: mean > 100% of fencing}
