# expect: 10: variants.new.services.api.steps[0].call: got the unknown service bd; must be one of api or db
scenario: s
services:
  api: {steps: [{call: db}]}
  db: {io: 1ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
variants:
  plain: {}
  new: {services: {api: {steps: [{call: bd}]}}}
