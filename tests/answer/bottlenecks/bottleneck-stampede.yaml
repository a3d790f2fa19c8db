scenario: stampede
run: {duration: 10min, warmup: 30s, replications: 3}
stores: {hot: {redis: {}}}
services:
  api: {instances: 4, steps: [{cpu: 1ms}, {call: db}], calls: {db: {cache: {shared: {in: hot, ttl: 60s}}}}}
  db: {cores: 4, cpu: 500ms}
traffic:
  users: {to: api, arrivals: poisson(20/s), key: uniform(1), slo: {latency: 300ms}}
