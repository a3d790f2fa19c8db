# yaml-language-server: $schema=../schema.json
scenario: watch-gossip
title: Watch gossip detect a failure
question: Consul's agents ping each other at random. How do they learn that app-2, the machine of api-2, has died, and who waits for them?
predict: An agent that gets no answer asks others to try, and then only suspects the machine. Why not declare it dead at once?
look_at: >-
  Watch a ping go unanswered, and the suspicion spread from agent to agent. The machine is declared dead only when it has
  had time to object. Until then the users keep its address, and every third request times out. After a short pause,
  the machine objects in time.

run: {duration: 20s, warmup: 0s, window: 1s, replications: 3}
network: {same_zone: {latency: 40ms}}
nodes: {app: {count: 3}, control: {}}
registry: {consul: {servers: 1, nodes: control}}
services: {api: {nodes: app, instances: 3, cpu: 5ms}}
traffic:
  users: {to: api, from: {zone: default}, arrivals: constant(4/s), timeout: 2s}
failures:
  app-2 dies: {at: 5s, crash: app-2}

variants:
  crash: {}
  short_pause: {failures: {app-2 dies: null, app-2 pauses: {at: 5s, pause: app-2, for: 2.5s}}}

expect:
  - {variant: crash, that: errors > 5%}
  - {variant: short_pause, that: errors < 5%}

x-canvas:
  view: {open: [consul], at: 4.5, speed: 0.25}
  traffic.users: [0, 0]
  services.api: [0, 160]
  registry: [220, 80]
