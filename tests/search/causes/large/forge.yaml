# A code forge after GitLab's reference architecture for 50,000 users (gitlabhq/gitlabhq, commit 003d7f2a). Node counts,
# cores and rates are from there; times and policies are assumed, and RabbitMQ stands in for Sidekiq's queue.
# The comment above each variant is its expected answer, written before the first run.
scenario: forge
run: {duration: 45s, warmup: 5s, replications: 2}
network: {same_zone: {latency: 0.2ms}, across_zones: {latency: 0.7ms}}
nodes:
  front: {count: 1, zones: [a], cores: 8}
  app: {count: 12, zones: &zones [a, b, c], cores: 32}
  jobs: {count: 4, zones: *zones, cores: 4}
  sql: {count: 3, zones: *zones, cores: 32}
  kv: {count: 3, zones: *zones, cores: 4}
  routers: {count: 3, zones: *zones, cores: 4}
  git: {count: 3, zones: *zones, cores: 64}
stores:
  db: {postgres: {nodes: sql, replicas: 2, read_cpu: 2ms, write_cpu: 3ms, pgbouncer: {default_pool_size: 60, max_client_conn: 4000}}}
  tracking: {postgres: {replicas: 0, read_cpu: 0.3ms, max_connections: 2000}}
  sessions: {redis: {nodes: kv, replicas: 2}}
  queue: {rabbitmq: {queues: {hooks: {}}}}
defaults: {calls: {timeout: 5s}}
services:
  balancer:
    nodes: front
    calls: {rails: {balance: haproxy_leastconn, health: haproxy}}
    endpoints:
      api: [{cpu: 0.2ms}, {call: rails.api}]
      web: [{cpu: 0.2ms}, {call: rails.web}]
      pull: [{cpu: 0.2ms}, {call: rails.auth}, {call: praefect.pack}]
      push: [{cpu: 0.2ms}, {call: rails.push}]
  rails:
    nodes: app
    instances: 12
    concurrency: {threads: {workers: 48, queue: 500}}
    start: {boot: 15s}
    endpoints:
      auth: [{cpu: exponential(20ms)}, {call: db.read}]
      api:
        - call: sessions.get
        - cpu: exponential(90ms)
        - repeat: {times: 5, steps: [{call: db.read}]}
        - choose: [{weight: 30%, steps: [{call: praefect.read}]}, {weight: 10%, steps: [{call: storage}]}, {weight: 60%, steps: []}]
      web: [{call: sessions.get}, {cpu: exponential(150ms)}, {repeat: {times: 15, steps: [{call: db.read}]}}, {call: praefect.read}]
      push: [{cpu: exponential(50ms)}, {call: praefect.pack}, {call: db.write}, {repeat: {times: 5, steps: [{publish: queue.hooks}]}}]
  praefect:
    nodes: routers
    instances: 3
    endpoints:
      read: [{cpu: 1ms}, {call: tracking.read}, {call: gitaly.read}]
      pack: [{cpu: 3ms}, {call: tracking.read}, {call: gitaly.pack}]
  gitaly: {nodes: git, instances: 3, endpoints: {read: [{cpu: exponential(20ms)}], pack: [{cpu: exponential(400ms)}]}}
  sidekiq: {nodes: jobs, instances: 4, consume: {queue.hooks: {prefetch: 20}}, steps: [{cpu: exponential(30ms)}, {call: db.write}, {call: webhook}]}
  webhook: {io: exponential(200ms)}
  storage: {io: exponential(40ms)}
traffic:
  api: {to: balancer.api, arrivals: poisson(1000/s), timeout: 10s, slo: {latency: 1s}}
  web: {to: balancer.web, arrivals: poisson(100/s), timeout: 10s, slo: {latency: 2s}}
  pull: {to: balancer.pull, arrivals: poisson(100/s), timeout: 10s}
  push: {to: balancer.push, arrivals: poisson(20/s), timeout: 10s}
variants:
  # Healthy: no cause and no fix.
  peak: {}
  # Clones saturate the CPU of gitaly; more servers or cores.
  clone_storm: {traffic.pull.arrivals: {spike: {base: 100/s, peak: 650/s, at: 12s, for: 15s}}}
  # praefect keeps calling the dead server; health checks or a load-aware balancer.
  gitaly_dies: {failures: {host: {at: 12s, crash: git-2, for: 20s}}}
  # The tracking database has no replica; add one.
  tracking_dies: {failures: {database: {at: 12s, crash: tracking-1, for: 25s}}}
  # Sentinel waits for down_after; a shorter one.
  redis_dies: {run.duration: 60s, failures: {host: {at: 12s, crash: kv-1}}}
  # Calls to the storage hold the threads of rails, so other requests suffer too; a timeout, a bulkhead or more threads.
  storage_hangs: {failures: {hang: {at: 12s, pause: storage, for: 15s}}}
  # All job slots wait for webhooks, and a backlog grows; more slots.
  slow_webhooks: {failures: {slow: {at: 12s, slow: webhook, factor: 0.15, for: 20s}}}
  # PgBouncer's pool is too small; a larger one.
  small_pool: {stores.db.postgres.pgbouncer.default_pool_size: 4}
  # All instances are replaced at once, and boot for 15 s; a rolling update.
  upgrade: {rollouts: {v2: {at: 12s, service: rails, by: recreate}}}
  # The balancer has one instance; a second one.
  balancer_dies: {failures: {balancer: {at: 12s, crash: balancer-1, for: 10s}}}
