# resolves: [n.zone for n in m.nodes] == ['a', 'b']
# resolves: [n.zone for n in variant('one').nodes] == ['a', 'a']
scenario: s
nodes: {app: {count: 2, zones: [a, b]}}
services:
  api: {nodes: app, cpu: 5ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
variants: {two: {}, one: {nodes: {app: {zones: [a]}}}}
