# yaml-language-server: $schema=schema.json
scenario: tail-at-scale
title: The slowest of a hundred calls decides
question: A page makes a hundred calls at once, and one call in 200 takes half a second. Does hedging help?
predict: >-
  A single call is slow in 0.5 % of all cases. How often is at least one of a hundred calls slow? If a second copy of a
  call is sent once it takes longer than 98 % of the calls, how many more calls do the servers get, and how often are
  both copies slow?
look_at: >-
  Yes: p99 is 20 times shorter, for 2 % more calls. Without hedging, 1 - 0.995¹⁰⁰ = 39 % of the pages wait for a slow
  call. With a second copy, a call is slow only if both copies are slow: once in 40,000 calls, which is one page in 400.
  The page measures the p98 latency of its calls itself.

run: {duration: 60s, warmup: 5s, replications: 5, seed: 4}

network: {same_zone: {latency: 0.25ms}}

services:
  page:
    steps: [{parallel: {times: 100, of: [{call: store}]}}]
  store:
    instances: 100
    steps:
      - {cpu: {lognormal: {mean: 4ms, cv: 0.3}}}
      - {choose: [{weight: 99.5%, steps: []}, {weight: 0.5%, steps: [{io: 500ms}]}]}

traffic:
  users: {to: page, arrivals: poisson(25/s), slo: {latency: 100ms}}

variants:
  plain: {}
  hedged: {services: {page: {calls: {store: {hedge: {after: p98, attempts: 2}}}}}}
  one_call: {services: {page: {steps: [{call: store}]}}}

expect:
  - {variant: plain, that: availability < 70%}
  - {variant: hedged, that: p99 < 10% of plain and availability > 99%}
  - {variant: one_call, that: p99 < 50ms}

play:
  Calls of a page: {services.page.steps.0.parallel.times: 1..200}
