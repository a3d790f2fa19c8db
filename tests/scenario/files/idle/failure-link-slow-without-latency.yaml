# expect: 12: failures.x.link_slow: has no effect, since the link a ↔ b has no latency to lengthen; give it one in network, or remove this key
scenario: s
nodes: {app: {count: 3, zones: [a, b, c]}, db: {zones: [a]}}
network: {across_zones: {latency: 0ms, bandwidth: 1Gbps}}
services:
  api: {nodes: app, instances: 3, steps: [{cpu: 1ms}, {call: db}]}
  db: {nodes: db, cpu: 1ms}
traffic:
  users: {to: api, from: {zone: a}, arrivals: poisson(100/s)}
  door: {to: api, arrivals: poisson(10/s)}
failures:
  x: {at: 5s, link_slow: {between: [a, b]}, latency_factor: 10}
