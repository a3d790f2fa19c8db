# Right: The periodic reload holds the write side of the mutex config for 1 s. The fault is a decoy.
scenario: rwlock-reload
services:
  api:
    cores: 2
    endpoints:
      main:
      - mutex:
          key: config
          mode: shared
          steps:
          - {cpu: 1ms}
      - {call: ads, optional: true, timeout: 10ms}
      reload:
      - mutex:
          key: config
          steps:
          - {io: 1s}
  ads: {io: 2ms, instances: 2}
traffic:
  users:
    to: api.main
    arrivals: poisson(80/s)
    slo: {latency: 100ms}
  reloads:
    to: api.reload
    arrivals:
      every: {period: 7s}
failures:
  ads trouble: {at: 8s, for: 15s, slow: ads, factor: 0.5}
run: {duration: 40s, warmup: 5s, replications: 3}
