# The faults that need no store or registry.
run: {duration: 30s, warmup: 1s, replications: 1, seed: 13}
nodes:
  edge: {zones: [a], cores: 2}
  app: {count: 3, zones: [a, b], cores: 2, memory: 1GB}
network: {same_zone: {latency: 0.25ms}, across_zones: {latency: 1ms, bandwidth: 100Mbit/s}}
services:
  shop: {nodes: edge, steps: [{cpu: exponential(1ms)}, {call: cart}]}
  cart: {nodes: app, instances: 3, cpu: exponential(10ms), memory: {base: 100MB, per_request: 1MB}}
defaults: {calls: {timeout: 250ms, retry: {attempts: 2}}}
traffic:
  users: {to: shop, from: {zone: a}, arrivals: poisson(100/s), timeout: 1s}
variants:
  processes:
    failures:
      pause: {at: 2s, pause: cart-1, for: 2s}
      restart: {at: 6s, restart: cart-2, for: 2s}
      rolling: {at: 10s, rolling_restart: cart, every: 4s, for: 1s}
      random: {crash: cart-3, mtbf: exponential(10s), mttr: 1s}
  resources:
    failures:
      slow: {at: 2s, slow: cart-1, factor: 0.2, for: 4s}
      stress: {at: 8s, stress: app-2, cores: 3, for: 4s}
      memory: {at: 14s, memory_pressure: cart-3, bytes: 950MB, for: 4s}
  links: &links
    failures:
      latency: {at: 2s, latency: 30ms, from: {zone: a}, to: {zone: b}, for: 2s}
      loss: {at: 5s, loss: 10%, for: 2s}
      slow: {at: 8s, link_slow: {from: a, to: b}, latency_factor: 3, for: 2s}
      down: {at: 11s, link_down: {from: a, to: b}, for: 2s}
      partition: {at: 16s, partition: [{zone: a}, {zone: b}], for: 2s}
      outage: {at: 22s, outage: {zone: b}, for: 2s}
  links_over_http: {<<: *links, network: {transport: go-net-http}}
  links_over_grpc: {<<: *links, network: {transport: grpc-go}}
