# resolves: [(f.target_kind, f.target) for f in m.faults] == [('node', 'db-1'), ('instance', 'api-1')]
scenario: s
nodes: {db: {}}
services:
  api: {nodes: db, cpu: 5ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
failures:
  node: {at: 1s, crash: db}
  process: {at: 2s, crash: api}
