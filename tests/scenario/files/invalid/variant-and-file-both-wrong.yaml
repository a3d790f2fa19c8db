# expect: 5: services.api.cpu: got 5, which has no unit; write 5ms or 5s
# expect: 10: variants.big.services.api.instances: got 0; must be an integer from 1 to 100,000; write e.g. instances: 3
scenario: s
services:
  api: {cpu: 5}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
variants:
  plain: {}
  big: {services: {api: {instances: 0}}}
