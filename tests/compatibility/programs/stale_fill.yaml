scenario: stale_fill
run: {duration: 10s, warmup: 1s, replications: 3}
network: {same_zone: {latency: exponential(1ms)}}
stores: {cache: redis, db: postgres}
services:
  catalog: {instances: 3, process: cache_aside}
traffic:
  users: {to: catalog, arrivals: poisson(150/s), timeout: 1s, workload: {key_value: {keys: 3, reads: 80%, settle: 1s}}}
variants:
  cache_aside: {}
  leases: {services: {catalog: {process: leased_fill}}}
expect:
  - {variant: cache_aside, that: read_your_writes_violations > 5}
  - {variant: leases, that: read_your_writes}
