# Right: After each rolling restart, a cold instance at 15 % speed gets its full share of the calls.
scenario: jit-restart
run: {duration: 1min, warmup: 5s, replications: 3}
registry: kubernetes
services: {api: {instances: 3, cpu: 15ms, drain: 3s, readiness_probe: {period: 1s}, start: {boot: 1s, warm_up: {for: 20s, speed: 0.15}}}}
failures: {deploy: {at: 10s, rolling_restart: api, every: 15s, graceful: true}}
traffic: {users: {to: api, arrivals: poisson(60/s), slo: {latency: 200ms}}}
variants:
  planted: {}
  cured: {services: {api: {start: {warm_up: null}}}}
