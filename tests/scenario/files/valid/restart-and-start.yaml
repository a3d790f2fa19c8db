# resolves: [(f.when.at_s, f.when.for_s) for f in m.faults] == [(5.0, 0.0), (10.0, 0.0), (40.0, 0.0)]
scenario: s
services:
  api: {cpu: 1ms, instances: 2, start: {boot: exponential(500ms)}}
traffic:
  users: {to: api, arrivals: poisson(50/s)}
failures:
  again: {at: 5s, restart: api-1}
  roll: {at: 10s, rolling_restart: api, every: 30s}
