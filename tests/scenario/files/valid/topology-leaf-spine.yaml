# resolves: len(m.network.links) == 2 * (2 * 3 + 3 * 2)
# resolves: ('spine-2', 'leaf-3') in m.network.links
# resolves: [(n.site, n.rack) for n in m.nodes[1:3]] == [('host-2', 'leaf-1'), ('host-3', 'leaf-2')]
scenario: s
nodes: {app: {count: 6}}
network: {topology: {leaf_spine: {spines: 2, leaves: 3, hosts: 2, latency: 10us, bandwidth: 10Gbps, sharing: fair}}}
services:
  api: {nodes: app, instances: 6, steps: [{call: db}]}
  db: {nodes: app, instances: 4, cpu: 5ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
