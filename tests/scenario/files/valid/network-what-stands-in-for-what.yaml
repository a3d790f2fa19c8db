# resolves: m.network.links['a-rack-1', 'a-rack-1'].latency == c(0.0002)
# resolves: m.network.links['a-rack-1', 'b-rack-1'].latency == c(0.001)
# resolves: ('a', 'a') not in m.network.links
scenario: s
nodes: {app: {count: 4, zones: [a, b], racks: 1}}
network:
  same_zone: {latency: 0.2ms}
  across_zones: {latency: 1ms}
  regions: {eu: a, us: b}
services:
  api: {nodes: app, instances: 4, calls: {db: {timeout: 1s}}, steps: [{call: db}]}
  db: {nodes: app, instances: 2, cpu: 5ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
failures:
  one node: {at: 30s, crash: app-1}
