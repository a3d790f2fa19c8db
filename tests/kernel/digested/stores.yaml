# Every store, with a failure of one of its nodes.
run: {duration: 40s, warmup: 1s, drain: 5s, replications: 1, seed: 12}
nodes:
  app: {count: 2, cores: 2}
  data: {count: 3, cores: 2, disk: {fsync: exponential(1ms)}}
network: {same_zone: {latency: 0.25ms}}
services:
  api: {nodes: app, instances: 2, steps: [{cpu: exponential(1ms)}]}
traffic:
  users: {to: api, arrivals: poisson(30/s), timeout: 2s}
failures:
  node: {at: 8s, crash: data-1, for: 15s}
variants:
  etcd:
    stores: {locks: {etcd: {nodes: data}}}
    services: &locking
      api: {steps: [{lock: {store: locks, key: orders, lease: 10s, wait: 1s, steps: [{io: exponential(5ms)}]}}]}
  consul: {stores: {locks: {consul: {servers: 3, nodes: data}}}, services: *locking}
  redlock:
    stores: {locks: {redlock: {nodes: data}}}
    services: *locking
    failures: {clock: {at: 28s, clock_jump: data-2, by: 10s}}
  postgres:
    stores: {db: {postgres: {nodes: data}}}
    services: {api: {steps: [{call: db.write}, {call: db.read}]}}
    failures: {disk: {at: 2s, slow_disk: data-1, factor: 0.2, for: 4s}}
  postgres_lag:
    stores: {db: {postgres: {nodes: data}}}
    services: {api: {steps: [{call: db.write}, {io: 100ms}, {call: db.read_stale}]}}
    failures: {lag: {at: 2s, replica_lag: db, by: 1s, for: 4s}}
  postgres_errors:
    stores: {db: {postgres: {nodes: data}}}
    services: {api: {steps: [{call: db.write}]}}
    failures: {broken: {at: 2s, errors: db, share: 30%, for: 4s}}
  cassandra:
    stores: {db: {cassandra: {nodes: data, down_after: 5s}}}
    services: {api: {steps: [{call: db.write}, {call: db.read}]}}
    traffic: {users: {arrivals: poisson(10/s), key: {zipf: {keys: 200}}}}
  redis:
    stores: {hot: {redis: {nodes: data, memory: 20MB, replicas: 1, down_after: 2s}}}
    services: {api: {steps: [{call: hot.set}, {call: hot.get}]}}
    traffic: {users: {key: {zipf: {keys: 200}}}}
  memcached:
    stores: {hot: {memcached: {nodes: data}}}
    services: {api: {steps: [{call: hot.set}, {call: hot.get}]}}
    traffic: {users: {key: {zipf: {keys: 200}}}}
  rabbitmq:
    stores: {jobs: {rabbitmq: {nodes: data, queues: {mail: {}}}}}
    services: &queued
      api: {steps: [{publish: jobs.mail}]}
      mailer: {nodes: app, instances: 2, io: exponential(20ms), consume: {jobs.mail: {}}}
  kafka: {stores: {jobs: {kafka: {nodes: data, topics: {mail: {partitions: 2}}}}}, services: *queued}
  sqs:
    stores:
      jobs:
        sqs: {nodes: data, queues: {mail: {visibility_timeout: 1s, max_receives: 2, dead_letters: failed}, failed: {}}}
    services:
      api: {steps: [{publish: jobs.mail}]}
      mailer: {nodes: app, instances: 2, io: exponential(200ms), fail: 10%, consume: {jobs.mail: {}}}
