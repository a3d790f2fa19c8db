# resolves: [f.target for f in m.faults] == ["redis-host-1"]
# resolves: names(m.components) == ["redis"]
scenario: s
services:
  api: {instances: 2, cpu: 1ms}
registry: redis
traffic:
  users: {to: api, arrivals: poisson(100/s)}
failures:
  ahead: {at: 10s, clock_jump: redis-host-1, by: 1min, for: 10s}
