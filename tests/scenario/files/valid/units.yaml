# resolves: [s.wait.value for s in steps('api')] == [1e-7, 2.5e-6, 2.5e-6, 0.003, 1.5, 60.0, 3600.0]
# resolves: source('users').arrivals == traffic.Poisson(1500.0)
# resolves: source('robots').arrivals == traffic.Poisson(0.5)
# resolves: m.run.max_in_flight == 10_000
scenario: s
run: {max_in_flight: 10_000}
services:
  api: {steps: [{io: 100ns}, {io: 2.5us}, {io: 2.5µs}, {io: 3 ms}, {io: 1.5s}, {io: 1min}, {io: 1h}]}
traffic:
  users: {to: api, arrivals: poisson(1.5k/s)}
  robots: {to: api, arrivals: poisson(30/min)}
