# expect: 4: services.api.drain: has no effect, since nothing tells api to stop; remove it, or write e.g. restart: api-1 with graceful: true
scenario: s
services:
  api: {cpu: 5ms, drain: 10s}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
failures:
  killed: {at: 10s, restart: api-1, for: 5s}
