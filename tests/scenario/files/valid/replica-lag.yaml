# resolves: [(fault.target, fault.by_s, fault.servers) for fault in m.faults] == [('db', 5.0, ('db-1', 'db-2'))]
scenario: s
stores: {db: postgres}
services:
  api: {steps: [{call: db.write}, {call: db.read_stale}]}
traffic:
  users: {to: api, arrivals: poisson(10/s)}
failures:
  lag: {at: 30s, for: 20s, replica_lag: db, by: 5s}
