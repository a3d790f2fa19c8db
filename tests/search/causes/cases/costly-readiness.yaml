# Cause: The readiness probe takes much of the CPU of api.
registry: kubernetes
services:
  api: {endpoints: {main: [{cpu: 15ms}], health: [{cpu: 600ms}]}, readiness_probe: {period: 1s, timeout: 5s}}
traffic: {users: {to: api.main, arrivals: poisson(30/s), slo: {latency: 80ms}}}
run: {duration: 40s, warmup: 4s, replications: 3}
