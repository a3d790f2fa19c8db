# Right: Healthy.
scenario: healthy-no-slo
run: {duration: 1min, warmup: 5s, replications: 3}
services: {web: {concurrency: {threads: {workers: 8}}, steps: [{cpu: 2ms}, {call: db}]}, db: {io: exponential(100ms)}}
traffic: {users: {to: web, arrivals: poisson(55/s)}}
