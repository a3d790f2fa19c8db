# yaml-language-server: $schema=../schema.json
include: zones.yaml
scenario: beyond-k-of-n
title: When the k-of-n formula is wrong
question: >-
  Three of six hosts in three zones can carry the load. The k-of-n formula promises 99.999 % of the time. When do
  callers see less?
predict: >-
  The formula assumes that callers know which hosts are up, that the remaining hosts can carry the load, that nothing
  outlasts an outage, and that hosts fail independently. Here nothing checks health: callers notice a dead host by
  waiting for it. Guess the availability with one attempt at a random host; with three attempts; with 42 requests a
  second instead of 24; with long queues as well; and if a fifth of the hosts' failures hits all six at once.
look_at: >-
  Look at the error budget. One attempt: below 99 %, no better than a single host in a single zone, which is up for
  99.04 %. One dead host makes one request in six fail, and random choices overfill some queues even without a fault.
  Three attempts: 99.95 %, close to the mean of 1 - (dead / 6)^3. Busy: 99.8 %, because five hosts are needed and a
  zone's outage leaves four. With long queues, the same load does not recover after a repair. dsim says so, and gives
  only an upper bound of about 95 %. Common-cause failures: 99.8 %, since all six hosts are down for a fifth of the
  time that one is, and zones do not help.

variants:
  one_zone: null             # variants of zones.yaml
  two_zones: null
  three_zones: null
  as_assumed: {}
  one_try: {traffic: {users: {balance: random, retry: none}}}
  three_tries: {traffic: {users: {balance: random, retry: {attempts: 3}}}}
  busy: {traffic: {users: {arrivals: poisson(42/s)}}}
  busy_long_queue:
    traffic: {users: {arrivals: poisson(42/s)}}
    services: {api: {concurrency: {threads: {queue: 100}}}}
  shared_cause: {failures: {hosts die: {common_cause: 20%}}}

expect:
  - {variant: one_try, that: availability < 99.1%}
  - {variant: three_tries, that: availability > 99.9%}
  - {variant: busy_long_queue, that: availability < 99%}
  - {variant: shared_cause, that: availability < 99.9%}
