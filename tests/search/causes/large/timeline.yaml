# A social timeline at 3 % of the load in "Design the Twitter timeline and search" (donnemartin/system-design-primer,
# commit 399b2bd5). Components and rates are from there; sizes and times are assumed.
# The comment above each variant is its expected answer, written before the first run.
scenario: timeline
run: {duration: 45s, warmup: 5s, replications: 2}
network: {same_zone: {latency: 0.2ms}, across_zones: {latency: 1ms}}
nodes:
  edge: {count: 3, zones: &zones [a, b, c], cores: 4}
  app: {count: 9, zones: *zones, cores: 8}
  data: {count: 6, zones: *zones, cores: 4}
  sql: {count: 3, zones: *zones, cores: 4}
registry: kubernetes
stores:
  homes: {redis: {nodes: data, shards: 3, replicas: 1}}
  cache: {memcached: {memory: 4GB}}
  db: {postgres: {nodes: sql, replicas: 2, read_cpu: 2ms, write_cpu: 2ms, max_connections: 500}}
  bus: {kafka: {nodes: data, topics: {tweets: {partitions: 24}, pushes: {partitions: 24, partitioner: sticky, batch: 0B}}}}
defaults: {calls: {timeout: 1s}}
services:
  web:
    nodes: edge
    instances: 3
    endpoints:
      home: [{cpu: 0.3ms}, {call: read_api}]
      post: [{cpu: 0.3ms}, {call: write_api}]
      search: [{cpu: 0.3ms}, {call: search_api}]
  read_api:
    nodes: app
    instances: 6
    concurrency: {threads: {workers: 32, queue: 200}}
    steps: [{cpu: exponential(1ms)}, {call: homes.get}, {parallel: [{call: tweet_info}, {call: user_info, optional: true}]}]
  tweet_info: {nodes: app, instances: 3, steps: [{cpu: 0.5ms}, {call: db.read, cache: {shared: {in: cache, ttl: 10min}}}]}
  user_info: {nodes: app, instances: 3, cpu: 0.5ms}
  write_api: {nodes: app, instances: 3, steps: [{cpu: exponential(4ms)}, {call: db.write}, {publish: bus.tweets}]}
  graph: {nodes: app, instances: 3, cpu: 1ms, io: 10ms}
  fanout:
    nodes: app
    instances: 3
    consume: {bus.tweets: {consumers: 8}}
    steps: [{call: graph}, {parallel: {times: 10, of: [{call: homes.set}]}}, {publish: bus.pushes}]
  indexer: {nodes: app, instances: 2, consume: {bus.tweets: {consumers: 12}}, cpu: 2ms}
  notifier: {nodes: app, instances: 3, consume: {bus.pushes: {consumers: 8}}, steps: [{call: push}]}
  push: {io: exponential(40ms)}
  search_api: {nodes: app, instances: 3, steps: [{cpu: 2ms}, {parallel: {times: 6, of: [{call: lucene}]}}]}
  lucene: {instances: 6, cores: 2, cpu: exponential(7ms)}
traffic:
  home: {to: web.home, arrivals: poisson(3000/s), key: zipf(5000), timeout: 2s, slo: {latency: 300ms}}
  post: {to: web.post, arrivals: poisson(180/s), key: uniform(100000), timeout: 2s, slo: {latency: 500ms}}
  search: {to: web.search, arrivals: poisson(120/s), timeout: 2s, slo: {latency: 500ms}}
variants:
  # Healthy: no cause and no fix.
  peak: {}
  # One partition of bus.tweets is hot, and fanout lags; another partitioner.
  celebrity: {traffic: {star: {to: web.post, key: uniform(1), arrivals: {spike: {base: 1/s, peak: 120/s, at: 12s, for: 15s}}}}}
  # The optional call holds the threads of read_api for its timeout; a shorter timeout.
  profiles_hang: {failures: {hang: {at: 12s, pause: [user_info-1, user_info-2, user_info-3], for: 10s}}}
  # Callers keep using the dead node until Kubernetes notices; health checks or ejection.
  node_dies: {failures: {node: {at: 12s, crash: app-2}}}
  # Posts fail until Patroni's lock expires; shorter timers.
  primary_dies: {run.duration: 70s, failures: {primary: {at: 12s, crash: sql-1}}}
  # Round robin keeps using the slow server, and every search waits for it; a load-aware balancer.
  slow_searcher: {failures: {slow: {at: 12s, slow: lucene-2, factor: 0.1, for: 15s}}}
  # The CPU of lucene saturates; more instances.
  breaking_news: {traffic.search.arrivals: {spike: {base: 120/s, peak: 400/s, at: 12s, for: 15s}}}
  # Notifications are redelivered at once and dropped; a backoff.
  push_refuses: {failures: {provider: {at: 12s, crash: push-1, for: 10s}}}
  # A third of the partitions wait for the session timeout; a shorter one.
  fanout_hangs: {run.duration: 70s, failures: {hang: {at: 12s, pause: fanout-1, for: 55s}}}
  # Lookups wait for the hung cache until their timeout; a shorter timeout or a breaker.
  cache_hangs: {failures: {hang: {at: 12s, pause: cache-1, for: 10s}}}
