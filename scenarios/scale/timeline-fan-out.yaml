# yaml-language-server: $schema=../schema.json
scenario: timeline-fan-out
title: Build timelines on write or on read?
question: >-
  Each user follows 20 authors. A timeline can be gathered from all 20 when it is read, or a consumer can copy each new
  post to its followers. Which is faster, and what happens when one post in 200 has 2,000 followers?
predict: >-
  The slowest of 20 exponential lookups takes 3.6 times as long as one. Copying on write makes a read one lookup, but
  the copies lag. Who waits while the consumer copies a celebrity's post?
look_at: >-
  p50 of readers, the delivery time of the consumer, and the stale reads. A request's key is an author, so a read is
  stale if that author's last post has not reached all followers.

run: {duration: 60s, warmup: 5s, drain: 30s, replications: 4}

stores:
  bus: {kafka: {topics: {posts: {partitions: 2}}}}

services:
  api:
    endpoints:
      post: [{call: store}, {read_model: {outdate: timelines}}, {publish: bus.posts}]
      timeline: [{call: store}, {read_model: {read: timelines}}]
  copier:
    consume: {bus.posts: {consumers: 2}}
    steps:
      - &twenty {parallel: {times: 20, of: [{call: store}]}}
      - &update {read_model: {update: timelines}}
  store: {instances: 4, cores: 1, cpu: 0.5ms, io: exponential(5ms)}

traffic:
  readers: {to: api.timeline, arrivals: poisson(100/s), key: uniform(50)}
  authors: {to: api.post, arrivals: poisson(20/s), key: uniform(50)}

variants:
  on_read:
    stores: null
    services.copier: null
    services.api.endpoints: {post: [{call: store}], timeline: [*twenty]}
  on_write: {}
  celebrities:
    services.copier.steps: [{repeat: {times: {1: 99.5%, 100: 0.5%}, steps: [*twenty]}}, *update]
baseline: on_read

expect:
  - {variant: on_write, that: readers.p50 < 40% of on_read and copier.delivery_p99 < 200ms}
  - {variant: celebrities, that: copier.delivery_p99 > 1s and readers.stale > 1%}
