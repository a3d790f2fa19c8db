# Right: All three instances of api are in zone a, which fails.
scenario: one-zone
run: {duration: 1min, warmup: 5s, replications: 3}
nodes: {app: {count: 3, zones: [a]}, edge: {zones: [b]}}
network: {across_zones: {latency: 1ms}}
services: {web: {nodes: edge, steps: [{call: api, timeout: 100ms, retry: {attempts: 3, server: untried}}]}, api: {nodes: app, instances: 3, cpu: 2ms}}
failures: {outage: {at: 20s, outage: {zone: a}, for: 15s}}
traffic: {users: {to: web, arrivals: poisson(50/s), key: uniform(150), slo: {latency: 300ms}}}
