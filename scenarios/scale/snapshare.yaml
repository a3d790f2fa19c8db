# yaml-language-server: $schema=../schema.json
scenario: snapshare
title: A photo product in two regions, and its bill
question: >-
  A photo product runs in the US, and 40 % of its users are in Europe. To make their feed fast, is it enough to move
  API servers there, or must the cache and a replica follow? At what cost?
predict: >-
  A round trip between the regions takes 80 ms. A feed reads the cache; one in ten misses, reads the database and writes
  the cache. Count the round trips of a hit and of a miss in each design. Which item of the bill is the largest?
look_at: >-
  With only the API servers in Europe, a hit still crosses the ocean, and a miss crosses it three times. A cache there
  makes the hits fast, and the replica the misses. While that cache refills after a restart, its misses nearly saturate
  the replica. Uploads get slower, since each makes two or three calls to the US. The CDN's egress is most of the bill
  in every design.

run: {duration: 2min, warmup: 30s, replications: 3}
network: {regions: {us: [us-a], eu: [eu-a]}, across_regions: {latency: 40ms}}
stores:
  db: {postgres: {primary: us, replicas: [eu], cores: 4, stored: 500GB, read_cpu: exponential(30ms), write_cpu: 5ms}}
  hot: {redis: {per: region, cores: 1}}
  jobs: {sqs: {region: us, queues: {videos: {visibility_timeout: 10min}}}}
services:
  media:
    profile: object-store
    region: us
    stored: 200TB
    endpoints: {get: {response: 200kB, steps: [{io: 40ms}]}, put: [{io: 200ms}]}
  cdn: {profile: cdn, origin: media.get, hits: 95%, io: 15ms, response: 200kB}
  api:
    instances: {us: 4, eu: 3}
    cores: 2
    endpoints:
      feed:
        - cpu: exponential(20ms)
        - cached: {in: hot, hits: 90%, refills_in: 1min, steps: [{call: db.read_nearest}]}
      photo: [{cpu: exponential(20ms)}, {call: media.put}, {call: db.write}]
      video: [{cpu: exponential(20ms)}, {call: media.put}, {call: db.write}, {publish: jobs.videos}]
  transcoder:
    instances: 7
    region: us
    cores: 4
    concurrency: {threads: {workers: 4}}
    consume: {jobs.videos: {prefetch: 4}}
    steps: [{call: media.get}, {cpu: {lognormal: {mean: 20s, cv: 0.7}}}, {call: media.put}, {call: db.write}]
defaults: {traffic: {from: {region: {us: 60%, eu: 40%}}}}
traffic:
  images: {to: cdn, arrivals: poisson(600/s), timeout: 5s}
  feed: {to: api.feed, arrivals: poisson(300/s), timeout: 2s}
  photos: {to: api.photo, arrivals: poisson(20/s), timeout: 10s}
  videos: {to: api.video, arrivals: poisson(1/s), timeout: 10s}
prices:  # examples, not those of any provider
  currency: USD
  core: 30/month
  requests: {cdn: 0.75/1M, media.get: 0.40/1M, media.put: 5/1M}
  egress: {cdn: 0.05/GB}
  storage: {media: 0.023/GB/month, db: 0.10/GB/month}
variants:
  # The cache's region changes no figure here, because calls within a region take no time.
  only_us:
    services.api.instances: {us: 7, eu: 0}
    stores: {hot: {redis: {per: null, region: us}}, db: {postgres: {replicas: [us]}}}
  api_in_eu:
    stores: {hot: {redis: {per: null, region: us}}, db: {postgres: {replicas: [us]}}}
  and_cache: {stores.db.postgres.replicas: [us]}
  and_replica: {}
  cold_cache: {failures.restart: {at: 45s, restart: hot-2, for: 1s}}

expect:
  - {variant: api_in_eu, that: feed.eu.p99 > 130% of only_us}
  - {variant: and_cache, that: feed.eu.p50 < 40% of only_us}
  - {variant: and_replica, that: feed.eu.p99 < 80% of only_us and errors < 0.1%}
  - {variant: and_replica, that: cost < 101% of only_us}
  - {variant: cold_cache, that: feed.eu.mean > 120% of and_replica}
