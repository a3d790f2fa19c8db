# resolves: variant('local').services[0].endpoints[0].steps[0].policy.filters['cache'][0].params['entries'] == 9
# resolves: not variant('none').services[0].endpoints[0].steps[0].policy.filters
scenario: s
services:
  web: {steps: [{call: db}], calls: {db: {cache: {local: {entries: 9}}}}}
  db: {io: 1ms}
traffic:
  users: {to: web, arrivals: poisson(10/s), key: uniform(9)}
variants:
  local: {}
  none: {services: {web: {calls: {db: {cache: none}}}}}
