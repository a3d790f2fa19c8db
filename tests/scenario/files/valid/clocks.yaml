# resolves: [(n.clock.drift, n.clock.offset_s) for n in m.nodes if n.clock] == [(5e-05, 0.0), (-2e-05, 0.0)]
scenario: clocks
nodes:
  fast: {clock: {drift: 50ppm}}
  slow: {clock: {drift: -20ppm}}
services:
  api: {nodes: [fast, slow], instances: 2, steps: [{call: db, timeout: 50ms}]}
  db: {io: 5ms}
traffic:
  users: {to: api, arrivals: poisson(50/s)}
