# Expected: "still recovering when the run ended": clients are reconnecting steadily.
scenario: never-recovers-but-does
run: {duration: 2min, replications: 2}
registry: kubernetes
services:
  gateway: {instances: 4, start: {boot: 5s}, cpu: 0.1ms}
traffic:
  sockets: {to: gateway, arrivals: {closed: {users: 10000, think: exponential(1h)}}, timeout: 5s, long_lived: {backoff: {initial: 4min, jitter: full}}}
  typing: {to: gateway, over: sockets, arrivals: poisson(200/s)}
rollouts: {v2: {at: 20s, service: gateway, by: {kubernetes: {surge: 1, unavailable: 0}}}}
expect: [recovery < 10min]
