scenario: write_behind
run: {duration: 10s, warmup: 1s, replications: 3}
network: {same_zone: {latency: 0.25ms}}
nodes: {data: {count: 2, disk: {fsync: 10ms}}}
stores: {cache: redis, db: {postgres: {nodes: data}}}
services:
  carts: {process: write_behind}
traffic:
  users: {to: carts, arrivals: poisson(60/s), timeout: 1s, workload: {key_value: {keys: 100000, reads: 17%}}}
failures:
  restart: {at: 6s, crash: cache-1, for: 100ms}
variants:
  write_behind: {}
  write_through: {services: {carts: {process: write_through}}}
expect:
  - {variant: write_through, that: no_lost_writes}
