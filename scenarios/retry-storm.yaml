# yaml-language-server: $schema=schema.json
scenario: retry-storm
title: A spike of one second, and an outage that never ends
question: A database at 40 % load gets a spike of 1.25 s. When does it recover?
predict: >-
  The database can serve 400 requests a second and gets 160. Callers time out after a second, but the database still
  works on their requests. How many requests a second arrive while all callers time out, if each tries once, twice or
  four times? Which of the three exceeds the database's capacity?
look_at: >-
  Look at availability, and at how many replications recovered. One or two attempts make 160/s and 320/s, less than
  400/s: one_try and two_tries recover. Four attempts make 640/s: with four_tries, 7 of 12 replications never recover,
  although the load has been normal for minutes. Chance decides which ones, and their mean describes none of them. With
  two attempts a storm needs more than 200/s: --set traffic.users.arrivals.spike.base=220/s

run: {duration: 4min, warmup: 20s, replications: 12, seed: 11}

services:
  shop:
    cores: 8
    steps: [{cpu: exponential(1ms)}, {call: db}]
    calls: {db: {timeout: 1s, retry: none}}
  db:
    concurrency: {threads: {workers: 4}}    # with an unlimited queue
    cpu: exponential(10ms)

traffic:
  users:
    to: shop
    arrivals: {spike: {base: 160/s, peak: 800/s, at: 60s, for: 1.25s}}
    slo: {latency: 1s}

variants:
  one_try: {}
  two_tries: {services: {shop: {calls: {db: {retry: {attempts: 2}}}}}}
  four_tries: {services: {shop: {calls: {db: {retry: {attempts: 4}}}}}}

expect:
  - {variant: one_try, that: availability > 99%, after: 2min}
  - {variant: two_tries, that: availability > 99%, after: 2min}
  - {variant: four_tries, that: availability < 90%, after: 2min}

play:
  run.load: 50%..200%
  Spike lasts: {traffic.users.arrivals.spike.for: 250ms..5s:20}
  services.shop.calls.db.timeout: 100ms..3s
