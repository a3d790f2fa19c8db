# yaml-language-server: $schema=../schema.json
# Sources: https://github.com/resilience4j/resilience4j/issues/935 and 2172.
scenario: stuck-breaker
title: A circuit breaker never closes, because its trial calls never come back
question: >-
  A breaker has opened. Two minutes later it lets five trial calls pass, just when the host hangs. The calls have no
  timeout. The host is reset, and comes back. Does the breaker close?
predict: From minute 4 on the server is healthy. When do the users notice?
look_at: >-
  Never. The five trials keep their slots, and the breaker rejects all other calls while it waits for them. A timeout on
  the calls, or a time limit on the half-open state, lets it reopen and try again later.
run: {duration: 10min, warmup: 30s, replications: 4, window: 5s}
services:
  shop:
    steps: [{call: price}]
    calls: {price: {breaker: {resilience4j: {failures: 70%, seconds: 60, minimum: 10, trials: 5, open_for: 2min}}}}
  price: {io: 20ms}
traffic: {users: {to: shop, arrivals: poisson(10/s)}}
failures:
  process dies: {at: 1min, crash: {instance: price-1}, for: 50s}
  host hangs: {at: 3min, slow: price, factor: 0.0001, for: 50s}
  host is reset: {at: 230s, crash: price-host-1, for: 10s}
variants:
  no_timeout: {}
  timeout: {services: {shop: {calls: {price: {timeout: 2s}}}}}
  limited_trials: {services: {shop: {calls: {price: {breaker: {resilience4j: {trials_for: 10s}}}}}}}
expect:
  - {variant: no_timeout, that: availability < 1%, after: 7min}
  - {variant: timeout, that: availability > 99%, after: 7min}
  - {variant: limited_trials, that: availability > 99%, after: 7min}
