scenario: fencing
run: {duration: 10s, warmup: 1s, replications: 3}
nodes: {data: {count: 3, disk: {fsync: 2ms}}}
stores:
  etcd: {etcd: {nodes: data}}
  db: {postgres: {nodes: data, tables: {totals: {rows: 1, columns: {sum: 0, token: 0}}}}}
services:
  worker: {instances: 3, process: locked_update}
traffic:
  jobs: {to: worker, arrivals: poisson(5/s), timeout: 8s, workload: {counter: {reads: 0%}}}
  unlucky: {to: worker, arrivals: constant(1/s), timeout: 8s, workload: {counter: {script: 1.98s c1@worker-1 add(1)}}}
failures:
  pause: {at: 2s, pause: worker-1, for: 4s}
variants:
  lock_only: {}
  fenced: {services: {worker: {process: fenced_update}}}
expect:
  - {variant: lock_only, that: lost_updates > 5}
  - {variant: fenced, that: no_lost_writes}
