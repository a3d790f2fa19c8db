# resolves: [(fault.instances, fault.share) for fault in m.faults] == [(('api-2',), 0.3)]
scenario: s
services:
  api: {instances: 2, cpu: 5ms}
traffic:
  users: {to: api, arrivals: poisson(10/s)}
failures:
  broken: {at: 30s, for: 20s, errors: api-2, share: 30%}
