title: A retry covers the time until a lease expires
run: {duration: 20s, warmup: 0s, window: 1s, replications: 3}
network: {same_zone: {latency: 40ms}}
nodes: {app: {count: 3}, control: {}}
registry: {etcd: {members: 1, nodes: control}}
services: {api: {nodes: app, instances: 3, cpu: 5ms}}
traffic:
  users: {to: api, from: {zone: default}, arrivals: constant(200/s), timeout: 2s}   # enough for a p99 in each second
failures:
  the machine of api-2 dies: {at: 5s, crash: app-2}
variants:
  no_retry: {}
  retry: {traffic.users.retry: {attempts: 2, server: another}}
x-canvas:
  traffic.users: [0, 0]
  services.api: [320, 80]
  registry: [0, 160]
