# yaml-language-server: $schema=../schema.json
scenario: ejection-of-nobody
title: Outlier ejection that ejects nobody
question: One of five servers is dead, and Envoy's outlier detection is on. Do callers notice the dead server?
predict: >-
  Envoy ejects a server after five errors in a row, but never more than 10 % of all servers. How many are 10 % of five?
look_at: >-
  Yes: a fifth of their calls fails, as without ejection. Envoy ejects at most 10 % of the servers by default, and one
  of five is 20 %. With ten servers, or with a limit of 20 %, one is ejected, and nearly all calls succeed. gRPC has the
  same limit of 10 %, but always allows one ejection. It checks every 10 s: until then a fifth of the calls fails, and
  again when the server comes back after 30 s and is still dead.

run: {duration: 2min, warmup: 10s, replications: 5}

services:
  shop:
    instances: 2
    steps: [{cpu: 1ms}, {call: stock}]
  stock: {instances: 5, cpu: exponential(4ms)}

traffic:
  users: {to: shop, arrivals: poisson(300/s)}

failures:
  one of five is dead: {at: 30s, crash: stock-3, for: 1min}

variants:
  nothing: {}
  envoy: {services: {shop: {calls: {stock: {eject: envoy}}}}}
  envoy_20_percent: {services: {shop: {calls: {stock: {eject: {envoy: {share: 20%}}}}}}}
  grpc: {services: {shop: {calls: {stock: {eject: grpc}}}}}

expect:
  - {variant: nothing, that: availability < 81%, after: 30s, before: 90s}
  - {variant: envoy, that: availability < 81%, after: 30s, before: 90s, title: Envoy ejects nobody}
  - {variant: envoy_20_percent, that: availability > 99%, after: 30s, before: 90s}
  - {variant: grpc, that: availability > 99%, after: 40s, before: 60s}

play:
  Servers: {services.stock.instances: 3..20}
  run.load: 50%..200%
