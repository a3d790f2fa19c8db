# resolves: m.checks == ("raft", "linearizable", "fencing", "views")
scenario: s
registry: {etcd: {members: 3}}
stores: {locks: {redlock: {members: 3}}}
invariants: [raft, linearizable, fencing, views]
services:
  job:
    steps:
      - lock: {store: etcd, key: orders, steps: [{repeat: {times: 2, steps: [{call: ledger}]}}]}
      - lock: {store: locks, key: orders, steps: [{cpu: 1ms}]}
  ledger: {steps: [{guard: {resource: ledger, fencing: true}}]}
traffic:
  users: {to: job, arrivals: poisson(1/s)}
