# resolves: len(m.network.links) == 12
# resolves: ('ring-6', 'ring-1') in m.network.links
# resolves: [(n.name, n.site, n.zone) for n in m.nodes] == [('app-1', 'ring-2', 'x'), ('app-2', 'ring-4', 'y'), ('app-3', 'ring-2', 'x'), ('db-1', 'ring-1', 'default'), ('db-2', 'ring-3', 'default')]
scenario: s
nodes: {app: {count: 3, zones: [x, y], at: [ring-2, ring-4]}, db: {count: 2}}
network: {topology: {ring: {vertices: 6, latency: 1ms, jitter: exponential(0.1ms), loss: 0.1%}}}
services:
  api: {nodes: app, instances: 3, steps: [{call: db}]}
  db: {nodes: db, instances: 2, cpu: 5ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
