# Right: 80 closed users push db past the concurrency at which it thrashes (slowdown); it has no admission limit.
scenario: thrash
run: {duration: 1min, warmup: 5s, replications: 3}
services: {web: {steps: [{call: db}]}, db: {cores: 2, cpu: exponential(20ms), slowdown: [{requests: 6, times: 1}, {requests: 30, times: 4}], slowdown_counts: running, concurrency: {threads: {workers: 200}}}}
traffic: {users: {to: web, arrivals: {closed: {users: 80, think: exponential(1s)}}, slo: {latency: 400ms}}}
variants:
  planted: {}
  cured: {services: {db: {concurrency: {threads: {workers: 4}}}}}
