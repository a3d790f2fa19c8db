# yaml-language-server: $schema=../schema.json
scenario: watch-registry
title: Watch a stale address
question: Three servers register in etcd with a lease. One machine dies. How long do the users keep calling it?
predict: Nobody tells the registry about the crash. What has to happen before the users' list of servers changes?
look_at: >-
  Watch the lease of api-2 run out, while the others are renewed. Only then does etcd tell the users, who have sent every
  third request to the dead machine. A retry on another server hides the errors, but not the wait.

run: {duration: 20s, warmup: 0s, window: 1s, replications: 3}
network: {same_zone: {latency: 40ms}}
nodes: {app: {count: 3}, control: {}}
registry: {etcd: {members: 1, nodes: control}}
services: {api: {nodes: app, instances: 3, cpu: 5ms}}
traffic:
  users: {to: api, from: {zone: default}, arrivals: constant(4/s), timeout: 2s}
failures:
  the machine of api-2 dies: {at: 5s, crash: app-2}

variants:
  no_retry: {}
  retry: {traffic: {users: {retry: {attempts: 2, server: another}}}}

expect:
  - {variant: no_retry, that: errors > 5%}
  - {variant: retry, that: errors < 2%}

x-canvas:
  view: {open: [api, etcd], at: 4.5, speed: 0.25}
  traffic.users: [0, 0]
  services.api: [320, 80]
  registry: [0, 160]
