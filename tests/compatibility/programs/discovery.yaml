scenario: discovery
run: {duration: 30s, warmup: 1s, replications: 3}
stores: {etcd: etcd}
services:
  web: {process: watching_client}
  stock: {instances: 3, cpu: 1ms, process: {registered_server: {ttl: 0s}}}
traffic:
  users: {to: web, arrivals: poisson(40/s), timeout: 1s}
failures:
  crash: {at: 5s, crash: stock-1}
variants:
  no_lease: {}
  lease_10s: {services: {stock: {process: {registered_server: {ttl: 10s}}}}}
  lease_2s: {services: {stock: {process: {registered_server: {ttl: 2s}}}}}
expect:
  - {variant: no_lease, that: availability < 80%}
  - {variant: lease_2s, that: availability > 95%}
