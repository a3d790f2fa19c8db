# Four Varnish caches in front of an origin, from a cold start. See measure_geography.py.
scenario: varnish-shield
run: {duration: 60s, warmup: 0s}
services:
  edge: {instances: 4, steps: [{call: origin, cache: &cache {local: {entries: 1000, ttl: 10s, inherit_ttl: true}}}]}
  origin: {io: 40ms}
traffic:
  users: {to: edge, balance: random, arrivals: poisson(100/s), key: zipf(400)}
variants:
  edges: {}
  shield:
    services.edge.steps: [{call: shield, cache: *cache}]
    services.shield: {steps: [{call: origin, cache: *cache}]}
