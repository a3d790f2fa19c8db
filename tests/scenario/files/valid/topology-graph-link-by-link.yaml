# resolves: m.network.links == {('oslo', '1'): Link(c(0.004), None, 0.0, 1e9), ('1', 'oslo'): Link(c(0.004), None, 0.0, 1e9), ('1', 'New York'): Link(c(0.04), None, 0.0, 2e9, 'fair'), ('New York', '1'): Link(c(0.05), None, 0.0, 1e9)}
# resolves: [(n.site, n.zone, n.rack, n.region) for n in m.nodes] == [('New York', 'us', None, 'west'), ('1', 'eu', 'r7', 'east')]
scenario: s
nodes: {app: {count: 2, at: [New York, 1]}}
network:
  regions: {east: eu, west: us}
  topology:
    graph:
      latency: 4ms
      bandwidth: 1Gbps
      links:
        - {between: [oslo, 1]}
        - {from: 1, to: New York, latency: 40ms, bandwidth: 2Gbps, sharing: fair}
        - {from: New York, to: 1, latency: 50ms}
      vertices: {New York: {zone: us}, "1": {zone: eu, rack: r7}}
services:
  api: {nodes: app, instances: 2, cpu: 5ms}
traffic:
  users: {to: api, from: {vertex: oslo}, arrivals: poisson(100/s)}
failures:
  one node: {at: 30s, crash: app-1}
