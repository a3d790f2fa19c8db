title: A backup shares the link with small calls
run: {duration: 30s, warmup: 0s, window: 1s, replications: 3}
network: {across_zones: {latency: 1ms, bandwidth: 100Mbps, buffer: 250kB}}
nodes:
  front: {zones: [city]}
  store: {count: 2, zones: [remote]}
services:
  web: {nodes: front, steps: [{call: login}]}
  login: {nodes: store, cpu: 1ms}
  archive: {nodes: store, io: 1ms, request: 200MB}
traffic:
  users: {to: web, from: {zone: city}, arrivals: poisson(50/s)}
  backup: {to: archive, from: {zone: city}, arrivals: {once: 5s}}
variants:
  full_speed: {}
  large_buffer: {network.across_zones.buffer: 1.5MB}
  rate_limited: {traffic.backup.bandwidth: 80Mbps}
