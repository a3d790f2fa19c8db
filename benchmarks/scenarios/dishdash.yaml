# Food delivery. Each of 50 orders a second holds its restaurant's lock in etcd while it pays.
scenario: dishdash
run: {duration: 60s, warmup: 5s, replications: 3}
network: {same_zone: {latency: 0.2ms}, across_zones: {latency: 1ms}}
nodes:
  app: {count: 9, zones: [a, b, c], cores: 4}
  infra: {count: 3, zones: [a, b, c], cores: 2}
  pg: {count: 2, zones: [b, a], cores: 4}
registry: {consul: {nodes: infra}}
stores:
  db: {postgres: {nodes: pg, replicas: 1, read_cpu: 1ms, write_cpu: 2ms}}
  locks: {etcd: {nodes: infra, members: 3}}
  jobs: {sqs: {queues: {hooks: {}}}}
services:
  gateway:
    nodes: app
    instances: 3
    cores: 1
    endpoints:
      browse: [{cpu: 0.5ms}, {call: menu}]
      order: [{cpu: 0.5ms}, {call: orders}]
    calls:
      menu: {transport: grpc-go, timeout: 1s, on_timeout: cancel}
      orders: {transport: grpc-go, timeout: 5s, on_timeout: cancel}
  menu: {nodes: app, instances: 6, cores: 1, start: {boot: 3s}, steps: [{cpu: exponential(10ms)}, {call: db.read}]}
  orders:
    nodes: app
    instances: 3
    cores: 2
    calls: {payments: {transport: grpc-go, timeout: 3s, on_timeout: cancel}}
    steps:
      - cpu: exponential(15ms)
      - lock: {store: locks, key: restaurant, mode: row, lease: 10s, steps: [{call: payments}, {call: db.write}]}
      - publish: jobs.hooks
  payments: {nodes: app, instances: 3, cores: 1, steps: [{cpu: 2ms}, {call: psp, timeout: 2s}]}
  psp: {registry: none, io: {lognormal: {mean: 250ms, cv: 0.4}}}
  notifier:
    nodes: app
    instances: 3
    cores: 1
    concurrency: {threads: {workers: 10}}
    consume: {jobs.hooks: {prefetch: 10, retry: {attempts: 10, backoff: {initial: 1s, max: 60s}}}}
    steps: [{call: partner, timeout: 5s}]
  partner: {registry: none, io: {lognormal: {mean: 300ms, cv: 0.5}}}
traffic:
  browse: {to: gateway.browse, arrivals: poisson(400/s), timeout: 2s}
  order: {to: gateway.order, arrivals: poisson(50/s), timeout: 6s, keys: {restaurant: {zipf: {keys: 200, exponent: 0.6}}}}
prices: {currency: USD, nodes: {app: 140/month, infra: 70/month, pg: 350/month}, across_zones: 0.02/GB}
expect:
  - browse.p99 < 200ms
  - order.p99 < 2s
  - errors < 0.1%
