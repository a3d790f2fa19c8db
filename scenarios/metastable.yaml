# yaml-language-server: $schema=schema.json
scenario: metastable
title: Ten seconds of trouble, and an outage that stays
question: >-
  A database is five times slower for ten seconds. Minutes later, all requests still fail. Which policy ends the outage?
predict: >-
  The database can serve 400 requests a second and gets 240. Callers make three attempts with a 1 s timeout, so while
  all of them time out it gets 720. Which of these helps: two tries instead of three, a retry budget, a circuit breaker,
  a short queue, serving the newest request first, or canceling timed-out requests? Which of them ends the outage
  soonest?
look_at: >-
  All of them but two tries. With two tries callers still send 480 requests a second, above the database's capacity, so
  that outage never ends. The database is back to normal after 70 s. With a short queue, so are its callers: requests
  that would finish too late are rejected. With lifo it takes a second more, because old requests wait, and new ones
  succeed in time. cancel does as well: the database drops abandoned requests. The breaker needs 4 s: it stops all calls
  until the queue is empty. The budget needs 15 to 20 s: it stops the retry storm, but the queue is still long, and new
  requests keep coming.

run: {duration: 4min, warmup: 20s, replications: 4, seed: 4}

services:
  shop:
    instances: 4
    cores: 8
    steps: [{cpu: exponential(1ms)}, {call: db}]
    calls: {db: {timeout: 1s, retry: {attempts: 3}}}
  db:
    concurrency: {threads: {workers: 4}}    # with an unlimited queue
    cpu: exponential(10ms)                  # 400 requests a second

traffic:
  users: {to: shop, arrivals: poisson(240/s), slo: {latency: 1s}}

failures:
  slow database: {at: 60s, slow: db-host-1, factor: 0.2, for: 10s}

variants:
  nothing: {}
  two_tries: {services: {shop: {calls: {db: {retry: {attempts: 2}}}}}}
  budget: {services: {shop: {calls: {db: {retry: {budget: envoy}}}}}}
  breaker: {services: {shop: {calls: {db: {breaker: {resilience4j: {open_for: 5s}}}}}}}
  short_queue: {services: {db: {limit: {fixed: {concurrent: 4, queue: 100}}}}}
  lifo: {services: {db: {limit: lifo}}}
  cancel: {services: {shop: {calls: {db: {on_timeout: cancel}}}}}     # the database drops abandoned requests

expect:
  - {variant: nothing, that: availability < 5%, after: 2min}
  - {variant: two_tries, that: availability < 5%, after: 2min}
  - {variant: budget, that: availability > 99%, after: 2min}
  - {variant: breaker, that: availability > 99%, after: 2min}
  - {variant: short_queue, that: availability > 99%, after: 2min}
  - {variant: lifo, that: availability > 99%, after: 2min}
  - {variant: cancel, that: availability > 99%, after: 2min}

play:
  run.load: 50%..160%
  Trouble lasts: {failures.slow database.for: 1s..30s}
  services.shop.calls.db.timeout: 200ms..3s
