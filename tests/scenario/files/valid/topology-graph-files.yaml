# resolves: m.network.links['oslo', 'turin'] == m.network.links['turin', 'oslo'] == Link(c(0.02), distributions.Exponential(0.001), 0.001, 1e9)
# resolves: m.network.links['turin', 'rome'] == Link(c(0.006))
# resolves: [(n.site, n.zone) for n in m.nodes] == [('oslo', 'no'), ('turin', 'it')]
# resolves: variant('gml').network.links['rome', 'turin'].latency.variance() == approx(0.0015 ** 2)
# resolves: variant('edges').network.links == {('oslo', 'turin'): Link(c(0.02)), ('turin', 'oslo'): Link(c(0.02)), ('turin', 'rome'): Link(c(0.003)), ('rome', 'turin'): Link(c(0.003))}
# resolves: list(variant('one_way').network.links) == [('oslo', 'turin'), ('turin', 'rome'), ('rome', 'oslo')]
scenario: s
nodes: {app: {count: 2}}
network: {topology: {graph: {file: data/cities.graphml, latency: 6ms}}}
services:
  api: {nodes: app, instances: 2, cpu: 5ms}
traffic:
  users: {to: api, from: {vertex: rome}, arrivals: poisson(100/s)}
variants:
  graphml: {}
  gml: {network: {topology: {graph: {file: data/cities.gml, latency: 20ms}}}}
  edges: {network: {topology: {graph: {file: data/cities.edgelist, latency: 20ms}}}}
  one_way: {network: {topology: {graph: {file: data/one-way.gml}}}}
