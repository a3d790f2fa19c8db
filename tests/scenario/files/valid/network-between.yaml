# resolves: m.network.links['a', 'b'].latency == c(0.005)
# resolves: m.network.links['b', 'a'].latency == c(0.005)
# resolves: m.network.links['a', 'c'].latency == c(0.009)
# resolves: m.network.links['c', 'a'].latency == c(0.001)
# resolves: ('a', 'a') not in m.network.links
scenario: s
nodes: {app: {count: 3, zones: [a, b, c]}}
network:
  across_zones: {latency: 1ms}
  between:
    - {zones: [a, b], latency: 5ms}
    - {from: a, to: c, latency: 9ms}
services:
  api: {nodes: app, instances: 3, cpu: 5ms}
traffic:
  users: {to: api, from: {zone: a}, arrivals: poisson(100/s)}
