# Right: Only the elected leader serves; calls to the two standbys fail, with too few retries.
scenario: standby-gets-calls
stores: {locks: etcd}
services:
  api:
    steps:
    - {call: scheduler}
    calls:
      scheduler:
        balance: random
        retry: {attempts: 2}
  scheduler: {instances: 3, cpu: 1ms, leader_elected: locks}
traffic:
  users: {to: api, arrivals: poisson(40/s)}
run: {duration: 40s, warmup: 5s, replications: 3}
