# resolves: names(variant('other').services) == ['web']
# resolves: names(m.services) == ['api', 'db']
scenario: s
services:
  api: {steps: [{call: db}]}
  db: {io: 5ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
variants:
  plain: {}
  other:
    replace: [services, traffic]
    services: {web: {cpu: 1ms}}
    traffic: {users: {to: web, arrivals: poisson(9/s)}}
