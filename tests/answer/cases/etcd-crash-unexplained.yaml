# Expected: it still names the stale registry view, and says that the lost etcd member prolongs it.
scenario: design
run: {duration: 60s, warmup: 5s, replications: 5}
traffic:
  users:
    arrivals: poisson(100/s)
    timeout: 1s
    to: lb
services:
  lb:
    instances: 1
    steps: [{cpu: 0.2ms}, {call: api}]
  api:
    instances: 3
    cpu: exponential(5ms)
failures:
  api-1 crashes: {at: 20s, crash: api-1, for: 30s}
  etcd-1 crashes: {at: 20s, crash: etcd-1, for: 10s}
registry: {etcd: {leader: etcd-1}}
