# all-balancers
scenario: all-balancers
run: {duration: 40s, warmup: 10s, replications: 8, seed: 5}
nodes:
  web: {count: 8}
  equal: {count: 10}
  fast: {count: 9}
  slow: {speed: 0.75}
services:
  web:
    nodes: web
    instances: 8
    endpoints:
      equal: [{call: equal}]
      mixed: [{call: mixed}]
  equal: {nodes: equal, instances: 10, concurrency: {threads: {workers: 1}}, cpu: exponential(10ms)}
  mixed: {nodes: [fast, slow], instances: 10, concurrency: {threads: {workers: 1}}, cpu: exponential(10ms)}
traffic:
  equal: {to: web.equal, arrivals: poisson(700/s), key: uniform(100000)}
  mixed: {to: web.mixed, arrivals: poisson(700/s), key: uniform(100000)}
variants:
  random: {defaults: {calls: {balance: random}}}
  round_robin: {defaults: {calls: {balance: round_robin}}}
  power_of_two: {defaults: {calls: {balance: power_of_two}}}
  least_outstanding: {defaults: {calls: {balance: least_outstanding}}}
  rendezvous_hash: {defaults: {calls: {balance: rendezvous_hash}}}
  envoy_least_request: {defaults: {calls: {balance: envoy_least_request}}}
  envoy_round_robin: {defaults: {calls: {balance: envoy_round_robin}}}
  haproxy_roundrobin: {defaults: {calls: {balance: haproxy_roundrobin}}}
  haproxy_leastconn: {defaults: {calls: {balance: haproxy_leastconn}}}
  haproxy_random: {defaults: {calls: {balance: haproxy_random}}}
  haproxy_random_2_6: {defaults: {calls: {balance: haproxy_random@2.6}}}
  nginx_least_conn: {defaults: {calls: {balance: nginx_least_conn}}}
  nginx_round_robin: {defaults: {calls: {balance: nginx_round_robin}}}
  finagle_peak_ewma: {defaults: {calls: {balance: finagle_peak_ewma}}}
  linkerd_peak_ewma: {defaults: {calls: {balance: linkerd_peak_ewma}}}
  join_idle_queue: {defaults: {calls: {balance: join_idle_queue}}}
  join_shortest_queue: {defaults: {calls: {balance: join_shortest_queue}}}
  join_idle_queue_reported: {defaults: {calls: {balance: join_idle_queue_reported}}}
  grpc_weighted_round_robin: {defaults: {calls: {balance: grpc_weighted_round_robin}}}
  prequal: {defaults: {calls: {balance: prequal}}}
  elasticsearch_adaptive: {defaults: {calls: {balance: elasticsearch_adaptive}}}
  stale_least_loaded: {defaults: {calls: {balance: stale_least_loaded}}}
  envoy_weighted_round_robin: {defaults: {calls: {balance: envoy_weighted_round_robin}}}
  ring_hash: {defaults: {calls: {balance: ring_hash}}}
  maglev: {defaults: {calls: {balance: maglev}}}
  pick_first: {defaults: {calls: {balance: {pick_first: {shuffle: true}}}}}
baseline: random
expect:
  - {variant: random, that: mixed.p99 > 150% of power_of_two}
  - {variant: nginx_round_robin, that: p50 > 150% of round_robin}
  - {variant: join_shortest_queue, that: p50 < 60% of least_outstanding}
  - {variant: stale_least_loaded, that: p99 > 1s}
  - {variant: pick_first, that: availability < 99%}
---
# balancers
scenario: balancers
run: {duration: 2min, warmup: 20s, replications: 10, seed: 3}
nodes:
  old: {count: 5}
  new: {count: 5, speed: 1.25}
services:
  server:
    nodes: [old, new]                                 # server-1 to server-5 are old
    instances: 10
    concurrency: {threads: {workers: 1}}
    cpu: exponential(10ms)                            # 8 ms on a new server
traffic:
  users:
    to: server
    arrivals: {mmpp: {states: [{rate: 800/s, for: 2s}, {rate: 1200/s, for: 0.5s}]}}   # the servers can do 1125/s
    balance: power_of_two
variants:
  random: {traffic: {users: {balance: random}}}
  round_robin: {traffic: {users: {balance: round_robin}}}
  weighted_round_robin: {traffic: {users: {balance: {weighted_round_robin: {weights: [4, 4, 4, 4, 4, 5, 5, 5, 5, 5]}}}}}
  power_of_two: {}
  least_outstanding: {traffic: {users: {balance: least_outstanding}}}
baseline: power_of_two
expect:
  - {variant: random, that: mean > 150% of power_of_two}
  - {variant: least_outstanding, that: mean < 100% of power_of_two}
play:
  run.load: 50%..110%
  traffic.users.balance: [round_robin, random, power_of_two, least_outstanding]
---
# cache-none-switches-off
scenario: s
services:
  web: {steps: [{call: db}], calls: {db: {cache: {local: {entries: 9}}}}}
  db: {io: 1ms}
traffic:
  users: {to: web, arrivals: poisson(10/s), key: uniform(9)}
variants:
  local: {}
  none: {services: {web: {calls: {db: {cache: none}}}}}
---
# call-mirrored
scenario: s
services:
  api: {steps: [{call: db}], calls: {db: {mirror: {to: next, share: 10%}}}}
  db: {io: 5ms}
  next: {io: 5ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
variants:
  baseline: {}
  without: {services: {api: {calls: {db: {mirror: none}}}}}
---
# calls-precedence
scenario: s
defaults: {calls: {timeout: 100ms, retry: {attempts: 2}}}
services:
  api:
    steps: [{call: db.read}, {call: db.write}, {call: mail}, {call: mail, timeout: 50ms}]
    calls:
      default: {timeout: 200ms, balance: random}
      db: {timeout: 300ms, balance: least_outstanding}
      db.read: {timeout: 400ms, balance: random}
  db: {endpoints: {read: [{io: 5ms}], write: [{io: 5ms}]}}
  mail: {io: 5ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
---
# calls-retry-merges-key-by-key
scenario: s
defaults: {calls: {retry: {attempts: 2, on: [refused, timeout], backoff: {initial: 10ms, jitter: none}}}}
services:
  api: {steps: [{call: db}], calls: {db: {retry: {attempts: 4, backoff: {factor: 3, max: 2s}}}}}
  db: {io: 5ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
---
# channels
scenario: s
services:
  image:
    channels: {jobs: {buffer: 100}}
    workers: {resizers: {count: 4, range: jobs, steps: [{cpu: 5ms}]}}
    steps: [{select: {send: jobs, else: [{fail: 100%}]}}]
traffic: {users: {to: image, arrivals: poisson(100/s)}}
---
# chaos
scenario: s
nodes: {app: {count: 3, zones: [a, b, c]}, db: {zones: [a]}}
network: {across_zones: {latency: 1ms}}
services:
  api: {nodes: app, instances: 3, steps: [{cpu: 1ms}, {call: db}]}
  db: {nodes: db, cpu: 1ms}
traffic:
  users: {to: api, from: {zone: a}, arrivals: poisson(100/s)}
chaos: {mix: {crash: 3, pause: 1}, every: exponential(5s), lasting: exponential(1s), seed: 7, targets: {zone: [b, c]}}
variants: {plain: {}, other: {chaos: {seed: null}}}
---
# clients-from-regions
scenario: s
nodes: {app: {count: 2, zones: [a, b]}, last: {zones: [b], reserve: true}}
network: {regions: {eu: [a], us: [b]}, across_regions: {latency: 40ms}}
services: {api: {nodes: [app, last], instances: 3, cpu: 5ms}}
traffic:
  users: {to: api, from: {region: {eu: 70%, us: 30%}}, arrivals: poisson(100/s)}
  staff: {to: api, from: {region: us}, locality: {envoy: {panic: 20%}}, arrivals: poisson(1/s)}
---
# clocks-of-redis
scenario: s
services:
  api: {instances: 2, cpu: 1ms}
registry: redis
traffic:
  users: {to: api, arrivals: poisson(100/s)}
failures:
  ahead: {at: 10s, clock_jump: redis-host-1, by: 1min, for: 10s}
---
# cold-start
scenario: cold_start
run: {duration: 5s}
services:
  api: {cpu: 1ms, instances: 2, start: {boot: exponential(500ms), warm_up: {for: 1s, speed: 0.3}}}
  web: {cpu: 1ms, memory: {limit: 1GB, per_request: 1MB}, start: {boot: 1s}}
traffic:
  users: {to: api, arrivals: poisson(50/s)}
  others: {to: web, arrivals: poisson(50/s)}
failures:
  dies: {at: 1s, crash: api-1, for: 1s}
---
# concurrency-models
scenario: concurrency-models
run: {duration: 1min, warmup: 10s, replications: 10, seed: 5}
nodes:
  left: {cores: 4}
  right: {cores: 4}
services:
  lookup:     # 0.5 ms of CPU and 50 ms of waiting for others
    nodes: left
    concurrency: goroutines
    cpu: exponential(0.5ms)
    io: {lognormal: {mean: 50ms, cv: 0.2}}
  render:     # 5 ms of CPU on average
    nodes: right
    concurrency: goroutines
    cpu: {bimodal: {low: 2ms, high: 32ms, share: 10%}}
traffic:
  waiting: {to: lookup, arrivals: poisson(700/s), slo: {latency: 100ms}}
  computing: {to: render, arrivals: poisson(600/s), slo: {latency: 100ms}}
variants:
  goroutines: {}
  threads:
    services:
      lookup: {concurrency: {threads: {workers: 32, queue: 128}}}
      render: {concurrency: {threads: {workers: 32, queue: 128}}}
  event_loops:                                    # one process for each core, like a cluster of Node.js
    services:
      lookup: {concurrency: event_loop, instances: 4}
      render: {concurrency: event_loop, instances: 4}
expect:
  - {variant: goroutines, that: waiting.errors < 0.1%}
  - {variant: threads, that: waiting.errors > 5%}
  - {variant: event_loops, that: computing.p50 > 400% of goroutines}
---
# crash-by-the-name-of-a-lone-one
scenario: s
nodes: {db: {}}
services:
  api: {nodes: db, cpu: 5ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
failures:
  node: {at: 1s, crash: db}
  process: {at: 2s, crash: api}
---
# crash-several
scenario: s
nodes: {app: {count: 2}}
services:
  api: {nodes: app, instances: 2, cpu: 5ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
failures:
  both: {at: 1s, crash: [{node: app-1}, {instance: api-2}], for: 1s}
---
# database-failover
scenario: database-failover
run: {duration: 6min, warmup: 10s, drain: 5s, replications: 6, seed: 17}
nodes:
  eu: {zones: [eu], disk: {fsync: 1ms}}
  us: {zones: [us], disk: {fsync: 1ms}}
  third: {zones: [third]}
network:
  same_zone: {latency: 0.25ms}
  across_zones: {latency: 40ms}
stores:
  orders: {postgres@17: {nodes: [eu, us], dcs_nodes: third}}   # the first server, in eu, is the primary
traffic:
  shoppers: {to: orders.write, from: {zone: eu}, arrivals: poisson(100/s), timeout: 1s}
failures:
  europe is cut off: {at: 4min, for: 1min, partition: [{zone: eu}, {zone: [us, third]}]}
variants:
  asynchronous: {}
  synchronous: {stores: {orders: {postgres@17: {synchronous: on}}}}
  machine_dies: {failures: {europe is cut off: null, the primary dies: {at: 4min, for: 1min, crash: eu-1}}}
expect:
  - {variant: asynchronous, that: p50 < 2ms, before: 4min}
  - {variant: synchronous, that: p50 > 80ms, before: 4min}
  - {variant: asynchronous, that: lost > 1000}
  - {variant: synchronous, that: lost < 1}
  - {variant: machine_dies, that: lost < 1}
---
# disk
scenario: disk
nodes:
  log: {disk: {access: 100us, throughput: 200MB/s, fsync: exponential(2ms)}}
services:
  db:
    nodes: log
    steps: [{disk: 4kB}, {disk: sync}, {disk: {bytes: 4KiB, sync: true}, draw: request}, {disk: {sync: true}}]
traffic:
  users: {to: db, arrivals: poisson(50/s)}
---
# distributions-every-one
scenario: s
services:
  api:
    steps:
      - {cpu: {constant: 2ms}}
      - {cpu: {exponential: {mean: 2ms}}}
      - {cpu: {uniform: {low: 1ms, high: 3ms}}}
      - {cpu: {normal: {mean: 2ms, sd: 1ms}}}
      - {cpu: {lognormal: {mean: 2ms, cv: 150%}}}
      - {cpu: {gamma: {mean: 2ms, cv: 0.5}}}
      - {cpu: {erlang: {mean: 2ms, stages: 3}}}
      - {cpu: {weibull: {mean: 2ms, shape: 0.7}}}
      - {cpu: {pareto: {mean: 2ms, shape: 2.5}}}
      - {cpu: {hyperexponential: {mean: 2ms, cv: 2}}}
      - {cpu: {bimodal: {low: 1ms, high: 11ms, share: 10%}}}
      - {cpu: {shifted: {of: constant(3ms), plus: -1ms}}}
      - {cpu: {scaled: {of: {mixture: [{weight: 100%, of: 1ms}]}, times: 2}}}
      - {cpu: {mixture: [{weight: 50%, of: 1ms}, {weight: 50%, of: exponential(3ms)}]}}
      - {cpu: {pareto: {minimum: 1ms, shape: 3}}}
      - {cpu: {hyperexponential: {probabilities: [50%, 50%], means: [1ms, 3ms]}}}
      - {cpu: {empirical: {values: [1ms, 3ms]}}}
      - {cpu: {replay: {values: [1ms, 3ms]}}}
traffic:
  users: {to: api, arrivals: poisson(9/s)}
---
# etcd-sizing
scenario: etcd-sizing
run: {duration: 3min, warmup: 5s, drain: 10s, replications: 10, seed: 11}
nodes:
  db: {count: 7, cores: 4, disk: {fsync: {lognormal: {mean: 2ms, cv: 0.5}}}}
network:
  same_zone: {latency: 0.3ms}
stores:
  config: {etcd: {members: 3, nodes: db}}             # config-1 on db-1, and so on
services:
  api:                                                # asks another member after a timeout
    calls: {config: {timeout: 250ms, retry: {attempts: 3}}}
    steps: [{cpu: 0.1ms}, {call: config.put}]
traffic:
  writers: {to: api, arrivals: poisson(50/s), timeout: 1s}
failures:
  machines die: {crash: [db-1, db-2, db-3, db-4, db-5, db-6, db-7], mtbf: exponential(60s), mttr: 10s}
variants:
  one: {stores: {config: {etcd: {members: 1}}}}
  three: {}
  five: {stores: {config: {etcd: {members: 5}}}}
  seven: {stores: {config: {etcd: {members: 7}}}}
  one_full:
    stores: {config: {etcd: {members: 1}}}
    failures: null
    run: &short {duration: 20s}
    traffic: &bulk {bulk: {to: config.put, arrivals: {closed: {users: 64, think: 1ms}}}}
  three_full: {failures: null, run: *short, traffic: *bulk}
  five_full: {stores: {config: {etcd: {members: 5}}}, failures: null, run: *short, traffic: *bulk}
  seven_full: {stores: {config: {etcd: {members: 7}}}, failures: null, run: *short, traffic: *bulk}
baseline: three
expect:
  - {variant: three, that: writers.p50 > 110% of one}
  - {variant: seven, that: writers.p50 < 120% of three}
  - {variant: five, that: writers.availability > 90%}
  - {variant: three_full, that: bulk.throughput > 1000/s}
---
# failures-at-random
scenario: s
nodes: {app: {count: 2}}
services:
  api: {nodes: app, instances: 2, cpu: 5ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
failures:
  nodes die: {crash: [app-1, app-2], mtbf: exponential(1h), mttr: {lognormal: {mean: 30s, cv: 0.5}}}
  tired: {slow: app-1, factor: 0.5, mtbf: 5s, mttr: 1s}
---
# go-micro
scenario: go-micro
run: {duration: 17min, warmup: 1min, window: 5s, replications: 3, seed: 4}
nodes:
  edge: {count: 3, cores: 4, zones: [a]}
  app: {count: 6, cores: 2, zones: [a]}
  control: {count: 1, cores: 2, zones: [a]}
network:
  same_zone: {latency: 0.3ms}
services:
  api:
    nodes: edge
    instances: 3
    concurrency: goroutines
    endpoints: {hello: [{call: greeter}]}
  greeter:
    nodes: app
    instances: 6
    concurrency: {threads: {workers: 2, queue: 50}}
    io: exponential(10ms)
defaults:
  calls: {balance: random, timeout: 500ms, retry: none} # go-micro selects at random
traffic:
  users: {to: api.hello, from: {zone: a}, arrivals: poisson(240/s), timeout: 2s}
registry: {go_micro: {nodes: control}}
failures:
  a process dies: {crash: greeter-2, at: 2min, for: 4min}
  a machine dies: {crash: app-4, at: 8min, for: 4min}
  the registry restarts: {crash: go_micro-1, at: 14min, for: 2s}
variants:
  as_shipped: {}
  two_tries: {defaults: {calls: {retry: {attempts: 2}}}}
  fresh_cache: {registry: {go_micro: {cache: 5s}}}
  short_registration: {registry: {go_micro: {ttl: 15s, interval: 5s}}}
  told: {registry: {go_micro: {expiry_events: true}}}
baseline: as_shipped
expect:
  - {variant: two_tries, that: errors < 50% of as_shipped}
  - {variant: fresh_cache, that: errors < 100% of as_shipped}
---
# go-service
scenario: go-service
run: {duration: 1min, warmup: 10s, replications: 10, seed: 9}
nodes:
  box: {cores: 4}
  backend: {count: 3}
network:
  same_zone: {latency: {lognormal: {mean: 0.25ms, cv: 0.3}}}
services:
  web:                                      # net/http: a goroutine for each request
    nodes: box
    cores: 4                                # GOMAXPROCS
    concurrency: goroutines
    steps:
      - cpu: exponential(1ms)               # read and parse
      - parallel:                           # a sync.WaitGroup: continues when all have answered
          - call: users
          - call: prices
          - {call: ads, optional: true, timeout: 30ms}    # context.WithTimeout: without an answer, the page has no ads
      - cpu: exponential(2ms)               # render and write
  users: {nodes: backend, cpu: exponential(0.5ms), io: exponential(5ms)}
  prices: {nodes: backend, cpu: exponential(0.5ms), io: exponential(5ms)}
  ads: {nodes: backend, cpu: exponential(1ms), io: {lognormal: {mean: 15ms, cv: 2}}}
traffic:
  visitors: {to: web, arrivals: poisson(300/s), timeout: 1s, slo: {latency: 100ms}}
variants:
  procs_4: {}
  procs_2: {services: {web: {cores: 2}}}
  procs_1: {services: {web: {cores: 1}}}
  one_after_the_other:
    services:
      web:
        steps:
          - cpu: exponential(1ms)
          - call: users
          - call: prices
          - {call: ads, optional: true, timeout: 30ms}
          - cpu: exponential(2ms)
expect:
  - {variant: procs_1, that: p99 > 300% of procs_4}
  - {variant: procs_2, that: p99 < 130% of procs_4}
  - {variant: one_after_the_other, that: mean > 120% of procs_4}
play:
  services.web.cores: 1..4
  run.load: 50%..400%
---
# graceful-restarts
scenario: s
services:
  api: {instances: 2, steps: [{call: db}], drain: 30s}
  db: {instances: 2, cpu: 1ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
failures:
  one: {at: 10s, restart: api-1, graceful: true, for: 5s}
  without a drain: {at: 20s, restart: db-1, graceful: true, for: 5s}
  all: {at: 50s, rolling_restart: api, every: 5s, graceful: true, for: 10s}
  killed: {at: 40s, restart: db-2, for: 5s}
---
# gray-failure
scenario: gray-failure
run: {duration: 1min, warmup: 10s, replications: 6, seed: 17}
nodes:
  edge: {count: 2, cores: 4}
  machine: {count: 8}
network:
  same_zone: {latency: 0.25ms}
services:
  gateway:
    nodes: edge
    instances: 2
    concurrency: {threads: {workers: 32, queue: 64}}
    steps: [{cpu: exponential(1ms)}, {call: store}]
    calls: {store: {timeout: 1s, retry: {attempts: 2}, transport: {go-net-http@1.22: {connect_timeout: 100ms}}}}
  store:
    nodes: machine
    instances: 8
    cpu: exponential(4ms)
traffic:
  users: {to: gateway, arrivals: poisson(800/s)}
variants:
  all_well: {}
  process_dead: {failures: {store-3 is dead: {at: 20s, for: 20s, crash: store-3}}}
  host_dead: {failures: {machine-3 is dead: {at: 20s, for: 20s, crash: machine-3}}}
  slow: {failures: {machine-3 is slow: {at: 20s, for: 20s, slow: machine-3, factor: 0.1}}}
  slow_power_of_two:
    failures: {machine-3 is slow: {at: 20s, for: 20s, slow: machine-3, factor: 0.1}}
    services: {gateway: {calls: {store: {balance: power_of_two}}}}
  slow_least_outstanding:
    failures: {machine-3 is slow: {at: 20s, for: 20s, slow: machine-3, factor: 0.1}}
    services: {gateway: {calls: {store: {balance: least_outstanding}}}}
  process_dead_least_outstanding:
    failures: {store-3 is dead: {at: 20s, for: 20s, crash: store-3}}
    services: {gateway: {calls: {store: {balance: least_outstanding}}}}
baseline: host_dead
expect:
  - {variant: process_dead, that: errors < 2%}
  - {variant: host_dead, that: errors < 2%}
  - {variant: slow, that: errors > 10%}
  - {variant: slow_power_of_two, that: errors < 0.5%}
play:
  services.gateway.calls.store.balance: [round_robin, random, power_of_two, least_outstanding]
  Slow host's speed: {failures.machine-3 is slow.factor: 0.05..0.95:19}
---
# health-checks
scenario: s
defaults:
  calls: {health: {haproxy@2.6: {interval: 1s, fast_interval: 500ms, fall: 2, endpoint: live}}}
services:
  web: {instances: 2, steps: [{call: api.main}]}
  api: {instances: 2, endpoints: {main: [{cpu: 1ms}], live: [{cpu: 10us}]}}
traffic:
  users: {to: web, arrivals: poisson(100/s), health: nginx-plus@r31}
  others: {to: web, arrivals: poisson(10/s)}
---
# leader-elected
scenario: s
nodes: {app: {count: 3}, infra: {count: 3}}
registry: {consul: {nodes: infra}}
stores: {locks: {etcd: {nodes: infra}}}
services:
  scheduler: {nodes: app, instances: 3, leader_elected: {store: locks, lease: 10s}, cpu: 1ms}
  clerk: {nodes: app, instances: 2, leader_elected: consul, cpu: 1ms}
traffic:
  users: {to: scheduler, arrivals: poisson(1/s)}
  others: {to: clerk, arrivals: poisson(1/s)}
---
# links-fail
scenario: s
nodes: {app: {count: 3, zones: [a, b, c]}, db: {zones: [a]}}
network: {across_zones: {latency: 1ms}}
services:
  api: {nodes: app, instances: 3, steps: [{cpu: 1ms}, {call: db}]}
  db: {nodes: db, cpu: 1ms}
traffic:
  users: {to: api, from: {zone: a}, arrivals: poisson(100/s)}
failures:
  cut: {link_down: [{between: [a, b]}, {from: a, to: c}], mtbf: exponential(1min), mttr: 5s}
  weak: {at: 5s, link_slow: {between: [a, c]}, latency_factor: 10}
---
# locks
scenario: locks
run: {duration: 3min, warmup: 10s, drain: 30s, window: 5s, replications: 5, seed: 5}
nodes:
  work: {count: 3}
  books: {}
  control: {count: 5}
network:
  same_zone: {latency: 0.5ms}
stores:
  locks: {etcd@3.5: {nodes: control}}
invariants: [fencing, linearizable]
services:
  worker:
    nodes: work
    instances: 3
    steps:
      - lock: {store: locks, key: orders, lease: 5s, wait: 20s, steps: [{io: exponential(300ms)}, {call: ledger.write}]}
  ledger:
    nodes: books
    endpoints:
      write: [{guard: {resource: ledger, fencing: false}}]
traffic:
  jobs: {to: worker, arrivals: poisson(1.5/s)}
failures:
  stalls: {pause: [work-1, work-2, work-3], mtbf: exponential(30s), mttr: 8s}
variants:
  no_fencing: {}
  fencing: {services: {ledger: {endpoints: {write: [{guard: {resource: ledger, fencing: true}}]}}}}
  long_lease:
    services:
      worker:
        steps:
          - lock: {store: locks, key: orders, lease: 30s, wait: 20s, steps: [{io: exponential(300ms)}, {call: ledger.write}]}
  consul: # refuses sessions below 10 s
    stores: {locks: {etcd@3.5: null, consul: {servers: 3, nodes: control}}}
    services:
      worker:
        steps:
          - lock: {store: locks, key: orders, lease: 10s, wait: 20s, steps: [{io: exponential(300ms)}, {call: ledger.write}]}
  redlock: {stores: {locks: {etcd@3.5: null, redlock: {nodes: control}}}}
  clocks:
    stores: {locks: {etcd@3.5: null, redlock: {nodes: control}}}
    failures:
      stalls: null
      clocks leap: {clock_jump: [control-1, control-2, control-3], by: 10s, mtbf: exponential(10s), mttr: 1s, common_cause: 100%}
expect:
  - {variant: fencing, that: p50 < 5s}                         # fails where a stale write is accepted
  - {variant: long_lease, that: mean > 100% of fencing}
---
# loss-and-latency
scenario: s
nodes: {app: {count: 3, zones: [a, b, c]}, db: {zones: [a]}}
network: {across_zones: {latency: 1ms}}
services:
  api: {nodes: app, instances: 3, steps: [{cpu: 1ms}, {call: db}]}
  db: {nodes: db, cpu: 1ms}
traffic:
  users: {to: api, from: {zone: a}, arrivals: poisson(100/s)}
failures:
  burst: {at: 40s, loss: 5%, for: 20s}
  from b: {at: 40s, loss: 100%, from: {zone: b}, for: 20s}
  late: {at: 40s, latency: 50ms, between: [{zone: a}, {zone: b}], for: 20s}
---
# map-reduce
scenario: map-reduce
run: {duration: 3min, warmup: 10s, replications: 3, seed: 9}
nodes: {cluster: {count: 10}}
network: {same_zone: {latency: 0.5ms, bandwidth: 10Gbps}}
services:
  job:
    steps:
      - {parallel: {times: 100, of: [{call: mapper}]}}
      - {parallel: {times: 10, of: [{call: reducer}]}}
  mapper: {nodes: cluster, instances: 10, concurrency: {threads: {workers: 1}}, cpu: 100ms, response: 1MB}
  reducer: {nodes: cluster, instances: 10, concurrency: {threads: {workers: 1}}, cpu: 500ms, request: 10MB}
traffic:
  users: {to: job, arrivals: {closed: {users: 1, think: 100ms}}, slo: {latency: 4s}}
failures:
  one slows: {at: 0s, slow: cluster-7, factor: 0.2}
variants:
  all_equal: {failures: {one slows: null}}
  one_slow: {}
  backups:
    services: {job: {calls: {mapper: {hedge: {after: 1200ms, attempts: 2}}, reducer: {hedge: {after: 800ms, attempts: 2}}}}}
expect:
  - {variant: all_equal, that: p50 < 1.8s}
  - {variant: one_slow, that: p50 > 7s}
  - {variant: backups, that: p50 < 50% of one_slow}
---
# memory
scenario: memory
nodes: {app: {count: 2, memory: 8GB}}
services:
  api: {nodes: app, instances: 2, cpu: 1ms, memory: {limit: 500MB, base: 200MB, per_request: 2MB}}
  web: {nodes: app, cpu: 1ms, memory: {per_request: 1MiB}}
  log: {cpu: 1ms}
traffic:
  users: {to: {api: 1, web: 1, log: 1}, arrivals: poisson(50/s)}
---
# memory-pressure
scenario: s
nodes: {app: {count: 2, memory: 8GB}}
services:
  api: {nodes: app, instances: 2, cpu: 1ms, memory: {base: 1GB}}
traffic:
  users: {to: api, arrivals: poisson(50/s)}
failures:
  hog: {at: 5s, memory_pressure: app-2, bytes: 6GB, for: 1s}
  leak: {at: 5s, memory_pressure: api-1, bytes: 6GB}
---
# metastable
scenario: metastable
run: {duration: 4min, warmup: 20s, replications: 4, seed: 4}
services:
  shop:
    instances: 4
    cores: 8
    steps: [{cpu: exponential(1ms)}, {call: db}]
    calls: {db: {timeout: 1s, retry: {attempts: 3}}}
  db:
    concurrency: {threads: {workers: 4}}    # with an unlimited queue
    cpu: exponential(10ms)                  # 400 requests a second
traffic:
  users: {to: shop, arrivals: poisson(240/s), slo: {latency: 1s}}
failures:
  slow database: {at: 60s, slow: db-host-1, factor: 0.2, for: 10s}
variants:
  nothing: {}
  two_tries: {services: {shop: {calls: {db: {retry: {attempts: 2}}}}}}
  budget: {services: {shop: {calls: {db: {retry: {budget: envoy}}}}}}
  breaker: {services: {shop: {calls: {db: {breaker: {resilience4j: {open_for: 5s}}}}}}}
  short_queue: {services: {db: {limit: {fixed: {concurrent: 4, queue: 100}}}}}
  lifo: {services: {db: {limit: lifo}}}
  cancel: {services: {shop: {calls: {db: {on_timeout: cancel}}}}}     # the database drops what nobody waits for
expect:
  - {variant: nothing, that: availability < 5%, after: 2min}
  - {variant: two_tries, that: availability < 5%, after: 2min}
  - {variant: budget, that: availability > 99%, after: 2min}
  - {variant: breaker, that: availability > 99%, after: 2min}
  - {variant: short_queue, that: availability > 99%, after: 2min}
  - {variant: lifo, that: availability > 99%, after: 2min}
  - {variant: cancel, that: availability > 99%, after: 2min}
play:
  run.load: 50%..160%
  Trouble lasts: {failures.slow database.for: 1s..30s}
  services.shop.calls.db.timeout: 200ms..3s
---
# network-racks-and-regions
scenario: s
nodes: {app: {count: 6, zones: [a, b, c], racks: 2}}
network:
  same_rack: {latency: 50us}
  same_zone: {latency: 0.2ms}
  across_zones: {latency: 1ms}
  across_regions: {latency: 40ms}
  regions: {eu: [a, b], us: c}
  between: [{from: b, to: c, latency: 30ms}]
services:
  api: {nodes: app, instances: 6, steps: [{call: log}]}
  log: {zone: a, io: 1ms}
traffic:
  users: {to: api, from: {zone: a}, arrivals: poisson(100/s)}
---
# overload
scenario: overload
run: {duration: 40s, warmup: 10s, replications: 4, seed: 5, load: 160%}
services:
  api: {instances: 2, concurrency: {threads: {workers: 4}}, io: exponential(10ms)}   # with an unlimited queue
traffic:
  callers: {to: api, arrivals: poisson(800/s), timeout: 1s, slo: {latency: 1s}}
variants:
  no_limit: {}
  fixed: {services: {api: {limit: {fixed: {concurrent: 4, queue: 20}}}}}
  token_bucket: {services: {api: {limit: {token_bucket: {rate: 380/s, burst: 20}}}}}
  leaky_bucket: {services: {api: {limit: {leaky_bucket: {rate: 380/s, burst: 20}}}}}
  aimd: {services: {api: {limit: aimd}}}
  vegas: {services: {api: {limit: vegas}}}
  gradient2: {services: {api: {limit: gradient2}}}
  envoy_adaptive: {services: {api: {limit: envoy_adaptive}}}
  envoy_admission: {services: {api: {limit: envoy_admission}}}
  codel: {services: {api: {limit: codel}}}
  quick_codel: {services: {api: {limit: {codel: {interval: 10ms}}}}}
  folly_codel: {services: {api: {limit: folly_codel}}}
  adaptive_lifo: {services: {api: {limit: adaptive_lifo}}}
expect:
  - {variant: no_limit, that: availability < 1%}
  - {variant: envoy_admission, that: availability < 1%}
  - {variant: fixed, that: availability > 60%}
  - {variant: gradient2, that: availability > 60%}
  - {variant: envoy_adaptive, that: p50 < 50% of fixed}
  - {variant: aimd, that: p50 > 300% of gradient2}
play:
  run.load: 50%..300%
  traffic.callers.timeout: 100ms..3s
---
# partition
scenario: partition
run: {duration: 1min, warmup: 10s, drain: 10s, replications: 6, seed: 23}
nodes:
  machine: {count: 3, zones: [a, b, c], cores: 2}
network:
  same_zone: {latency: 0.25ms}
  across_zones: {latency: 1ms}
  transport: {go-net-http@1.22: {connect_timeout: 200ms}}
services:
  orders:
    nodes: machine
    instances: 3                                      # one in each zone
    cpu: exponential(4ms)
traffic:
  in_a: {to: orders, from: {zone: a}, arrivals: poisson(100/s), timeout: 500ms, retry: {attempts: 2}}
  in_b: {to: orders, from: {zone: b}, arrivals: poisson(100/s), timeout: 500ms, retry: {attempts: 2}}
  in_c: {to: orders, from: {zone: c}, arrivals: poisson(100/s), timeout: 500ms, retry: {attempts: 2}}
variants:
  whole: {}
  complete: {failures: {a is alone: {at: 20s, for: 20s, partition: [{zone: a}, {zone: [b, c]}]}}}
  partial: {failures: {a and b are apart: {at: 20s, for: 20s, partition: [{zone: a}, {zone: b}]}}}
  one_way: {failures: {a does not hear b: {at: 20s, for: 20s, partition: {from: {zone: b}, to: {zone: a}}}}}
  one_way_grpc:
    failures: {a does not hear b: {at: 20s, for: 20s, partition: {from: {zone: b}, to: {zone: a}}}}
    network: {transport: grpc-go@1.60}
  one_way_ideal:
    failures: {a does not hear b: {at: 20s, for: 20s, partition: {from: {zone: b}, to: {zone: a}}}}
    network: {transport: ideal}
expect:
  - {variant: complete, that: in_a.errors > 150% of partial}
  - {variant: partial, that: in_c.errors < 0.1%}
  - {variant: one_way, that: in_a.errors > 2%}
---
# partition-of-some-places
scenario: s
nodes: {app: {count: 3, zones: [a, b, c]}, db: {zones: [a]}}
network: {across_zones: {latency: 1ms}}
services:
  api: {nodes: app, instances: 3, steps: [{cpu: 1ms}, {call: db}]}
  db: {nodes: db, cpu: 1ms}
traffic:
  users: {to: api, from: {zone: a}, arrivals: poisson(100/s)}
failures:
  apart: {at: 40s, partition: [{source: users}, [{node: app-1}, {node: app-2}]], for: 20s}
  pools: {at: 5s, partition: [{nodes: app}, {node: db}], for: 20s}
---
# pause-a-process-and-a-host
scenario: s
nodes: {app: {count: 2}}
services:
  api: {nodes: app, instances: 2, cpu: 5ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
failures:
  collects: {at: 40s, pause: api-1, for: 500ms}
  stalls: {at: 5s, pause: app-2}
---
# presets-without-their-version
scenario: s
network: {transport: grpc-go}
services:
  web: {steps: [{call: api}], calls: {api: {transport: {go-net-http: {max_idle: 10}}, health: haproxy}}}
  api: {instances: 2, cpu: 5ms}
traffic:
  users: {to: web, arrivals: poisson(100/s)}
---
# queues
scenario: queues
nodes: {app: {count: 2, disk: {fsync: 1ms}}}
stores:
  jobs: {rabbitmq@4.3: {nodes: app, queues: {mail: {delivery_limit: none, dead_letters: failed}, failed: {}}}}
services:
  api: {steps: [{publish: jobs.mail}], calls: {jobs: {timeout: 1s, retry: {attempts: 3}}}}
  mailer: {nodes: app, cpu: 1ms, consume: {jobs.mail: {prefetch: 20, failed: discard}}}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
---
# quickstart
scenario: quickstart
run: {duration: 2min, warmup: 20s, replications: 10, seed: 7}
nodes:
  app: {count: 4, zones: [a, b], cores: 2}   # app-1 and app-3 in zone a, app-2 and app-4 in zone b
network:
  same_zone: {latency: {lognormal: {mean: 0.25ms, cv: 0.3}}}
  across_zones: {latency: {lognormal: {mean: 1ms, cv: 0.3}}}
defaults:
  calls: {balance: round_robin, timeout: 200ms, retry: {attempts: 2}}
services:
  shop:                                                          # the monolith, once on each node
    nodes: app
    instances: 4
    steps:
      - cpu: exponential(1ms)
      - parallel:
          - [{cpu: exponential(2ms)}, {io: exponential(5ms)}]    # the cart
          - [{cpu: exponential(2ms)}, {io: exponential(5ms)}]    # the prices
      - cpu: exponential(3ms)                                    # the order
      - io: exponential(8ms)
traffic:
  shoppers:
    to: shop
    from: {zone: a}
    arrivals: poisson(400/s)
    balance: round_robin
    timeout: 500ms
    retry: {attempts: 3}
    slo: {latency: 300ms}
failures:
  app-2 dies: {at: 60s, crash: app-2, for: 10s}
variants:
  monolith: {}
  microservices:
    replace: [services]
    services:
      gateway:
        nodes: app
        instances: 4
        steps:
          - cpu: exponential(1ms)
          - parallel: [{call: cart}, {call: price}]
          - call: order
      cart: {nodes: app, instances: 4, cpu: exponential(2ms), io: exponential(5ms)}
      price: {nodes: app, instances: 4, cpu: exponential(2ms), io: exponential(5ms)}
      order: {nodes: app, instances: 4, cpu: exponential(3ms), io: exponential(8ms)}
    traffic: {shoppers: {to: gateway}}
expect:
  - {variant: microservices, that: p99 > 150% of monolith}
  - {variant: microservices, that: errors > 200% of monolith}
play:
  run.load: 50%..300%
  traffic.shoppers.balance: [round_robin, random, power_of_two, least_outstanding]
  defaults.calls.balance: [round_robin, random, power_of_two, least_outstanding]
  defaults.calls.timeout: 20ms..500ms
---
# registries
scenario: registries
run: {duration: 46min, warmup: 1min, window: 10s, replications: 3, seed: 5}
nodes:
  edge: {count: 3, zones: [a, b, c], cores: 4}
  app: {count: 10, zones: [a, b, c], cores: 4}
  control: {count: 3, zones: [a, b, c], cores: 2} # the registry's servers, if it has any
network:
  same_zone: {latency: 0.25ms}
  across_zones: {latency: 1ms}
services:
  shop: {nodes: edge, instances: 3, endpoints: {page: [{call: cart}]}}
  cart: {nodes: app, instances: 10, io: exponential(10ms)}
defaults:
  calls: {timeout: 250ms} # one attempt; callers use every listed instance in turn
traffic:
  users: {to: shop.page, from: {zone: a}, arrivals: poisson(20/s), timeout: 1s}
failures:
  one killed: {crash: cart-3, at: 2min, for: 6min}
  three killed: {crash: [cart-4, cart-5, cart-6], at: 607s, for: 6min}
  leader killed: {crash: {leader: registry}, at: 1093s, for: 1min}
  one killed with the leader: {crash: cart-7, at: 1093s, for: 6min}
  registry down: {crash: [control-1, control-2, control-3], at: 1583s, for: 4min}
  one killed without a registry: {crash: cart-8, at: 1593s, for: 10min}
  zone cut off: {partition: [{zone: c}, [{zone: a}, {zone: b}]], at: 2323s, for: 4min}
variants:
  static: {registry: static} # a list in a file
  dns: {registry: {dns: {nodes: control}}} # names with a TTL of 60 s; nobody checks the instances
  etcd: {registry: {etcd: {nodes: control}}} # leases of 10 s that each instance keeps alive; watches
  consul: {registry: {consul: {nodes: control}}} # an agent on each node probes every 10 s; blocking queries
  eureka: {registry: {eureka: {nodes: control}}} # renewals every 30 s, and several caches
  kubernetes: {registry: {kubernetes: {nodes: control}}} # kubelets probe every 10 s, proxies follow endpoint slices
baseline: static
expect:
  - {variant: static, that: errors > 150% of etcd}
  - {variant: etcd, that: errors < 100% of eureka}
---
# registry-by-variant
scenario: s
services:
  api: {instances: 3, cpu: 1ms}
registry: {dns: {ttl: 5s}}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
variants:
  base: {}
  other: {registry: {dns@nginx-1.24: {cache: shared}}}   # another version is another kind: it replaces
  shared: {registry: {dns: {cache: shared}}}             # the same kind: merged
  none: {registry: static}
---
# registry-consul
scenario: s
nodes: {app: {count: 2}, infra: {count: 3}}
services:
  web: {nodes: app, registry: static, steps: [{cpu: 1ms}, {call: api}]}
  api: {nodes: app, instances: 2, cpu: 1ms}
registry: {consul@1.17: {nodes: infra, consistency: stale, raft_multiplier: 1, deregister_critical_after: 90s}}
traffic:
  users: {to: web, arrivals: poisson(100/s)}
---
# registry-day
scenario: registry-day
run: {duration: 24h, warmup: 10min, window: 10min, replications: 5, seed: 9}
nodes:
  edge: {count: 2, cores: 4}
  app: {count: 8, cores: 4}
  control: {count: 3, cores: 2, disk: {fsync: {lognormal: {mean: 2ms, cv: 0.5}}}}
network:
  same_zone: {latency: 0.25ms}
services:
  shop: {nodes: edge, instances: 2, endpoints: {page: [{call: cart}]}}
  cart: {nodes: app, instances: 8, io: exponential(10ms), start: {boot: 20s}, drain: 5s}
defaults:
  calls: {timeout: 250ms}
traffic:
  users: {to: shop.page, arrivals: poisson(5/s), timeout: 1s}
registry: {etcd: {nodes: control}}
rollouts:
  version 2: {at: 10h, service: cart, change: {io: exponential(9ms)}}
failures:
  crash: {crash: cart-3, at: 6h, for: 10min}
  slow disks: {slow_disk: [control-1, control-2, control-3], factor: 0.0002, at: 20h, for: 30min}
variants:
  apart: {}
  together: {failures: {slow disks: {at: 595min}}} # from 9:55
expect:
  - {variant: apart, that: availability > 99.99%}
  - {variant: together, that: availability < 99%}
---
# registry-dns
scenario: s
nodes: {app: {count: 2}, infra: {count: 2}}
services:
  web: {nodes: app, instances: 2, steps: [{cpu: 1ms}, {call: api}]}
  api: {nodes: app, instances: 2, cpu: 1ms, registry: static}
registry: {dns@java-21: {members: 2, nodes: infra, ttl: 20s, health: route53@2024, operator: 10min}}
traffic:
  users: {to: web, arrivals: poisson(100/s)}
---
# registry-redis
scenario: s
nodes: {app: {count: 2}, infra: {count: 3}}
services:
  web: {nodes: app, registry: static, steps: [{cpu: 1ms}, {call: api}]}
  api: {nodes: app, instances: 2, cpu: 1ms}
registry: {redis: {nodes: infra, sentinels: 5, quorum: 3, down_after: 2s, read_from: replica}}
traffic:
  users: {to: web, arrivals: poisson(100/s)}
---
# restarts
scenario: s
nodes: {app: {count: 3, zones: [a, b, c]}, db: {zones: [a]}}
network: {across_zones: {latency: 1ms}}
services:
  api: {nodes: app, instances: 3, steps: [{cpu: 1ms}, {call: db}]}
  db: {nodes: db, cpu: 1ms}
traffic:
  users: {to: api, from: {zone: a}, arrivals: poisson(100/s)}
failures:
  again: {at: 5s, restart: db, for: 1s}
  roll: {at: 10s, rolling_restart: api, every: 2500ms, for: 1s}
---
# run-warmup-auto-with-a-level-rate
scenario: s
run: {warmup: auto, duration: 1min}
services:
  api: {cpu: 5ms}
traffic:
  stairs: {to: api, arrivals: {steps: [{at: 0s, rate: 9/s}, {at: 10s, rate: 9/s}]}}
  bursts: {to: api, arrivals: {mmpp: [{rate: 1/s, for: 1s}, {rate: 9/s, for: 1s}]}}
---
# sizes-of-messages
scenario: s
network: {same_zone: {latency: 1ms, bandwidth: 1Gbps}}
services:
  api:
    request: 2KB
    response: 10kB
    endpoints:
      read: {steps: [{cpu: 1ms}, {call: db}, {call: log}]}
      write: {request: 1MB, response: 512B, steps: []}
      ping: [{cpu: 1ms}]
  db: {io: 5ms, response: 2KiB}
  log: {io: 5ms}
traffic:
  users: {to: {api.read: 1, api.write: 1, api.ping: 1}, from: {zone: default}, arrivals: poisson(100/s)}
---
# store-locks
scenario: s
nodes: {infra: {count: 5}}
services:
  job:
    steps:
      - lock: {store: locks, key: orders, steps: [{cpu: 1ms}, {call: ledger}]}
      - lock: {store: spare, key: orders, lease: 10s, wait: 5s, steps: [{repeat: {times: 2, steps: [{io: 1ms}]}}]}
  ledger: {steps: [{guard: {resource: ledger, fencing: true}}]}
stores:
  locks: {etcd: {members: 5, nodes: infra}}
  spare: {redlock: {nodes: infra, drift: 2%}}
traffic:
  users: {to: job, arrivals: poisson(1/s)}
---
# store-postgres
scenario: s
nodes: {db: {count: 3, disk: {fsync: 1ms}}}
services:
  api: {steps: [{call: orders.write}, {call: alone.write}]}
stores:
  orders: {postgres@17: {nodes: db, replicas: 2, synchronous: remote_write, quorum: 2}}
  alone: {postgres: {replicas: 0, wait_for_disk: false, max_connections: 10}}
traffic:
  users: {to: api, arrivals: poisson(1/s)}
---
# stream-lag
scenario: stream-lag
run: {duration: 150s, warmup: 0s, replications: 4}
nodes:
  infra: {cores: 4, disk: {fsync: exponential(1ms)}}
  work: {count: 6, cores: 1}
network: {same_zone: {latency: 0.5ms}}
stores:
  stream: {rabbitmq@4.3: {nodes: infra, queues: {readings: {}}}}
services:
  processor:
    nodes: work
    instances: 3
    concurrency: {threads: {workers: 1}}
    cpu: 10ms
    consume: {stream.readings: {prefetch: 20}}
traffic:
  sensors: {to: stream.readings, arrivals: {spike: {base: 200/s, peak: 500/s, at: 30s, for: 30s}}}
variants:
  three: {}
  four: {services: {processor: {instances: 4}}}
  six: {services: {processor: {instances: 6}}}
expect:
  - {variant: three, that: done_p99 > 19s and done_p99 < 21s}
  - {variant: four, that: done_p99 > 6.5s and done_p99 < 8.5s}
  - {variant: six, that: done_p99 < 100ms}
play:
  services.processor.instances: 1..6
  run.load: 50%..200%
---
# tail-at-scale
scenario: tail-at-scale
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
---
# topology-graph-link-by-link
scenario: s
nodes: {app: {count: 2, at: [New York, 1]}}
network:
  regions: {east: eu, west: us}
  topology:
    graph:
      latency: 4ms
      bandwidth: 1Gbps
      links:
        - {between: [oslo, 1]}
        - {from: 1, to: New York, latency: 40ms, bandwidth: 2Gbps, sharing: fair}
        - {from: New York, to: 1, latency: 50ms}
      vertices: {New York: {zone: us}, "1": {zone: eu, rack: r7}}
services:
  api: {nodes: app, instances: 2, cpu: 5ms}
traffic:
  users: {to: api, from: {vertex: oslo}, arrivals: poisson(100/s)}
failures:
  one node: {at: 30s, crash: app-1}
---
# topology-leaf-spine
scenario: s
nodes: {app: {count: 6}}
network: {topology: {leaf_spine: {spines: 2, leaves: 3, hosts: 2, latency: 10us, bandwidth: 10Gbps, sharing: fair}}}
services:
  api: {nodes: app, instances: 6, steps: [{call: db}]}
  db: {nodes: app, instances: 4, cpu: 5ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
---
# topology-ring-with-nodes-at-vertices
scenario: s
nodes: {app: {count: 3, zones: [x, y], at: [ring-2, ring-4]}, db: {count: 2}}
network: {topology: {ring: {vertices: 6, latency: 1ms, jitter: exponential(0.1ms), loss: 0.1%}}}
services:
  api: {nodes: app, instances: 3, steps: [{call: db}]}
  db: {nodes: db, instances: 2, cpu: 5ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
---
# topology-star
scenario: s
nodes: {app: {count: 4}}
network: {same_node: {latency: 20us}, topology: {star: {leaves: 3, latency: 0.1ms, bandwidth: 1Gbps}}}
services:
  api: {nodes: app, instances: 4, steps: [{call: db}]}
  db: {cpu: 5ms}
traffic:
  users: {to: api, from: {vertex: hub}, arrivals: poisson(100/s)}
---
# traffic-mix
scenario: s
services:
  api: {endpoints: {buy: [{cpu: 5ms}], look: [{cpu: 1ms}]}}
traffic:
  users: {to: {api.buy: 10%, api.look: 90%}, arrivals: poisson(9/s), timeout: 1s, retry: {attempts: 3}, slo: {latency: 300ms}}
---
# transports
scenario: transports
run: {duration: 10s, warmup: 1s}
nodes: {app: {count: 2, zones: [a, b]}, db: {zones: [b]}}
network:
  transport: tcp
  same_zone: {latency: 0.2ms}
  across_zones: {latency: 1ms, jitter: exponential(0.1ms), loss: 0.1%, bandwidth: 1Gbps, sharing: fair}
defaults: {calls: {transport: {go-net-http@1.22: {max_idle: 10, connect_timeout: 1s, keep_alive: none, tls: true}}}}
services:
  api:
    nodes: app
    instances: 2
    request: 2kB
    response: 20kB
    steps: [{cpu: 1ms}, {call: db, transport: {tcp: {streams: 100, max_connections: 1, receive_window: 64KiB}}}]
  db: {nodes: db, io: exponential(2ms)}
  metrics: {nodes: db, cpu: 0.1ms, request: 200B}
traffic:
  users: {to: api, from: {zone: a}, arrivals: poisson(50/s), timeout: 1s}
  samples: {to: metrics, from: {zone: a}, arrivals: constant(10/s), transport: {udp: {datagram: 1400B}}, timeout: 100ms}
  probes: {to: metrics, from: {zone: a}, arrivals: constant(1/s), transport: {ideal: {resend: 100ms}}}
failures:
  names: {at: 5s, dns_outage: [api, db], for: 2s}
---
# what-requests-carry
scenario: s
defaults: {calls: {deadline: 500ms}}
services:
  api: {steps: [{call: db}, {call: db, deadline: none}]}
  db: {io: 5ms}
traffic:
  one: {to: api, arrivals: poisson(9/s), priority: 3, labels: beta, deadline: 1s}
  mix: {to: api, arrivals: poisson(9/s), priority: {0: 90%, -2: 10%}, labels: [mobile, beta]}
  plain: {to: api, arrivals: poisson(9/s)}
---
# words-that-old-yaml-took-for-booleans
scenario: yes
services:
  on: {steps: [{call: no, retry: {attempts: 2, on: [timeout]}}]}
  no: {io: 5ms}
traffic:
  y: {to: on, arrivals: poisson(9/s)}
---
# shards-0.5.0
scenario: shards
run: {duration: 8s}
network: {same_zone: {latency: 0.2ms}}
stores:
  db: {postgres: {shards: 4, read_cpu: exponential(4ms)}}
  mc: {memcached: {shards: {count: 2, by: ring}}}
  rd: {redis: {shards: 3, replicas: 1}}
services:
  api:
    instances: 2
    calls: {db: {timeout: 1s}}
    endpoints:
      get: [{call: db.read}]
      cached: [{call: db.read, cache: {shared: {in: mc}}}]
      find: [{scatter: idx, need: 50%, timeout: 10ms}, {broadcast: gw}, {scatter: rd.get}]
      pay: [{two_phase_commit: {stores: [db], steps: [{scatter: db, keys: 2, steps: [{transaction: {store: db, steps: []}}]}]}}]
  idx: {shards: {count: 3, by: range}, instances: 2, cpu: exponential(3ms)}
  gw: {instances: 5, cpu: 1ms}
traffic:
  u: {to: {api.get: 70%, api.cached: 10%, api.find: 10%, api.pay: 10%}, arrivals: poisson(200/s), key: zipf(1000), slo: {latency: 50ms}}
  d: {to: idx, arrivals: poisson(50/s), key: sequential(1000)}
variants:
  grow: {rollouts: {grow: {at: 2s, service: db, reshard: {shards: 5, dedicated: 1, data: 50MB}}}}
  die: {failures: {x: {at: 2s, crash: idx-s2, for: 5s}, y: {at: 2s, crash: {leader: db-s2}}}}
---
# drain-of-nodes-0.5.0
scenario: drain-of-nodes
run: {duration: 1min}
nodes: {app: {count: 3, cores: 2, autoscale: {max: 4, provision: 10s}}}
services:
  api: {nodes: app, instances: 3, cores: 2, cpu: 5ms, disruption_budget: {min_available: 50%}}
traffic: {users: {to: api, arrivals: poisson(20/s)}}
failures:
  upgrade: {at: 10s, drain: app, at_once: 2, for: 20s, force_after: 30s}
---
# canary-0.5.0
scenario: canary
run: {duration: 3min, warmup: 10s, replications: 5}
services:
  stock: {instances: 4, cpu: exponential(3ms), start: {boot: 3s}, drain: 5s}
traffic:
  shoppers: {to: stock, arrivals: poisson(400/s)}
rollouts:
  version 2: {at: 1min, service: stock, change: {fail: 10%}}
variants:
  canary:
    rollouts: {version 2: {by: {flagger@1.44: {step: 5%, interval: 20s, threshold: 2, while: errors < 1%}}}}
  rolling: {rollouts: {version 2: {by: kubernetes@1.35}}}
  all_at_once: {rollouts: {version 2: {by: {kubernetes@1.35: {surge: 100%, unavailable: 0%}}}}}
expect:
  - {variant: canary, that: errors < 0.3%, title: The canaries spare nearly everybody}
  - {variant: canary, that: errors < 0.1%, after: 145s, title: The bad version is gone after 80 s}
  - {variant: rolling, that: errors > 9%, after: 70s, title: A rolling update brings it to everybody}
play:
  New version fails: {rollouts.version 2.change.fail: 1%..50%}
  Canaries get: {rollouts.version 2.by.flagger@1.44.step: 5%..50%:10}
---
# too-many-clients-0.5.0
scenario: too-many-clients
run: {duration: 5min, warmup: 20s, replications: 3, window: 5s}
stores: {db: {postgres: {replicas: 0, max_connections: 100}}}
services:
  web:
    cores: 1
    steps: [{cpu: exponential(20ms)}, {call: db.read}]
    calls: {db: {timeout: 1s, transport: {tcp: {min_connections: 25, max_connections: 25}}}}
    autoscale: {kubernetes: {min: 2, max: 8, cpu: 60%}}
traffic: {users: {to: web, arrivals: {ramp: {from: 40/s, to: 170/s, at: 30s, over: 3min}}}}
variants:
  large_pools: {}
  small_pools: {services: {web: {calls: {db: {transport: {tcp: {min_connections: 10, max_connections: 10}}}}}}}
  sessions: {stores: {db: {postgres: {pgbouncer: {pool_mode: session, default_pool_size: 100, max_client_conn: 1000}}}}}
  transactions: {stores: {db: {postgres: {pgbouncer: {pool_mode: transaction, max_client_conn: 1000}}}}}
expect:
  - {variant: large_pools, that: availability < 85%, after: 4min}
  - {variant: small_pools, that: availability > 99.9%}
  - {variant: sessions, that: availability < 85%, after: 4min}
  - {variant: transactions, that: availability > 99.9%}
---
# outbox-0.5.0
scenario: outbox
judge_by: violations
run: {duration: 2min, warmup: 5s, replications: 6}
network: {same_zone: {latency: 0.5ms}}
stores:
  db: {postgres@17: {replicas: 0}}
  events: {rabbitmq: {queues: {orders: {}}}}
services:
  shop:
    endpoints:
      buy: [{transaction: {store: db, steps: [{effect: order}]}}, {io: 50ms}, {publish: events.orders}]
  shipping:
    instances: 2
    consume: {events.orders: {prefetch: 20}}
    steps: [{transaction: {store: db, steps: [{effect: ship}]}}]
traffic:
  buyers: {to: shop.buy, arrivals: poisson(200/s)}
failures:
  the shop crashes: {crash: shop-1, mtbf: 10s, mttr: 100ms}
effects: {at_most_once: [ship], all_or_none: [order, ship]}
variants:
  dual_write: {}
  outbox:
    services:
      shop: &polling
        endpoints:
          buy: &buy [{transaction: {store: db, steps: [{effect: order}, {outbox: shop.relay}]}}, {io: 50ms}]
          relay: [{relay: {store: db, every: 1s, steps: [{publish: events.orders}]}}]
  outbox_and_key:
    services:
      shop: *polling
      shipping: &keyed {steps: [{idempotent: {store: db, steps: [{effect: ship}]}}]}
  log_tailing_and_key:
    services:
      shop: {endpoints: {buy: *buy, relay: [{relay: {store: db, mode: tail, steps: [{publish: events.orders}]}}]}}
      shipping: *keyed
expect:
  - {variant: dual_write, that: partial > 50}
  - {variant: outbox, that: partial <= 0}
  - {variant: outbox, that: duplicates > 10}
  - {variant: outbox_and_key, that: violations <= 0}
  - {variant: log_tailing_and_key, that: consistent_mean < 100ms}
---
# read-model-and-purge-0.5.0
scenario: s
services:
  edge: {steps: [{call: origin, cache: {local: {entries: 9}}}]}
  origin: {steps: [{read_model: {read: pages}}]}
  cms: {steps: [{read_model: {outdate: pages}}, {io: 5ms}, {read_model: {update: pages}}, {purge: edge}]}
traffic:
  users: {to: {edge: 90%, cms: 10%}, arrivals: poisson(10/s), key: uniform(5)}
---
# run-every-key-0.5.0
scenario: s
run:
  duration: 2min
  warmup: 0s
  drain: 5s
  window: 500ms
  seed: 7
  replications: 10
  record: all
  max_in_flight: 20k
  depth_limit: 8
services:
  api: {cpu: exponential(5ms)}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
---
# stream-lag-0.5.0
scenario: stream-lag
run: {duration: 150s, warmup: 0s, replications: 4}
stores:
  stream: {kafka@4.0: {topics: {views: {partitions: 2}, clicks: {}}}}
services:
  phone: {steps: [{io: exponential(2s)}, {publish: stream.clicks}]}
  join:
    io: 1ms
    consume: {stream.views: {window: {size: 10s}}, stream.clicks: {window: {size: 10s}}}
traffic:
  views: {to: stream.views, arrivals: poisson(200/s)}
  clicks: {to: phone, arrivals: poisson(200/s)}
variants:
  no-grace: {}
  grace-4s:
    services: {join: {consume: {stream.views: {window: {grace: 4s}}, stream.clicks: {window: {grace: 4s}}}}}
  grace-10s:
    services: {join: {consume: {stream.views: {window: {grace: 10s}}, stream.clicks: {window: {grace: 10s}}}}}
  burst: {traffic: {clicks: {arrivals: {spike: {base: 200/s, peak: 2000/s, at: 30s, for: 30s}}}}}
expect:
  - {variant: no-grace, that: clicks.done > 80% and clicks.done < 85% and views.done_p50 < 6s}
  - {variant: grace-4s, that: clicks.done > 97% and clicks.done < 98.5% and views.done_p50 > 8.5s}
  - {variant: burst, that: views.done_p99 > 30s}
play:
  run.load: 50%..200%
---
# daily-peak-0.5.0
scenario: daily-peak
run: {duration: 24h, warmup: 0s, window: 10min, replications: 3}
services:
  pdf: {instances: 7, cpu: exponential(200ms), start: {boot: 40s}, drain: 30s}
traffic:
  users:
    to: pdf
    arrivals: {diurnal: {mean: 12/s, amplitude: 75%, period: 24h, phase: 75%}}
    slo: {latency: 1500ms}
variants:
  peak: {}
  mean: {services: {pdf: {instances: 4}}}
  autoscaled: {services: {pdf: {instances: 2, autoscale: {kubernetes@1.35: {min: 2, max: 12, cpu: 60%}}}}}
expect:
  - {variant: autoscaled, that: instance_hours < 75% of peak and availability > 98%}
  - {variant: mean, that: availability < 70%}
play:
  services.pdf.instances: 2..12
  run.load: 50%..200%
---
# resharding-0.5.0
scenario: resharding
run: {duration: 110s, warmup: 5s, replications: 4}
stores:
  db: {postgres: {shards: {count: 4, by: modulo}, replicas: 0, read_cpu: exponential(5ms)}}
services:
  api: {instances: 4, steps: [{call: db.read}]}
traffic:
  users:
    to: api
    arrivals: poisson(360/s)
    key: {hot: {keys: 10000, few: 1, share: 20%}}
    slo: {latency: 250ms}
rollouts:
  grow: {at: 15s, service: db, reshard: {shards: 5, data: 4GB, rate: 60MB/s, batch: 4MB, cpu: 15ms}}
variants:
  modulo: {}
  ring: {stores.db.postgres.shards.by: ring}
  move_tenant: {rollouts: {grow: {reshard: {shards: 4, dedicated: 1}}}}
expect:
  - {variant: move_tenant, that: p99 < 60% of modulo}
  - {variant: ring, that: availability > 99%}
---
# dead-connection-0.5.0
scenario: dead-connection
run: {duration: 20min, warmup: 30s, replications: 4, window: 10s}
registry: kubernetes
services:
  client: {instances: 10, registry: static, steps: [{call: api}],
           calls: {api: {timeout: 5s, balance: fewest_connections, transport: {grpc-go: {connect_timeout: 3s}}}}}
  api: {instances: 2, io: 50ms}
traffic: {jobs: {to: client, arrivals: constant(5/s)}}
failures: {machine dies: {at: 2min, crash: api-host-1}}
variants:
  defaults: {}
  keep_alive: {services: {client: {calls: {api: {transport: {grpc-go: {keep_alive: 15s, keep_alive_every: 5s}}}}}}}
  ping: {services: {client: {calls: {api: {transport: {grpc-go: {ping: 15s, ping_timeout: 15s}}}}}}}
  user_timeout: {services: {client: {calls: {api: {transport: {grpc-go: {user_timeout: 30s}}}}}}}
expect:
  - {variant: defaults, that: availability < 60%, after: 4min, before: 17min}
  - {variant: defaults, that: availability > 99%, after: 18min}
  - {variant: keep_alive, that: availability < 60%, after: 4min, before: 17min}
  - {variant: ping, that: availability > 99%, after: 4min}
  - {variant: user_timeout, that: availability > 99%, after: 4min}
---
# slow-lookups-0.5.0
scenario: slow-lookups
run: {duration: 3min, warmup: 10s, replications: 4}
nodes: {app: {zones: [a]}, names: {zones: [b]}}
network: {across_zones: {latency: 0.3ms, loss: 0.4%}}
registry: {dns: {nodes: names, ndots: 5}}
services:
  web: {nodes: app, registry: static, steps: [{call: api}], calls: {api: {transport: {tcp: {max_idle: 0}}}}}
  api: {nodes: app, io: exponential(10ms)}
traffic: {users: {to: web, arrivals: poisson(100/s)}}
variants:
  glibc: {}
  musl: {registry: {dns: {resolver: musl}}}
  one_name: {registry: {dns: {ndots: 1}}}
  node_cache: {registry: {dns: {cache: node}}}
  kept: {services: {web: {calls: {api: {transport: {tcp: {max_idle: 100}}}}}}}
expect:
  - {variant: glibc, that: p99 > 4.9s}
  - {variant: musl, that: p99 > 2.4s and p99 < 2.7s}
  - {variant: one_name, that: p99 < 200ms}
  - {variant: node_cache, that: p99 < 60ms}
  - {variant: kept, that: p99 < 60ms}
---
# redis-failover-0.5.0
scenario: redis-failover
run: {duration: 1min, warmup: 0s, replications: 4}
nodes: {here: {zones: [a]}, there: {zones: [b]}, watchers: {count: 3, zones: [c]}}
network: {across_zones: {latency: 1ms}}
stores:
  sessions: {redis@7.4: {nodes: [here, there], memory: 20MB, replicas: 1, sentinel_nodes: watchers, down_after: 5s}}
traffic:
  users: {to: sessions.set, from: {zone: a}, arrivals: poisson(100/s), timeout: 2s}
failures:
  cut off: {at: 10s, for: 20s, partition: [{zone: a}, {zone: [b, c]}]}
variants:
  cut_off: {}
  dies: {failures: {cut off: null, primary dies: {at: 10s, crash: sessions-1}}}
  needs_a_replica: {stores: {sessions: {redis@7.4: {min_replicas_to_write: 1, min_replicas_max_lag: 2s}}}}
  waits: {stores: {sessions: {redis@7.4: {wait: {replicas: 1, timeout: 1s}}}}}
expect:
  - {variant: cut_off, that: lost > 1900}
  - {variant: dies, that: lost < 1}
  - {variant: needs_a_replica, that: lost > 200 and lost < 300}
  - {variant: waits, that: lost < 1}
---
# quorums-0.5.0
scenario: quorums
run: {duration: 1min, warmup: 0s, replications: 3}
nodes: {db: {count: 6, zones: [eu-1, us-1]}}
network:
  regions: {eu: [eu-1], us: [us-1]}
  same_zone: {latency: 250us}
  across_regions: {latency: 40ms}
stores: {db: {cassandra: {members: 6, nodes: db, read_consistency: one, write_consistency: one}}}
traffic:
  writers: {to: db.write, from: {zone: eu-1}, arrivals: poisson(5/s), key: uniform(20)}
  readers: {to: db.read, from: {zone: us-1}, arrivals: poisson(15/s), key: uniform(20)}
failures:
  the link is cut: {at: 15s, for: 30s, partition: [{zone: eu-1}, {zone: us-1}]}
variants:
  one: {}
  local_quorum: {stores: {db: {cassandra: {read_consistency: local_quorum, write_consistency: local_quorum}}}}
  quorum: {stores: {db: {cassandra: {read_consistency: quorum, write_consistency: quorum}}}}
expect:
  - {variant: local_quorum, that: stale > 30%}
  - {variant: local_quorum, that: errors < 1%}
  - {variant: quorum, that: stale < 1%}
  - {variant: quorum, that: errors > 40%}
---
# topology-fat-tree-0.5.0
scenario: s
nodes: {app: {count: 16}}
network: {topology: {fat_tree: {k: 4, latency: 10us, bandwidth: 10Gbps}}}
services:
  api: {nodes: app, instances: 16, steps: [{call: db}]}
  db: {nodes: app, instances: 4, cpu: 5ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
---
# slow-disk-elections-0.5.0
scenario: slow-disk-elections
run: {duration: 10min, warmup: 30s, replications: 6, window: 5s}
nodes:
  db: {count: 3, zones: [a, b, c], disk: {fsync: {buckets: {32ms: 53, 256ms: 55, 512ms: 80, 1024ms: 99, 2048ms: 100}}}}
network: {across_zones: {latency: 0.5ms}}
stores: {config: {etcd: {nodes: db, members: 3}}}
services: {api: {steps: [{call: config.put}], calls: {config: {timeout: 7s}}}}
traffic: {writers: {to: api, arrivals: poisson(5/s)}}
variants:
  slow_disk: {}
  longer_election: {stores: {config: {etcd: {heartbeat: 500ms, election: 5s}}}}
  ssd: {nodes: {db: {disk: {fsync: exponential(2ms)}}}}
expect:
  - {variant: slow_disk, that: errors > 0.3%}
  - {variant: longer_election, that: errors < 0.1% and p50 > 500ms}
  - {variant: ssd, that: errors < 0.1% and p50 < 10ms}
---
# node-upgrade-0.5.0
scenario: node-upgrade
run: {duration: 12min, warmup: 30s, replications: 5, window: 5s}
nodes: {app: {count: 4, cores: 4}}
registry: {kubernetes: {period: 5s}}
services:
  web: {nodes: app, instances: 4, cores: 1, cpu: exponential(20ms), start: {boot: 90s}, stop: {pre_stop: 5s}}
traffic: {users: {to: web, arrivals: poisson(100/s), timeout: 2s}}
failures: {upgrade: {at: 1min, drain: app, for: 15s}}
variants:
  no_budget: {}
  one_at_a_time: {services: {web: {disruption_budget: {max_unavailable: 1}}}}
  all_must_stay: {services: {web: {disruption_budget: {min_available: 100%}}}}
expect:
  - {variant: no_budget, that: availability < 95% and drain_time < 2min}
  - {variant: one_at_a_time, that: availability > 99.9% and drain_time < 8min}
  - {variant: all_must_stay, that: availability > 99.9%}
---
# stuck-breaker-0.5.0
scenario: stuck-breaker
run: {duration: 10min, warmup: 30s, replications: 4, window: 5s}
services:
  shop:
    steps: [{call: price}]
    calls: {price: {breaker: {resilience4j: {failures: 70%, seconds: 60, minimum: 10, trials: 5, open_for: 2min}}}}
  price: {io: 20ms}
traffic: {users: {to: shop, arrivals: poisson(10/s)}}
failures:
  process dies: {at: 1min, crash: {instance: price-1}, for: 50s}
  host is silent: {at: 3min, crash: price-host-1, for: 1min}
variants:
  no_timeout: {}
  timeout: {services: {shop: {calls: {price: {timeout: 2s}}}}}
  limited_trials: {services: {shop: {calls: {price: {breaker: {resilience4j: {trials_for: 10s}}}}}}}
expect:
  - {variant: no_timeout, that: availability < 1%, after: 7min}
  - {variant: timeout, that: availability > 99%, after: 7min}
  - {variant: limited_trials, that: availability > 99%, after: 7min}
---
# retry-and-timeout-under-failure-0.5.0
scenario: retry-and-timeout-under-failure
run: {duration: 3min, warmup: 20s, replications: 6, seed: 8}
nodes:
  app: {count: 6, zones: [a, b, c], cores: 2}
network:
  same_zone: {latency: {lognormal: {mean: 0.25ms, cv: 0.3}}}
  across_zones: {latency: {lognormal: {mean: 1ms, cv: 0.3}}}
  transport: go-net-http@1.22
services:
  api:
    nodes: app
    instances: 6
    concurrency: goroutines
    cpu: exponential(10ms)
    io: exponential(10ms)
traffic:
  users:
    to: api
    from: {zone: a}
    arrivals: poisson(400/s)
    balance: round_robin
    slo: {latency: 1s, availability: 99.9%}
failures:
  a host dies: {at: 40s, crash: app-2, for: 30s}
  zone b goes dark: {at: 100s, outage: {zone: b}, for: 30s}
variants:
  patient: {}
  retries: {traffic: {users: {retry: {attempts: 3}}}}
  timeout: {traffic: {users: {timeout: 250ms}}}
  timeout_and_retries: {traffic: {users: {timeout: 250ms, retry: {attempts: 3}}}}
  too_short: {traffic: {users: {timeout: 30ms, retry: {attempts: 3}}}}
  connect_timeout:
    network: {transport: {go-net-http@1.22: {connect_timeout: 250ms}}}
    traffic: {users: {retry: {attempts: 3}}}
  grpc:
    network: {transport: grpc-go@1.60}
    traffic: {users: {timeout: 250ms, retry: {attempts: 3}}}
  least_outstanding: {traffic: {users: {balance: least_outstanding}}}
expect:
  - {variant: patient, that: availability < 90%}
  - {variant: timeout_and_retries, that: availability > 98.5%}
  - {variant: least_outstanding, that: availability > 99.8%}
---
# websocket-deploy-0.5.0
scenario: websocket-deploy
judge_by: disconnected
run: {duration: 150s, warmup: 10s, replications: 4}
registry: kubernetes
services:
  gateway:
    instances: 4
    start: {boot: 10s}
    endpoints: {connect: [{cpu: 200us}, {call: tokens}], message: [{cpu: 100us}], health: []}
  tokens: {cores: 2, concurrency: {threads: {workers: 2}}, cpu: exponential(5ms)}
traffic:
  sockets:
    to: gateway.connect
    arrivals: {closed: {users: 12000, think: exponential(1h)}}
    timeout: 2s
    long_lived: {backoff: {initial: 1s, max: 30s}}
  chat: {to: gateway.message, arrivals: poisson(500/s), over: sockets}
rollouts:
  version 2: {at: 20s, service: gateway, by: {kubernetes: {surge: 1, unavailable: 0}}}
variants:
  drop_at_once: {}
  longer_backoff: {traffic: {sockets: {long_lived: {backoff: {initial: 40s, max: 60s}}}}}
  close_gradually: {services: {gateway: {drain: 40s}}, traffic: {sockets: {long_lived: {close_over: 40s}}}}
expect:
  - {variant: drop_at_once, that: disconnected > 50%}
  - {variant: longer_backoff, that: disconnected < 25%}
  - {variant: close_gradually, that: disconnected < 1%}
---
# saga-0.5.0
scenario: saga
judge_by: violations
run: {duration: 45s, warmup: 5s, replications: 6}
network: {same_zone: {latency: 0.5ms}}
stores:
  stock-db: {postgres@17: {replicas: 0}}
  ledger: {postgres@17: {replicas: 0}}
services:
  orders: {instances: 2, steps: [{call: stock.reserve}, {io: 100ms}, {call: payments.charge}]}
  stock:
    endpoints:
      reserve: [{lock: {store: stock-db, key: items, wait: 1s, steps: [{effect: reserve}, {call: stock-db.write}]}}]
  payments:
    endpoints:
      charge: [{fail: 5%}, {transaction: {store: ledger, steps: [{effect: charge}]}}]
traffic:
  buyers: {to: orders, arrivals: poisson(50/s), key: uniform(20), retry: {attempts: 2, on: [refused], server: another}}
failures:
  a coordinator is down: {crash: orders-1, at: 20s, for: 15s}
effects: {exactly_once: [reserve, charge], all_or_none: [reserve, charge]}
variants:
  plain_calls: {}
  monolith:
    stores: {ledger: null}
    services:
      stock: null
      payments: null
      orders:
        steps:
          - lock:
              store: stock-db
              key: items
              wait: 1s
              steps: [{effect: reserve}, {io: 100ms}, {fail: 5%}, {effect: charge}, {call: stock-db.write}]
  saga:
    services:
      stock: &stock {endpoints: {release: [{transaction: {store: stock-db, steps: [{undo: reserve, barrier: true}]}}]}}
      payments: &payments {endpoints: {refund: [{transaction: {store: ledger, steps: [{undo: charge, barrier: true}]}}]}}
      orders:
        steps:
          - saga:
              stages: &stages
                - {steps: [{call: stock.reserve}], compensate: [{call: stock.release}]}
                - {steps: [{io: 100ms}, {call: payments.charge}], compensate: [{call: payments.refund}]}
  saga_with_log:
    services: {stock: *stock, payments: *payments, orders: {steps: [{saga: {log: ledger, stages: *stages}}]}}
  two_phase_commit:
    services:
      orders:
        steps: [{two_phase_commit: {stores: [stock-db, ledger], steps: [{call: stock.reserve}, {io: 100ms}, {call: payments.charge}]}}]
expect:
  - {variant: plain_calls, that: partial > 50}
  - {variant: monolith, that: violations <= 0}
  - {variant: saga, that: partial > 0}
  - {variant: saga_with_log, that: violations <= 0}
  - {variant: two_phase_commit, that: violations <= 0}
  - {variant: two_phase_commit, that: availability < 94%}
---
# range-or-hash-0.5.0
scenario: range-or-hash
run: {duration: 40s, warmup: 5s, replications: 4}
stores:
  db: {postgres: {shards: {count: 4, by: range}, replicas: 0, write_cpu: exponential(2ms), read_cpu: exponential(4ms)}}
services:
  api: {endpoints: {insert: [{call: db.write}], scan: [{call: db.read}]}}
traffic:
  inserts: {to: api.insert, arrivals: poisson(420/s), key: sequential(1000000)}
  scans: {to: api.scan, arrivals: poisson(40/s), key: uniform(1000000)}
variants:
  range: {}
  hash: {stores.db.postgres.shards.by: modulo, services.api.endpoints.scan: [{scatter: db.read}]}
expect:
  - {variant: hash, that: inserts.p99 < 40% of range}
  - {variant: hash, that: scans.p50 > 150% of range}
---
# mutex-0.5.0
scenario: s
services:
  api:
    steps:
      - mutex: {key: sessions, wait: 50ms, steps: [{cpu: 1ms}]}
traffic:
  users: {to: api, arrivals: poisson(1/s)}
---
# larger-answers-0.5.0
scenario: larger-answers
run: {duration: 4min, warmup: 3min, replications: 4}
nodes: {app: {cores: 4}, db: {cores: 2}}
stores: {hot: {memcached@1.6: {memory: 16MiB}}}
services:
  shop: {nodes: app, steps: [{cpu: 1ms}, {call: db, cache: {shared: {in: hot}}}]}
  db: {nodes: db, cpu: exponential(7ms), response: 1120B}
traffic:
  users: {to: shop, arrivals: {ramp: {from: 50/s, to: 1000/s, over: 2min}}, key: uniform(15000)}
variants:
  before: {services: {db: {response: 1100B}}}
  larger: {}
  finer_chunks: {stores: {hot: {memcached@1.6: {growth: 1.08}}}}
  more_memory: {stores: {hot: {memcached@1.6: {memory: 20MiB}}}}
expect:
  - {variant: larger, that: p99 > 300% of before}
  - {variant: finer_chunks, that: p99 < 150% of before}
  - {variant: more_memory, that: p99 < 110% of before}
play:
  run.load: 10%..150%
---
# pinned-client-0.5.0
scenario: pinned-client
run: {duration: 6min, warmup: 20s, replications: 3, window: 5s}
services:
  client:
    steps: [{call: work}]
    calls: {work: {transport: grpc-go, balance: random, balance_by: connection, timeout: 2s}}
  work: {cores: 1, cpu: exponential(10ms), autoscale: {kubernetes: {min: 1, max: 8, cpu: 60%}}, start: {boot: 10s}}
traffic: {jobs: {to: client, arrivals: {ramp: {from: 25/s, to: 130/s, at: 30s, over: 3min}}}}
variants:
  one_connection: {}
  greatest_age: {services: {work: {max_connection_age: 1min}}}
  by_request: {services: {client: {calls: {work: {balance: round_robin, balance_by: request}}}}}
expect:
  - {variant: one_connection, that: availability < 10%, after: 5min}
  - {variant: greatest_age, that: availability < 60%, after: 4min}
  - {variant: by_request, that: availability > 99.9%, after: 4min}
---
# cache-stampede-0.5.0
scenario: cache-stampede
run: {duration: 3min, warmup: 10s, replications: 6}
stores: {hot: redis}
services:
  web:
    instances: 4
    steps: [{cpu: 1ms}, {call: db}]
    calls: {db: {cache: {shared: {in: hot, ttl: 10s}}}}
  db: {cores: 4, cpu: 500ms}
traffic:
  readers: {to: web, arrivals: poisson(20/s), key: uniform(1), slo: {latency: 300ms}}
variants:
  unprotected: {}
  lock: {services: {web: {calls: {db: {cache: {shared: {in: hot, ttl: 10s, single_flight: true}}}}}}}
  nginx_lock: {services: {web: {calls: {db: {cache: {shared: {in: hot, ttl: 10s, single_flight: nginx}}}}}}}
  serve_stale: {services: {web: {calls: {db: {cache: {shared: {in: hot, ttl: 10s, stale_while_revalidate: 30s}}}}}}}
expect:
  - {variant: unprotected, that: p99 > 1s}
  - {variant: lock, that: p99 < 510ms}
  - {variant: nginx_lock, that: p99 > 1s}
  - {variant: serve_stale, that: p99 < 10ms}
---
# variant-replaces-a-list-0.5.0
scenario: s
nodes: {app: {count: 2, zones: [a, b]}}
services:
  api: {nodes: app, cpu: 5ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
variants: {two: {}, one: {nodes: {app: {zones: [a]}}}}
---
# leader-placement-0.5.0
scenario: leader-placement
run: {duration: 30s, warmup: 5s, replications: 4}
judge_by: mean
network:
  regions: {ca: [montreal], ie: [dublin], us: [california], br: [sao-paulo], sg: [singapore]}
  locations: {ca: Montreal, ie: Dublin, us: San Francisco, br: Sao Paulo, sg: Singapore}
nodes:
  host: {count: 5, zones: [montreal, dublin, california, sao-paulo, singapore], cores: 2}
stores:
  kv: {etcd: {members: 5, nodes: host, leader_zone: montreal, election: 3s}}
services:
  api: {nodes: host, instances: 5, steps: [{call: kv.put, locality: envoy}]}   # the local member forwards the write
traffic:
  writers: {to: api, arrivals: poisson(50/s), balance: round_robin}
variants:
  montreal: {}
  dublin: {stores.kv.etcd.leader_zone: dublin}
  singapore: {stores.kv.etcd.leader_zone: singapore}
expect:
  - {variant: singapore, that: mean > 150% of montreal}
  - {variant: dublin, that: mean > 110% of montreal}
---
# cache-0.5.0
scenario: cache
run: {duration: 3min, warmup: 1min, replications: 4, seed: 3}
nodes: {app: {cores: 8}, db: {cores: 4}}
services:
  shop:
    nodes: app
    steps: [{cpu: exponential(1ms)}, {call: db}]
    calls: {db: {timeout: 500ms, cache: {local: {entries: 10k}}}}
  db: {nodes: db, concurrency: {threads: {workers: 4}}, cpu: exponential(10ms)}
traffic:
  users: {to: shop, arrivals: {ramp: {from: 50/s, to: 1000/s, over: 50s}}, key: {zipf: {keys: 100k, exponent: 1}}}
variants:
  cache: {}
  no_cache: {services: {shop: {calls: {db: {cache: none}}}}}
  cold_start: {failures: {shop restarts: {at: 70s, crash: shop-1, for: 1s}}}
  short_queue:
    failures: {shop restarts: {at: 70s, crash: shop-1, for: 1s}}
    services: {db: {concurrency: {threads: {queue: 40}}}}
  redis:
    stores: {hot: {redis@7.4: {memory: 12MB, evict: allkeys-lru}}}
    services: {shop: {calls: {db: {cache: {shared: {in: hot}}}}}}
    failures: {shop restarts: {at: 70s, crash: shop-1, for: 1s}}
  redis_cold:
    stores: {hot: {redis@7.4: {memory: 12MB, evict: allkeys-lru}}}
    services: {shop: {calls: {db: {cache: {shared: {in: hot}}}}}}
    failures: {redis restarts: {at: 70s, crash: hot-1, for: 1s}}
expect:
  - {variant: cache, that: availability > 99.9%}
  - {variant: no_cache, that: availability < 1%}
  - {variant: cold_start, that: availability < 70%, after: 80s}
  - {variant: short_queue, that: availability > 99%, after: 90s}
  - {variant: redis, that: availability > 99.9%, after: 80s}
  - {variant: redis_cold, that: availability < 70%, after: 80s}
play:
  run.load: 10%..200%
  Cache entries: {services.shop.calls.db.cache.local.entries: {log: 100..100k}}
---
# balance-with-parameters-0.5.0
scenario: s
services:
  api: {instances: 3, cpu: 5ms}
traffic:
  users: {to: api, arrivals: poisson(9/s), balance: {power_of_two: {choices: 3}}}
  robots: {to: api, arrivals: poisson(9/s), balance: {weighted_round_robin: {weights: [3, 1, 1]}}}
---
# clocks-0.5.0
scenario: clocks
nodes:
  fast: {clock: {drift: 50ppm}}
  slow: {clock: {drift: -20ppm}}
services:
  api: {nodes: [fast, slow], instances: 2, steps: [{call: db, timeout: 50ms}]}
  db: {io: 5ms}
traffic:
  users: {to: api, arrivals: poisson(50/s)}
---
# variant-switches-concurrency-0.5.0
scenario: s
services:
  api: {concurrency: {threads: {workers: 8, queue: 9}}, cpu: 5ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
variants:
  pool: {}
  loop: {services: {api: {concurrency: event_loop}}}
  fewer: {services: {api: {concurrency: {threads: {workers: 4}}}}}
---
# shuffle-sharding-0.5.0
scenario: shuffle-sharding
judge_by: tenants_down
run: {duration: 40s, warmup: 10s, replications: 4}
services:
  router:
    calls: {workers: {balance: random, retry: {attempts: 2, server: another}}}
    endpoints: {query: [{call: workers.query}], poison: [{call: workers.poison}]}
  workers:
    instances: 8
    endpoints: {query: [{cpu: 1ms}], poison: [{crash: 100%}]}
traffic:
  customers: {to: router.query, arrivals: poisson(1500/s), tenants: uniform(2000)}
  culprit: {to: router.poison, arrivals: poisson(20/s), key: uniform(1)}
variants:
  shared: {}
  fixed_shards: {services: {router: {calls: {workers: {subset: {shards: {size: 2}}}}}}}
  shuffle_sharding: {services: {router: {calls: {workers: {subset: {shuffle: {size: 2}}}}}}}
  shuffle_without_retries: {services: {router: {calls: {workers: {subset: {shuffle: {size: 2}}, retry: none}}}}}
expect:
  - {variant: shared, that: tenants_down > 90%}
  - {variant: fixed_shards, that: tenants_down > 22%}
  - {variant: shuffle_sharding, that: tenants_affected < 5%}
  - {variant: shuffle_without_retries, that: tenants_affected > 42%}
---
# slow-consumer-0.5.0
scenario: slow-consumer
run: {duration: 1h, warmup: 0s, drain: 20min, replications: 4}
stores:
  log: {kafka@4.0: {topics: {orders: {partitions: 3}}}}
services:
  billing: {instances: 3, io: 1s, consume: {log.orders: {max_poll_records: 500, max_poll_interval: 5min}}}
traffic:
  orders: {to: log.orders, arrivals: {spike: {base: 1.5/s, peak: 30/s, at: 5min, for: 1min}}}
variants:
  defaults: {}
  small-polls: {services: {billing: {consume: {log.orders: {max_poll_records: 100}}}}}
  long-interval: {services: {billing: {consume: {log.orders: {max_poll_interval: 10min}}}}}
  six-consumers: {services: {billing: {instances: 6, consume: {log.orders: {max_poll_records: 100}}}}}
  six-partitions: {services: {billing: {instances: 6}}, stores: {log: {kafka@4.0: {topics: {orders: {partitions: 6}}}}}}
expect:
  - {variant: defaults, that: done < 60%}
  - {variant: small-polls, that: done_p99 > 490s and done_p99 < 590s}
  - {variant: six-consumers, that: done_p99 > 490s and done_p99 < 590s}
  - {variant: six-partitions, that: done_p99 > 210s and done_p99 < 280s}
play:
  services.billing.instances: 1..6
  run.load: 50%..200%
---
# distributions-every-one-0.5.0
scenario: s
services:
  api:
    steps:
      - {cpu: {constant: 2ms}}
      - {cpu: {exponential: {mean: 2ms}}}
      - {cpu: {uniform: {low: 1ms, high: 3ms}}}
      - {cpu: {normal: {mean: 2ms, sd: 1ms}}}
      - {cpu: {lognormal: {mean: 2ms, cv: 150%}}}
      - {cpu: {gamma: {mean: 2ms, cv: 0.5}}}
      - {cpu: {erlang: {mean: 2ms, stages: 3}}}
      - {cpu: {weibull: {mean: 2ms, shape: 0.7}}}
      - {cpu: {pareto: {mean: 2ms, shape: 2.5}}}
      - {cpu: {hyperexponential: {mean: 2ms, cv: 2}}}
      - {cpu: {bimodal: {low: 1ms, high: 11ms, share: 10%}}}
      - {cpu: {shifted: {of: constant(3ms), plus: -1ms}}}
      - {cpu: {scaled: {of: {mixture: [{weight: 100%, of: 1ms}]}, times: 2}}}
      - {cpu: {mixture: [{weight: 50%, of: 1ms}, {weight: 50%, of: exponential(3ms)}]}}
      - {cpu: {pareto: {minimum: 1ms, shape: 3}}}
      - {cpu: {hyperexponential: {probabilities: [50%, 50%], means: [1ms, 3ms]}}}
      - {cpu: {empirical: {values: [1ms, 3ms]}}}
      - {cpu: {replay: {values: [1ms, 3ms]}}}
      - {cpu: {p50: 2ms, p99: 9ms}}
      - {cpu: {buckets: {1ms: 5, 3ms: 9, inf: 10}}}
traffic:
  users: {to: api, arrivals: poisson(9/s)}
---
# timeline-fan-out-0.5.0
scenario: timeline-fan-out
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
---
# idle-race-0.5.0
scenario: idle-race
run: {duration: 30min, warmup: 1min, replications: 4}
network: {same_zone: {latency: 1ms}}
services:
  balancer: {instances: 10, steps: [{call: app}], calls: {app: {balance: random, transport: {tcp: {idle_timeout: 60s}}}}}
  app: {instances: 20, io: exponential(20ms), keep_alive: 5s}
traffic: {users: {to: balancer, arrivals: poisson(40/s)}}
variants:
  server_first: {}
  balancer_first: {services: {app: {keep_alive: 65s}}}
expect:
  - {variant: server_first, that: availability < 99.997%}
  - {variant: balancer_first, that: availability > 99.997%}
---
# leader-reads-0.5.0
scenario: leader-reads
run: {duration: 20s, warmup: 2s, replications: 3}
stores: {kv: {consul@1.17: {servers: 3, read_cpu: 200us, raft_multiplier: 1}}}
services: {monitor: {steps: [{call: kv.get, timeout: 1s}]}}
traffic: {discovery: {to: monitor, arrivals: poisson(7000/s)}}
variants:
  default_reads: {}
  five_servers: {stores: {kv: {consul@1.17: {servers: 5}}}}
  stale_reads: {services: {monitor: {steps: [{call: kv.get_stale, timeout: 1s}]}}}
expect:
  - {variant: default_reads, that: availability < 70%}
  - {variant: five_servers, that: availability < 70%}
  - {variant: stale_reads, that: p99 < 5ms}
---
# watch-raft-0.5.0
scenario: watch-raft
run: {duration: 20s, warmup: 0s, window: 0.5s, replications: 3}
network: {same_zone: {latency: 20ms}}
nodes: {host: {count: 3}}
stores: {etcd: {etcd@3.4: {members: 3, nodes: host}}}
traffic:
  users: {to: etcd.put, from: {zone: default}, arrivals: constant(4/s), timeout: 1s, retry: {attempts: 4, server: another}, slo: {latency: 500ms}}
failures:
  the leader crashes: {at: 5s, crash: {leader: etcd}, for: 7s}
variants:
  leader_crashes: {}
  no_majority: {failures: {the next leader crashes: {at: 8s, crash: {leader: etcd}, for: 4s}}}
expect:
  - {variant: leader_crashes, that: errors < 5%}
x-canvas: {view: {open: [etcd], at: 4.7, speed: 0.1, hide: [listener]}}
---
# partial-outage-0.5.0
scenario: partial-outage
run: {duration: 3min, warmup: 10s, replications: 5}
services:
  shop:
    instances: 4
    steps: [{cpu: 1ms}, {call: stock}]
  stock: {instances: 10, cpu: exponential(4ms)}
traffic:
  users: {to: shop, arrivals: poisson(400/s)}
failures:
  one of ten is dead: {at: 30s, crash: stock-3, for: 2min}
variants:
  nothing: {}
  breaker: {services: {shop: {calls: {stock: {breaker: polly}}}}}
  ejection: {services: {shop: {calls: {stock: {eject: envoy}}}}}
expect:
  - {variant: nothing, that: availability > 89% and availability < 91%, after: 30s, before: 150s}
  - {variant: breaker, that: availability < 20%, after: 70s, before: 150s, title: The breaker refuses the good calls too}
  - {variant: ejection, that: availability > 99.8%}
play:
  Servers: {services.stock.instances: 5..20}
  run.load: 50%..200%
---
# hot-row-0.5.0
scenario: hot-row
run: {duration: 40s, warmup: 5s, replications: 6}
nodes: {db: {cores: 8, disk: {fsync: 1ms}}}
stores: {pg: {postgres@17: {nodes: db, replicas: 0, write_cpu: 1ms}}}
services:
  booking:
    instances: 2
    steps: [{lock: {store: pg, key: events, steps: [{io: 20ms}, {call: pg.write}]}}]
traffic:
  fans: {to: booking, arrivals: poisson(40/s), timeout: 2s}
variants:
  pay_under_the_lock: {}
  more_instances: {services: {booking: {instances: 8}}}
  optimistic:
    services: {booking: {steps: [{lock: {store: pg, key: events, mode: optimistic, steps: [{io: 20ms}, {call: pg.write}]}}]}}
  pay_first:
    services: {booking: {steps: [{io: 20ms}, {lock: {store: pg, key: events, steps: [{call: pg.write}]}}]}}
expect:
  - {variant: more_instances, that: p99 > 150ms}
  - {variant: optimistic, that: errors > 5%}
  - {variant: pay_first, that: p99 < 40ms}
---
# read-your-writes-0.5.0
scenario: read-your-writes
run: {duration: 1min, warmup: 0s, replications: 6}
nodes: {db: {count: 2, zones: [a, b]}, app: {zones: [a]}}
network: {across_zones: {latency: 1ms}}
stores: {orders: {postgres@17: {nodes: db}}}
services:
  shop: {nodes: app, steps: [{call: orders.write}, {io: 100ms}, {call: orders.read_stale}]}
traffic:
  buyers: {to: shop, arrivals: poisson(20/s), key: uniform(100000)}
failures:
  the replica lags: {at: 20s, for: 20s, latency: 500ms, from: {node: db-1}, to: {node: db-2}}
variants:
  asynchronous: {}
  remote_apply: {stores: {orders: {postgres@17: {synchronous: remote_apply}}}}
  read_the_primary: {services: {shop: {steps: [{call: orders.write}, {io: 100ms}, {call: orders.read}]}}}
expect:
  - {variant: asynchronous, that: stale > 25%}
  - {variant: remote_apply, that: stale < 1%}
  - {variant: remote_apply, that: p99 > 500ms}
  - {variant: read_the_primary, that: stale < 1%}
---
# failover-far-away-0.5.0
scenario: failover-far-away
run: {duration: 5min, warmup: 30s, replications: 4, window: 5s}
nodes:
  east: {count: 4, zones: [east], cores: 8}
  db: {count: 2, zones: [east, west], cores: 16, disk: {fsync: 1ms}}
  third: {zones: [third]}
network: {same_zone: {latency: 0.2ms}, across_zones: {latency: 30ms}}
stores: {main: {postgres: {nodes: db, dcs_nodes: third}}}
services:
  app: {nodes: east, instances: 4, steps: [{repeat: {times: 10, steps: [{call: main.read}]}}, {call: main.write}],
        calls: {main: {timeout: 5s}}}
traffic: {users: {to: app, from: {zone: east}, arrivals: poisson(50/s), timeout: 10s}}
failures: {cable: {at: 90s, partition: [{zone: east}, {zone: [west, third]}], for: 43s}}
variants:
  quick: {}
  patient: {stores: {main: {postgres: {ttl: 2min, retry_timeout: 50s}}}}
expect:
  - {variant: quick, that: p50 > 600ms, after: 3min}
  - {variant: quick, that: lost > 100}
  - {variant: patient, that: p50 < 10ms and lost < 1}
---
# probes-under-load-0.5.0
scenario: probes-under-load
run: {duration: 10min, warmup: 30s, replications: 5, window: 5s}
registry: {kubernetes: {period: 10s, timeout: 1s, failures: 3}}     # the readiness probe
services:
  web:
    instances: 4
    concurrency: event_loop
    cpu: exponential(10ms)
    start: {boot: 10s, warm_up: {for: 30s, speed: 0.5}}
    liveness_probe: {period: 10s, timeout: 1s, failures: 3}
traffic: {users: {to: web, arrivals: {spike: {base: 330/s, peak: 420/s, at: 2min, for: 90s}}, timeout: 10s}}
variants:
  default_probes: {}
  readiness_only: {services: {web: {liveness_probe: null, start: null}}}
  patient: {registry: {kubernetes: {timeout: 5s, failures: 6}}, services: {web: {liveness_probe: {timeout: 5s, failures: 6}}}}
expect:
  - {variant: default_probes, that: availability < 50%, after: 6min}
  - {variant: default_probes, that: restarts > 10}
  - {variant: readiness_only, that: availability < 98%}
  - {variant: patient, that: availability > 99.5% and restarts < 1}
---
# where-to-balance-0.5.0
scenario: where-to-balance
run: {duration: 60s, warmup: 10s, replications: 5, seed: 8}
nodes:
  web: {count: 40}
  proxy: {count: 1, cores: 8}
  api: {count: 10}
network: {same_zone: {latency: 0.3ms}}
services:
  web: {nodes: web, instances: 40, steps: [{call: api}], calls: {default: {transport: grpc-go}}}
  proxy: {nodes: proxy, steps: [{cpu: 50us}, {call: api}], calls: {default: {transport: grpc-go}}}
  api: {nodes: api, instances: 10, concurrency: {threads: {workers: 1}}, cpu: exponential(4ms)}
traffic:
  users: {to: web, arrivals: poisson(1600/s)}
variants:
  callers: {}
  connections: {services: {web: {calls: {default: {balance: random, balance_by: connection}}}}}
  proxy: {services: {web: {steps: [{call: proxy}]}}}
  proxy_shortest: {services: {web: {steps: [{call: proxy}]}, proxy: {calls: {default: {balance: least_outstanding}}}}}
expect:
  - {variant: connections, that: p99 > 500% of callers}
  - {variant: proxy, that: p99 < 95% of callers}
  - {variant: proxy_shortest, that: p99 < 80% of proxy}
play:
  run.load: 50%..140%
---
# all-balancers-0.5.0
scenario: all-balancers
run: {duration: 40s, warmup: 10s, replications: 10, seed: 5}
nodes:
  web: {count: 8}
  equal: {count: 10}
  fast: {count: 9}
  slow: {speed: 0.75}
services:
  web:
    nodes: web
    instances: 8
    endpoints:
      equal: [{call: equal}]
      mixed: [{call: mixed}]
  equal: {nodes: equal, instances: 10, concurrency: {threads: {workers: 1}}, cpu: exponential(10ms)}
  mixed: {nodes: [fast, slow], instances: 10, concurrency: {threads: {workers: 1}}, cpu: exponential(10ms)}
traffic:
  equal: {to: web.equal, arrivals: poisson(700/s), key: uniform(100000)}
  mixed: {to: web.mixed, arrivals: poisson(700/s), key: uniform(100000)}
variants:
  random: {defaults: {calls: {balance: random}}}
  round_robin: {defaults: {calls: {balance: round_robin}}}
  power_of_two: {defaults: {calls: {balance: power_of_two}}}
  least_outstanding: {defaults: {calls: {balance: least_outstanding}}}
  rendezvous_hash: {defaults: {calls: {balance: rendezvous_hash}}}
  envoy_least_request: {defaults: {calls: {balance: envoy_least_request}}}
  envoy_round_robin: {defaults: {calls: {balance: envoy_round_robin}}}
  haproxy_roundrobin: {defaults: {calls: {balance: haproxy_roundrobin}}}
  haproxy_leastconn: {defaults: {calls: {balance: haproxy_leastconn}}}
  haproxy_random: {defaults: {calls: {balance: haproxy_random}}}
  haproxy_random_2_6: {defaults: {calls: {balance: haproxy_random@2.6}}}
  nginx_least_conn: {defaults: {calls: {balance: nginx_least_conn}}}
  nginx_round_robin: {defaults: {calls: {balance: nginx_round_robin}}}
  finagle_peak_ewma: {defaults: {calls: {balance: finagle_peak_ewma}}}
  linkerd_peak_ewma: {defaults: {calls: {balance: linkerd_peak_ewma}}}
  join_idle_queue: {defaults: {calls: {balance: join_idle_queue}}}
  join_shortest_queue: {defaults: {calls: {balance: join_shortest_queue}}}
  join_idle_queue_reported: {defaults: {calls: {balance: join_idle_queue_reported}}}
  grpc_weighted_round_robin: {defaults: {calls: {balance: grpc_weighted_round_robin}}}
  prequal: {defaults: {calls: {balance: prequal}}}
  elasticsearch_adaptive: {defaults: {calls: {balance: elasticsearch_adaptive}}}
  stale_least_loaded: {defaults: {calls: {balance: stale_least_loaded}}}
  envoy_weighted_round_robin: {defaults: {calls: {balance: envoy_weighted_round_robin}}}
  ring_hash: {defaults: {calls: {balance: ring_hash}}}
  maglev: {defaults: {calls: {balance: maglev}}}
  hash_slots: {defaults: {calls: {balance: hash_slots}}}
  fewest_connections: {defaults: {calls: {balance: fewest_connections}}}
  pick_first: {defaults: {calls: {balance: {pick_first: {shuffle: true}}}}}
baseline: random
expect:
  - {variant: random, that: mixed.p99 > 150% of power_of_two}
  - {variant: nginx_round_robin, that: p50 > 150% of round_robin}
  - {variant: join_shortest_queue, that: p50 < 60% of least_outstanding}
  - {variant: stale_least_loaded, that: p99 > 1s}
  - {variant: pick_first, that: availability < 99%}
---
# channels-0.5.0
scenario: channels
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
---
# two-regions-0.5.0
scenario: two-regions
run: {duration: 4min, warmup: 10s, replications: 8}
nodes:
  eu: {count: 2, zones: [eu-1, eu-2], cores: 2}
  us: {count: 2, zones: [us-1, us-2], cores: 2}
  db: {count: 2, zones: [eu-1, us-1], disk: {fsync: 1ms}}
network:
  regions: {eu: [eu-1, eu-2], us: [us-1, us-2]}
  across_zones: {latency: 1ms}
  across_regions: {latency: 40ms}
registry: {dns: {ttl: 30s, health: {route53@2024: {interval: 10s}}}}
stores: {orders: {postgres@17: {nodes: db}}}
services:
  shop:
    nodes: [eu, us]
    instances: 4
    endpoints:
      browse: [{cpu: exponential(8ms)}]
      buy: [{cpu: exponential(8ms)}, {call: orders.write, timeout: 500ms}]
traffic:
  users:
    to: {shop.browse: 90%, shop.buy: 10%}
    from: {region: {eu: 60%, us: 40%}}
    arrivals: poisson(400/s)
    timeout: 1s
failures: {europe dies: {at: 1min, outage: {region: eu}}}
variants:
  both_active: {}
  reserve: {nodes: {us: {reserve: true}}}
  too_small: {nodes: {us: {cores: 1}}}
expect:
  - {variant: reserve, that: mean > 250% of both_active, before: 1min}
  - {variant: both_active, that: availability > 99% and lost < 1, after: 135s}
  - {variant: reserve, that: availability > 99%, after: 135s}
  - {variant: too_small, that: availability < 50%, after: 135s}
play:
  run.load: 50%..200%
  DNS answers last: {registry.dns.ttl: 5s..2min}
  Between regions: {network.across_regions.latency: 10ms..200ms}
---
# cdn-0.5.0
scenario: cdn
run: {duration: 150s, warmup: 60s, replications: 8}
judge_by: stale
network:
  regions: {us: [us-a], eu: [eu-a], asia: [asia-a], brazil: [brazil-a]}
  locations: {us: Ashburn, eu: Frankfurt, asia: Singapore, brazil: Sao Paulo}
  across_zones: {latency: 5ms}                        # also from readers to their edge
nodes:
  pop: {count: 4, zones: [us-a, eu-a, asia-a, brazil-a]}
  home: {zones: [us-a], cores: 4}
stores:
  db: {postgres: {nodes: home, replicas: 0}}
services:
  edge:
    nodes: pop
    instances: 4
    steps: [{call: origin, cache: &cache {local: {entries: 1000, ttl: 30s, inherit_ttl: true}}}]
  origin: {nodes: home, steps: [{cpu: exponential(20ms)}, {call: db.read}]}
  cms: {nodes: home, steps: [{call: db.write}, {io: 150ms}]}
traffic:
  readers:
    to: edge
    from: {region: {us: 25%, eu: 25%, asia: 25%, brazil: 25%}}
    arrivals: poisson(100/s)
    key: zipf(300)
  editors: {to: cms, arrivals: poisson(2/s), key: uniform(300)}
variants:
  no_cache: {services.edge.steps: [{call: origin}]}
  edges: {}
  shield:
    services.edge.steps: &shielded [{call: shield, cache: *cache}]
    services.shield: &shield {nodes: home, steps: [{call: origin, cache: *cache}]}
  purges:
    services.edge.steps: *shielded
    services.shield: *shield
    services.cms.steps: [{call: db.write}, {purge: shield}, {io: 150ms}, {purge: edge}]
baseline: no_cache
expect:
  - {variant: edges, that: readers.p50 < 20% of no_cache}
  - {variant: shield, that: readers.stale > 5%}
  - {variant: purges, that: readers.stale < 1%}
---
# saas-0.6.0
scenario: saas
run: {duration: 150s, warmup: 10s, replications: 3}
registry: kubernetes
judge_by: delivery_p99
nodes:
  dbhost: {count: 2, cores: 4}
stores:
  db: {postgres: {nodes: dbhost, replicas: 1, read_cpu: 1.5ms, write_cpu: 2ms, pgbouncer: {pool_mode: transaction, default_pool_size: 20, max_client_conn: 1000}}}
  redis: {redis: {memory: 1GB, evict: allkeys-lru}}
  celery: {rabbitmq: {queues: {fast: {}, slow: {}}}}
services:
  web:
    instances: 6
    cores: {request: 2, limit: 2}
    concurrency: {threads: {workers: 5, queue: 2048}}
    endpoints:
      page:
        - call: redis.get
        - cached: {in: redis, hits: 85%, steps: [{repeat: {times: 8, steps: [{call: db.read_stale}]}}]}
        - cpu: {p50: 15ms, p99: 80ms}
      save:
        - call: redis.get
        - cpu: {p50: 15ms, p99: 80ms}
        - transaction: {store: db, steps: [{call: db.read}, {call: db.read}, {call: db.write}]}
        - {publish: celery.fast, endpoint: notify}
        - io: 50ms
        - call: db.read_stale
      search:
        - {call: db.read_stale, server_cpu: {p50: 40ms, p99: 400ms}}
        - cpu: 20ms
      upload: [{cpu: 10ms}, {call: s3}, {call: db.write}, {publish: celery.slow, endpoint: thumbnail}]
      invite: [{cpu: 15ms}, {call: db.write}, {publish: celery.fast, endpoint: mail}]
      import: [{cpu: 500ms}, {repeat: {times: 300, steps: [{publish: celery.slow, endpoint: chunk}]}}]
  fast_worker:
    instances: 2
    cores: 2
    concurrency: {threads: {workers: 8}}
    consume: {celery.fast: {prefetch: 32, retry: {attempts: 5, backoff: {initial: 1s, max: 60s}}}}
    endpoints:
      notify: [{cpu: 5ms}, {call: db.read}]
      mail: [{cpu: 5ms}, {call: email, timeout: 5s}]
  slow_worker:
    cores: 2
    concurrency: {threads: {workers: 4}}
    consume: {celery.slow: {prefetch: 4}}
    endpoints:
      thumbnail: [{call: s3}, {cpu: 80ms}]
      chunk: [{repeat: {times: 100, steps: [{cpu: 1ms}, {call: db.write}]}}, {publish: celery.fast, endpoint: mail}]
  report: {steps: [{parallel: {times: 4, of: [{call: db.read_stale, server_cpu: 30s}]}}]}
  s3: {io: {p50: 150ms, p99: 1s}}
  email: {io: 200ms, limit: {token_bucket: {rate: 14/s, burst: 14}}}
traffic:
  users:
    to: {web.page: 70%, web.save: 20%, web.search: 6%, web.upload: 3%, web.invite: 1%}
    arrivals: poisson(150/s)
    key: zipf(20000)
    balance: least_outstanding
    timeout: 30s
    slo: {latency: 1s}
variants:
  normal: {}
  nightly_report: {traffic.nightly: {to: report, arrivals: {once: 30s}}}
  big_import: {traffic.big_customer: {to: web.import, arrivals: {once: 30s}}}
  replica_lags: {failures.lag: {at: 30s, for: 30s, replica_lag: db, by: 5s}}
expect:
  - users.p99 < 400ms
  - {variant: normal, that: slow_worker.thumbnail.mean < 1s}
  - {variant: big_import, that: slow_worker.thumbnail.backlog > 15s}
  - {variant: replica_lags, that: stale > 3%}
---
# iot-0.6.0
scenario: iot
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
---
# backup-0.7.0
scenario: backup
judge_by: p99
run: {duration: 40s, warmup: 2s, window: 1s, replications: 3}
nodes: {office: {zones: [office]}}
network:
  across_zones: {latency: 1ms, bandwidth: 100Mbps, buffer: 250kB}
services:
  api: {zone: remote, io: 1ms, request: 1kB, response: 1kB}
  archive: {zone: remote, io: 1ms, request: 200MB}
traffic:
  users: {to: api, from: {zone: office}, arrivals: poisson(50/s), timeout: 1s}
  backup: {to: archive, from: {zone: office}, arrivals: {once: 10s}}
variants:
  full_speed: {}
  large_buffer: {network.across_zones.buffer: 1.5MB}
  rate_limited: {traffic.backup.bandwidth: 80Mbps}
expect:
  - {variant: full_speed, that: users.errors < 1% and users.p99 > 15ms and users.p99 < 25ms}
  - {variant: large_buffer, that: users.p99 > 90ms and users.p99 < 125ms}
  - {variant: rate_limited, that: users.p99 < 5ms}
  - {variant: rate_limited, that: backup.mean < 21s}
---
# snapshare-0.7.0
scenario: snapshare
run: {duration: 2min, warmup: 30s, replications: 3}
network: {regions: {us: [us-a], eu: [eu-a]}, across_regions: {latency: 40ms}}
stores:
  db: {postgres: {primary: us, replicas: [eu], cores: 4, stored: 500GB, read_cpu: exponential(30ms), write_cpu: 5ms}}
  hot: {redis: {per: region, cores: 1}}
  jobs: {sqs: {region: us, queues: {videos: {visibility_timeout: 10min}}}}
services:
  media:
    profile: object-store
    region: us
    stored: 200TB
    endpoints: {get: {response: 200kB, steps: [{io: 40ms}]}, put: [{io: 200ms}]}
  cdn: {profile: cdn, origin: media.get, hits: 95%, io: 15ms, response: 200kB}
  api:
    instances: {us: 4, eu: 3}
    cores: 2
    endpoints:
      feed:
        - cpu: exponential(20ms)
        - cached: {in: hot, hits: 90%, refills_in: 1min, steps: [{call: db.read_nearest}]}
      photo: [{cpu: exponential(20ms)}, {call: media.put}, {call: db.write}]
      video: [{cpu: exponential(20ms)}, {call: media.put}, {call: db.write}, {publish: jobs.videos}]
  transcoder:
    instances: 7
    region: us
    cores: 4
    concurrency: {threads: {workers: 4}}
    consume: {jobs.videos: {prefetch: 4}}
    steps: [{call: media.get}, {cpu: {lognormal: {mean: 20s, cv: 0.7}}}, {call: media.put}, {call: db.write}]
defaults: {traffic: {from: {region: {us: 60%, eu: 40%}}}}
traffic:
  images: {to: cdn, arrivals: poisson(600/s), timeout: 5s}
  feed: {to: api.feed, arrivals: poisson(300/s), timeout: 2s}
  photos: {to: api.photo, arrivals: poisson(20/s), timeout: 10s}
  videos: {to: api.video, arrivals: poisson(1/s), timeout: 10s}
prices:  # examples, not those of any provider
  currency: USD
  core: 30/month
  requests: {cdn: 0.75/1M, media.get: 0.40/1M, media.put: 5/1M}
  egress: {cdn: 0.05/GB}
  storage: {media: 0.023/GB/month, db: 0.10/GB/month}
variants:
  only_us:
    services.api.instances: {us: 7, eu: 0}
    stores: {hot: {redis: {per: null, region: us}}, db: {postgres: {replicas: [us]}}}
  api_in_eu:
    stores: {hot: {redis: {per: null, region: us}}, db: {postgres: {replicas: [us]}}}
  and_cache: {stores.db.postgres.replicas: [us]}
  and_replica: {}
  cold_cache: {failures.restart: {at: 45s, restart: hot-2, for: 1s}}
expect:
  - {variant: api_in_eu, that: feed.eu.p99 > 130% of only_us}
  - {variant: and_cache, that: feed.eu.p50 < 40% of only_us}
  - {variant: and_replica, that: feed.eu.p99 < 80% of only_us and errors < 0.1%}
  - {variant: and_replica, that: cost < 101% of only_us}
  - {variant: cold_cache, that: feed.eu.mean > 120% of and_replica}
---
# three-nines-0.8.0
scenario: three-nines
run: {duration: 1min, replications: 3}
network:
  regions: {east: [a, b, c]}
  across_zones: {latency: 1ms}
nodes:
  app: {count: 3, zones: [a, b, c], cores: 2}
  data: {count: 2, zones: [a, b], cores: 2}
stores: {orders: {postgres@17: {nodes: data}}}
services:
  shop:
    nodes: app
    instances: 3
    steps: [{cpu: exponential(20ms)}, {call: payments}, {call: orders.write}]
  payments: {provider: true, io: 100ms}
traffic:
  users:
    to: shop
    from: {region: east}
    arrivals: poisson(10/s)
    timeout: 2s
    retry: {attempts: 3, server: another}
    slo: {availability: 99.9%, per: 30d}
failures:
  a host fails: {crash: [app-*, data-*], mtbf: exponential(180d), mttr: exponential(30min)}
  a zone fails: {outage: [{zone: a}, {zone: b}, {zone: c}], mtbf: exponential(180d), mttr: exponential(4h)}
  a region fails: {outage: {region: east}, mtbf: exponential(720d), mttr: exponential(4h)}
  payments are down: {errors: payments, mtbf: exponential(30d), mttr: exponential(15min)}
prices: {currency: USD, nodes: {app: 60/month, data: 200/month}}
variants:
  one_zone:
    network.regions.east: [a]
    nodes: {app: {zones: [a]}, data: {zones: [a]}}
    failures.a zone fails.outage: {zone: a}
  three_zones: {}
  two_regions:
    network: {regions: {west: [d, e, f]}, across_regions: {latency: 35ms}}
    nodes: {app: {count: 6, zones: [a, b, c, d, e, f]}, data: {count: 3, zones: [a, b, d]}}
    services.shop.instances: 6
    stores.orders.postgres@17.replicas: 2
    failures:
      a zone fails: {outage: [{zone: a}, {zone: b}, {zone: c}, {zone: d}, {zone: e}, {zone: f}]}
      a region fails: {outage: [{region: east}, {region: west}]}
expect:
  - {variant: one_zone, that: availability < 99.9%}
  - {variant: three_zones, that: availability >= 99.9%}
  - {variant: two_regions, that: availability >= 99.95%}
---
# new-keys-0.8.0
run: {duration: 10s, long_run: none}
network:
  regions: {east: [a, b], west: [c, d]}
  across_regions: {latency: 35ms, bandwidth: 1Gbps}
  subnet: zone
  transport: {tcp: {syn_linear_timeouts: 0, tail_loss_probe: false}}
registry: {etcd: {leader: etcd-1}}
stores:
  db: {postgres: {per: region, replicas: 1}}
  jobs: {rabbitmq: {per: region, queues: {urgent: {}, other: {}}}}
services:
  cdn: {profile: cdn, origin: edge, hits: 90%, free_egress_within: none}
  edge:
    instances: {east: 2, west: 2}
    registry: etcd
    forwards_sizes: true
    steps: [{call: api, locality: region, health: envoy, read_timeout: 1s, total_timeout: 5s, max_response_size: 1MB}]
  api:
    instances: {east: 2, west: 2}
    max_request_size: 1MB
    limit: {rate: 100/s}
    steps: [{call: db.write, profile: sqlalchemy}, {publish: jobs.urgent}, {publish: jobs.other}]
  worker:
    instances: {east: 1, west: 1}
    io: 5ms
    consume: {jobs.urgent: {queue_order: strict}, jobs.other: {queue_order: strict}}
traffic:
  users: {to: cdn, from: {region: {east: 60%, west: 40%}}, latency: 20ms, arrivals: poisson(50/s), timeout: 2s}
failures:
  all of api: {at: 2s, crash: api, for: 1s}
  the leader: {at: 5s, crash: {leader: etcd}, for: 1s}
