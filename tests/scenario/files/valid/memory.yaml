# resolves: [(s.memory.limit_bytes, s.memory.base_bytes, s.memory.task_bytes) for s in m.services if s.memory] == [(5e8, 2e8, 2e6), (None, 0.0, 1048576.0)]
# resolves: [n.memory_bytes for n in m.nodes] == [8e9, 8e9, None]
scenario: memory
nodes: {app: {count: 2, memory: 8GB}}
services:
  api: {nodes: app, instances: 2, cpu: 1ms, memory: {limit: 500MB, base: 200MB, per_request: 2MB}}
  web: {nodes: app, cpu: 1ms, memory: {per_request: 1MiB}}
  log: {cpu: 1ms}
traffic:
  users: {to: {api: 1, web: 1, log: 1}, arrivals: poisson(50/s)}
