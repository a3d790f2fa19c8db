# Right: Twenty queries per request saturate db.
scenario: n1-saturates
run: {duration: 1min, warmup: 5s, replications: 3}
services: {web: {steps: [{repeat: {times: 20, steps: [{call: db}]}}]}, db: {cpu: exponential(0.97ms)}}
traffic: {users: {to: web, arrivals: poisson(50/s), key: uniform(150), slo: {latency: 300ms}}}
