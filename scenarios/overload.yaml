# yaml-language-server: $schema=schema.json
scenario: overload
title: More load than a service can handle
question: A service gets 60 % more requests than it can handle. Which limit gives the most goodput, at low latency?
predict: >-
  The service can serve 800/s and gets 1,280/s, and callers time out after a second. So at best 62 % succeed in time.
  Without any limit, how many do? Some limits count requests, some measure their latency, and one tracks the error rate.
  Which of them notices the overload?
look_at: >-
  adaptive_lifo, quick_codel, vegas and envoy_adaptive: with them the service completes 60 % or more, half of these
  within 30 ms. The maximum is 62 %. Without a limit no request succeeds in time, because all of them queue for too
  long. The other limits let more requests wait. aimd lets 200 into each server, since none of them takes 5 s. codel
  with its network interval drops too late. The two buckets only help because somebody knew a server's capacity.
  envoy_admission rejects nothing: it looks for failures, and these responses are only late. Try other loads: dsim sweep
  overload --over run.load=50%..300%

run: {duration: 40s, warmup: 10s, replications: 4, seed: 5, load: 160%}

services:
  api: {instances: 2, concurrency: {threads: {workers: 4}}, io: exponential(10ms)}   # with an unlimited queue

traffic:
  callers: {to: api, arrivals: poisson(800/s), timeout: 1s, slo: {latency: 1s}}

variants:
  no_limit: {}
  fixed: {services: {api: {limit: {fixed: {concurrent: 4, queue: 20}}}}}
  token_bucket: {services: {api: {limit: {token_bucket: {rate: 380/s, burst: 20}}}}}
  leaky_bucket: {services: {api: {limit: {leaky_bucket: {rate: 380/s, burst: 20}}}}}
  aimd: {services: {api: {limit: aimd}}}
  vegas: {services: {api: {limit: vegas}}}
  gradient2: {services: {api: {limit: gradient2}}}
  envoy_adaptive: {services: {api: {limit: envoy_adaptive}}}
  envoy_admission: {services: {api: {limit: envoy_admission}}}
  codel: {services: {api: {limit: codel}}}
  quick_codel: {services: {api: {limit: {codel: {interval: 10ms}}}}}
  folly_codel: {services: {api: {limit: folly_codel}}}
  adaptive_lifo: {services: {api: {limit: adaptive_lifo}}}

expect:
  - {variant: no_limit, that: availability < 1%}
  - {variant: envoy_admission, that: availability < 1%}
  - {variant: fixed, that: availability > 60%}
  - {variant: gradient2, that: availability > 60%}
  - {variant: envoy_adaptive, that: p50 < 50% of fixed}
  - {variant: aimd, that: p50 > 300% of gradient2}
play:
  run.load: 50%..300%
  traffic.callers.timeout: 100ms..3s
