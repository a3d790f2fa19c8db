# resolves: [(f.target, f.when, f.drain_s) for f in m.faults] == [("api-1", Once(10, 35), 30), ("db-1", Once(20, 5), 0), ("api-1", Once(50, 40), 30), ("api-2", Once(55, 40), 30), ("db-2", Once(40, 5), None)]
# resolves: service("api").drain_s == 30 and service("db").drain_s == 0
# resolves: m.faults[0].condition == "gracefully restarted"
scenario: s
services:
  api: {instances: 2, steps: [{call: db}], drain: 30s}
  db: {instances: 2, cpu: 1ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
failures:
  one: {at: 10s, restart: api-1, graceful: true, for: 5s}
  without a drain: {at: 20s, restart: db-1, graceful: true, for: 5s}
  all: {at: 50s, rolling_restart: api, every: 5s, graceful: true, for: 10s}
  killed: {at: 40s, restart: db-2, for: 5s}
