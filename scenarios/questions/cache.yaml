# yaml-language-server: $schema=../schema.json
scenario: cache
title: A cache, and its cold start
question: Does a cache help, and what happens after a cold start?
predict: >-
  The shop gets 1000 requests a second. The database can serve 400. A cache of 10,000 of the 100,000 products serves
  74 % of the requests. What is left for the database? At 70 s the shop restarts, and its cache is empty. For how long
  do requests fail? What changes if the cache is a Redis server, and what if that restarts?
look_at: >-
  With the cache, 260 requests a second reach the database; without it, no request succeeds in time. After the
  restart the database is overloaded, and within a second its latency exceeds the shop's timeout of 500 ms. The
  shop does not cache a response that arrives too late. So its cache stays almost empty, and more than half of the
  requests fail from then on. If at most 40 requests may queue at the database, responses arrive in time: the
  cache fills, and the shop recovers within seconds. A cache in Redis survives the restart of the shop (redis):
  only the requests of that second fail. A restart of Redis itself (redis_cold) is worse than that of the shop,
  because the shop's cache coalesces concurrent misses for a product, while with Redis each miss is a separate
  fetch.

run: {duration: 3min, warmup: 1min, replications: 4, seed: 3}

nodes: {app: {cores: 8}, db: {cores: 4}}

services:
  shop:
    nodes: app
    steps: [{cpu: exponential(1ms)}, {call: db}]
    calls: {db: {timeout: 500ms, cache: {local: {entries: 10k}}}}
  db: {nodes: db, concurrency: {threads: {workers: 4}}, cpu: exponential(10ms)}

traffic:
  users: {to: shop, arrivals: {ramp: {from: 50/s, to: 1000/s, over: 50s}}, key: {zipf: {keys: 100k, exponent: 1}}}

variants:
  cache: {}
  no_cache: {services: {shop: {calls: {db: {cache: none}}}}}
  cold_start: {failures: {shop restarts: {at: 70s, crash: shop-1, for: 1s}}}
  short_queue:
    failures: {shop restarts: {at: 70s, crash: shop-1, for: 1s}}
    services: {db: {concurrency: {threads: {queue: 40}}}}
  redis:
    stores: {hot: {redis@7.4: {memory: 12MB, evict: allkeys-lru}}}
    services: {shop: {calls: {db: {cache: {shared: {in: hot}}}}}}
    failures: {shop restarts: {at: 70s, crash: shop-1, for: 1s}}
  redis_cold:
    stores: {hot: {redis@7.4: {memory: 12MB, evict: allkeys-lru}}}
    services: {shop: {calls: {db: {cache: {shared: {in: hot}}}}}}
    failures: {redis restarts: {at: 70s, crash: hot-1, for: 1s}}

expect:
  - {variant: cache, that: availability > 99.9%}
  - {variant: no_cache, that: availability < 1%}
  - {variant: cold_start, that: availability < 70%, after: 80s}
  - {variant: short_queue, that: availability > 99%, after: 90s}
  - {variant: redis, that: availability > 99.9%, after: 80s}
  - {variant: redis_cold, that: availability < 70%, after: 80s}

play:
  run.load: 10%..200%
  Cache entries: {services.shop.calls.db.cache.local.entries: {log: 100..100k}}
