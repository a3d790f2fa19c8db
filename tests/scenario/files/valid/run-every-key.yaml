# resolves: m.run == RunPlan(120.0, 0.0, 5.0, 0.5, 7, 10, 'all', 1.0, 20_000, 8)
scenario: s
run:
  duration: 2min
  warmup: 0s
  drain: 5s
  window: 500ms
  seed: 7
  replications: 10
  record: all
  max_in_flight: 20k
  depth_limit: 8
services:
  api: {cpu: exponential(5ms)}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
