scenario: redis
title: A Redis server as a cache, as it was measured
run: {duration: 60s, warmup: 0s, window: 10s, replications: 1}
nodes: {cache: {}, app: {count: 2}}
stores: {hot: {redis@7.4: {nodes: cache, memory: 2MiB, evict: allkeys-lru}}}
services:
  app: {nodes: app, steps: [{call: db}], calls: {db: {cache: {shared: {in: hot}}}}}
  db: {nodes: app, io: 10us, response: 500B}
traffic:
  shoppers: {to: app, arrivals: constant(2000/s), key: zipf(100000)}
