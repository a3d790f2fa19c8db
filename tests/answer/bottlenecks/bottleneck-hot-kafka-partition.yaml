run: {duration: 3min, replications: 2}
stores: {log: {kafka: {topics: {events: {partitions: 8}}}}}
services:
  api: {steps: [{publish: log.events}]}
  worker: {instances: 8, io: 20ms, consume: {log.events: {}}}
traffic:
  users: {to: api, arrivals: poisson(80/s), key: {hot: {keys: 10000, few: 1, share: 74%}}}
