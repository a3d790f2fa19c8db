# yaml-language-server: $schema=../schema.json
# Source: https://github.com/cilium/cilium/issues/12551. The rates and times are ours.
scenario: pinned-client
title: The autoscaler adds a server, and the gRPC client never calls it
question: One gRPC client calls a Kubernetes service, and its load grows beyond one server. Does the autoscaler help?
predict: It targets 60 % CPU, and may start eight servers. How many does it start, and how busy is each?
look_at: >-
  The service is one address, so the client has one connection and one server. The second server gets nothing. Mean CPU
  is 50 %, so scaling stops, and most requests time out. With a max connection age the connection moves, but all load
  still goes to one server at a time. Only a client that balances each request uses them all.
run: {duration: 6min, warmup: 20s, replications: 3, window: 5s}
services:
  client:
    steps: [{call: work}]
    calls: {work: {transport: grpc-go, balance: random, balance_by: connection, timeout: 2s}}
  work: {cores: 1, cpu: exponential(10ms), autoscale: {kubernetes: {min: 1, max: 8, cpu: 60%}}, start: {boot: 10s}}
traffic: {jobs: {to: client, arrivals: {ramp: {from: 25/s, to: 130/s, at: 30s, over: 3min}}}}
variants:
  one_connection: {}
  greatest_age: {services: {work: {max_connection_age: 1min}}}
  by_request: {services: {client: {calls: {work: {balance: round_robin, balance_by: request}}}}}
expect:
  - {variant: one_connection, that: availability < 10%, after: 5min}
  - {variant: greatest_age, that: availability < 60%, after: 4min}
  - {variant: by_request, that: availability > 99.9%, after: 4min}
