# resolves: service("api").start.boot.mean() == 0.5
# resolves: (service("api").start.warm_up.for_s.mean(), service("api").start.warm_up.speed) == (1.0, 0.3)
scenario: cold_start
run: {duration: 5s}
services:
  api: {cpu: 1ms, instances: 2, start: {boot: exponential(500ms), warm_up: {for: 1s, speed: 0.3}}}
  web: {cpu: 1ms, memory: {limit: 1GB, per_request: 1MB}, start: {boot: 1s}}
traffic:
  users: {to: api, arrivals: poisson(50/s)}
  others: {to: web, arrivals: poisson(50/s)}
failures:
  dies: {at: 1s, crash: api-1, for: 1s}
