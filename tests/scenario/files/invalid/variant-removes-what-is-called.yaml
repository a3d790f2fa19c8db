# expect: 4: services.api.steps[0].call: got the unknown service db; must be api (in variant alone)
scenario: s
services:
  api: {steps: [{call: db}]}
  db: {io: 1ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
variants:
  plain: {}
  alone: {services: {db: null}}
