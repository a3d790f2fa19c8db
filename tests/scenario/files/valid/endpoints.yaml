# resolves: names(service('api').endpoints) == ['read', 'write', 'ping']
# resolves: steps('api', 'ping') == ()
# resolves: m.sources[0].targets == (Target('api', 'write', 1.0),)
scenario: s
services:
  api: {endpoints: {read: [{cpu: 5ms}], write: [{io: 5ms}, {cpu: 1ms}], ping: []}}
traffic:
  users: {to: api.write, arrivals: poisson(9/s)}
