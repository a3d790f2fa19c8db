# yaml-language-server: $schema=../schema.json
# Source: https://github.com/golang/go/issues/60301 (15 to 17 minutes). The sizes are ours.
scenario: dead-connection
title: A machine dies, and its HTTP/2 clients fail for a quarter of an hour
question: Ten clients each have a connection to a Kubernetes service. One of its two machines dies. When do all recover?
predict: Kubernetes removes the machine within a minute, and each request times out after 5 s. Is that enough?
look_at: >-
  A timeout ends the request, not the connection. Linux retransmits for 15 minutes, and all new requests queue behind
  it. TCP keepalive is off while data is unacknowledged. An HTTP/2 ping or a TCP user timeout ends it within 30 s.
run: {duration: 20min, warmup: 30s, replications: 4, window: 10s}
registry: kubernetes
services:
  client: {instances: 10, registry: static, steps: [{call: api}],
           calls: {api: {timeout: 5s, balance: fewest_connections, transport: {grpc-go: {connect_timeout: 3s}}}}}
  api: {instances: 2, io: 50ms}
traffic: {jobs: {to: client, arrivals: constant(5/s)}}
failures: {machine dies: {at: 2min, crash: api-host-1}}
variants:
  defaults: {}
  keep_alive: {services: {client: {calls: {api: {transport: {grpc-go: {keep_alive: 15s, keep_alive_every: 5s}}}}}}}
  ping: {services: {client: {calls: {api: {transport: {grpc-go: {ping: 15s, ping_timeout: 15s}}}}}}}
  user_timeout: {services: {client: {calls: {api: {transport: {grpc-go: {user_timeout: 30s}}}}}}}
expect:
  - {variant: defaults, that: availability < 60%, after: 4min, before: 17min}
  - {variant: defaults, that: availability > 99%, after: 18min}
  - {variant: keep_alive, that: availability < 60%, after: 4min, before: 17min}
  - {variant: ping, that: availability > 99%, after: 4min}
  - {variant: user_timeout, that: availability > 99%, after: 4min}
