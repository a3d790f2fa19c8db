# Expected: a headline for the loss, the quota and immediate redelivery as its cause, and the time to drain.
scenario: dropped-messages-not-explained
run: {duration: 15min, warmup: 10s, replications: 2}
stores: {bus: {kafka: {topics: {pushes: {partitions: 64}}}}}
services:
  api: {steps: [{publish: bus.pushes}]}
  pusher: {instances: 4, consume: {bus.pushes: {consumers: 16}}, steps: [{call: apns, timeout: 1s}]}
  apns: {io: {p50: 130ms, p99: 500ms}, limit: {token_bucket: {rate: 250/s, burst: 250}}}
traffic: {send: {to: api, arrivals: poisson(150/s)}}
failures: {provider down: {at: 30s, pause: apns, for: 5min}}
expect: [recovery < 10min]
