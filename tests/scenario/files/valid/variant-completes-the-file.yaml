# resolves: variants == ('slow', 'fast')
# resolves: step('api').work == c(0.01)
scenario: s
services:
  api: {instances: 2}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
variants:
  slow: {services: {api: {cpu: 10ms}}}
  fast: {services: {api: {cpu: 1ms}}}
