# Right: A few calls hang, and a timeout of 10 s lets them hold the threads.
scenario: hang-timeout
run: {duration: 1min, warmup: 5s, replications: 3}
services: {web: {concurrency: {threads: {workers: 10}}, steps: [{call: api, timeout: 10s}]}, api: {io: {bimodal: {low: 10ms, high: 60s, share: 2%}}}}
traffic: {users: {to: web, arrivals: poisson(50/s), key: uniform(150), slo: {latency: 300ms}}}
