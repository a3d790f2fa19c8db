# yaml-language-server: $schema=../schema.json
# Sources: https://github.com/r2dbc/r2dbc-pool/issues/213 and https://github.com/sequelize/sequelize/issues/7884.
scenario: nested-pool
title: Each request needs two connections of one pool, and one day nobody gets a second
question: A request holds a connection while it takes another one for a log entry. The pool has ten. What can go wrong?
predict: On average four connections are in use. Does a timeout help, or having fewer threads?
look_at: >-
  Sooner or later ten requests hold one connection each, and all wait for a second one: a deadlock. A timeout ends
  it, but the next ten take their places at once. With fewer threads than connections, one is always left.
run: {duration: 5min, warmup: 5s, replications: 8}
services:
  web: {concurrency: {threads: {workers: 50}}, steps: [{call: pool.transaction}]}
  pool:
    concurrency: {threads: {workers: 10}}
    endpoints:
      transaction: [{io: exponential(20ms)}, {call: pool.log}, {io: exponential(20ms)}]
      log: [{io: exponential(5ms)}]
traffic: {users: {to: web, arrivals: poisson(90/s), timeout: 5s}}
variants:
  nested: {}
  timeout: {services: {pool: {calls: {pool: {timeout: 1s}}}}}
  nine_threads: {services: {web: {concurrency: {threads: {workers: 9}}}}}
  not_nested: {services: {pool: {endpoints: {transaction: [{io: exponential(20ms)}, {io: exponential(25ms)}]}}}}
expect:
  - {variant: nested, that: availability < 50%, after: 4min}
  - {variant: timeout, that: availability < 50%, after: 4min}
  - {variant: nine_threads, that: availability > 99.9%}
  - {variant: not_nested, that: availability > 99.9%}
