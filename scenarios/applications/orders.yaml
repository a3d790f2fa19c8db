# yaml-language-server: $schema=../schema.json
scenario: orders
title: An order platform
question: >-
  A shop has a CDN, a gateway, a saga over stock and payment, sharded PostgreSQL, an outbox and Kafka. Which failures do
  its buyers notice, and can it oversell when Redis fails over?
predict: >-
  The primary of the stock's Redis is cut off together with one instance of the inventory. Who keeps selling?
look_at: >-
  Compare each failure with the normal day. During the partition, both sides count sales on their own primary, so the
  limited product is oversold. With WAIT, nothing is sold until the old primary has returned as the only replica,
  which is after this run.

run: {duration: 50s, warmup: 10s, replications: 3}
network:
  regions: {eu: [eu-a, eu-b, eu-c], us: [us-a]}
  same_zone: {latency: 0.2ms}
  across_zones: {latency: 1ms}
  across_regions: {latency: 40ms}
nodes:
  app: {count: 4, zones: [eu-a, eu-b, eu-c, us-a], cores: 4}
  db: {count: 6, zones: [eu-a, eu-b, us-a], cores: 2, disk: {fsync: 1ms}}
  infra: {count: 3, zones: [eu-a, eu-b, eu-c], cores: 4, disk: {fsync: 1ms}}
  pop: {count: 2, zones: [eu-a, us-a], cores: 4}
registry: {etcd: {nodes: infra, lease: 10s}}
stores:
  cache: {redis: {nodes: infra, memory: 1GB, evict: allkeys-lru}}
  stock: {redis: {nodes: infra, leader_zone: eu-c, replicas: 1, down_after: 5s}}
  pg: {postgres@17: {nodes: db, shards: 4, leader_zone: eu-a, replicas: 2, read_cpu: exponential(4ms), write_cpu: exponential(2ms), pgbouncer: {pool_mode: transaction}}}
  bus: {kafka: {nodes: infra, topics: {orders: {partitions: 12}}}}
defaults:
  calls: {timeout: 1s, locality: envoy, retry: {attempts: 2, server: another}}
services:
  cdn: {nodes: pop, instances: 2, registry: dns, response: 100kB, steps: [{call: s3, cache: {local: {entries: 10k, ttl: 1h}}}]}
  s3: {io: {p50: 30ms, p99: 150ms}, response: 100kB}
  psp:
    limit: {token_bucket: {rate: 100/s, burst: 100}}
    steps: [{idempotent: {steps: [{effect: charge}, {io: {p50: 300ms, p99: 1.5s}}]}}]
  gateway:
    registry: dns
    nodes: app
    instances: 4
    calls: {order: {timeout: 5s, retry: none}}
    endpoints:
      browse: [{cpu: 0.5ms}, {call: catalog.menu}]
      search: [{cpu: 0.5ms}, {call: search}]
      checkout: [{cpu: 0.5ms}, {call: auth}, {call: order.place}]
  auth: {nodes: app, instances: 4, cpu: exponential(1ms)}
  catalog:
    nodes: app
    instances: 4
    endpoints:
      menu: [{cpu: exponential(3ms)}, {call: pg.read, table: menus, cache: {shared: {in: cache, ttl: 60s}}}]
  search: {nodes: app, instances: 4, steps: [{cpu: exponential(2ms)}, {call: elastic.query}]}
  elastic:
    nodes: infra
    instances: 3
    endpoints:
      query: [{cpu: exponential(10ms)}, {read_model: {read: index}}]
      index: [{cpu: exponential(5ms)}, {read_model: {update: index, by: sku}}]
  cart: {nodes: app, instances: 4, steps: [{cpu: 1ms}, {call: cache.get, table: carts}]}
  inventory:
    nodes: app
    instances: 4
    process: inventory
    endpoints:
      reserve:
        - lock: {store: stock, key: sku, mode: row, lease: 5s, wait: 500ms, steps: [{coroutine: self}, {effect: reserve}]}
      release: [{coroutine: self}, {undo: reserve}]
  payment:
    nodes: app
    instances: 4
    calls: {psp: {timeout: 2s}}
    endpoints:
      charge: [{cpu: 1ms}, {call: psp}]
      refund: [{io: 300ms}, {undo: charge, barrier: true}]
  order:
    nodes: app
    instances: 4
    calls: {payment: {timeout: 4.5s, retry: none}}
    endpoints:
      place:
        - cpu: exponential(4ms)
        - call: cart
        - saga:
            log: pg
            stages:
              - {steps: [{call: inventory.reserve, by: sku}], compensate: [{call: inventory.release, by: sku}]}
              - {steps: [{call: payment.charge}], compensate: [{call: payment.refund}]}
              - steps:
                  - transaction:
                      store: pg
                      table: orders
                      steps: [{effect: order}, {outbox: order.relay}, {read_model: {outdate: index, by: sku}}]
      relay: [{relay: {store: pg, every: 200ms, steps: [{publish: bus.orders}]}}]
  indexer: {nodes: infra, instances: 2, consume: {bus.orders: {}}, steps: [{call: elastic.index}]}
  notify:
    nodes: infra
    instances: 2
    consume: {bus.orders: {consumers: 3}}
    steps: [{idempotent: {store: cache, steps: [{io: 50ms}, {effect: push}]}}]
traffic:
  browsers: {to: gateway.browse, from: {region: {eu: 70%, us: 30%}}, arrivals: poisson(200/s), key: zipf(2000), timeout: 3s, slo: {latency: 200ms}}
  searchers: {to: gateway.search, from: {region: {eu: 70%, us: 30%}}, arrivals: poisson(30/s), key: zipf(2000), timeout: 3s}
  buyers: {to: gateway.checkout, from: {region: {eu: 70%, us: 30%}}, arrivals: poisson(20/s), keys: {user: uniform(100000), sku: zipf(2000)}, timeout: 6s, slo: {latency: 2s}}
  collectors: {to: inventory, from: {zone: eu-c}, arrivals: poisson(10/s), timeout: 3s, workload: {stock: {units: 300}}}
  images: {to: cdn, from: {region: {eu: 70%, us: 30%}}, arrivals: poisson(50/s), key: zipf(2000), timeout: 3s}
effects: {at_most_once: [charge, push, reserve], all_or_none: [reserve, charge, order]}
prices: {currency: EUR, nodes: {app: 0.2/h, db: 0.3/h, infra: 0.2/h, pop: 0.1/h}}

variants:
  normal: {}
  # These buyers have a timeout too, but no request lasts that long.
  sale:
    traffic:
      rush: {to: gateway.checkout, from: {region: eu}, keys: {user: uniform(100000), sku: uniform(1)}, timeout: 6s, arrivals: {spike: {base: 1/s, peak: 200/s, at: 20s, for: 30s}}}
  cache_crash: {failures: {cache restarts: {at: 25s, restart: cache-1, for: 10s}}}
  stock_failover: {failures: {stock primary is cut off: {at: 20s, partition: [{zone: eu-c}, {zone: [eu-a, eu-b, us-a]}], for: 20s}}}
  # Waiting for one replica is the default of wait.
  stock_failover_with_wait:
    stores: {stock: {redis: {wait: {replicas: 1}}}}
    failures: {stock primary is cut off: {at: 20s, partition: [{zone: eu-c}, {zone: [eu-a, eu-b, us-a]}], for: 20s}}
  shard_dies: {failures: {primary dies: {at: 15s, crash: {leader: pg-s2}}}}
  slow_psp: {failures: {slow provider: {at: 20s, slow: psp, factor: 0.1, for: 20s}}}
  # The quorum returns too late in the run to help any request.
  etcd_down: {failures: {no quorum: {at: 15s, crash: [etcd-1, etcd-2], for: 30s}, pod dies: {at: 20s, crash: order-1}}}
  indexer_down: {failures: {indexers die: {at: 20s, crash: [indexer-1, indexer-2], for: 20s}}}
  bad_release:
    rollouts:
      v2: {at: 20s, service: payment, change: {endpoints: {charge: [{fail: 20%}, {call: psp}]}}}
      undo: {at: 35s, service: payment, rollback: true}
  eu_lost: {failures: {eu is lost: {at: 15s, outage: {region: eu}}}}

expect:
  - {variant: normal, that: no_overselling}
  - {variant: stock_failover, that: no_overselling_violations > 0}
  - {variant: stock_failover_with_wait, that: no_overselling}
