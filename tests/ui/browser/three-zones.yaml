# As drawn in the view of machines.
scenario: design
run: {duration: 12s, warmup: 0s, replications: 1}
nodes:
  left: {count: 1, cores: 2, zones: [a]}
  middle: {count: 1, cores: 2, zones: [b]}
  right: {count: 1, cores: 2, zones: [c]}
network:
  between: [{zones: [a, c], latency: 1ms, bandwidth: 50Mbps}, {zones: [a, b], latency: 1ms}]
services:
  web: {nodes: [left, middle], instances: 2, steps: [{cpu: 1ms}, {call: api}]}
  api: {nodes: right, instances: 1, cpu: 1ms, response: 100kB}
traffic:
  users: {to: web, from: {zone: a}, arrivals: poisson(20/s), timeout: 1s}
failures:
  zone b fails: {at: 4s, outage: {zone: b}, for: 2s}
x-canvas:
  zones.a: [310, 80, 240, 300]
  zones.b: [600, 80, 240, 300]
  zones.c: [890, 80, 240, 300]
  traffic.users: [345, 120]
  services.web: [345, 240]
  services.api: [925, 240]
