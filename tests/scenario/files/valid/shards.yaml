# resolves: len(service('idx-s3').instances) == 2
# resolves: 'db-s5' in names(variant('grow').services) and 'db-s5' not in names(variant('die').services)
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
