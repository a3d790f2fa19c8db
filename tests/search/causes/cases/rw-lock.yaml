# Right: A reload holds the write side of a read-write lock for 800 ms every 5 s and blocks readers.
scenario: rw-lock
run: {duration: 1min, warmup: 5s, replications: 3}
services: {api: {endpoints: {get: [{mutex: {key: config, mode: shared, steps: [{io: 10ms}]}}], reload: [{mutex: {key: config, steps: [{call: s3}]}}]}}, s3: {io: 800ms}}
traffic: {cron: {to: api.reload, arrivals: {every: {period: 5s}}}, users: {to: api.get, arrivals: poisson(50/s), slo: {latency: 100ms}}}
variants:
  planted: {}
  cured: {services: {api: {endpoints: {reload: [{call: s3}, {mutex: {key: config, steps: [{cpu: 1ms}]}}]}}}}
