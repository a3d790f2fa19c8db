# A card processor with rare faults and twenty deployments a month.
scenario: cards-month
run: {duration: 40s, warmup: 5s, replications: 3}
nodes:
  edge: {count: 3, cores: 2, zones: [a, b, c]}
  authpool: {count: 6, cores: 1, zones: [a, b, c]}
  fraudpool: {count: 3, cores: 2, zones: [a, b, c]}
  vault: {count: 2, cores: 2, zones: [a, b]}
  data: {count: 2, cores: 4, zones: [a, b]}
  brokers: {count: 3, cores: 2, zones: [a, b, c]}
  batch: {count: 2, cores: 1, zones: [a, b]}
network:
  same_zone: {latency: 0.1ms}
  across_zones: {latency: 1ms}
registry: {kubernetes: {grace: 40s, endpoint_batch: 2s}}
stores:
  ledger: {postgres: {nodes: data, replicas: 1, synchronous: on, write_cpu: exponential(3ms)}}
  events: {kafka: {nodes: brokers, topics: {authorised: {partitions: 6}}}}
services:
  ingress:
    profile: envoy
    nodes: edge
    instances: 3
    steps: [{cpu: 0.2ms}, {call: auth}]
  auth:
    profile: grpc-go
    nodes: authpool
    instances: 6
    start: {boot: 20s}
    steps:
      - cpu: exponential(10ms)
      - call: hsm
      - call: fraud
      - call: ledger.write
      - {publish: events.authorised, confirm: false}
    calls:
      hsm: {balance: round_robin}
      fraud: {balance: round_robin, timeout: 300ms}
  hsm: {nodes: vault, instances: 2, registry: none, concurrency: {threads: {workers: 2}}, io: 5ms}
  fraud: {profile: grpc-go, nodes: fraudpool, instances: 3, cpu: exponential(12ms)}
  settlement: {nodes: batch, instances: 2, cpu: 4ms, consume: {events.authorised: {}}}
traffic:
  network: {to: ingress, latency: 5ms, arrivals: poisson(300/s), timeout: 2s, slo: {availability: 99.99%, per: 30d}}
failures:
  an auth node dies: {crash: authpool, mtbf: 30d, mttr: 5min}
  a fraud node dies: {crash: fraudpool, mtbf: 30d, mttr: 5min}
  a ledger server dies: {crash: data, mtbf: 60d, mttr: 30min}
rollouts:
  auth is deployed: {at: 10s, repeat: 36h, service: auth, by: {kubernetes: {surge: 0, unavailable: 1}}}
