# resolves: len(m.network.links) == 2 * 48
# resolves: len({site for pair in m.network.links for site in pair}) == 16 + 20
# resolves: [(n.site, n.rack) for n in m.nodes[:3]] == [('host-1', 'pod-1-edge-1'), ('host-2', 'pod-1-edge-1'), ('host-3', 'pod-1-edge-2')]
scenario: s
nodes: {app: {count: 16}}
network: {topology: {fat_tree: {k: 4, latency: 10us, bandwidth: 10Gbps}}}
services:
  api: {nodes: app, instances: 16, steps: [{call: db}]}
  db: {nodes: app, instances: 4, cpu: 5ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
