# yaml-language-server: $schema=../schema.json
scenario: websocket-deploy
title: A deploy causes its own reconnect storm
question: >-
  Four gateways hold 12,000 WebSockets. Opening one checks a token at a service that can do 400 a second, and is
  nearly idle. What does a rolling update of the gateways do?
predict: >-
  Each gateway that stops drops 3,000 clients, which return within a second and wait 2 s for an answer. How many can be
  served in that time? What do the others do, and what does the token service do with their old requests?
look_at: >-
  Look at the disconnected clients and at the chat messages. The reconnects overload the token service, time out and
  come again, so most clients are still away when the run ends. A longer back-off avoids that, but keeps clients away
  meanwhile. Closing the connections over 40 s is hardly noticed.
judge_by: disconnected

run: {duration: 150s, warmup: 10s, replications: 4}
registry: kubernetes
services:
  gateway:
    instances: 4
    start: {boot: 10s}
    endpoints: {connect: [{cpu: 200us}, {call: tokens}], message: [{cpu: 100us}], health: []}
  tokens: {cores: 2, concurrency: {threads: {workers: 2}}, cpu: exponential(5ms)}
traffic:
  sockets:
    to: gateway.connect
    arrivals: {closed: {users: 12000, think: exponential(1h)}}
    timeout: 2s
    long_lived: {backoff: {initial: 1s, max: 30s}}
  chat: {to: gateway.message, arrivals: poisson(500/s), over: sockets}
rollouts:
  version 2: {at: 20s, service: gateway, by: {kubernetes: {surge: 1, unavailable: 0}}}

variants:
  drop_at_once: {}
  longer_backoff: {traffic: {sockets: {long_lived: {backoff: {initial: 40s, max: 60s}}}}}
  close_gradually: {services: {gateway: {drain: 40s}}, traffic: {sockets: {long_lived: {close_over: 40s}}}}

expect:
  - {variant: drop_at_once, that: disconnected > 50%}
  - {variant: longer_backoff, that: disconnected < 25%}
  - {variant: close_gradually, that: disconnected < 1%}
