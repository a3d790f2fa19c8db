# resolves: m.network.links['a', 'b'] == Link(c(0.001), distributions.Exponential(0.0001), 0.0001, 10e9, 'first_come')
# resolves: m.network.links['a', 'a'] == Link(c(0.0002), None, 0.0, 25e9, 'fair')
# resolves: m.network.links['b', 'a'] == Link(c(0.005), distributions.Exponential(0.0001), 0.01, 10e9, 'first_come')
# resolves: not m.network.routed
scenario: s
nodes: {app: {count: 2, zones: [a, b]}}
network:
  same_zone: {latency: 0.2ms, bandwidth: 25Gbps}
  across_zones: {latency: 1ms, jitter: exponential(0.1ms), loss: 0.01%, bandwidth: 10Gbps, sharing: first_come}
  between: [{from: b, to: a, latency: 5ms, loss: 1%}]
services:
  api: {nodes: app, instances: 2, cpu: 5ms}
traffic:
  users: {to: api, from: {zone: a}, arrivals: poisson(100/s)}
