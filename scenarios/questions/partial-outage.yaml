# yaml-language-server: $schema=../schema.json
scenario: partial-outage
title: A breaker makes a small outage a big one
question: One of ten servers is dead for two minutes. Does a circuit breaker help?
predict: >-
  Every tenth call fails. Polly's breaker opens when a tenth of the calls of the last 30 s has failed, and then rejects
  all calls for 5 s. What is the error rate with it? What if each server is tracked separately?
look_at: >-
  No, it makes the outage larger: more than 80 % of the calls fail instead of 10 %. The breaker can't tell one server
  from the others, so after 30 s it opens and rejects the good calls too. Now and then it lets one call pass. That call
  usually succeeds, so the breaker closes, sees the failures again within a second, and opens again. Ejection helps,
  because it removes only the dead server. It costs the first five calls of each client, and five more each time that it
  tries the server again.

run: {duration: 3min, warmup: 10s, replications: 5}

services:
  shop:
    instances: 4
    steps: [{cpu: 1ms}, {call: stock}]
  stock: {instances: 10, cpu: exponential(4ms)}

traffic:
  users: {to: shop, arrivals: poisson(400/s)}

failures:
  one of ten is dead: {at: 30s, crash: stock-3, for: 2min}

variants:
  nothing: {}
  breaker: {services: {shop: {calls: {stock: {breaker: polly}}}}}
  ejection: {services: {shop: {calls: {stock: {eject: envoy}}}}}

expect:
  - {variant: nothing, that: availability > 89% and availability < 91%, after: 30s, before: 150s}
  - {variant: breaker, that: availability < 20%, after: 70s, before: 150s, title: The breaker refuses the good calls too}
  - {variant: ejection, that: availability > 99.8%}

play:
  Servers: {services.stock.instances: 5..20}
  run.load: 50%..200%
