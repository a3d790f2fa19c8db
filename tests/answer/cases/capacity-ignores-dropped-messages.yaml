# Expected: 250/s, as for a growing backlog, or say that half of the messages are dropped.
scenario: capacity-ignores-dropped-messages
run: {duration: 30s, warmup: 10s, replications: 2}
stores: {bus: {kafka: {topics: {pushes: {partitions: 64}}}}}
services:
  api: {steps: [{cpu: 2ms}, {publish: bus.pushes}]}
  pusher: {instances: 4, consume: {bus.pushes: {consumers: 16}}, steps: [{call: apns, timeout: 1s}]}
  apns: {io: {p50: 130ms, p99: 500ms}, limit: {token_bucket: {rate: 250/s, burst: 250}}}
traffic: {send: {to: api, arrivals: poisson(150/s)}}
