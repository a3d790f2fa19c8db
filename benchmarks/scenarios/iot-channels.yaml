# The gallery's `iot` with the keys of release 0.5, so that versions can be compared. Channels and a batching service
# replace the consumers' batches, and the queues in `marks` time the work behind the channels.
scenario: iot-channels
run: {duration: 20s, warmup: 5s, replications: 2}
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
  kafka: {kafka: {nodes: brokers, controller_nodes: ctl, topics: {readings: {partitions: 12, acks: all, min.insync.replicas: 2, linger.ms: 5, size: 200B}}}}
  marks: {rabbitmq: {queues: {stored: {}, alerts: {}}}}
services:
  gateway:
    nodes: gw
    instances: 6
    start: {boot: 5s}
    endpoints:
      connect: [{cpu: 5ms}]
      reading: [{cpu: 50us}, {publish: kafka.readings}]
      health: []
  writer:
    nodes: app
    instances: 3
    consume: {kafka.readings: {commit: after, endpoint: main}}
    channels: {rows: {}}
    workers: {inserters: {count: 1000, range: rows, steps: [{call: flush.main}, {choose: [{weight: 5%, steps: [{publish: marks.stored}]}, {weight: 95%, steps: []}]}]}}
    endpoints: {main: [{cpu: 10us}, {send: rows}], health: []}
  flush:
    nodes: tsdb_host
    instances: 3
    registry: none
    batch: {size: 500, wait: 200ms, takes: 10ms, each: 0.05ms}
    steps: []
  tsdb:
    nodes: tsdb_host
    registry: none
    endpoints:
      query: [{cpu: {p50: 8ms, p99: 60ms}}]
  alerting:
    nodes: app
    instances: 3
    consume: {kafka.readings: {endpoint: main}}
    channels: {suspects: {buffer: 100}}
    workers: {scorers: {count: 64, range: suspects, steps: [{call: model.main}, {publish: marks.alerts}]}}
    endpoints:
      main:
        - cpu: 50us
        - choose: [{weight: 5%, steps: [{send: suspects}]}, {weight: 95%, steps: []}]
      health: []
    calls: {model: {timeout: 1s, retry: {attempts: 2}}}
  model:
    nodes: gpu
    instances: 2
    batch: {size: 32, wait: 10ms, takes: 15ms, each: 0.5ms}
  row_stored: {registry: none, steps: [], consume: {marks.stored: {}}}
  alert_scored: {registry: none, steps: [], consume: {marks.alerts: {}}}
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
  readings: {to: gateway.reading, arrivals: poisson(5000/s), over: devices, key: uniform(50000), timeout: 10s}
  viewers: {to: dashboard, arrivals: poisson(30/s), timeout: 5s, slo: {latency: 500ms}}
