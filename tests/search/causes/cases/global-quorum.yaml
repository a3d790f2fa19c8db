# Right: Reads use quorum across both regions instead of local_quorum, and pay the 80 ms link. The fault is a decoy.
scenario: global-quorum
nodes:
  app:
    zones: [a]
    cores: 4
  data:
    count: 6
    zones: [a, b]
    cores: 2
network:
  regions:
    eu: [a]
    us: [b]
  same_zone: {latency: 0.2ms}
  across_regions: {latency: 80ms}
stores:
  db:
    cassandra: {members: 6, nodes: data}
services:
  api:
    nodes: app
    steps:
    - {cpu: 1ms}
    - {call: db.read}
    - {call: ads, optional: true, timeout: 10ms}
  ads: {io: 2ms, instances: 2}
traffic:
  users:
    to: api
    arrivals: poisson(50/s)
    key: uniform(1000)
    slo: {latency: 100ms}
failures:
  ads trouble: {at: 8s, for: 15s, pause: ads-2}
run: {duration: 40s, warmup: 5s, replications: 3}
