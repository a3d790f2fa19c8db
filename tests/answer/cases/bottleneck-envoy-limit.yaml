# Expected: 78 % utilization, saturates at 1,024 / 2 s = 512/s, as dsim explain says
scenario: envoy-requests
run: {duration: 40s, warmup: 10s, replications: 3}
services:
  edge: {steps: [{call: api}], calls: {api: {limit: {envoy: {connections: 32768}}}}}
  api: {instances: 10, io: exponential(2s)}
traffic: {users: {to: edge, arrivals: poisson(400/s)}}
