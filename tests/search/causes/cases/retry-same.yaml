# Right: Retries return to the dead instance, because hashing picks it again.
scenario: retry-same
run: {duration: 1min, warmup: 5s, replications: 3}
services: {web: {steps: [{call: api}], calls: {api: {balance: ring_hash, retry: {attempts: 3}}}}, api: {instances: 3, cpu: 2ms}}
failures: {dies: {at: 20s, crash: api-1, for: 20s}}
traffic: {users: {to: web, arrivals: poisson(50/s), key: uniform(150), slo: {latency: 300ms}}}
