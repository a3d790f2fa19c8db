# Expected: measure before the rollout, as for faults; name the reconnect storm and offer close_over or min_ready.
scenario: bottleneck-during-rollout
run: {duration: 90s, warmup: 5s, replications: 2}
registry: kubernetes
stores: {bus: {kafka: {topics: {messages: {partitions: 8}}}}}
services:
  gateway: {instances: 4, start: {boot: 10s}, endpoints: {connect: [{cpu: 5ms}, {call: api.boot, timeout: 1s}], deliver: [{cpu: 0.2ms}]}}
  api: {cores: 2, concurrency: {threads: {workers: 8, queue: 128}}, endpoints: {boot: [{cpu: 30ms}], send: [{cpu: 1ms}, {publish: bus.messages}]}}
  fanout: {consume: {bus.messages: {consumers: 8}}, steps: [{call: gateway.deliver, timeout: 1s, optional: true}]}
traffic:
  sockets: {to: gateway.connect, arrivals: {closed: {users: 10000, think: exponential(1h)}}, timeout: 5s, long_lived: {backoff: {initial: 1s, max: 30s}}}
  send: {to: api.send, arrivals: poisson(100/s), key: zipf(1000), timeout: 3s}
rollouts: {v2: {at: 15s, service: gateway, by: {kubernetes: {surge: 1, unavailable: 0}}}}
