# resolves: m.network.routed
# resolves: m.network.links['hub', 'leaf-2'] == m.network.links['leaf-2', 'hub'] == Link(c(0.0001), None, 0.0, 1e9)
# resolves: len(m.network.links) == 6
# resolves: [(n.site, n.zone) for n in m.nodes] == [('leaf-1', 'default'), ('leaf-2', 'default'), ('leaf-3', 'default'), ('leaf-1', 'default'), ('leaf-2', 'default')]
# resolves: source('users').zone == 'hub'
# resolves: m.network.same_node == c(0.00002)
scenario: s
nodes: {app: {count: 4}}
network: {same_node: {latency: 20us}, topology: {star: {leaves: 3, latency: 0.1ms, bandwidth: 1Gbps}}}
services:
  api: {nodes: app, instances: 4, steps: [{call: db}]}
  db: {cpu: 5ms}
traffic:
  users: {to: api, from: {vertex: hub}, arrivals: poisson(100/s)}
