# resolves: [(n.site, n.zone, n.rack, n.region) for n in m.nodes[:5]] == [('a-rack-1', 'a', 'a-rack-1', 'eu'), ('b-rack-1', 'b', 'b-rack-1', 'eu'), ('c-rack-1', 'c', 'c-rack-1', 'us'), ('a-rack-2', 'a', 'a-rack-2', 'eu'), ('b-rack-2', 'b', 'b-rack-2', 'eu')]
# resolves: [(n.site, n.zone, n.rack) for n in m.nodes if n.name == 'log-host-1'] == [('a', 'a', None)]
# resolves: m.network.links['a-rack-1', 'a-rack-1'].latency == c(0.00005)
# resolves: m.network.links['a-rack-1', 'a-rack-2'].latency == m.network.links['a-rack-1', 'a'].latency == c(0.0002)
# resolves: m.network.links['a-rack-1', 'b-rack-2'].latency == c(0.001)
# resolves: m.network.links['a-rack-1', 'c-rack-2'].latency == m.network.links['c-rack-1', 'a'].latency == c(0.04)
# resolves: m.network.links['b-rack-1', 'c-rack-2'].latency == c(0.03)
# resolves: source('users').zone == 'a'
# resolves: len(m.network.links) == 49
scenario: s
nodes: {app: {count: 6, zones: [a, b, c], racks: 2}}
network:
  same_rack: {latency: 50us}
  same_zone: {latency: 0.2ms}
  across_zones: {latency: 1ms}
  across_regions: {latency: 40ms}
  regions: {eu: [a, b], us: c}
  between: [{from: b, to: c, latency: 30ms}]
services:
  api: {nodes: app, instances: 6, steps: [{call: log}]}
  log: {zone: a, io: 1ms}
traffic:
  users: {to: api, from: {zone: a}, arrivals: poisson(100/s)}
