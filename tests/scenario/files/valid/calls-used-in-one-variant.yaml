# resolves: variant('calling').services[0].endpoints[0].steps[0].policy.timeout_s == 1.0
scenario: s
defaults: {calls: {timeout: 1s}}
services:
  api: {steps: [{cpu: 1ms}], calls: {db: {retry: {attempts: 2}}}}
  db: {io: 5ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
variants:
  alone: {}
  calling: {services: {api: {steps: [{call: db}]}}}
