# resolves: source('users').zone == 'internet'
# resolves: m.network.links['internet', 'default'].latency == distributions.Constant(0.03)
# resolves: ('default', 'internet') in m.network.links
scenario: s
network: {between: [{zones: [internet, default], latency: 30ms}]}
services:
  api: {cpu: 5ms}
traffic:
  users: {to: api, from: {zone: internet}, arrivals: poisson(9/s)}
