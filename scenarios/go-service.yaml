# yaml-language-server: $schema=schema.json
scenario: go-service
title: A web service in Go
question: A page calls three backends at once. How much do more cores (GOMAXPROCS), parallel calls and a timeout help?
predict: >-
  300 pages a second take 3 ms of CPU each, so 0.9 cores. Guess p99 with a GOMAXPROCS of 1, 2 and 4. What if the page
  calls its backends sequentially? And the page waits at most 30 ms for the ads: what do the ads do after that?
look_at: >-
  p99 is 200, 40 and 37 ms: the second core helps a lot, the others hardly. Sequential calls add 10 ms to the mean. No
  page takes much longer than the 30 ms for the ads. One call in eight to the ads is abandoned, but the ads finish the
  work anyway (net/http cancels a handler's context, not the handler).

run: {duration: 1min, warmup: 10s, replications: 10, seed: 9}

nodes:
  box: {cores: 4}
  backend: {count: 3}

network:
  same_zone: {latency: {lognormal: {mean: 0.25ms, cv: 0.3}}}

services:
  web:                                      # net/http: a goroutine for each request
    nodes: box
    cores: 4                                # GOMAXPROCS
    concurrency: goroutines
    steps:
      - cpu: exponential(1ms)               # read and parse
      - parallel:                           # a sync.WaitGroup: continues when all have returned
          - call: users
          - call: prices
          - {call: ads, optional: true, timeout: 30ms}    # context.WithTimeout: on timeout, the page has no ads
      - cpu: exponential(2ms)               # render and write
  users: {nodes: backend, cpu: exponential(0.5ms), io: exponential(5ms)}
  prices: {nodes: backend, cpu: exponential(0.5ms), io: exponential(5ms)}
  ads: {nodes: backend, cpu: exponential(1ms), io: {lognormal: {mean: 15ms, cv: 2}}}

traffic:
  visitors: {to: web, arrivals: poisson(300/s), timeout: 1s, slo: {latency: 100ms}}

variants:
  procs_4: {}
  procs_2: {services: {web: {cores: 2}}}
  procs_1: {services: {web: {cores: 1}}}
  one_after_the_other:
    services:
      web:
        steps:
          - cpu: exponential(1ms)
          - call: users
          - call: prices
          - {call: ads, optional: true, timeout: 30ms}
          - cpu: exponential(2ms)

expect:
  - {variant: procs_1, that: p99 > 300% of procs_4}
  - {variant: procs_2, that: p99 < 130% of procs_4}
  - {variant: one_after_the_other, that: mean > 120% of procs_4}

play:
  services.web.cores: 1..4
  run.load: 50%..400%
