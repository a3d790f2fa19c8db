# Right: The producer sends one unbatched message at a time (in_flight 1, batch 0) over a 20 ms round trip. The fault is a decoy.
scenario: kafka-in-flight
nodes:
  app:
    zones: [a]
    cores: 2
  brokers:
    count: 3
    zones: [b]
    cores: 2
network:
  across_zones: {latency: 10ms}
stores:
  log:
    kafka:
      nodes: brokers
      topics:
        events: {in_flight: 1, batch: 0B, linger: 0s}
services:
  api:
    nodes: app
    steps:
    - {publish: log.events}
    - {call: ads, optional: true, timeout: 10ms}
  sink:
    io: 1ms
    consume:
      log.events: {}
  ads: {io: 2ms, instances: 2}
traffic:
  users:
    to: api
    arrivals: poisson(48/s)
    slo: {latency: 150ms}
failures:
  ads trouble: {at: 8s, for: 15s, slow: ads, factor: 0.5}
run: {duration: 40s, warmup: 5s, replications: 3}
