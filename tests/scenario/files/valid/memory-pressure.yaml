# resolves: m.faults[0] == MemoryPressure('hog', 'hog', 'node', 'app-2', Once(5.0, 1.0), 6e9)
# resolves: (m.faults[1].target_kind, m.faults[1].target) == ('instance', 'api-1')
scenario: s
nodes: {app: {count: 2, memory: 8GB}}
services:
  api: {nodes: app, instances: 2, cpu: 1ms, memory: {base: 1GB}}
traffic:
  users: {to: api, arrivals: poisson(50/s)}
failures:
  hog: {at: 5s, memory_pressure: app-2, bytes: 6GB, for: 1s}
  leak: {at: 5s, memory_pressure: api-1, bytes: 6GB}
