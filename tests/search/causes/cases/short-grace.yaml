# Right: In a rollout, the grace period of 1 s kills 4 s requests.
scenario: short-grace
registry: kubernetes
services:
  api:
    instances: 4
    endpoints:
      main:
      - {io: 4s}
      health:
      - {cpu: 0.1ms}
    readiness_probe: {period: 1s}
    start: {boot: 2s}
    stop: {pre_stop: 900ms, grace: 1s}
traffic:
  users: {to: api.main, arrivals: poisson(30/s), timeout: 10s}
rollouts:
  v2: {at: 10s, service: api}
run: {duration: 40s, warmup: 5s, replications: 3}
