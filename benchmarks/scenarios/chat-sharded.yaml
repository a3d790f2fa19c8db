# yaml-language-server: $schema=../../scenarios/schema.json
# A team chat in two regions, at a tenth of its real size. A request's key is its workspace, or for media its file.
# The claims are the ten questions of its design review. They state targets, so those that fail are its findings.
# Two questions also have a search:
#   2. dsim capacity FILE 'send.p99 < 300ms' --variant peak
#  10. dsim sweep FILE --variant cache_flush --over services.api.instances=6..24
scenario: chat-sharded
run: {duration: 60s, warmup: 10s, replications: 2, max_in_flight: 1M}
network:
  regions: {us: [us-a, us-b, us-c], eu: [eu-a, eu-b, eu-c]}
  same_zone: {latency: 0.2ms}
  across_zones: {latency: 1ms}
  across_regions: {latency: 40ms}
nodes:
  edge: {count: 6, zones: &all [us-a, us-b, us-c, eu-a, eu-b, eu-c], cores: 4}
  app: {count: 24, zones: *all, cores: 4}
  data: {count: 6, zones: &us [us-a, us-b, us-c], cores: 8, disk: {fsync: 1ms}}
  core: {count: 6, zones: *us, cores: 4}
  dbs: {count: 48, zones: *us, cores: 1, disk: {fsync: 2ms}}
  pop: {count: 2, zones: [us-a, eu-a]}
  control: {count: 5, zones: *us, cores: 2}
registry: {consul: {servers: 5, nodes: control}}
stores:
  db:
    postgres: {nodes: dbs, dcs_nodes: control, shards: 16, replicas: 2, read_cpu: exponential(3ms), write_cpu: exponential(2ms)}
  cache: {memcached: {nodes: data, memory: 4GB}}
  presence: {redis: {nodes: data, shards: 3, replicas: 1}}
  bus: {kafka: {nodes: data, topics: {messages: {partitions: 64, min.insync.replicas: 2}, deliveries: {partitions: 192, partitioner: sticky, batch: 0B}, pushes: {partitions: 64, partitioner: sticky, batch: 0B}}}}
defaults:
  calls: {timeout: 1s, balance: envoy_least_request, locality: envoy}
services:
  gateway:
    nodes: edge
    instances: 6
    max_connections: 30000
    start: {boot: 10s}
    endpoints:
      health: []
      connect: [{cpu: 2ms}, {call: api.boot}]
      typing: [{cpu: 0.1ms}, {call: presence.set, timeout: 200ms}]
      deliver: [{cpu: 0.2ms}]
  api:
    nodes: app
    instances: 24
    concurrency: {threads: {workers: 32, queue: 128}}
    calls: {message: {retry: {attempts: 2}}}
    endpoints:
      health: []
      boot: [{cpu: exponential(30ms)}, {repeat: {times: 3, steps: [{call: db.read}]}}]
      send: [{cpu: exponential(10ms)}, {call: presence.get, optional: true}, {call: message.post}]
      history: [{cpu: exponential(10ms)}, {call: message.list}]
      search: [{cpu: exponential(10ms)}, {scatter: elastic.query, need: 2}]
  message:
    nodes: core
    instances: 6
    endpoints:
      health: []
      post: [{cpu: exponential(5ms)}, {call: db.write}, {publish: bus.messages}]
      list: [{cpu: exponential(5ms)}, {call: db.read, cache: {shared: {in: cache, ttl: 1min}}}]
  fanout:
    nodes: app
    instances: 6
    consume: {bus.messages: {consumers: 8}}
    steps:
      - cpu: 0.5ms
      - {publish: bus.deliveries, confirm: false}
      - choose: [{weight: 30%, steps: [{publish: bus.pushes, confirm: false}]}, {weight: 70%, steps: []}]
  courier:   # a broadcast crosses the ocean, which would limit a workspace's partition to 12 messages a second
    nodes: core
    instances: 6
    consume: {bus.deliveries: {consumers: 32}}
    steps: [{broadcast: gateway.deliver, optional: true}]
  indexer: {nodes: data, instances: 3, consume: {bus.messages: {consumers: 8}}, steps: [{cpu: 1ms}, {call: elastic.index}]}
  pusher:
    nodes: data
    instances: 4
    consume: {bus.pushes: {consumers: 16}}
    steps: [{call: apns}]
  elastic: {nodes: data, shards: 3, endpoints: {query: [{cpu: exponential(13ms)}], index: [{cpu: 2ms}]}}
  apns: {registry: static, io: {p50: 130ms, p99: 500ms}, limit: {token_bucket: {rate: 250/s, burst: 250}}}
  cdn: {nodes: pop, instances: 2, steps: [{io: 5ms}, {call: s3, cache: {local: {entries: 5k, ttl: 1h}}}]}
  s3: {registry: static, zone: us-a, io: {p50: 30ms, p99: 200ms}}
traffic:
  sockets:
    to: gateway.connect
    from: &users {region: {us: 60%, eu: 40%}}
    arrivals: {closed: {users: 100k, think: exponential(1h)}}
    key: zipf(10000)
    locality: envoy
    timeout: 5s
    long_lived: {backoff: {initial: 1s, max: 30s}}
  typing: {to: gateway.typing, arrivals: poisson(2000/s), over: sockets, timeout: 2s}
  send: {to: api.send, from: *users, locality: envoy, arrivals: poisson(500/s), tenants: zipf(10000), timeout: 3s, slo: {latency: 300ms, availability: 99.9%}}
  history: {to: api.history, from: *users, locality: envoy, arrivals: poisson(1500/s), key: zipf(10000), timeout: 3s, slo: {latency: 500ms}}
  search: {to: api.search, from: *users, locality: envoy, arrivals: poisson(100/s), timeout: 3s}
  media: {to: cdn, from: *users, key: {zipf: {keys: 10000, exponent: 1.2}}, arrivals: poisson(900/s), timeout: 5s}

variants:
  peak: {}
  growth: {run.load: 150%}
  zone: &zone {run.duration: 120s, failures: {zone dies: {at: 20s, outage: {zone: eu-a}}}}
  zone_more_jitter: {<<: *zone, traffic.sockets.long_lived.backoff: {initial: 60s, max: 2min}}
  deploy: {run.duration: 120s, rollouts: {v2: {at: 15s, service: gateway, by: {kubernetes: {surge: 1, unavailable: 0}}}}}
  slow_deploy:
    run.duration: 120s
    rollouts: {v2: {at: 15s, service: gateway, by: {kubernetes: {surge: 1, unavailable: 0, min_ready: 30s}}}}
  slow_shard: &slow {failures: {shard slow: {at: 20s, slow: {leader: db-s2}, factor: 0.001, for: 20s}}}
  slow_shard_breaker: {<<: *slow, services.message.calls.db.breaker: {resilience4j: {window: 5, open_for: 10s}}}
  failover: {run.duration: 90s, failures: {primary dies: {at: 20s, crash: {leader: db-s2}}}}
  all_hands: &all_hands
    traffic:
      big: {to: api.send, from: {region: us}, locality: envoy, key: uniform(1), timeout: 3s, arrivals: {spike: {base: 1/s, peak: 250/s, at: 20s, for: 20s}}}
  all_hands_own_shard: {<<: *all_hands, rollouts: {move: {at: 10s, service: db, reshard: {dedicated: 1, data: 2GB}}}}
  push_down: {run.duration: 15min, failures: {provider down: {at: 20s, pause: apns, for: 5min}}}
  consul_down: {failures: {consul: {at: 15s, crash: [consul-1, consul-2, consul-3], for: 35s}, host: {at: 20s, crash: core-1}}}
  presence_hangs: {failures: {redis hangs: {at: 20s, pause: presence-1, for: 25s}}}
  region: &region {run.duration: 120s, failures: {eu dies: {at: 20s, outage: {region: eu}}}}
  region_with_primaries: {<<: *region, nodes.dbs.zones: [us-a, us-b, eu-a]}
  cache_flush: &flush {failures: {flush: {at: 30s, restart: cache-1, for: 1s}}}
  cache_flush_small_fleet: {<<: *flush, services.api.instances: 12, nodes.app.count: 12}

expect:
  - {title: "1. Sending at peak", variant: peak, that: &sending send.availability >= 99.9% and send.p99 < 300ms}
  - {title: "1. Delivery and indexing", variant: peak, that: courier.delivery_p99 < 500ms and indexer.delivery_p99 < 60s and incomplete < 0.1%}
  - {title: "1. Media from the edge", variant: peak, that: media.p50 < 30ms}
  - {title: "2. Headroom", variant: growth, that: *sending}
  - {title: "3. Reconnect storm", variant: zone, after: 50s, that: *sending}
  - {title: "3. With more jitter", variant: zone_more_jitter, after: 50s, that: *sending}
  - {title: "4. Gateway deploy", variant: deploy, that: *sending}
  - {title: "4. Slower deploy", variant: slow_deploy, that: *sending}
  - {title: "5. A slow shard spares the others", variant: slow_shard, that: &contained send.tenants_affected < 7%}
  - {title: "5. With a breaker per shard", variant: slow_shard_breaker, that: *contained}
  - {title: "5. Failover of a shard", variant: failover, that: send.tenants_affected < 7% and lost < 1}
  - {title: "6. All-hands", variant: all_hands, that: &timely send.p99 < 300ms and courier.delivery_p99 < 500ms}
  - {title: "6. On its own shard", variant: all_hands_own_shard, that: *timely}
  - {title: "7. Chat without pushes", variant: push_down, that: *timely}
  - {title: "7. Pushes catch up", variant: push_down, that: pusher.delivered > 99% and pusher.delivery_p99 < 10min}
  - {title: "8. Without Consul", variant: consul_down, that: *sending}
  - {title: "8. Without presence", variant: presence_hangs, that: *sending}
  - {title: "9. One region carries all", variant: region, after: 80s, that: *sending}
  - {title: "9. No message is lost", variant: region_with_primaries, that: lost < 1}
  - {title: "10. Recovery from a flush", variant: cache_flush, after: 45s, that: &reading history.availability > 99.9%}
  - {title: "10. With half the fleet", variant: cache_flush_small_fleet, after: 45s, that: *reading}
