# Right: Users give up before the normal latency. The fault is a decoy.
scenario: user-timeout
run: {duration: 1min, warmup: 5s, replications: 3}
services: {web: {steps: [{io: exponential(100ms)}, {call: ads, optional: true}]}, ads: {io: 1ms}}
failures: {decoy: {at: 15s, crash: ads, for: 10s}}
traffic: {users: {to: web, arrivals: poisson(50/s), timeout: 150ms}}
