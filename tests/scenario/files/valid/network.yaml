# resolves: {pair: link.latency for pair, link in m.network.links.items()} == {('a', 'a'): c(0.0002), ('b', 'b'): c(0.0002), ('a', 'b'): c(0.001), ('b', 'a'): c(0.001)}
# resolves: m.network.same_node == c(0.00002)
scenario: s
nodes: {app: {count: 2, zones: [a, b]}}
network: {same_zone: {latency: 200us}, across_zones: {latency: 1ms}, same_node: {latency: 20us}}
services:
  api: {nodes: app, cpu: 5ms}
traffic:
  users: {to: api, from: {zone: a}, arrivals: poisson(100/s)}
