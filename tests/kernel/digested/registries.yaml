# Every registry, while an instance and then the registry's first node are down.
run: {duration: 100s, warmup: 2s, replications: 1, seed: 11}
nodes:
  edge: {count: 2, zones: [a, b], cores: 2}
  app: {count: 3, zones: [a, b], cores: 2}
  control: {count: 3, zones: [a, b, c]}
network: {same_zone: {latency: 0.25ms}, across_zones: {latency: 1ms}}
services:
  shop: {nodes: edge, instances: 2, steps: [{cpu: exponential(1ms)}, {call: cart}]}
  cart: {nodes: app, instances: 3, io: exponential(10ms)}
defaults: {calls: {timeout: 250ms}}
traffic:
  users: {to: shop, from: {zone: a}, arrivals: poisson(20/s), timeout: 1s}
failures:
  instance: {at: 10s, crash: cart-2, for: 60s}
  control: {at: 40s, crash: control-1, for: 20s}
variants:
  static: {registry: static}
  dns: {registry: {dns: {nodes: control}}, failures: {names: {at: 55s, dns_outage: [cart], for: 20s}}}
  etcd: {registry: {etcd: {nodes: control, leader: control-1}}}
  consul: {registry: {consul: {nodes: control, leader: control-1}}}
  eureka: {registry: {eureka: {nodes: control}}, run: {duration: 6min}, failures: {instance: {for: 5min}}}
  go_micro: {registry: {go_micro: {nodes: control}}}
  redis: {registry: {redis: {nodes: control}}}
  kubernetes: {registry: {kubernetes: {nodes: control, leader: control-1}}, failures: {upgrade: {at: 75s, drain: app-1, for: 10s}}}
