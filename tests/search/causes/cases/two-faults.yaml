# Right: Two overlapping crashes leave no instance.
scenario: two-faults
run: {duration: 1min, warmup: 5s, replications: 3}
services: {web: {steps: [{call: api, retry: nginx}]}, api: {instances: 2, cpu: 2ms}}
failures: {one: {at: 15s, crash: api-1, for: 20s}, two: {at: 25s, crash: api-2, for: 20s}}
traffic: {users: {to: web, arrivals: poisson(50/s), key: uniform(150), slo: {latency: 300ms}}}
