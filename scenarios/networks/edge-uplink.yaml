# yaml-language-server: $schema=../schema.json
scenario: edge-uplink
title: Devices behind a thin uplink
question: 300 sensors share an uplink of 2 Mbit/s. Should each send its readings to the cloud, or a gateway a summary?
predict: >-
  Each sensor sends a reading of 1 kB a second. Alarms of 200 B use the same uplink. A gateway in the factory could
  collect readings for 1 s, and send one summary of 10 kB. How much of the uplink does each design need? Do the small
  alarms get through? What does the gateway cost?
look_at: >-
  Look at the failures of both classes. The readings need 300 · 8 kbit = 2.4 Mbit/s, so one in six cannot get through.
  Alarms meet the same full buffer, and fail about as often. Twice the bandwidth ends that, at a utilization of 60 %.
  The summaries need less than 5 % of the thin uplink, but a reading now waits for its batch, and is acknowledged
  after about 0.6 s instead of 45 ms.

run: {duration: 60s, warmup: 5s, replications: 3}

network:
  across_zones: {latency: 20ms, bandwidth: 2Mbps}

services:
  cloud:
    zone: region
    endpoints:
      reading: {request: 1kB, response: 100B, steps: [{io: 2ms}]}
      summary: {request: 10kB, response: 100B, steps: [{io: 2ms}]}
      alarm: {request: 200B, response: 100B, steps: [{io: 2ms}]}
  gateway:
    zone: factory
    request: 1kB
    response: 100B
    steps: [{send: readings, reply: true}]
    channels: {readings: {buffer: 1000}}
    workers:
      aggregator: {count: 1, range: readings, batch: {size: 1000, wait: 1s}, steps: [{call: cloud.summary}]}

traffic:
  sensors: {to: cloud.reading, from: {zone: factory}, arrivals: poisson(300/s), timeout: 5s}
  alarms: {to: cloud.alarm, from: {zone: factory}, arrivals: poisson(10/s), timeout: 5s}

variants:
  direct: {}
  faster_uplink: {network.across_zones.bandwidth: 4Mbps}
  aggregated: {traffic.sensors.to: gateway}

expect:
  - {variant: direct, that: sensors.errors > 14% and sensors.errors < 23%}
  - {variant: direct, that: alarms.errors > 5%}
  - {variant: faster_uplink, that: sensors.errors < 1% and sensors.p50 < 50ms}
  - {variant: aggregated, that: alarms.errors < 1% and alarms.p50 < 50ms}
  - {variant: aggregated, that: sensors.p50 > 500ms and sensors.p50 < 700ms}
