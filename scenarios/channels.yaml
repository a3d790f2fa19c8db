# yaml-language-server: $schema=schema.json
scenario: channels
title: Two stages with a Go channel between them, or a thread pool?
question: >-
  Each photo is resized and then stored. Eight threads do both steps, or four goroutines resize and four store, with a
  channel between them. Do both handle the same load? What does the channel's buffer change?
predict: >-
  Both steps take 10 ms on average. Eight threads finish 8 / 20 ms = 400 photos a second, and so do four goroutines a
  stage: 4 / 10 ms. 350 photos arrive a second. But a goroutine that resizes is blocked while all that store are busy.
  What is the throughput without a buffer, and with a buffer of 16?
look_at: >-
  Unbuffered, capacity is 326/s: 6 % of the photos are rejected, and the others wait 0.3 s for a goroutine that is
  blocked 18 % of the time. A buffer of 16 gives 381/s, enough for all. A buffer adds no workers: it only keeps the
  stages from blocking each other. Threads need none, and are faster still. Without select none is rejected, but each
  handler waits at the full channel: the queue grows by 24 photos/s, forever.

run: {duration: 1min, warmup: 10s, replications: 10, seed: 11}

nodes:
  box: {cores: 8}

services:
  photos:
    nodes: box
    channels: {uploads: {buffer: 100}, resized: {buffer: 0}}
    workers:
      resizers: {count: 4, range: uploads, steps: [{cpu: exponential(10ms)}, {send: resized}]}
      writers: {count: 4, range: resized, steps: [{io: exponential(10ms)}]}
    steps:                                  # select with default: a full channel means 503 at once
      - select: {send: uploads, reply: true, else: [{fail: 100%}]}

traffic:
  users: {to: photos, arrivals: poisson(350/s), slo: {latency: 250ms}}

variants:
  unbuffered: {}
  buffered: {services: {photos: {channels: {resized: {buffer: 16}}}}}
  no_select: {services: {photos: {steps: [{send: uploads, reply: true}]}}}    # no rejections: all handlers wait
  # The queue is as long as the channel uploads, but never fills. Without workers, the channels are unused.
  threads:
    services:
      photos:
        channels: null
        workers: null
        concurrency: {threads: {workers: 8, queue: 100}}
        steps: [{cpu: exponential(10ms)}, {io: exponential(10ms)}]

expect:
  - {variant: threads, that: errors < 0.1%}
  - {variant: unbuffered, that: errors > 5%}
  - {variant: buffered, that: errors < 1%}
  - {variant: no_select, that: p99 > 1s}
