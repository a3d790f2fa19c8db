# expect: 4: services.api.nodes: got x, but the scenario has no nodes; remove it, or add nodes: {x: {count: 3}}
scenario: s
services:
  api: {nodes: x, cpu: 5ms, memory: {limit: 500MB, base: 100MB}}
traffic:
  users: {to: api, arrivals: poisson(9/s)}
failures:
  swap: {at: 1s, memory_pressure: {instance: api-1}, bytes: 100MB, for: 1s}
