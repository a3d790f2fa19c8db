# yaml-language-server: $schema=../schema.json
scenario: iot
title: A device platform that writes its readings in batches
question: >-
  50,000 devices send 5,000 readings a second through Kafka. Three writers insert them in batches of up to 500, or of up
  to 10. Do smaller batches make the data fresher?
predict: >-
  An insert costs the database 10 ms, and 0.05 ms for each row. It has four cores. How many rows a second can it take in
  batches of 10? How many rows does a writer collect in 200 ms?
look_at: >-
  Large batches close after 200 ms, with about 330 rows each, and a reading is stored after about 150 ms. With batches
  of 10, each writer waits 16 ms for 10 rows, so together they store fewer than 2,000 a second and the lag grows forever.
  The devices notice nothing: their readings are acknowledged just as fast.

run: {duration: 30s, warmup: 5s, replications: 3}
judge_by: done_p50
nodes:
  gw: {count: 6, zones: [a, b, c], cores: 2}
  app: {count: 3, zones: [a, b, c], cores: 8}
  brokers: {count: 3, zones: [a, b, c], cores: 4}
  ctl: {count: 3, zones: [a, b, c], cores: 2}
  tsdb_host: {count: 1, zones: [b], cores: 4}
  gpu: {count: 2, zones: [a, b], cores: 1}
network: {same_zone: {latency: 0.2ms}, across_zones: {latency: 1ms}}
registry: {consul: {nodes: ctl, interval: 10s}}
stores:
  kafka: {kafka: {nodes: brokers, controller_nodes: ctl, topics: {readings: {partitions: 12, acks: all, min_insync: 2, linger: 5ms, size: 200B}}}}
services:
  gateway:
    nodes: gw
    instances: 6
    endpoints:
      connect: [{cpu: 5ms}]
      reading: [{cpu: 50us}, {publish: kafka.readings}]
  writer:
    nodes: app
    instances: 3
    consume: {kafka.readings: {commit: after, batch: {size: 500, wait: 200ms}}}
    steps: [{cpu: 1ms, each: 10us}, {call: tsdb.insert}]
  tsdb:
    nodes: tsdb_host
    endpoints:
      insert: [{cpu: 10ms, each: 0.05ms}]
      query: [{cpu: {p50: 8ms, p99: 60ms}}]
  alerting:
    nodes: app
    instances: 3
    consume: {kafka.readings: {concurrent: 64}}
    steps:
      - cpu: 50us
      - choose: [{weight: 5%, steps: [{call: model}]}, {weight: 95%, steps: []}]
    calls: {model: {timeout: 1s, retry: {attempts: 2}}}
  model:
    nodes: gpu
    instances: 2
    batch: {size: 32, wait: 10ms, takes: 15ms, each: 0.5ms}
  dashboard:
    nodes: app
    instances: 2
    steps: [{cpu: 1ms}, {parallel: {times: 4, of: [{call: tsdb.query, timeout: 2s}]}}]
traffic:
  devices:
    to: gateway.connect
    arrivals: {closed: {users: 50000, think: exponential(24h)}}
    timeout: 5s
    long_lived: {backoff: {initial: 1s, factor: 1, jitter: none}}
  readings: {to: gateway.reading, arrivals: poisson(5000/s), over: devices, key: connection, timeout: 10s}
  viewers: {to: dashboard, arrivals: poisson(30/s), timeout: 5s, slo: {latency: 500ms}}
variants:
  large_batches: {}
  small_batches: {services.writer.consume: {kafka.readings: {commit: after, batch: {size: 10, wait: 200ms}}}}

expect:
  - {variant: large_batches, that: writer.main.p99 < 400ms}
  - {variant: small_batches, that: writer.main.backlog > 10s}
