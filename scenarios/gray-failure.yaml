# yaml-language-server: $schema=schema.json
scenario: gray-failure
title: A slow machine, or a dead one?
question: >-
  One of eight machines has a problem for 20 s. What is worst for users: a dead process, a dead machine, or a machine at
  a tenth of its speed?
predict: >-
  A machine can serve 250/s and gets 100/s; the slow one serves 25/s. The gateways send one call in eight to it, and
  each call keeps one of their 64 workers busy: for 0.5 ms if it is refused, for 100 ms if the connect times out, for
  1 s if it is accepted and then hangs. Multiply 100/s by each of the three times. How many workers is that?
look_at: >-
  Look at availability, and at the verdicts against host_dead. A dead process or host costs less than 1 % of the
  requests: those that hit it with both attempts. The slow machine costs 19 %, most of them requests to healthy
  machines: 100/s times 1 s is more than all workers (Little's law), so the gateway sheds load, even seconds after the
  machine has recovered. The slow machine accepts connections, so a simple health check passes. Users and detectors see
  different systems: this is a gray failure (Huang et al., HotOS 2017). Balancers that count active requests need no
  detector: slow_power_of_two and slow_least_outstanding lose nothing. But process_dead_least_outstanding loses more
  than process_dead: an instance that refuses at once never has active requests, so it looks idle. A dead host is as bad
  as a slow one for callers that wait as long, as with Go's default connect timeout of 30 s: --set
  services.gateway.calls.store.transport=go-net-http@1.22

run: {duration: 1min, warmup: 10s, replications: 6, seed: 17}

nodes:
  edge: {count: 2, cores: 4}
  machine: {count: 8}

network:
  same_zone: {latency: 0.25ms}

services:
  gateway:
    nodes: edge
    instances: 2
    concurrency: {threads: {workers: 32, queue: 64}}
    steps: [{cpu: exponential(1ms)}, {call: store}]
    calls: {store: {timeout: 1s, retry: {attempts: 2}, transport: {go-net-http@1.22: {connect_timeout: 100ms}}}}
  store:
    nodes: machine
    instances: 8
    cpu: exponential(4ms)

traffic:
  users: {to: gateway, arrivals: poisson(800/s)}

variants:
  all_well: {}
  process_dead: {failures: {store-3 is dead: {at: 20s, for: 20s, crash: store-3}}}
  host_dead: {failures: {machine-3 is dead: {at: 20s, for: 20s, crash: machine-3}}}
  slow: {failures: {machine-3 is slow: {at: 20s, for: 20s, slow: machine-3, factor: 0.1}}}
  slow_power_of_two:
    failures: {machine-3 is slow: {at: 20s, for: 20s, slow: machine-3, factor: 0.1}}
    services: {gateway: {calls: {store: {balance: power_of_two}}}}
  slow_least_outstanding:
    failures: {machine-3 is slow: {at: 20s, for: 20s, slow: machine-3, factor: 0.1}}
    services: {gateway: {calls: {store: {balance: least_outstanding}}}}
  process_dead_least_outstanding:
    failures: {store-3 is dead: {at: 20s, for: 20s, crash: store-3}}
    services: {gateway: {calls: {store: {balance: least_outstanding}}}}
baseline: host_dead

expect:
  - {variant: process_dead, that: errors < 2%}
  - {variant: host_dead, that: errors < 2%}
  - {variant: slow, that: errors > 10%}
  - {variant: slow_power_of_two, that: errors < 0.5%}

play:
  services.gateway.calls.store.balance: [round_robin, random, power_of_two, least_outstanding]
  Slow host's speed: {failures.machine-3 is slow.factor: 0.05..0.95:19}
