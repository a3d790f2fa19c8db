scenario: roll-out-doubles-capacity
run: {duration: 3min, warmup: 10s, replications: 2}
stores: {log: {kafka: {topics: {events: {partitions: 12}}}}}
services:
  api: {steps: [{publish: log.events}]}
  worker: {instances: 2, io: 100ms, consume: {log.events: {}}}
traffic:
  users: {to: api, arrivals: poisson(16/s), key: uniform(10000)}
variants:
  plain: {}
  deploy: {rollouts: {v2: {at: 30s, service: worker}}}
