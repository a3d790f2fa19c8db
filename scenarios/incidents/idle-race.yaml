# yaml-language-server: $schema=../schema.json
# Source: https://github.com/medplum/medplum/issues/2253. The two idle times are from there; the sizes are ours.
scenario: idle-race
title: Nothing is broken, and one request in ten thousand gets a 502
question: Load balancers keep idle connections for 60 s, and the servers close them after 5 s. Does that matter?
predict: When a server closes a connection, its FIN takes 1 ms to arrive. Can a request fail?
look_at: >-
  A request that is sent while the FIN is in flight hits a closed connection, and is reset. That is rare, but it never
  stops, and no server logs it. It is most common where a connection is used about once in 5 s. Let the servers keep
  connections for longer than the balancers do, and it is gone.
run: {duration: 30min, warmup: 1min, replications: 4}
network: {same_zone: {latency: 1ms}}
services:
  balancer: {instances: 10, steps: [{call: app}], calls: {app: {balance: random, transport: {tcp: {idle_timeout: 60s}}}}}
  app: {instances: 20, io: exponential(20ms), keep_alive: 5s}
traffic: {users: {to: balancer, arrivals: poisson(40/s)}}
variants:
  server_first: {}
  balancer_first: {services: {app: {keep_alive: 65s}}}
expect:
  - {variant: server_first, that: availability < 99.997%}
  - {variant: balancer_first, that: availability > 99.997%}
